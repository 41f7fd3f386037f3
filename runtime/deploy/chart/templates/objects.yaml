{{- $id := include "chancery.ambassadorID" . | trim -}}
{{- /* Without lookup, as in Argo CD, the CRDs may be part of the same sync. */ -}}
{{- if and (include "chancery.wantsModule" .) (include "chancery.lacksEmissaryCRDs" .) (lookup "v1" "Namespace" "" "kube-system") }}
{{- $values := keys (fromYaml (include "chancery.writtenModuleSettings" .)) | sortAlpha | join ", module." | default "enabled" }}
{{- fail (printf "module.%s needs Emissary's CRDs, which this cluster lacks. Apply runtime/deploy/crds.yaml first, or remove that from your values." $values) }}
{{- end }}
{{- if and .Values.createNamespace (not (include "chancery.hasOtherOwner" (list $ "v1" "Namespace" (include "chancery.namespace" .)))) }}
apiVersion: v1
kind: Namespace
metadata:
  {{- include "chancery.metadata" (dict "root" $ "name" (include "chancery.namespace" .) "cluster" true "annotations" (dict "helm.sh/resource-policy" "keep")) | nindent 2 }}
---
{{- end }}
{{- with .Values.ingressClassResource }}
{{- if and .enabled (not (include "chancery.existing" (dict "root" $ "kind" "IngressClass" "name" .name))) }}
apiVersion: networking.k8s.io/v1
kind: IngressClass
metadata:
  {{- $annotations := dict }}
  {{- if .default }}{{- $_ := set $annotations "ingressclass.kubernetes.io/is-default-class" "true" }}{{- end }}
  {{- with (fromYaml (include "chancery.env" $)).AMBASSADOR_ID }}{{- $_ := set $annotations "getambassador.io/ambassador-id" . }}{{- end }}
  {{- include "chancery.metadata" (dict "root" $ "name" .name "cluster" true "annotations" $annotations) | nindent 2 }}
spec:
  controller: {{ .controllerValue }}
---
{{- if not (or $id (eq .name "chancery") (include "chancery.existing" (dict "root" $ "kind" "IngressClass" "name" "chancery"))) }}
{{- /* GKE's built-in controller serves Ingresses without a class, and has no IngressClass that would show it. */}}
{{- /* Argo CD removes the suffix of the version, but passes the cluster's APIs. */}}
{{- $gke := or (contains "-gke" $.Capabilities.KubeVersion.Version) ($.Capabilities.APIVersions.Has "networking.gke.io/v1") ($.Capabilities.APIVersions.Has "cloud.google.com/v1") }}
{{- $adopt := and .adoptClassless (not $gke) }}
{{- if not (kindIs "bool" .adoptClassless) }}{{ include "chancery.failForAdoptedIngresses" $ }}{{ end }}
apiVersion: networking.k8s.io/v1
kind: IngressClass
metadata:
  {{- include "chancery.metadata" (dict "root" $ "name" "chancery" "cluster" true "annotations" (dict "chancery.dev/adopt-classless" (ternary "false" "true" (not $adopt)))) | nindent 2 }}
spec:
  controller: chancery.dev/ingress-controller
---
{{- end }}
{{- end }}
{{- end }}
{{- with include "chancery.fileConfig" . }}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "chancery.metadata" (dict "root" $ "name" (printf "%s-file-config" (include "chancery.fullname" $))) | nindent 2 }}
data:
  ambassadorConfig: {{ toJson . }}
---
{{- end }}
{{- if and (include "chancery.wantsModule" .) (not (include "chancery.existing" (dict "root" $ "kind" "Module" "name" "ambassador"))) }}
apiVersion: getambassador.io/v3alpha1
kind: Module
metadata:
  {{- include "chancery.metadata" (dict "root" $ "name" "ambassador") | nindent 2 }}
spec:
  {{- with $id }}
  {{ . }}
  {{- end }}
  config:
    {{- toYaml (omit .Values.module "enabled") | nindent 4 }}
---
{{- end }}
{{- if .Values.createDefaultListeners }}
{{- range list (dict "name" "http" "protocol" "HTTP" "port" 8080) (dict "name" "https" "protocol" "HTTPS" "port" 8443) }}
{{- if not (include "chancery.existing" (dict "root" $ "kind" "Listener" "port" .port)) }}
apiVersion: getambassador.io/v3alpha1
kind: Listener
metadata:
  {{- include "chancery.metadata" (dict "root" $ "name" (printf "%s-%s-listener" (include "chancery.fullname" $) .name)) | nindent 2 }}
spec:
  {{- with $id }}
  {{ . }}
  {{- end }}
  port: {{ .port }}
  protocol: {{ .protocol }}
  securityModel: XFP
  hostBinding:
    namespace:
      from: {{ ternary "SELF" "ALL" $.Values.scope.singleNamespace }}
---
{{- end }}
{{- end }}
{{- end }}
{{- range $kind, $resolver := dict "KubernetesEndpointResolver" .Values.resolvers.endpoint "ConsulResolver" .Values.resolvers.consul }}
{{- if and $resolver.create (not (include "chancery.existing" (dict "root" $ "kind" $kind "name" $resolver.name))) }}
apiVersion: getambassador.io/v3alpha1
kind: {{ $kind }}
metadata:
  {{- include "chancery.metadata" (dict "root" $ "name" $resolver.name) | nindent 2 }}
{{- $spec := deepCopy (default dict $resolver.spec) }}
{{- with $id }}{{- $spec = merge $spec (fromYaml .) }}{{- end }}
spec: {{ toJson $spec }}
---
{{- end }}
{{- end }}
{{- with .Values.metrics.serviceMonitor }}
{{- if .enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  {{- include "chancery.metadata" (dict "root" $ "name" (printf "%s-monitor" (include "chancery.fullname" $)) "labels" .selector) | nindent 2 }}
spec:
  endpoints:
  - port: ambassador-admin
    path: /metrics
    {{- with .interval }}
    interval: {{ . }}
    {{- end }}
    {{- with .scrapeTimeout }}
    scrapeTimeout: {{ . }}
    {{- end }}
    {{- with .params }}
    params: {{ toJson . }}
    {{- end }}
    {{- with .metricRelabelings }}
    metricRelabelings: {{ toJson . }}
    {{- end }}
  namespaceSelector:
    matchNames: [{{ include "chancery.namespace" $ }}]
  selector:
    matchLabels:
      {{- include "chancery.selector" $ | nindent 6 }}
      service: ambassador-admin
---
{{- end }}
{{- end }}
{{- if .Values.test.enabled }}
apiVersion: v1
kind: Pod
metadata:
  {{- include "chancery.metadata" (dict "root" $ "name" (printf "%s-test-ready" (include "chancery.fullname" .)) "labels" (dict "chancery.dev/test" .Release.Name) "annotations" (dict "helm.sh/hook" "test")) | nindent 2 }}
spec:
  restartPolicy: Never
  {{- with .Values.security.podSecurityContext }}
  securityContext: {{ toJson . }}
  {{- end }}
  containers:
  - name: wget
    image: {{ .Values.test.image }}
    {{- with .Values.security.containerSecurityContext }}
    securityContext: {{ toJson . }}
    {{- end }}
    command: [wget, -O-, {{ printf "http://%s-admin:%v/ambassador/v0/check_ready" (include "chancery.fullname" .) .Values.adminService.port | quote }}]
{{- end }}
