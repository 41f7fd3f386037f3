---
# Deleting the namespace or a CRD would delete users' Policies and Tenants, so these two objects deny that. Their finalizers keep them
# active after "kubectl delete -f install.yaml". See "Uninstall" in docs/guides/install.md.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: chancery-keep
  finalizers: [chancery.dev/keep]
spec:
  matchConstraints:
    resourceRules:
    - {operations: [DELETE], apiGroups: [""], apiVersions: [v1], resources: [namespaces], resourceNames: [chancery]}
    - {operations: [DELETE], apiGroups: [apiextensions.k8s.io], apiVersions: [v1], resources: [customresourcedefinitions]}
  validations:
  - expression: oldObject.metadata.name != 'chancery' && !oldObject.metadata.name.endsWith('.chancery.dev')
    reason: Forbidden
    message: kept because it holds users' objects, such as Policies and Tenants; to delete them, see "Uninstall" in docs/guides/install.md
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: chancery-keep
  finalizers: [chancery.dev/keep]
spec:
  policyName: chancery-keep
  validationActions: [Deny]
