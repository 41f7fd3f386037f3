{{- if .Values.admissionWebhook.create }}
{{- /* With scope.singleNamespace, the webhook reviews only a namespace of the platform. */}}
{{- $failsClosed := and (eq (default "" .Values.admissionWebhook.failurePolicy) "Fail") (not .Values.scope.singleNamespace) }}
{{- $exempt := list }}
{{- if $failsClosed }}
{{- $platform := fromJsonArray (include "chancery.platformNamespaces" (list . "admissionWebhook.failurePolicy")) }}
{{- $exempt = concat $platform (list (include "chancery.namespace" .) "kube-system") | uniq }}
{{- end }}
{{- /* AKS adds its own terms to a namespaceSelector, and Helm 4 then reports a conflict. So conditions select the namespaces. */}}
{{- $isExempt := printf "!has(request.namespace) || request.namespace in %s" (toJson $exempt) }}
{{- $watched := default (include "chancery.namespace" .) .Values.namespace.name }}
{{- $isWatched := printf "!has(request.namespace) || request.namespace == %q" $watched }}
apiVersion: v1
kind: Service
metadata:
  {{- include "chancery.metadata" (dict "root" $ "name" "chancery-webhook") | nindent 2 }}
spec:
  ports:
  - {name: webhook, port: 443, targetPort: webhook}
  selector:
    {{- include "chancery.controlPlaneSelector" . | nindent 4 }}
---
# Chancery adds its CA and a secret path to each clientConfig.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata:
  {{- include "chancery.metadata" (dict "root" $ "name" (include "chancery.webhookName" .) "cluster" true) | nindent 2 }}
webhooks:
- name: admission.chancery.dev
  admissionReviewVersions: [v1]
  sideEffects: None
  failurePolicy: Ignore
  matchPolicy: Exact
  timeoutSeconds: 5
  clientConfig:
    service: {name: chancery-webhook, namespace: {{ include "chancery.namespace" . }}}
  {{- if .Values.scope.singleNamespace }}
  matchConditions:
  - {name: in-the-watched-namespace, expression: {{ quote $isWatched }}}
  {{- end }}
  {{- if $failsClosed }}
  # The second webhook reviews the other requests.
  matchConditions:
  - name: not-an-edit-by-a-team
    expression: {{ printf "request.operation == 'DELETE' || %s" $isExempt | quote }}
  {{- end }}
  rules:
  {{- include "chancery.reviewedResources" . | trim | nindent 2 }}
{{- if $failsClosed }}
# While the webhook is down, the platform can still repair the installation and the cluster, and deletions still finish.
- name: teams.admission.chancery.dev
  admissionReviewVersions: [v1]
  sideEffects: None
  failurePolicy: Fail
  matchPolicy: Exact
  timeoutSeconds: 5
  clientConfig:
    service: {name: chancery-webhook, namespace: {{ include "chancery.namespace" . }}}
  matchConditions:
  - name: an-edit-by-a-team
    expression: {{ printf "!(%s)" $isExempt | quote }}
  # An object with a finalizer is still served, so its other edits must wait. The generation covers the spec.
  - name: not-only-a-removal-of-finalizers
    expression: >-
      !(request.operation == 'UPDATE' && has(oldObject.metadata.deletionTimestamp) && has(oldObject.metadata.generation) &&
      size(object.metadata.?finalizers.orValue([])) < size(oldObject.metadata.?finalizers.orValue([])) &&
      ['generation', 'labels', 'annotations', 'ownerReferences'].all(field, object.metadata[?field] == oldObject.metadata[?field]))
  rules:
  {{- range fromYamlArray (include "chancery.reviewedResources" .) }}
  {{- if has "CREATE" .operations }}
  - {{ mustMergeOverwrite . (dict "operations" (list "CREATE" "UPDATE") "scope" "Namespaced") | toJson }}
  {{- end }}
  {{- end }}
{{- end }}
---
# Applies the mutations of policies when objects are stored.
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata:
  {{- include "chancery.metadata" (dict "root" $ "name" (include "chancery.webhookName" .) "cluster" true) | nindent 2 }}
webhooks:
- name: mutation.chancery.dev
  admissionReviewVersions: [v1]
  sideEffects: None
  failurePolicy: Ignore
  matchPolicy: Exact
  reinvocationPolicy: IfNeeded
  timeoutSeconds: 5
  clientConfig:
    service: {name: chancery-webhook, namespace: {{ include "chancery.namespace" . }}}
  {{- if .Values.scope.singleNamespace }}
  matchConditions:
  - {name: in-the-watched-namespace, expression: {{ quote $isWatched }}}
  {{- end }}
  rules:
  - apiGroups: [getambassador.io, chancery.dev]
    apiVersions: [v1, v2, v3alpha1, v1alpha1]
    operations: [CREATE, UPDATE]
    resources: ["*"]
    scope: "*"
{{- end }}
