{{- /* A GatewayClass: (dict "root" $ "name" NAME). "pool" names its pool. */ -}}
{{- define "chancery.gatewayClass" -}}
{{- /* Without the class, every Gateway stops. It therefore outlasts a rollback, and an upgrade that omits a values file. */}}
{{- $annotations := dict "helm.sh/resource-policy" "keep" }}
{{- with (fromYaml (include "chancery.env" .root)).AMBASSADOR_ID }}{{ $_ := set $annotations "getambassador.io/ambassador-id" . }}{{ end }}
apiVersion: gateway.networking.k8s.io/v1
kind: GatewayClass
metadata:
  {{- include "chancery.metadata" (dict "root" .root "name" .name "cluster" true "annotations" $annotations) | nindent 2 }}
spec:
  controllerName: chancery.dev/gateway-controller
  {{- with .pool }}
  parametersRef: {group: chancery.dev, kind: Pool, name: {{ quote . }}}
  {{- end }}
{{- end -}}
{{- if and (include "chancery.wantsGatewayClass" .) (not (include "chancery.existingGatewayClass" .)) }}
{{- include "chancery.gatewayClass" (dict "root" $ "name" (include "chancery.gatewayClassName" .)) }}
{{- end }}
{{- range $pool, $_ := .Values.pools }}
---
{{- include "chancery.gatewayClass" (dict "root" $ "name" (include "chancery.poolClassName" (list $ $pool)) "pool" $pool) }}
{{- end }}
