{{- if .Values.admissionWebhook.create }}
{{- /* AKS adds its own terms to a namespaceSelector, and Helm 4 then reports a conflict. So conditions select the namespaces. */}}
{{- /* Each entry is a condition under which an edit waits for an unreachable webhook. */}}
{{- $waiting := list }}
{{- if eq (default "" .Values.admissionWebhook.failurePolicy) "Fail" }}
{{- $platform := fromJsonArray (include "chancery.platformNamespaces" (list . "admissionWebhook.failurePolicy")) }}
{{- /* With scope.singleNamespace, the webhook reviews only a namespace of the platform. */}}
{{- if not .Values.scope.singleNamespace }}
{{- $exempt := concat $platform (list (include "chancery.namespace" .) "kube-system") | uniq }}
{{- $waiting = append $waiting (printf "!(request.namespace in %s)" (toJson $exempt)) }}
{{- end }}
{{- /* Only the webhook checks a Policy against the limit. Flux dry-runs unchanged objects, and an old confirmation stays in Git. */}}
{{- if not (kindIs "invalid" .Values.maxWithdrawnPercent) }}
{{- $ids := "metadata.?annotations[?'chancery.dev/confirm-withdrawal'].orValue('').replace(',', ' ').split(' ')" }}
{{- $waiting = append $waiting (join " && " (list
  (printf "request.namespace in %s" (toJson $platform))
  "request.kind.group == 'chancery.dev' && request.kind.kind == 'Policy'"
  "object.?spec.?enforcement.orValue('') in ['', 'deny'] && object.?spec.?onDeny.orValue('') != 'report'"
  "(oldObject == null || object.?spec != oldObject.?spec)"
  (printf "object.%s.all(id, id == '' || oldObject != null && id in oldObject.%s)" $ids $ids))) }}
{{- end }}
{{- end }}
{{- $failsClosed := not (empty $waiting) }}
{{- $waits := printf "request.operation != 'DELETE' && has(request.namespace) && (%s)" (join " || " $waiting) }}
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
  {{- if or .Values.scope.singleNamespace $failsClosed }}
  matchConditions:
  {{- end }}
  {{- if .Values.scope.singleNamespace }}
  - {name: in-the-watched-namespace, expression: {{ quote $isWatched }}}
  {{- end }}
  {{- if $failsClosed }}
  # The second webhook reviews the other requests.
  - name: not-an-edit-that-waits
    expression: {{ printf "!(%s)" $waits | quote }}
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
  - name: an-edit-that-waits
    expression: {{ quote $waits }}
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
{{- if include "chancery.reviewsServices" . }}
{{- $platform := fromJsonArray (include "chancery.platformNamespaces" (list . "admissionWebhook.services")) }}
{{- $exempt := concat $platform (list (include "chancery.namespace" .) "kube-system") | uniq }}
- name: services.admission.chancery.dev
  admissionReviewVersions: [v1]
  sideEffects: None
  failurePolicy: {{ default "Ignore" .Values.admissionWebhook.failurePolicy }}
  matchPolicy: Exact
  timeoutSeconds: 5
  clientConfig:
    service: {name: chancery-webhook, namespace: {{ include "chancery.namespace" . }}}
  matchConditions:
  - name: outside-the-platform
    expression: {{ printf "!(request.namespace in %s)" (toJson $exempt) | quote }}
  # A Service has no generation. A cloud's controller must be able to add and remove its finalizer while the webhook is down.
  - name: changes-what-policies-read
    expression: >-
      request.operation == 'CREATE' || object.spec != oldObject.spec ||
      ['labels', 'annotations'].exists(field, object.metadata[?field] != oldObject.metadata[?field])
  rules:
  - apiGroups: [""]
    apiVersions: [v1]
    operations: [CREATE, UPDATE]
    resources: [services]
    scope: Namespaced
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
