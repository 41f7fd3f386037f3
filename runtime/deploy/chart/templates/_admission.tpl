{{- /* The rules of the validating webhook. */}}
{{- define "chancery.reviewedResources" }}
- apiGroups: [getambassador.io, chancery.dev]
  apiVersions: [v1, v2, v3alpha1, v1alpha1]
  operations: [CREATE, UPDATE]
  resources: ["*"]
  scope: "*"
# Deletions get warnings. Only that of a Policy can need a confirmation.
- apiGroups: [chancery.dev]
  apiVersions: [v1alpha1]
  operations: [DELETE]
  resources: ["*"]
  scope: "*"
- apiGroups: [getambassador.io]
  apiVersions: [v1, v2, v3alpha1]
  operations: [DELETE]
  resources: [authservices, hosts, listeners, logservices, mappings, modules, ratelimitservices, tcpmappings, tlscontexts, tracingservices]
  scope: Namespaced
- apiGroups: [networking.k8s.io, gateway.networking.k8s.io]
  apiVersions: ["*"]
  operations: [DELETE]
  resources: [backendtlspolicies, gatewayclasses, gateways, grpcroutes, httproutes, ingressclasses, ingresses, listenersets, referencegrants, tcproutes, tlsroutes, udproutes]
  scope: "*"
- apiGroups: [networking.k8s.io]
  apiVersions: [v1]
  operations: [CREATE, UPDATE]
  resources: [ingresses]
  scope: Namespaced
- apiGroups: [gateway.networking.k8s.io]
  apiVersions: ["*"]
  operations: [CREATE, UPDATE]
  resources: [backendtlspolicies, gatewayclasses, gateways, grpcroutes, httproutes, listenersets, tcproutes, tlsroutes, udproutes]
  scope: "*"
{{- /* While a class is adopted, a rejection would block a change to the other controller's traffic. */}}
{{- if and (.Values.envoyGateway).enabled (not (fromYaml (include "chancery.env" $)).CHANCERY_ADOPT_GATEWAY_CLASSES) (not (.Values.envoyGateway).classes) }}
- apiGroups: [gateway.envoyproxy.io]
  apiVersions: ["*"]
  operations: [CREATE, UPDATE, DELETE]
  resources: [backendtrafficpolicies, securitypolicies]
  scope: Namespaced
{{- end }}
{{- range .Values.moduleKinds }}
- apiGroups: [{{ .apiGroup | quote }}]
  apiVersions: ["*"]
  operations: [CREATE, UPDATE, DELETE]
  resources: {{ toJson .resources }}
  scope: "*"
{{- end }}
{{- end }}

{{- /* Not empty if the webhook receives Services. With scope.singleNamespace, it reviews only a namespace of the platform. */}}
{{- define "chancery.reviewsServices" }}
{{- if and .Values.admissionWebhook.services (not .Values.scope.singleNamespace) }}true{{ end }}
{{- end }}
