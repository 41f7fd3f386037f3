apiVersion: v1
kind: Secret
metadata: {name: keys, namespace: shop}
stringData: {api-keys: "office:key-of-the-office"}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: office, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: admin}]
  apiKey: {secretRef: {name: keys}, from: [{query: key}]}
