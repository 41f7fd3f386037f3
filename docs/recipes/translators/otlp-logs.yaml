# Access logs over OTLP
#
# Envoy also sends a record for each request to an OpenTelemetry collector's gRPC port. `generate` adds the collector's cluster.
#
# **Drains:** client connections. **Envoy:** 1.36. **Can admit requests:** no.

apiVersion: chancery.dev/v1alpha1
kind: Translator
metadata: {name: otlp-logs, namespace: chancery}
spec:
  failurePolicy: skip
  grant:
    namespaces: ["*"]
    writes:
    - kind: xds/envoy.config.listener.v3.Listener
      fields: [/filterChains/*/filters/*/typedConfig/accessLog]
    - {kind: xds/envoy.config.cluster.v3.Cluster, operations: [add]}
  source:
    rego: |
      package chancery.translate.otlp_logs

      import rego.v2

      mutate contains {"op": "set", "path": path, "value": logger} if {
        input.object.filterChains[i].filters[j].name == "envoy.filters.network.http_connection_manager"
        path := sprintf("/filterChains/%d/filters/%d/typedConfig/accessLog/-", [i, j])
      }

      logger := {"name": "envoy.access_loggers.open_telemetry", "typedConfig": {
        "@type": "type.googleapis.com/envoy.extensions.access_loggers.open_telemetry.v3.OpenTelemetryAccessLogConfig",
        "commonConfig": {"logName": "access", "grpcService": {"envoyGrpc": {"clusterName": "otlp-logs"}}},
        "body": {"stringValue": "%REQ(:METHOD)% %REQ(:AUTHORITY)% %PATH(NQ)% %RESPONSE_CODE%"},
      }}

      collector := {"socketAddress": {"address": "otel-collector.monitoring", "portValue": 4317}}

      generate contains {
        "@type": "type.googleapis.com/envoy.config.cluster.v3.Cluster",
        "name": "otlp-logs",
        "type": "STRICT_DNS",
        "loadAssignment": {"clusterName": "otlp-logs", "endpoints": [{"lbEndpoints": [{"endpoint": {"address": collector}}]}]},
        "typedExtensionProtocolOptions": {"envoy.extensions.upstreams.http.v3.HttpProtocolOptions": {
          "@type": "type.googleapis.com/envoy.extensions.upstreams.http.v3.HttpProtocolOptions",
          "explicitHttpConfig": {"http2ProtocolOptions": {}},
        }},
      }
