# Each alert has the labels audience and tenant, by which Alertmanager can route it. The rules read the records of alerts.yaml.
groups:
- name: chancery-tenants
  rules:
  - alert: ChanceryTenantCertificateExpired
    expr: max by (namespace, job, tenant) (chancery_diagnostics_by_code{code="CH-TLS-005",tenant!=""}) > 0
    for: 1m
    labels: {severity: critical, audience: tenant}
    annotations:
      summary: 'A certificate of tenant {{ $labels.tenant }} is expired or not yet valid. The Event CertificateExpired names its Secret.'
      description: 'Clients of its hosts cannot connect. Find the Secret with kubectl get events, and renew it.'
      runbook_url: https://github.com/chancery-gateway/chancery/blob/main/docs/reference/alerts.md#chancerytenantcertificateexpired
  - alert: ChanceryTenantKeysNotFetched
    expr: max by (namespace, job, tenant) (chancery_diagnostics_by_code{code="CH-RUN-020",severity="warning",tenant!=""}) > 0
    for: 5m
    labels: {severity: warning, audience: tenant}
    annotations:
      summary: 'JWT keys of tenant {{ $labels.tenant }} cannot be fetched: revoked keys keep working, and new keys get 401. The Event KeysNotFetched names the issuer.'
      runbook_url: https://github.com/chancery-gateway/chancery/blob/main/docs/reference/alerts.md#chancerytenantkeysnotfetched
  - alert: ChanceryTenantNoReadyEndpoints
    expr: min by (namespace, job, tenant, service_namespace, service_name) (chancery_backend_ready_endpoints{tenant!=""}) == 0
    for: 5m
    labels: {severity: warning, audience: tenant}
    annotations:
      summary: 'Service {{ $labels.service_namespace }}/{{ $labels.service_name }} has no ready endpoints, so the requests that it serves or checks can fail.'
      runbook_url: https://github.com/chancery-gateway/chancery/blob/main/docs/reference/alerts.md#chancerytenantnoreadyendpoints
  - alert: ChanceryTenantRouteErrorRateHigh
    expr: >-
      (sum by (namespace, job, tenant, route_namespace, route_kind, route_name) (rate(envoy_route_requests_total{tenant!="",route_name!="",envoy_response_code_class=~"5|grpc5|0"}[5m])) > 1 / 60)
      / sum by (namespace, job, tenant, route_namespace, route_kind, route_name) (rate(envoy_route_requests_total[5m])) > 0.05
      unless on (namespace, job) ALERTS{alertname="ChanceryMostRequestsFail"}
    for: 5m
    labels: {severity: warning, audience: tenant}
    annotations:
      summary: '{{ $labels.route_kind }} {{ $labels.route_namespace }}/{{ $labels.route_name }} fails {{ $value | humanizePercentage }} of its requests with 5xx, a gRPC server error or no response.'
      runbook_url: https://github.com/chancery-gateway/chancery/blob/main/docs/reference/alerts.md#chancerytenantrouteerrorratehigh
  - alert: ChanceryTenantRequestsFail
    expr: chancery:tenant_failures:rate3m{tenant!=""} unless on (namespace, job) ALERTS{alertname="ChanceryMostRequestsFail"}
    for: 5m
    labels: {severity: warning, audience: tenant}
    annotations:
      summary: 'Most requests of tenant {{ $labels.tenant }} fail with 5xx or get no response. Check its pods, and the status of its routes.'
      runbook_url: https://github.com/chancery-gateway/chancery/blob/main/docs/reference/alerts.md#chancerytenantrequestsfail
