{{- /* "true" if Gateways get their own Services. They must be in the pods' namespace, and are of no use on the host network. */ -}}
{{- define "chancery.gatewayServices" -}}
{{- $namespace := include "chancery.namespace" . -}}
{{- $configured := coalesce (fromYaml (include "chancery.env" .)).AMBASSADOR_NAMESPACE .Values.namespace.name $namespace -}}
{{- if and (ne (toString .Values.gatewayServices) "false") (not .Values.hostNetwork) (eq $configured $namespace) }}true{{ end -}}
{{- end -}}

{{- /* The environment variables that expose Gateways and Ingresses, as a YAML map. */ -}}
{{- define "chancery.gatewayEnv" -}}
CHANCERY_DEFAULT_LISTENERS: "true"
{{- if include "chancery.gatewayServices" . }}
{{- $ports := list }}
{{- range .Values.service.ports }}{{ $ports = append $ports (int .targetPort) }}{{ end }}
CHANCERY_GATEWAY_SERVICE_TEMPLATE: {{ default (include "chancery.fullname" .) .Values.service.nameOverride | quote }}
CHANCERY_GATEWAY_SHARED_PORTS: {{ join "," $ports | quote }}
{{- with .Values.gatewayServiceAnnotations }}
CHANCERY_GATEWAY_SERVICE_ANNOTATIONS: {{ join "," . | quote }}
{{- end }}
{{- end }}
{{- end -}}
