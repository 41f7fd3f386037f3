{{- define "chancery.service" -}}
{{- $ := .root -}}
{{- $service := fromYaml (include "chancery.serviceValues" $) -}}
apiVersion: v1
kind: Service
metadata:
  {{- include "chancery.metadata" (dict "root" $ "name" .name "labels" (merge (dict "app.kubernetes.io/component" "ambassador-service") $.Values.service.labels) "annotations" (merge (dict) (default dict $service.annotations) (default dict .annotations))) | nindent 2 }}
spec:
  type: {{ $service.type }}
  {{- range $field := list "loadBalancerClass" "loadBalancerIP" "loadBalancerSourceRanges" "externalTrafficPolicy" "sessionAffinity" "sessionAffinityConfig" "externalIPs" "ipFamilies" "ipFamilyPolicy" }}
  {{- with get $service $field }}
  {{ $field }}: {{ toJson . }}
  {{- end }}
  {{- end }}
  ports:
  {{- range $.Values.service.ports }}
  - name: {{ .name }}
    port: {{ int .port }}
    {{- /* The container has only one name for a shared port. */}}
    targetPort: {{ if include "chancery.sharesTarget" (list $ .) }}{{ int .targetPort }}{{ else }}{{ .name }}{{ end }}
    protocol: {{ default "TCP" .protocol }}
    {{- with and (not $service.gatewaysOnly) .nodePort }}
    nodePort: {{ . }}
    {{- end }}
    {{- with .appProtocol }}
    appProtocol: {{ . }}
    {{- end }}
  {{- end }}
  selector:
    {{- toYaml .selector | nindent 4 }}
{{- end -}}
{{- $selector := fromYaml (include "chancery.selector" .) -}}
{{- with .Values.service.selector }}{{- $selector = . }}{{- end }}
{{- if and (include "chancery.replacesEmissary" .) (not .Values.canary.mixPods) }}{{- $selector = merge (dict "profile" "main") $selector }}{{- end }}
{{- $annotations := merge (fromYaml (include "chancery.http3Annotations" .)) (fromYaml (include "chancery.poolAnnotations" .)) }}
{{- include "chancery.service" (dict "root" $ "name" (default (include "chancery.fullname" .) .Values.service.nameOverride) "selector" $selector "annotations" $annotations) }}
{{- if .Values.canary.enabled }}
---
{{ include "chancery.service" (dict "root" $ "name" (printf "%s-canary" (include "chancery.fullname" .)) "selector" (dict "app.kubernetes.io/instance" .Release.Name "profile" "canary")) }}
{{- end }}
{{- with .Values.adminService }}
{{- if .create }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "chancery.metadata" (dict "root" $ "name" (printf "%s-admin" (include "chancery.fullname" $)) "labels" (dict "service" "ambassador-admin") "annotations" .annotations) | nindent 2 }}
spec:
  type: {{ .type }}
  {{- if eq .type "LoadBalancer" }}
  {{- with .loadBalancerIP }}
  loadBalancerIP: {{ . | quote }}
  {{- end }}
  {{- with .loadBalancerSourceRanges }}
  loadBalancerSourceRanges: {{ toJson . }}
  {{- end }}
  {{- end }}
  ports:
  - name: ambassador-admin
    port: {{ .port }}
    targetPort: admin
    {{- if and (eq .type "NodePort") .nodePort }}
    nodePort: {{ int .nodePort }}
    {{- end }}
  {{- if include "chancery.servesSnapshots" $ }}
  - name: ambassador-snapshot
    port: {{ .snapshotPort }}
    targetPort: snapshot
  {{- end }}
  selector:
    {{- toYaml $selector | nindent 4 }}
{{- end }}
{{- end }}
