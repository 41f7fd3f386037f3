{{- /*
The manifests that the control plane reads from a file. The Translators of the image's Wasm modules are among them, because
Helm cannot create an object in the release that installs its CRD.
*/ -}}
{{- define "chancery.fileConfig" -}}
{{- $namespace := coalesce (fromYaml (include "chancery.env" $)).AMBASSADOR_NAMESPACE $.Values.namespace.name (include "chancery.namespace" $) -}}
{{- .Values.ambassadorConfig -}}
{{- with .Values.ingressNginx }}{{ if .enabled }}
---
apiVersion: chancery.dev/v1alpha1
kind: Translator
metadata:
  name: ingress-nginx
  namespace: {{ $namespace | quote }}
spec:
  source: {file: /usr/share/chancery/modules/ingress-nginx.wasm}
  grant:
    phases: [attach]
    reads: [ir/Target, Ingress.networking.k8s.io]
    writes: [{kind: ir/Target}]
    namespaces: ["*"]
  {{- $config := dict }}
  {{- range $key, $value := .config }}
  {{- $_ := set $config $key (ternary $value (toJson $value) (kindIs "string" $value)) }}
  {{- end }}
  settings: {{ toJson (dict "classes" (default (list "nginx") .classes) "sslPassthrough" (not (empty .sslPassthrough)) "config" $config) }}
{{ end }}{{ end -}}
{{- with .Values.envoyGateway }}{{ if .enabled }}
---
apiVersion: chancery.dev/v1alpha1
kind: Translator
metadata:
  name: envoy-gateway
  namespace: {{ $namespace | quote }}
spec:
  source: {file: /usr/share/chancery/modules/envoy-gateway/envoy-gateway.wasm}
  grant:
    phases: [lower, attach]
    reads:
    - SecurityPolicy.gateway.envoyproxy.io
    - BackendTrafficPolicy.gateway.envoyproxy.io
    - ClientTrafficPolicy.gateway.envoyproxy.io
    - EnvoyExtensionPolicy.gateway.envoyproxy.io
    - EnvoyPatchPolicy.gateway.envoyproxy.io
    - HTTPRouteFilter.gateway.envoyproxy.io
    - Backend.gateway.envoyproxy.io
    - Gateway.gateway.networking.k8s.io
    - ListenerSet.gateway.networking.k8s.io
    - HTTPRoute.gateway.networking.k8s.io
    - GRPCRoute.gateway.networking.k8s.io
    - TCPRoute.gateway.networking.k8s.io
    - UDPRoute.gateway.networking.k8s.io
    - ReferenceGrant.gateway.networking.k8s.io
    - BackendTLSPolicy.gateway.networking.k8s.io
    - ir/Target
    writes:
    - {kind: RoutePolicy.chancery.dev, operations: [add]}
    - {kind: ConfigMap, operations: [add]}
    - {kind: Service, operations: [add]}
    - {kind: ir/Target}
    namespaces: ["*"]
    limits: {pages: 2048, fuel: 1000000000, milliseconds: 10000, inputBytes: 16777216, outputBytes: 16777216}
  {{- $settings := dict "issuers" (default dict .issuers) "clientIds" (default dict .clientIds) }}
  {{- with .harmlessExtensions }}{{ $_ := set $settings "harmlessExtensions" . }}{{ end }}
  settings: {{ toJson $settings }}
{{ end }}{{ end -}}
{{- end -}}
