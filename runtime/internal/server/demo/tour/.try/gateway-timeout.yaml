# The platform team's timeout for the routes of the Gateway that set none.
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: defaults, namespace: chancery}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: public}]
  timeouts: {idle: 30s}
