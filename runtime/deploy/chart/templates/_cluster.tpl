{{- /* The defaults that depend on the cluster's CRDs and objects. */ -}}

{{- /* "true" if the cluster is known to lack Emissary's CRDs. `helm template` alone has no discovered kinds, such as v1/Service. */ -}}
{{- define "chancery.lacksEmissaryCRDs" -}}
{{- if and (.Capabilities.APIVersions.Has "v1/Service") (not (.Capabilities.APIVersions.Has "getambassador.io/v3alpha1")) }}true{{ end -}}
{{- end -}}

{{- /* The "module" values that only a Module resource can apply, as YAML. The pods have the default for diagnostics without it. */ -}}
{{- define "chancery.writtenModuleSettings" -}}
{{- $module := omit .Values.module "enabled" -}}
{{- if deepEqual $module.diagnostics (dict "enabled" false "allow_non_local" false) }}{{ $module = omit $module "diagnostics" }}{{ end -}}
{{- toYaml $module -}}
{{- end -}}

{{- /* "true" if the release needs the Module resource. A written setting, such as ip_allow, needs it even without the CRDs. */ -}}
{{- define "chancery.wantsModule" -}}
{{- if kindIs "bool" .Values.module.enabled -}}
  {{- if .Values.module.enabled }}true{{ end -}}
{{- else if or (fromYaml (include "chancery.writtenModuleSettings" .)) (not (include "chancery.lacksEmissaryCRDs" .)) -}}
  true
{{- end -}}
{{- end -}}

{{- /* "true" if the release needs a GatewayClass. An upgrade adds none unasked, because any Gateway could then open ports. */ -}}
{{- define "chancery.wantsGatewayClass" -}}
{{- $enabled := (.Values.gatewayClassResource).enabled -}}
{{- if kindIs "bool" $enabled -}}
  {{- if $enabled }}true{{ end -}}
{{- else if .Capabilities.APIVersions.Has "gateway.networking.k8s.io/v1/GatewayClass" -}}
  {{- if or .Release.IsInstall (lookup "gateway.networking.k8s.io/v1" "GatewayClass" "" (include "chancery.gatewayClassName" .)) }}true{{ end -}}
{{- end -}}
{{- end -}}

{{- /* Fails if the live IngressClass "chancery" serves Ingresses without a class. The rule is that of adopter in translators/frontend/ingress. */ -}}
{{- define "chancery.failForAdoptedIngresses" -}}
{{- $own := lookup "networking.k8s.io/v1" "IngressClass" "" "chancery" -}}
{{- $adopts := eq (dig "metadata" "annotations" "chancery.dev/adopt-classless" "" $own) "true" -}}
{{- if and $adopts (not .Values.scope.singleNamespace) -}}
  {{- /* The adoption ended when the first class of another controller or installation was created. */ -}}
  {{- $end := "9999" -}}
  {{- range (lookup "networking.k8s.io/v1" "IngressClass" "" "").items -}}
    {{- $hasOurController := has (lower .spec.controller) (list "chancery.dev/ingress-controller" "getambassador.io/ingress-controller") -}}
    {{- $isOurs := and $hasOurController (include "chancery.hasDefaultID" .) -}}
    {{- if and (not $isOurs) (lt .metadata.creationTimestamp $end) }}{{ $end = .metadata.creationTimestamp }}{{ end -}}
  {{- end -}}
  {{- $served := list -}}
  {{- range (lookup "networking.k8s.io/v1" "Ingress" "" "").items -}}
    {{- $hasClass := or .spec.ingressClassName (hasKey (default dict .metadata.annotations) "kubernetes.io/ingress.class") -}}
    {{- $isInPeriod := and (ge .metadata.creationTimestamp $own.metadata.creationTimestamp) (lt .metadata.creationTimestamp $end) -}}
    {{- if and (not $hasClass) $isInPeriod (include "chancery.hasDefaultID" .) -}}
      {{- $served = append $served (printf "%s/%s" .metadata.namespace .metadata.name) -}}
    {{- end -}}
  {{- end -}}
  {{- with $served -}}
    {{- fail (printf "This upgrade would stop serving these Ingresses, which have no class: %s. Give them ingressClassName: chancery, or set ingressClassResource.adoptClassless to true to keep them, or to false to drop them." (join ", " .)) -}}
  {{- end -}}
{{- end -}}
{{- end -}}

{{- /* "true" if a live object, which is the argument, belongs to the installation "default". */ -}}
{{- define "chancery.hasDefaultID" -}}
{{- if has (dig "annotations" "getambassador.io/ambassador-id" "" .metadata) (list "" "default") }}true{{ end -}}
{{- end -}}
