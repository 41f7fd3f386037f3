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

{{- /* The annotation that makes Chancery add the UDP ports of service.http3 to the main Service, as a YAML map. */ -}}
{{- define "chancery.http3Annotations" -}}
{{- if .Values.service.http3 }}
{{- if not (include "chancery.gatewayServices" .) }}
{{- fail "service.http3 needs gatewayServices, because Chancery adds the UDP port to the Service. See docs/reference/gateway-clients.md for another way." }}
{{- end }}
{{- $ports := list }}
{{- range .Values.service.ports }}{{ if eq (int .targetPort) 8443 }}{{ $ports = append $ports (printf "%d:8443" (int .port)) }}{{ end }}{{ end }}
{{- if not $ports }}{{ fail "service.http3 needs an entry of service.ports with targetPort 8443" }}{{ end }}
chancery.dev/udp-ports: {{ uniq $ports | join "," | quote }}
{{- end }}
{{- end -}}
