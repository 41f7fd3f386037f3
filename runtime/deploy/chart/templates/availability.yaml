{{- /* The autoscaler and the budget of a workload: (dict "root" $ "name" NAME "workload" NAME "selector" YAML). */ -}}
{{- define "chancery.availability" -}}
{{- $ := .root -}}
{{- $name := .name -}}
{{- $selector := .selector -}}
{{- if and $.Values.autoscaling.enabled (not $.Values.daemonSet) }}
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  {{- include "chancery.metadata" (dict "root" $ "name" $name) | nindent 2 }}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: {{ .workload }}}
  minReplicas: {{ $.Values.autoscaling.minReplicas }}
  maxReplicas: {{ $.Values.autoscaling.maxReplicas }}
  metrics:
    {{- toYaml $.Values.autoscaling.metrics | nindent 4 }}
  {{- with $.Values.autoscaling.behavior }}
  behavior:
    {{- toYaml . | nindent 4 }}
  {{- end }}
---
{{- end }}
{{- with $.Values.podDisruptionBudget }}
{{- /* The default budget would block the eviction of a single replica forever. */}}
{{- $replicas := int (ternary $.Values.autoscaling.minReplicas $.Values.replicaCount $.Values.autoscaling.enabled) }}
{{- $allowsEviction := or $.Values.daemonSet (gt $replicas 1) (hasKey . "maxUnavailable") (ne (toString .minAvailable) "1") }}
{{- /* Kubernetes computes these budgets from the scale subresource, which a DaemonSet lacks. */}}
{{- $needsScale := or (hasKey . "maxUnavailable") (hasSuffix "%" (toString .minAvailable)) }}
{{- if and $allowsEviction (not (and $.Values.daemonSet $needsScale)) }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "chancery.metadata" (dict "root" $ "name" $name) | nindent 2 }}
spec:
  {{- if hasKey . "maxUnavailable" }}
  {{- toYaml (omit . "minAvailable") | nindent 2 }}
  {{- else }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
  selector:
    matchLabels:
      {{- $selector | nindent 6 }}
{{- end }}
{{- end }}
{{- end -}}
{{- include "chancery.availability" (dict "root" $ "name" (include "chancery.fullname" .) "workload" (include "chancery.workloadName" .) "selector" (include "chancery.selector" .)) }}
