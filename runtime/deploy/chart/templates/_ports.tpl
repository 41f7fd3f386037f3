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

{{- /* The ports of the live workload's containers, as a YAML list of NAME:NUMBER. */ -}}
{{- define "chancery.livePorts" -}}
{{- $workload := lookup "apps/v1" (ternary "DaemonSet" "Deployment" .Values.daemonSet) (include "chancery.namespace" .) (include "chancery.workloadName" .) -}}
{{- range dig "spec" "template" "spec" "containers" list $workload }}
{{- range .ports }}
- {{ printf "%v:%d" .name (int .containerPort) | quote }}
{{- end }}
{{- end }}
{{- end -}}

{{- /*
The container ports for service.ports, as a YAML list. A target appears once, unless it has several host ports, or the live workload
repeats it. Helm 3 accepts that, but its rollback would restore only one of the names, and the other port would refuse connections.
*/ -}}
{{- define "chancery.trafficPorts" -}}
{{- $live := fromYamlArray (include "chancery.livePorts" .) -}}
{{- $written := list "8877/TCP" -}}
{{- $required := list -}}
{{- range .Values.service.ports -}}
  {{- if or .hostPort (has (printf "%s:%d" .name (int .targetPort)) $live) -}}
    {{- $required = append $required .name -}}
    {{- $written = append $written (include "chancery.targetKey" .) -}}
  {{- end -}}
{{- end -}}
{{- range .Values.service.ports }}
{{- $key := include "chancery.targetKey" . }}
{{- if or (has .name $required) (not (has $key $written)) }}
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
