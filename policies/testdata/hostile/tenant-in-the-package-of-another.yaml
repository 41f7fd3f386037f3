# expect: CH-POLICY-021
---
apiVersion: chancery.dev/v1alpha1
kind: Tenant
metadata: {name: shop}
spec: {owner: anna, namespaces: [target]}
---
apiVersion: chancery.dev/v1alpha1
kind: Tenant
metadata: {name: bank}
spec: {owner: bob, namespaces: [bank]}
---
apiVersion: chancery.dev/v1alpha1
kind: Policy
metadata: {name: own, namespace: target}
spec:
  match: {kinds: [Mapping]}
  rego: |
    package chancery.tenants.bank
    deny contains "x" if true
