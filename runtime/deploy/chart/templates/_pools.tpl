{{- /* The label app.kubernetes.io/name of all pools' pods. It keeps them out of the main Service and budget. */ -}}
{{- define "chancery.poolAppName" -}}
{{- include "chancery.name" . | trunc 58 | trimSuffix "-" }}-pool
{{- end -}}

{{- /* The labels of a pool's pods: (list $ POOL). */ -}}
{{- define "chancery.poolSelector" -}}
app.kubernetes.io/name: {{ include "chancery.poolAppName" (first .) }}
app.kubernetes.io/instance: {{ (first .).Release.Name | quote }}
chancery.dev/pool: {{ last . | quote }}
{{- end -}}

{{- /* The name of a pool's GatewayClass: (list $ POOL). Without "pool", it could be the class of an installation with that ID. */ -}}
{{- define "chancery.poolClassName" -}}
{{- include "chancery.gatewayClassName" (first .) }}-pool-{{ last . }}
{{- end -}}

{{- /* The main Service's annotation from which Chancery reads the pools, as a YAML map. */ -}}
{{- define "chancery.poolAnnotations" -}}
{{- $pools := dict -}}
{{- range $pool, $own := .Values.pools -}}
  {{- $service := deepCopy (default dict $own.service) -}}
  {{- $type := default $.Values.service.type $service.type -}}
  {{- if and $service.loadBalancerSourceRanges (ne $type "LoadBalancer") -}}
    {{- fail (printf "pools.%s.service.loadBalancerSourceRanges cannot restrict a Service of the type %s. Set the pool's service.type=LoadBalancer, or remove the ranges." $pool $type) -}}
  {{- end -}}
  {{- /* A pool with another type must not inherit the default of the main Service's type. */ -}}
  {{- $hasWrittenPolicy := or $service.externalTrafficPolicy $.Values.service.externalTrafficPolicy -}}
  {{- if and (not $hasWrittenPolicy) (include "chancery.defaultTrafficPolicy" (list $ $type)) -}}
    {{- include "chancery.rejectSharedAddress" (list (printf "pools.%s.service" $pool) $service.annotations) -}}
  {{- end -}}
  {{- if $service.externalTrafficPolicy -}}
    {{- $_ := set $service "annotations" (set (default dict $service.annotations) "chancery.dev/default-traffic-policy" nil) -}}
  {{- end -}}
  {{- if and (ne $type $.Values.service.type) (not $hasWrittenPolicy) -}}
    {{- $_ := set $service "externalTrafficPolicy" (include "chancery.defaultTrafficPolicy" (list $ $type) | default "Cluster") -}}
  {{- end -}}
  {{- $_ := set $service "selector" (fromYaml (include "chancery.poolSelector" (list $ $pool))) -}}
  {{- $_ = set $pools $pool $service -}}
{{- end -}}
{{- with $pools }}chancery.dev/pools: {{ toJson . | quote }}{{ end -}}
{{- end -}}

{{- /* The values for the workload of a pool: (list $ POOL). */ -}}
{{- define "chancery.poolValues" -}}
{{- $values := deepCopy (first .).Values -}}
{{- $own := get $values.pools (last .) -}}
{{- /* An inherited autoscaler would ignore the pool's replicaCount. */ -}}
{{- if hasKey $own "replicaCount" }}{{ $_ := set $values.autoscaling "enabled" false }}{{ end -}}
{{- range $key, $value := omit $own "service" -}}
  {{- if has $key (list "resources" "autoscaling") -}}
    {{- $value = mergeOverwrite (default dict (get $values $key)) (default dict $value) -}}
  {{- end -}}
  {{- $_ := set $values $key $value -}}
{{- end -}}
{{- $_ := set $values "daemonSet" false -}}
{{- /* The host ports, and the labels that other Services select, belong to the main pods. */ -}}
{{- range $values.service.ports }}{{ $_ := unset . "hostPort" }}{{ end -}}
{{- range keys (default dict $values.service.selector) (fromYaml (include "chancery.poolSelector" .)) -}}
  {{- $_ := unset (default dict $values.podLabels) . -}}
{{- end -}}
{{- toYaml $values -}}
{{- end -}}
