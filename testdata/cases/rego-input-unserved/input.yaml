# Routes and hosts that no listener serves are evaluated with the settings that they declare.
apiVersion: chancery.dev/v1alpha1
kind: Policy
metadata: {name: routes, namespace: default}
spec:
  rego: |
    package chancery.route.show

    warn contains sprintf("route: served %v, %s on %v to %v", [input.route.served, input.route.protocol, input.route.hosts, backends])

    backends := [{"port": b.port, "tls": b.tls} | some b in input.route.backends]
---
apiVersion: chancery.dev/v1alpha1
kind: Policy
metadata: {name: hosts, namespace: default}
spec:
  match: {kinds: [Host]}
  rego: |
    package chancery.host.show

    warn contains sprintf("host %s: served %v, has tls %v", [input.host.name, input.host.served, "tls" in object.keys(input.host)])
---
apiVersion: getambassador.io/v3alpha1
kind: Host
metadata: {name: secret, namespace: shop}
spec:
  hostname: secret.test
  tlsSecret: {name: absent}
---
apiVersion: getambassador.io/v3alpha1
kind: Host
metadata: {name: context, namespace: shop}
spec:
  hostname: context.test
  tlsContext: {name: absent}
---
apiVersion: getambassador.io/v3alpha1
kind: Mapping
metadata: {name: grpc, namespace: shop}
spec:
  hostname: shop.test
  prefix: /grpc/
  service: web
  grpc: true
---
apiVersion: getambassador.io/v3alpha1
kind: TCPMapping
metadata: {name: queue, namespace: shop}
spec:
  port: 5671
  host: queue.test
  service: queue:5672
