{{- /* Lets teams check their changes against the platform's objects. A ClusterRole would also disclose the other teams' objects. */ -}}
{{- if and .Values.rbac.create .Values.rbac.platformReaders }}
{{- /* Releases of the same name can share a platform namespace. */}}
{{- $name := printf "%s-%s-platform-reader" (include "chancery.rbacName" .) (include "chancery.namespace" .) }}
{{- range fromJsonArray (include "chancery.platformNamespaces" (list $ "rbac.platformReaders")) }}
{{- $metadata := dict "name" $name "namespace" . "labels" (fromYaml (include "chancery.labels" $)) }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {{ toJson $metadata }}
rules:
- {apiGroups: [gateway.networking.k8s.io], resources: [gateways], verbs: [get, list]}
- {apiGroups: [chancery.dev], resources: [policies, policyexceptions, routepolicies, translators], verbs: [get, list]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {{ toJson $metadata }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}}
subjects:
{{- range $.Values.rbac.platformReaders }}
- {apiGroup: rbac.authorization.k8s.io, kind: Group, name: {{ quote . }}}
{{- end }}
{{- end }}
{{- end }}
