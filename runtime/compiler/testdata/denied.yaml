apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: office, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web, sectionName: admin}]
  ipAllow: [192.0.2.0/24]
