# Only clients on this machine can reach account.localhost. Others would get 403.
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: local-only, namespace: default}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: account}]
  ipAllow: [127.0.0.0/8]
