{{- /* "true" unless port 8005 is closed. */ -}}
{{- define "chancery.servesSnapshots" -}}
{{- if int .Values.adminService.snapshotPort }}true{{ end -}}
{{- end -}}

{{- /* "true" if the release has an ambassador_id other than the default one. */ -}}
{{- define "chancery.hasOwnID" -}}
{{- if ne (default "default" (fromYaml (include "chancery.env" .)).AMBASSADOR_ID) "default" }}true{{ end -}}
{{- end -}}

{{- /* The name of the webhook configurations. Further installations add their namespace, and a release keeps the name that it has. */ -}}
{{- define "chancery.webhookName" -}}
{{- $own := printf "chancery-%s" (include "chancery.namespace" .) -}}
{{- $first := dict -}}
{{- $further := dict -}}
{{- if .Values.admissionWebhook.create -}}
  {{- $first = lookup "admissionregistration.k8s.io/v1" "ValidatingWebhookConfiguration" "" "chancery" -}}
  {{- $further = lookup "admissionregistration.k8s.io/v1" "ValidatingWebhookConfiguration" "" $own -}}
{{- end -}}
{{- if and $first (include "chancery.owns" (list . $first)) -}}
  chancery
{{- else if or $first $further (include "chancery.hasOwnID" .) -}}
  {{- $own -}}
{{- else -}}
  chancery
{{- end -}}
{{- end -}}

{{- /* "true" if certs-single-namespace is known to limit every control plane pod to the Secrets of the release's namespace. */ -}}
{{- define "chancery.readsOnlyOwnSecrets" -}}
{{- $rawEnvs := list .Values.envRaw -}}
{{- if include "chancery.split" . -}}
  {{- $rawEnvs = list (default .Values.envRaw .Values.controlPlane.envRaw) -}}
{{- else if and .Values.canary.enabled .Values.canary.envRaw -}}
  {{- $rawEnvs = append $rawEnvs .Values.canary.envRaw -}}
{{- end -}}
{{- $limited := true -}}
{{- range $rawEnvs -}}
  {{- $env := fromYaml (include "chancery.effectiveEnv" (list $ .)) -}}
  {{- /* Any text in Emissary's variable means true, but Chancery's own takes precedence. */ -}}
  {{- $enabled := not (has (get $env "AMBASSADOR_CERTS_SINGLE_NAMESPACE") (list "" "<unknown>")) -}}
  {{- with $env.CHANCERY_CERTS_SINGLE_NAMESPACE }}{{ $enabled = has (lower .) (list "true" "t" "1") }}{{ end -}}
  {{- $own := include "chancery.namespace" $ -}}
  {{- $namespace := coalesce $env.CHANCERY_NAMESPACE $env.AMBASSADOR_NAMESPACE $.Values.namespace.name $own -}}
  {{- $limited = and $limited $enabled (eq $namespace $own) -}}
{{- end -}}
{{- if $limited }}true{{ end -}}
{{- end -}}

{{- /*
The name of the ClusterRole and of the RoleBindings with which a namespace lets Chancery read its Secrets, or "" if no pod can
have certs-single-namespace. Any mention of the variable counts, because the chart cannot read a valueFrom.
*/ -}}
{{- define "chancery.secretsRoleName" -}}
{{- $variables := list .Values.env .Values.envRaw .Values.controlPlane.envRaw .Values.canary.envRaw -}}
{{- if and (contains "_CERTS_SINGLE_NAMESPACE" (upper (toJson $variables))) (not .Values.scope.singleNamespace) -}}
{{- include "chancery.rbacName" . }}-secrets
{{- end -}}
{{- end -}}
