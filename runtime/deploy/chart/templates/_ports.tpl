{{- /* The key by which server-side apply identifies the container port of an entry of service.ports. */ -}}
{{- define "chancery.targetKey" -}}
{{- int .targetPort }}/{{ default "TCP" .protocol -}}
{{- end -}}

{{- /* "true" if the target of an entry of service.ports is also that of another entry, or the admin port: (list $ ENTRY). */ -}}
{{- define "chancery.sharesTarget" -}}
{{- $key := include "chancery.targetKey" (last .) -}}
{{- $keys := list "8877/TCP" -}}
{{- range (first .).Values.service.ports }}{{ $keys = append $keys (include "chancery.targetKey" .) }}{{ end -}}
{{- if gt (sub (len $keys) (len (without $keys $key))) 1 }}true{{ end -}}
{{- end -}}

{{- /* The container ports for service.ports, as a YAML list. A target appears once, unless it has several host ports. */ -}}
{{- define "chancery.trafficPorts" -}}
{{- $written := list "8877/TCP" -}}
{{- range .Values.service.ports }}{{ if .hostPort }}{{ $written = append $written (include "chancery.targetKey" .) }}{{ end }}{{ end -}}
{{- range .Values.service.ports }}
{{- $key := include "chancery.targetKey" . }}
{{- if or .hostPort (not (has $key $written)) }}
{{- $written = append $written $key }}
- name: {{ .name }}
  containerPort: {{ int .targetPort }}
  protocol: {{ default "TCP" .protocol }}
  {{- with .hostPort }}
  hostPort: {{ . }}
  {{- end }}
{{- end }}
{{- end }}
{{- end -}}
