{{- /*
Roles for the authors of routes. They cover no gateway-wide kind. Listeners and Gateways open ports and load balancers, and a
ConsulResolver makes the control plane connect to any address, so these kinds are read-only.
*/ -}}
{{- if .Values.rbac.create }}
{{- $writable := dict
  "getambassador.io" (list "hosts" "kubernetesendpointresolvers" "kubernetesserviceresolvers" "mappings" "tcpmappings" "tlscontexts")
  "gateway.networking.k8s.io" (list "backendtlspolicies" "grpcroutes" "httproutes" "listenersets" "referencegrants" "tcproutes" "tlsroutes" "udproutes")
  "chancery.dev" (list "policies" "routepolicies") }}
{{- $readOnly := dict "getambassador.io" (list "consulresolvers" "listeners") "gateway.networking.k8s.io" (list "gateways") "reports.chancery.dev" (list "tenantreports") }}
{{- range $role, $builtIn := dict "view" (list "view" "edit" "admin") "edit" (list "edit" "admin") }}
{{- $labels := dict }}
{{- if $.Values.rbac.aggregateTenantRoles }}
{{- range $builtIn }}{{ $_ := set $labels (printf "rbac.authorization.k8s.io/aggregate-to-%s" .) "true" }}{{ end }}
{{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  {{- include "chancery.metadata" (dict "root" $ "name" (printf "%s-tenant-%s" (include "chancery.rbacName" $) $role) "cluster" true "labels" $labels) | nindent 2 }}
rules:
{{- range $group, $resources := $writable }}
- apiGroups: [{{ $group }}]
  resources: {{ toJson $resources }}
  verbs: [get, list, watch{{ if eq $role "edit" }}, create, update, patch, delete, deletecollection{{ end }}]
{{- end }}
{{- range $group, $resources := $readOnly }}
- apiGroups: [{{ $group }}]
  resources: {{ toJson $resources }}
  verbs: [get, list, watch]
{{- end }}
- apiGroups: [""]
  resources: [events]
  verbs: [get, list, watch]
{{- end }}
{{- $isMainInstallation := not (or .Values.scope.singleNamespace (include "chancery.hasOwnID" .) (include "chancery.replacesEmissary" .)) }}
{{- if and $isMainInstallation (not (kindIs "bool" .Values.rbac.aggregateTenantRoles)) }}
{{- /* Editors can write Ingresses. Without this role, a chart with an Ingress and its guard would create only the open Ingress. */}}
{{- $labels := dict "rbac.authorization.k8s.io/aggregate-to-edit" "true" "rbac.authorization.k8s.io/aggregate-to-admin" "true" }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  {{- include "chancery.metadata" (dict "root" $ "name" (printf "%s-route-policies" (include "chancery.rbacName" $)) "cluster" true "labels" $labels) | nindent 2 }}
rules:
- apiGroups: [chancery.dev]
  resources: [routepolicies]
  verbs: [get, list, watch, create, update, patch, delete, deletecollection]
{{- end }}
{{- end }}
