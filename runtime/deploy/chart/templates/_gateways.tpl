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
CHANCERY_GATEWAY_SHARED_PORTS: {{ uniq $ports | join "," | quote }}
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

{{- /* The externalTrafficPolicy of a Service that has none in the values, or "" for Kubernetes' default: (list $ TYPE). */ -}}
{{- define "chancery.defaultTrafficPolicy" -}}
{{- if and (eq (last .) "LoadBalancer") (not (include "chancery.replacesEmissary" (first .))) }}Local{{ end -}}
{{- end -}}

{{- /*
"true" if annotations select AWS's PROXY protocol with instance targets. The load balancer then sends that header to kube-proxy's
health port too, so no node passes the health check of Local. The package snapshot/balancer has the same rule for Gateways.
*/ -}}
{{- define "chancery.sendsProxyHeaderToNodes" -}}
{{- $aws := "service.beta.kubernetes.io/aws-load-balancer-" -}}
{{- $sendsHeader := or (eq (toString (get . (print $aws "proxy-protocol"))) "*") (get . (print $aws "proxy-protocol-per-target-group")) -}}
{{- range $key, $value := . -}}
  {{- if and (hasPrefix (print $aws "target-group-attributes") $key) (contains "proxy_protocol_v2.enabled=true" (lower (toString $value))) -}}
    {{- $sendsHeader = true -}}
  {{- end -}}
{{- end -}}
{{- $targetsPods := or (eq (toString (get . (print $aws "nlb-target-type"))) "ip") (eq (toString (get . (print $aws "type"))) "nlb-ip") -}}
{{- if and $sendsHeader (not $targetsPods) }}true{{ end -}}
{{- end -}}

{{- /* Fails if a Service with the default Local shares its address: (list VALUES_PATH ANNOTATIONS). Neither policy is safe to assume. */ -}}
{{- define "chancery.rejectSharedAddress" -}}
{{- range $key := list "metallb.io/allow-shared-ip" "metallb.universe.tf/allow-shared-ip" "lbipam.cilium.io/sharing-key" "io.cilium/lb-ipam-sharing-key" -}}
  {{- if get (default dict (last $)) $key -}}
    {{- fail (printf "%s.annotations has %s, so set %s.externalTrafficPolicy. Local keeps the client's address, but shares an address only with Services that select the same pods. Cluster shares it with any Service, but IP allowlists then see a node's address." (first $) $key (first $)) -}}
  {{- end -}}
{{- end -}}
{{- end -}}

{{- /*
The "service" values that apply to the chart's own Services, as YAML. With gatewaysOnly, the load balancer's settings move into an
annotation, from which Chancery copies them to the Services of Gateways.
*/ -}}
{{- define "chancery.serviceValues" -}}
{{- $service := deepCopy .Values.service -}}
{{- if and $service.loadBalancerSourceRanges (ne $service.type "LoadBalancer") -}}
  {{- fail (printf "service.loadBalancerSourceRanges cannot restrict a Service of the type %s. Set service.type=LoadBalancer, or remove the ranges." $service.type) -}}
{{- end -}}
{{- if not $service.externalTrafficPolicy -}}
  {{- $policy := include "chancery.defaultTrafficPolicy" (list . $service.type) -}}
  {{- $annotations := default dict $service.annotations -}}
  {{- if and $policy (not $service.gatewaysOnly) -}}
    {{- include "chancery.rejectSharedAddress" (list "service" $annotations) -}}
    {{- if include "chancery.sendsProxyHeaderToNodes" $annotations -}}
      {{- /* A Gateway's Service has its own annotations, so it keeps the usual default. */ -}}
      {{- $_ := merge $annotations (dict "chancery.dev/gateway-service" (toJson (dict "externalTrafficPolicy" $policy))) -}}
      {{- $policy = "Cluster" -}}
    {{- end -}}
  {{- end -}}
  {{- /* This lets Chancery choose Cluster for a Gateway's Service. */ -}}
  {{- if and (include "chancery.gatewayServices" .) (not (include "chancery.replacesEmissary" .)) -}}
    {{- $_ := set $annotations "chancery.dev/default-traffic-policy" "true" -}}
  {{- end -}}
  {{- $_ := set $service "annotations" $annotations -}}
  {{- $_ = set $service "externalTrafficPolicy" $policy -}}
{{- end -}}
{{- if $service.gatewaysOnly -}}
  {{- if $service.loadBalancerIP -}}
    {{- fail "service.loadBalancerIP has no effect with service.gatewaysOnly. Request the address in a Gateway's spec.addresses, or set service.gatewaysOnly=false." -}}
  {{- end -}}
  {{- if not (include "chancery.gatewayServices" .) -}}
    {{- fail "service.gatewaysOnly needs a Service for each Gateway, which gatewayServices=false, hostNetwork and another namespace.name turn off. Set service.gatewaysOnly=false." -}}
  {{- end -}}
  {{- $moved := dict "annotations" dict -}}
  {{- range $field := list "type" "loadBalancerClass" "loadBalancerSourceRanges" "externalTrafficPolicy" -}}
    {{- with get $service $field }}{{ $_ := set $moved $field . }}{{ end -}}
    {{- $_ := unset $service $field -}}
  {{- end -}}
  {{- /* On a ClusterIP Service, the API server rejects the first annotation, and the second can make AWS create a load balancer. */ -}}
  {{- $annotations := default dict $service.annotations -}}
  {{- range $key := list "service.beta.kubernetes.io/load-balancer-source-ranges" "service.beta.kubernetes.io/aws-load-balancer-type" -}}
    {{- with get $annotations $key }}{{ $_ := set $moved.annotations $key . }}{{ end -}}
    {{- $_ := unset $annotations $key -}}
  {{- end -}}
  {{- $_ := set $annotations "chancery.dev/gateway-service" (toJson $moved) -}}
  {{- $_ = set $service "annotations" $annotations -}}
  {{- $_ = set $service "type" "ClusterIP" -}}
{{- end -}}
{{- toYaml $service -}}
{{- end -}}

{{- /* Each ID has its own default name, so that a second installation cannot take the first one's Gateways where lookup is unavailable. */ -}}
{{- define "chancery.gatewayClassName" -}}
{{- if .Values.gatewayClassResource.name -}}
  {{- .Values.gatewayClassResource.name -}}
{{- else if include "chancery.hasOwnID" . -}}
  chancery-{{ (fromYaml (include "chancery.env" .)).AMBASSADOR_ID | lower | replace "_" "-" }}
{{- else -}}
  chancery
{{- end -}}
{{- end -}}

{{- /* The live GatewayClass of that name as YAML, unless it belongs to this release. */ -}}
{{- define "chancery.existingGatewayClass" -}}
{{- if .Capabilities.APIVersions.Has "gateway.networking.k8s.io/v1/GatewayClass" -}}
  {{- with lookup "gateway.networking.k8s.io/v1" "GatewayClass" "" (include "chancery.gatewayClassName" .) -}}
    {{- if not (include "chancery.owns" (list $ .)) }}{{ toYaml . }}{{ end -}}
  {{- end -}}
{{- end -}}
{{- end -}}
