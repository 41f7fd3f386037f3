# Detect dead backends of TCP and TLS routes
#
# If a pod vanishes without closing its connections, keepalive probes end the idle ones. On the others, Envoy can accept and lose a client's data for about 15 minutes.
# With this recipe, Envoy closes those after about a minute too. Linux's `TCP_USER_TIMEOUT` limits the time for which data stays unacknowledged.
# **The timeout also ends a connection whose backend stops reading for that long**, so raise it if a backend can pause.
#
# **Drains:** backend connections. **Envoy:** 1.36. **Can admit requests:** no.

apiVersion: chancery.dev/v1alpha1
kind: Translator
metadata: {name: tcp-dead-backends, namespace: chancery}
spec:
  failurePolicy: skip
  grant:
    namespaces: ["*"]
    writes:
    - kind: xds/envoy.config.cluster.v3.Cluster
      fields: [/upstreamBindConfig/socketOptions]
  source:
    rego: |
      package chancery.translate.tcp_dead_backends

      import rego.v2

      is_stream_backend if input.origins[_].kind in {"TCPRoute", "TLSRoute", "TCPMapping"}

      mutate contains {"op": "set", "path": "/upstreamBindConfig/socketOptions/-", "value": user_timeout} if is_stream_backend

      # Level 6 is IPPROTO_TCP, and name 18 is TCP_USER_TIMEOUT. The value is in milliseconds.
      user_timeout := {"level": 6, "name": 18, "intValue": 60000}
