{{- /* The value is absent after an upgrade with --reuse-values. */}}
{{- if and (ne (toString .Values.deletionProtection) "false") (semverCompare ">=1.30.0-0" .Capabilities.KubeVersion.Version) }}
{{- $namespaces := list (include "chancery.namespace" .) .Values.namespace.name | compact | uniq }}
{{- /* The name differs from chancery-keep, which outlasts an installation from install.yaml. */}}
{{- $name := printf "%s-keep-%s" (include "chancery.fullname" .) (first $namespaces) }}
# Deleting the namespace or a CRD would delete guards while their routes are served, so these two objects deny that.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  {{- include "chancery.metadata" (dict "root" $ "name" $name "cluster" true) | nindent 2 }}
spec:
  matchConstraints:
    resourceRules:
    - {operations: [DELETE], apiGroups: [""], apiVersions: [v1], resources: [namespaces], resourceNames: {{ toJson $namespaces }}}
    - {operations: [DELETE], apiGroups: [apiextensions.k8s.io], apiVersions: [v1], resources: [customresourcedefinitions]}
  validations:
  - expression: {{ range $namespaces }}oldObject.metadata.name != '{{ . }}' && {{ end }}!oldObject.metadata.name.endsWith('.chancery.dev')
    reason: Forbidden
    message: kept because it holds users' objects, such as Policies and Tenants; to delete them, see "Uninstall" in docs/guides/install.md
  {{- if (.Values.envoyGateway).enabled }}
  {{- $kept := list }}
  {{- range list "backends" "backendtrafficpolicies" "clienttrafficpolicies" "envoyextensionpolicies" "envoypatchpolicies" "httproutefilters" "securitypolicies" }}
  {{- $kept = append $kept (printf "%s.gateway.envoyproxy.io" .) }}
  {{- end }}
  - expression: {{ printf "!(oldObject.metadata.name in %s)" (toJson $kept) | quote }}
    reason: Forbidden
    message: kept because Chancery applies its objects, such as SecurityPolicies; convert them, and then turn off the chart value envoyGateway.enabled
  {{- end }}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  {{- include "chancery.metadata" (dict "root" $ "name" $name "cluster" true) | nindent 2 }}
spec:
  policyName: {{ $name }}
  validationActions: [Deny]
{{- end }}
