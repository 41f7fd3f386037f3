{{- with .Values.metrics.prometheusRule }}
{{- if .enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  {{- include "chancery.metadata" (dict "root" $ "name" (include "chancery.fullname" $) "labels" .labels) | nindent 2 }}
spec:
  {{- $rules := $.Files.Get "monitoring/alerts.yaml" }}
  {{- if .tenantAlerts }}
  {{- $rules = print $rules (($.Files.Get "monitoring/tenant-alerts.yaml" | fromYaml).groups | toYaml) }}
  {{- end }}
  {{- $workload := printf "%s/%s" (ternary "daemonset" "deploy" (not (empty $.Values.daemonSet))) (include "chancery.fullname" $) }}
  {{- if include "chancery.split" $ }}{{ $workload = print "deploy/" (include "chancery.controlPlaneName" $) }}{{ end }}
  {{- $runbooks := "https://github.com/chancery-gateway/chancery/blob/main/docs/reference/alerts.md" }}
  {{- $rules | replace "exec deploy/chancery " (print "exec " $workload " ") | replace $runbooks (default $runbooks .runbookURL) | nindent 2 }}
---
{{- end }}
{{- end }}
{{- with .Values.metrics.dashboard }}
{{- if .enabled }}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "chancery.metadata" (dict "root" $ "name" (printf "%s-dashboard" (include "chancery.fullname" $)) "labels" .labels) | nindent 2 }}
data:
  chancery.json: {{ $.Files.Get "monitoring/dashboard.json" | toJson }}
{{- end }}
{{- end }}
