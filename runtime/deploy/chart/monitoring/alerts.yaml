# Rules of a group run in order, so each record precedes its readers. The chart replaces the base of runbook_url and "deploy/chancery".
# No rule suppresses a page. Alertmanager does that, as docs/reference/monitoring.md shows.
groups:
- name: chancery
  rules:
  # Requests a second of each team. Without trafficAttribution, the whole gateway counts as one team.
  - record: chancery:tenant_requests:rate3m
    expr: >-
      sum by (namespace, job, tenant, outcome) (label_replace(label_replace(label_replace(
      rate(envoy_tenant_requests_total[3m])
      or on (namespace, job) (rate(envoy_http_downstream_rq_xx{envoy_http_conn_manager_prefix!~"admin|ready_http"}[3m]) and on (namespace, job) chancery_ready),
      "outcome", "served", "", ""),
      "outcome", "rejected", "envoy_response_code_class", "4|grpc4"),
      "outcome", "failed", "envoy_response_code_class", "5|grpc5|0"))
  # The last hour's median. It is frozen during a lock-out, which would otherwise become usual and resolve its own alert.
  - record: chancery:tenant_requests:usual
    expr: >-
      (chancery:tenant_requests:usual and on (namespace, job) ALERTS{alertname="ChanceryTeamsLockedOut"})
      or on (namespace, job) (quantile_over_time(0.5, chancery:tenant_requests:rate3m[1h]) and count_over_time(chancery:tenant_requests:rate3m[1h] offset 15m))
  # The failures of each team that gets more of them than successes.
  - record: chancery:tenant_failures:rate3m
    expr: >-
      sum without (outcome) (chancery:tenant_requests:rate3m{outcome="failed"} > 0.05
      unless ignoring (outcome) chancery:tenant_requests:rate3m{outcome="served"} >= ignoring (outcome) chancery:tenant_requests:rate3m{outcome="failed"})
  # The usual successes of each team that has lost nine tenths of them.
  - record: chancery:tenant_lost_successes:rate3m
    expr: >-
      chancery:tenant_requests:usual{outcome="served"} > 0.1
      unless chancery:tenant_requests:rate3m > 0.1 * chancery:tenant_requests:usual
  # topk makes each side unique, because a many-to-many match would fail the whole rule.
  - record: chancery:backend_tenant:info
    expr: >-
      topk by (namespace, envoy_cluster_name) (1, group by (namespace, envoy_cluster_name, tenant) (
      chancery_backend_info * on (namespace, service_namespace) group_left (tenant) topk by (namespace, service_namespace) (1,
      label_replace(group by (namespace, route_namespace, tenant) (chancery_route_served{tenant!=""}), "service_namespace", "$1", "route_namespace", "(.*)"))))
  - alert: ChanceryMostRequestsFail
    # At least three teams (or all, if fewer have traffic), a quarter of those with traffic, and one failure a second.
    expr: >-
      count by (namespace, job) (chancery:tenant_failures:rate3m)
      >= on (namespace) group_left () clamp_max(count by (namespace) (group by (namespace, tenant) (max_over_time(chancery:tenant_requests:rate3m{outcome!="rejected"}[6h]) > 0.05)), 3)
      >= count by (namespace, job) (group by (namespace, job, tenant) (chancery:tenant_requests:rate3m{outcome!="rejected"} > 0.05)) / 4
      and sum by (namespace, job) (chancery:tenant_failures:rate3m) > 1
    for: 2m
    labels: {severity: critical}
    annotations:
      summary: 'Most requests of {{ $value }} teams at {{ $labels.job }} fail with 5xx or get no response.'
      description: 'Run kubectl -n {{ $labels.namespace }} exec deploy/chancery -- chancery status, which starts with the known causes. Undo a change in its list only if its time matches the start of the outage. Otherwise, check what the teams share: nodes, DNS, NetworkPolicies and authentication servers.'
      runbook_url: https://github.com/chancery-gateway/chancery/blob/main/docs/reference/alerts.md#chancerymostrequestsfail
  - alert: ChanceryTeamsLockedOut
    # At least three teams (or all) and half of the active ones lost their successes, and new rejections replace a quarter of those.
    # Rejections are summed over teams, because the 404 of a host without any route has no tenant.
    expr: >-
      count by (namespace, job) (chancery:tenant_lost_successes:rate3m)
      >= on (namespace) group_left () clamp_max(count by (namespace) (group by (namespace, tenant) (max_over_time(chancery:tenant_requests:usual{outcome="served"}[6h]) > 0.1)), 3)
      >= count by (namespace, job) (chancery:tenant_requests:usual{outcome="served"} > 0.1) / 2
      and sum by (namespace, job) (chancery:tenant_requests:rate3m{outcome="rejected"} - chancery:tenant_requests:usual or chancery:tenant_requests:rate3m{outcome="rejected"})
      > sum by (namespace, job) (chancery:tenant_lost_successes:rate3m) / 4
    for: 2m
    labels: {severity: critical}
    annotations:
      summary: '{{ $value }} teams at {{ $labels.job }} get 4xx responses, such as 403 or 404, instead of their usual successes.'
      description: 'Run kubectl -n {{ $labels.namespace }} exec deploy/chancery -- chancery status, which starts with the known causes. Undo a change in its list only if its time matches the start of the outage. The access log''s rejection.policy names the guard behind a 401, 403 or 429. For 404, check that the routes exist.'
      runbook_url: https://github.com/chancery-gateway/chancery/blob/main/docs/reference/alerts.md#chanceryteamslockedout
  # Requests a second by class, and TLS handshakes. The outcome 2 is success, so a redirect is none.
  # The whole gateway counts as one more team, because a request that is rejected before it matches a route has no tenant.
  - record: chancery:outcomes:rate3m
    expr: >-
      sum by (namespace, job, traffic, tenant, outcome) (label_replace(label_replace(
      rate(envoy_tenant_requests_total{tenant!="",envoy_response_code_class=~"2|3|4|grpc4"}[3m])
      or (rate(envoy_http_downstream_rq_xx{envoy_http_conn_manager_prefix!~"admin|ready_http",envoy_response_code_class=~"2|3|4"}[3m]) and on (namespace, job) chancery_ready),
      "outcome", "$1", "envoy_response_code_class", "(.*)"), "traffic", "requests", "", ""))
      or label_replace(sum by (namespace, job, outcome) (
      label_replace(rate(envoy_listener_ssl_handshake[3m]), "outcome", "2", "", "")
      or label_replace(rate(envoy_listener_ssl_connection_error[3m]), "outcome", "error", "", "")
      or label_replace(rate(envoy_listener_no_filter_chain_match[3m]), "outcome", "unknown_name", "", "")), "traffic", "handshakes", "", "")
  # The last hour's median of the successes, and a high quantile of the other outcomes, which come in bursts.
  # It is frozen during an alert. For the warning, that ends after two hours, because the change may have been intended.
  - record: chancery:outcomes:usual
    expr: >-
      (chancery:outcomes:usual and on (namespace, job, traffic, tenant) (ALERTS{alertname=~"ChanceryHTTPSFails|ChanceryWorseAfterChange"}
      unless ALERTS{alertname="ChanceryWorseAfterChange",alertstate="firing"} offset 2h))
      or on (namespace, job, traffic, tenant) (quantile_over_time(0.5, chancery:outcomes:rate3m{outcome="2"}[1h] offset 5m)
      or quantile_over_time(0.9, chancery:outcomes:rate3m{outcome!="2"}[1h] offset 5m))
  # The share of the usual successes that is missing. It exists for five minutes after a change of the platform or a new pod, and during an alert.
  - record: chancery:successes_lost:ratio
    expr: >-
      max without (outcome) (1 - chancery:outcomes:rate3m / (chancery:outcomes:usual{outcome="2"} > 0.1) or (chancery:outcomes:usual{outcome="2"} > 0.1) * 0 + 1)
      and on (namespace) (time() - chancery_last_change_timestamp_seconds{cause="platform"} < 300
      or (chancery_ready unless chancery_ready offset 5m) or (chancery_build_info unless chancery_build_info offset 5m)
      or ALERTS{alertname=~"ChanceryHTTPSFails|ChanceryWorseAfterChange"})
  # The largest rise of another outcome, as a multiple of the lost successes.
  - record: chancery:successes_replaced:ratio
    expr: >-
      max without (outcome) (chancery:outcomes:rate3m{outcome!="2"} - chancery:outcomes:usual or chancery:outcomes:rate3m{outcome!="2"})
      / ignoring (outcome) (chancery:outcomes:usual{outcome="2"} * ignoring (outcome) (chancery:successes_lost:ratio > 0))
  - alert: ChanceryHTTPSFails
    # Half of the handshakes are lost, and failures replace a quarter of those, or a port with traffic has just gone. A loss alone can be traffic that has moved.
    expr: >-
      chancery:successes_lost:ratio{traffic="handshakes"} > 0.5
      and (chancery:successes_replaced:ratio > 0.25
      or chancery:successes_lost:ratio and on (namespace, job)
      max by (namespace, job) (envoy_listener_manager_total_listeners_active) < max by (namespace, job) (max_over_time(envoy_listener_manager_total_listeners_active[2h]))
      and on (namespace, job) (ALERTS{alertname="ChanceryHTTPSFails"} or (chancery:outcomes:rate3m{traffic="handshakes",outcome="2"} offset 5m > chancery:outcomes:usual / 2
      and on (namespace, job) delta(envoy_listener_manager_total_listeners_active[5m]) < 0)))
    for: 3m
    labels: {severity: critical}
    annotations:
      summary: '{{ $labels.job }} has lost {{ $value | humanizePercentage }} of its TLS handshakes since a change of the platform.'
      description: 'Clients cannot connect. Run kubectl -n {{ $labels.namespace }} exec deploy/chancery -- chancery status. Undo a change of a certificate, a listener or the TLS settings only if its time matches the start of the outage. The same holds for a Helm upgrade.'
      runbook_url: https://github.com/chancery-gateway/chancery/blob/main/docs/reference/alerts.md#chanceryhttpsfails
  - alert: ChanceryWorseAfterChange
    # Other outcomes replace a quarter of the lost successes. If they far exceed a small loss, a scanner has arrived during a dip.
    expr: >-
      chancery:successes_lost:ratio > 0.05 and chancery:successes_replaced:ratio > 0.25
      unless (chancery:successes_lost:ratio < 0.2 and chancery:successes_replaced:ratio > 2)
      unless on (namespace, job) ALERTS{alertname=~"ChanceryHTTPSFails|ChanceryTeamsLockedOut|ChanceryMostRequestsFail"}
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: 'Since a change of the platform, {{ $value | humanizePercentage }} of the successful {{ $labels.traffic }} of {{ or $labels.tenant $labels.job }} are rejected or redirected. Run chancery status.'
      runbook_url: https://github.com/chancery-gateway/chancery/blob/main/docs/reference/alerts.md#chanceryworseafterchange
  # The backends whose auth server fails more checks than it allows. Envoy counts these with failOpen too.
  - record: chancery:auth_errors:rate3m
    expr: >-
      sum by (namespace, job, envoy_cluster_name) (rate(envoy_cluster_ext_authz_error[3m])) > 0.05
      unless sum by (namespace, job, envoy_cluster_name) (rate(envoy_cluster_ext_authz_ok[3m])) > sum by (namespace, job, envoy_cluster_name) (rate(envoy_cluster_ext_authz_error[3m]))
      unless sum by (namespace, job, envoy_cluster_name) (rate(envoy_cluster_ext_authz_denied[3m])) > sum by (namespace, job, envoy_cluster_name) (rate(envoy_cluster_ext_authz_error[3m]))
  - alert: ChanceryAuthServerFails
    expr: >-
      count by (namespace, job) (group by (namespace, job, tenant, service_namespace) (chancery:auth_errors:rate3m * on (namespace, envoy_cluster_name) group_left (tenant) chancery:backend_tenant:info
      or (chancery:auth_errors:rate3m unless on (namespace, envoy_cluster_name) chancery:backend_tenant:info) * on (namespace, envoy_cluster_name)
      group_left (service_namespace) topk by (namespace, envoy_cluster_name) (1, chancery_backend_info))) >= 3
    for: 3m
    labels: {severity: critical}
    annotations:
      summary: 'Most auth checks of {{ $value }} teams at {{ $labels.job }} fail. Their requests are rejected, or pass unchecked with failOpen.'
      description: 'An auth server is unreachable, too slow, or responds with 5xx. Check its pods, its DNS name and its NetworkPolicies.'
      runbook_url: https://github.com/chancery-gateway/chancery/blob/main/docs/reference/alerts.md#chanceryauthserverfails
  - alert: ChanceryAuthChecksFail
    expr: >-
      (chancery:auth_errors:rate3m * on (namespace, envoy_cluster_name) group_left (tenant) chancery:backend_tenant:info
      or ignoring (tenant) chancery:auth_errors:rate3m)
      and on (namespace, job) chancery_ready
      unless on (namespace, job) ALERTS{alertname=~"ChanceryAuthServerFails|ChanceryMostRequestsFail"}
    for: 5m
    labels: {severity: warning, audience: '{{ if $labels.tenant }}tenant{{ end }}'}
    annotations:
      summary: 'Most auth checks for backend {{ $labels.envoy_cluster_name }} fail. Its requests are rejected, or pass unchecked with failOpen. Check the auth server.'
      runbook_url: https://github.com/chancery-gateway/chancery/blob/main/docs/reference/alerts.md#chanceryauthchecksfail
  - alert: ChanceryEnvoyAtLimit
    # The wait exceeds the range, so that one burst does not page.
    expr: >-
      sum by (namespace, job, limit) (label_replace(rate(envoy_listener_downstream_global_cx_overflow[3m]), "limit", "connections", "", "")
      or label_replace(rate(envoy_http_downstream_rq_overload_close[3m]), "limit", "memory", "", "")
      or label_replace(rate(envoy_listener_downstream_cx_overload_reject[3m]), "limit", "memory", "", "")) > 0.1
      and on (namespace, job) chancery_ready
    for: 4m
    labels: {severity: critical}
    annotations:
      summary: 'Envoy at {{ $labels.job }} has reached its limit of {{ $labels.limit }}, and turns away {{ $value | humanize }} clients a second.'
      description: 'This hits every team, while the pods stay ready. Add Envoy pods, or raise --max-connections or resources.limits.memory. The runbook shows how to find the team that holds the memory.'
      runbook_url: https://github.com/chancery-gateway/chancery/blob/main/docs/reference/alerts.md#chanceryenvoyatlimit
  - alert: ChanceryEnvoyShedsLoad
    # The heap can fill and empty between two scrapes, so this reads counters too. With usedonly, each counter appears with its
    # first event, which increase() would miss. Idle timeouts are ordinary while the heap has room, and Envoy does not count apart
    # those that a peak causes. A peak ends all quiet streams at once, so the last condition looks for a minute with at least ten
    # timeouts, and twice as many as the six minutes around it. The offset waits for the next minute, because a lasting rise is no peak.
    # A counter that has fallen started again at 0. The first minute after a gap in the scrapes has the whole gap's timeouts, so it is omitted.
    expr: >-
      group by (namespace, job, instance) (
      (min_over_time(envoy_overload_envoy_resource_monitors_fixed_heap_pressure[5m]) >= 80 and envoy_overload_envoy_resource_monitors_fixed_heap_pressure offset 5m)
      or increase(envoy_envoy_overload_actions_reset_high_memory_stream_count[5m]) > 0
      or (envoy_envoy_overload_actions_reset_high_memory_stream_count > 0 unless last_over_time(envoy_envoy_overload_actions_reset_high_memory_stream_count[1h] offset 5m))
      or increase(envoy_http_downstream_rq_overload_close[5m]) > 0
      or (envoy_http_downstream_rq_overload_close > 0 unless last_over_time(envoy_http_downstream_rq_overload_close[1h] offset 5m))
      or increase(envoy_listener_downstream_cx_overload_reject[5m]) > 0
      or (envoy_listener_downstream_cx_overload_reject > 0 unless last_over_time(envoy_listener_downstream_cx_overload_reject[1h] offset 5m))
      or (increase(envoy_http_downstream_rq_idle_timeout[5m]) > 0
      or (envoy_http_downstream_rq_idle_timeout > 0 unless last_over_time(envoy_http_downstream_rq_idle_timeout[1h] offset 5m)))
      and on (namespace, job, instance) max_over_time(envoy_overload_envoy_resource_monitors_fixed_heap_pressure[5m]) >= 80
      or max_over_time((sum by (namespace, job, instance) (envoy_http_downstream_rq_idle_timeout
      - last_over_time(envoy_http_downstream_rq_idle_timeout[1h] offset 1m) >= 0 or envoy_http_downstream_rq_idle_timeout)
      and on (namespace, job, instance) present_over_time(chancery_ready[90s] offset 1m))[5m:1m] offset 1m) >= 10
      > sum_over_time((sum by (namespace, job, instance) (envoy_http_downstream_rq_idle_timeout
      - last_over_time(envoy_http_downstream_rq_idle_timeout[1h] offset 1m) >= 0 or envoy_http_downstream_rq_idle_timeout)
      and on (namespace, job, instance) present_over_time(chancery_ready[90s] offset 1m))[7m:1m]) * 2 / 3)
      and on (namespace, job, instance) chancery_ready
    labels: {severity: warning}
    annotations:
      summary: 'Envoy on {{ $labels.instance }} has ended streams as it does to free memory, or its heap stays above 80%. Any team can lose quiet streams. The runbook shows how to find the cause.'
      runbook_url: https://github.com/chancery-gateway/chancery/blob/main/docs/reference/alerts.md#chanceryenvoyshedsload
  - alert: ChanceryWebhookUnreachable
    # These are the API server's counters. Each appears with its first failure, which increase() would miss.
    # Kubernetes 1.38 renames them from _count to _total.
    expr: >-
      sum by (name) (
      increase(apiserver_admission_webhook_fail_open_count{name=~"(.+[.])?admission[.]chancery[.]dev"}[30m]) > 0
      or (apiserver_admission_webhook_fail_open_count{name=~"(.+[.])?admission[.]chancery[.]dev"}
      unless last_over_time(apiserver_admission_webhook_fail_open_count[1h] offset 30m))
      or increase(apiserver_admission_webhook_rejection_count{name=~"(.+[.])?admission[.]chancery[.]dev",error_type="calling_webhook_error"}[30m]) > 0
      or (apiserver_admission_webhook_rejection_count{name=~"(.+[.])?admission[.]chancery[.]dev",error_type="calling_webhook_error"}
      unless last_over_time(apiserver_admission_webhook_rejection_count[1h] offset 30m))
      or increase(apiserver_admission_webhook_fail_open_total{name=~"(.+[.])?admission[.]chancery[.]dev"}[30m]) > 0
      or (apiserver_admission_webhook_fail_open_total{name=~"(.+[.])?admission[.]chancery[.]dev"}
      unless last_over_time(apiserver_admission_webhook_fail_open_total[1h] offset 30m))
      or increase(apiserver_admission_webhook_rejection_total{name=~"(.+[.])?admission[.]chancery[.]dev",error_type="calling_webhook_error"}[30m]) > 0
      or (apiserver_admission_webhook_rejection_total{name=~"(.+[.])?admission[.]chancery[.]dev",error_type="calling_webhook_error"}
      unless last_over_time(apiserver_admission_webhook_rejection_total[1h] offset 30m)))
    labels: {severity: warning}
    annotations:
      summary: 'The API server could not reach the webhook {{ $labels.name }}, so edits were rejected or not reviewed. Check access to its port, and run chancery check --cluster.'
      runbook_url: https://github.com/chancery-gateway/chancery/blob/main/docs/reference/alerts.md#chancerywebhookunreachable
  - alert: ChanceryNotReady
    expr: chancery_ready == 0 and on (namespace, job) avg by (namespace, job) (chancery_ready) < 0.5
    for: 5m
    labels: {severity: critical}
    annotations:
      summary: '{{ $labels.instance }} is not ready. Its log has the reason.'
      description: 'Most pods of this workload are out of their Service. Run kubectl -n {{ $labels.namespace }} logs {{ or $labels.pod "POD" }}. Use helm rollback only if the time of an upgrade matches the start of the outage.'
      runbook_url: https://github.com/chancery-gateway/chancery/blob/main/docs/reference/alerts.md#chancerynotready
  - alert: ChanceryNotReady
    expr: chancery_ready == 0 and on (namespace, job) avg by (namespace, job) (chancery_ready) >= 0.5
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: '{{ $labels.instance }} is not ready. Its log has the reason.'
      runbook_url: https://github.com/chancery-gateway/chancery/blob/main/docs/reference/alerts.md#chancerynotready
  - alert: ChanceryPodDown
    expr: up == 0 and on (namespace, job) last_over_time(chancery_ready[6h])
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: 'Prometheus cannot scrape {{ $labels.instance }}. Check whether the pod is running.'
      runbook_url: https://github.com/chancery-gateway/chancery/blob/main/docs/reference/alerts.md#chancerypoddown
  - alert: ChanceryPodsMissing
    # A removed installation counts as missing for six hours. Neither this alert nor ChanceryPodDown compares the pods with spec.replicas.
    # A pool may have been removed on purpose. ChanceryPoolWithoutEnvoy covers the pools that still have a Gateway.
    expr: >-
      (count by (namespace, job) (last_over_time(chancery_ready{job!~".+-pool-.+-admin"}[6h]) or last_over_time(chancery_build_info[6h]))
      unless count by (namespace, job) (chancery_ready))
      or absent_over_time(chancery_ready[6h])
    for: 5m
    labels: {severity: critical}
    annotations:
      summary: 'No pod of {{ or $labels.job "Chancery" }} reports metrics. Check its Deployment and ServiceMonitor.'
      description: 'The gateway may be down, and other alerts cannot fire. Send a request, and run kubectl -n {{ or $labels.namespace "NAMESPACE" }} get pods. If the pods run, check the ServiceMonitor and networkPolicy.adminFrom.'
      runbook_url: https://github.com/chancery-gateway/chancery/blob/main/docs/reference/alerts.md#chancerypodsmissing
  - alert: ChanceryPoolWithoutEnvoy
    expr: max by (namespace, job, pool) (chancery_pool_connected) == 0
    for: 2m
    labels: {severity: critical}
    annotations:
      summary: 'No Envoy of the {{ or $labels.pool "main" }} pool is connected to {{ $labels.job }}. The Event NoEnvoy names its Gateways.'
      description: 'The pool''s Gateways are unreachable or get no updates. Run kubectl -n {{ $labels.namespace }} get pods. Check that the pool''s pods run, and can reach port 8004 of the control plane.'
      runbook_url: https://github.com/chancery-gateway/chancery/blob/main/docs/reference/alerts.md#chancerypoolwithoutenvoy
  # The routes that their own Tenant has stopped. The record outlasts the pod that saw the stop, and ends once the route is served.
  - record: chancery:route_stopped_by_team:info
    expr: >-
      group by (namespace, route_namespace, route_kind, route_name) (chancery_route_stopped{cause="team"} or chancery:route_stopped_by_team:info)
      unless on (namespace, route_namespace, route_kind, route_name) (chancery_route_stopped{cause="platform"} or chancery_route_served == 1)
      and on (namespace, route_namespace, route_kind, route_name) last_over_time(chancery_route_served[15m])
  - alert: ChanceryRoutesStopped
    # The history is matched without the tenant, which a route loses with its Tenant, and without the job, which changes with the mode.
    # A stop that no pod saw, such as one that comes with an upgrade, counts as the platform's.
    expr: >-
      count by (namespace, job, tenant, route_namespace) (
      max by (namespace, job, tenant, route_namespace, route_kind, route_name) (chancery_route_served) == 0
      and on (namespace, route_namespace, route_kind, route_name) max_over_time(chancery_route_served[6h]) == 1
      unless on (namespace, route_namespace, route_kind, route_name) chancery:route_stopped_by_team:info)
    for: 2m
    labels: {severity: critical}
    annotations:
      summary: '{{ $value }} routes in namespace {{ $labels.route_namespace }} still exist, but are no longer served. Open the diagnostics page.'
      description: 'A change by the platform, or an unknown cause, stopped these routes. Run kubectl -n {{ $labels.namespace }} exec deploy/chancery -- chancery status, which names the routes that each change stopped. Undo a change only if it lists these routes, and its time matches the start of the outage.'
      runbook_url: https://github.com/chancery-gateway/chancery/blob/main/docs/reference/alerts.md#chanceryroutesstopped
  - alert: ChanceryTenantRoutesStopped
    expr: >-
      count by (namespace, job, tenant, route_namespace) (
      max by (namespace, job, tenant, route_namespace, route_kind, route_name) (chancery_route_served) == 0
      and on (namespace, route_namespace, route_kind, route_name) max_over_time(chancery_route_served[6h]) == 1
      and on (namespace, route_namespace, route_kind, route_name) chancery:route_stopped_by_team:info)
    for: 2m
    labels: {severity: warning, audience: tenant}
    annotations:
      summary: '{{ $value }} routes in namespace {{ $labels.route_namespace }} are no longer served after an edit by a team. Their status has the reason.'
      runbook_url: https://github.com/chancery-gateway/chancery/blob/main/docs/reference/alerts.md#chancerytenantroutesstopped
  - record: chancery:backend_connect_failures:ratio5m
    # The name of the Envoy cluster starts with the Service and its namespace.
    expr: >-
      (sum by (namespace, job, envoy_cluster_name) (rate(envoy_cluster_upstream_cx_connect_fail{envoy_cluster_name!="xds_cluster"}[5m])) > 1 / 60)
      / sum by (namespace, job, envoy_cluster_name) (rate(envoy_cluster_upstream_cx_total[5m])) > 0.05
      and on (namespace, job) chancery_ready
      unless on (namespace, job) ALERTS{alertname="ChanceryMostRequestsFail"}
  - alert: ChanceryBackendConnectionsFail
    expr: >-
      chancery:backend_connect_failures:ratio5m * on (namespace, envoy_cluster_name) group_left (tenant) chancery:backend_tenant:info
      or ignoring (tenant) chancery:backend_connect_failures:ratio5m
    for: 5m
    labels: {severity: warning, audience: '{{ if $labels.tenant }}tenant{{ end }}'}
    annotations:
      summary: '{{ $value | humanizePercentage }} of the connections to backend {{ $labels.envoy_cluster_name }} fail. Check its port, TLS settings and NetworkPolicies.'
      runbook_url: https://github.com/chancery-gateway/chancery/blob/main/docs/reference/alerts.md#chancerybackendconnectionsfail
  - record: chancery:backend_overflows:rate5m
    # Envoy 1.36 counts a request beyond maxRequests as a pending overflow.
    expr: >-
      sum by (namespace, job, envoy_cluster_name) (
      rate(envoy_cluster_upstream_rq_active_overflow[5m]) > 0
      or rate(envoy_cluster_upstream_rq_pending_overflow[5m]) > 0
      or rate(envoy_cluster_upstream_cx_overflow[5m]) > 0)
      and on (namespace, job) chancery_ready
      unless on (namespace, job) ALERTS{alertname="ChanceryMostRequestsFail"}
  - alert: ChanceryBackendAtLimit
    expr: >-
      chancery:backend_overflows:rate5m * on (namespace, envoy_cluster_name) group_left (tenant) chancery:backend_tenant:info
      or ignoring (tenant) chancery:backend_overflows:rate5m
    for: 5m
    labels: {severity: warning, audience: '{{ if $labels.tenant }}tenant{{ end }}'}
    annotations:
      summary: 'Backend {{ $labels.envoy_cluster_name }} is at a limit of its circuit breaker, so requests wait or get 503. Raise the limit, or add Envoy pods.'
      runbook_url: https://github.com/chancery-gateway/chancery/blob/main/docs/reference/alerts.md#chancerybackendatlimit
  - alert: ChanceryEnvoyRestarted
    # Hot restarts do not count.
    expr: increase(chancery_envoy_restarts[15m]) > 0
    labels: {severity: warning}
    annotations:
      summary: 'Envoy on {{ $labels.instance }} exited unexpectedly and was restarted. The log of the pod has the reason.'
      runbook_url: https://github.com/chancery-gateway/chancery/blob/main/docs/reference/alerts.md#chanceryenvoyrestarted
  - alert: ChanceryConfigStale
    expr: chancery_config_stale == 1
    for: 10m
    labels: {severity: critical}
    annotations:
      summary: '{{ $labels.instance }} serves the stored configuration of an earlier run.'
      description: 'Routes and endpoints are out of date. Run kubectl -n {{ $labels.namespace }} logs {{ or $labels.pod "POD" }} to see why nothing has been compiled.'
      runbook_url: https://github.com/chancery-gateway/chancery/blob/main/docs/reference/alerts.md#chanceryconfigstale
  - alert: ChanceryAPIServerUnavailable
    expr: chancery_api_server_stale_seconds > 0
    for: 2m
    labels: {severity: critical}
    annotations:
      summary: '{{ $labels.instance }} cannot read from the API server and serves the last known routes and endpoints. Run chancery status.'
      description: 'Traffic continues, but requests to replaced pods fail. Do not restart Chancery. Run kubectl -n {{ $labels.namespace }} exec deploy/chancery -- chancery status for the error, and check the API server and Chancery''s RBAC.'
      runbook_url: https://github.com/chancery-gateway/chancery/blob/main/docs/reference/alerts.md#chanceryapiserverunavailable
  - alert: ChanceryPipelineStalled
    expr: chancery_pipeline_busy_seconds > 60
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: '{{ $labels.instance }} applies no changes. Envoy keeps serving the last configuration.'
      description: 'Edits do not take effect. Save the output of kubectl -n {{ $labels.namespace }} logs {{ or $labels.pod "POD" }}, and check whether the pod lacks CPU or a huge object has arrived.'
      runbook_url: https://github.com/chancery-gateway/chancery/blob/main/docs/reference/alerts.md#chancerypipelinestalled
  - alert: ChanceryMemoryHigh
    expr: chancery_container_memory_used_bytes / (chancery_container_memory_limit_bytes > 0) >= 0.8
    for: 2m
    labels: {severity: warning}
    annotations:
      summary: '{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its memory limit, at which it is killed. Raise resources.limits.memory.'
      runbook_url: https://github.com/chancery-gateway/chancery/blob/main/docs/reference/alerts.md#chancerymemoryhigh
  - alert: ChanceryProxyDisconnected
    expr: envoy_control_plane_connected_state == 0 and on (namespace, job, instance) chancery_ready
    for: 5m
    labels: {severity: critical}
    annotations:
      summary: 'Envoy on {{ $labels.instance }} has no connection to the control plane and receives no updates.'
      description: 'This Envoy serves old routes and endpoints. Check the control plane''s pods, and run kubectl -n {{ $labels.namespace }} logs {{ or $labels.pod "POD" }} for certificate or network errors.'
      runbook_url: https://github.com/chancery-gateway/chancery/blob/main/docs/reference/alerts.md#chanceryproxydisconnected
  - alert: ChanceryConfigDiverged
    # Replicas are scraped at different times, so their hashes differ during ordinary edits. A hash that lasted for three scrapes of
    # one replica must have appeared on every replica, though.
    expr: >-
      count by (namespace, job) (count by (namespace, job, hash) (chancery_config_info)) > 1
      and on (namespace, job) (
      (count by (namespace, job, hash) (last_over_time(chancery_config_info[5m]))
      and on (namespace, job, hash) count_over_time(chancery_config_info[5m]) >= 3)
      < on (namespace, job) group_left () count by (namespace, job) (chancery_config_info))
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: 'The replicas of {{ $labels.job }} publish {{ $value }} different configurations.'
      runbook_url: https://github.com/chancery-gateway/chancery/blob/main/docs/reference/alerts.md#chanceryconfigdiverged
  - alert: ChanceryConfigRejected
    expr: chancery_xds_rejected_resources > 0
    for: 5m
    labels: {severity: critical}
    annotations:
      summary: 'Envoy has NACKed {{ $value }} resources from {{ $labels.instance }}. Run chancery status.'
      description: 'Envoy keeps the previous version of these resources, and a new pod may lack them. Run kubectl -n {{ $labels.namespace }} exec deploy/chancery -- chancery status for Envoy''s error message. Undo an edit only if its time matches the start of the rejection.'
      runbook_url: https://github.com/chancery-gateway/chancery/blob/main/docs/reference/alerts.md#chanceryconfigrejected
  - alert: ChanceryConfigErrors
    expr: chancery_platform_errors > 0
    for: 30m
    labels: {severity: warning}
    annotations:
      summary: '{{ $labels.instance }} reports {{ $value }} errors in objects or sources of the platform. The diagnostics page lists them.'
      runbook_url: https://github.com/chancery-gateway/chancery/blob/main/docs/reference/alerts.md#chanceryconfigerrors
  - alert: ChanceryPolicyFailed
    # Failures are cached, so their counter stands still while the same objects fail.
    expr: >-
      chancery_policy_out_of_order{tenant=""} == 1 or chancery_policy_unevaluated_objects{tenant=""} > 0
      or ignoring (result) increase(chancery_policy_results_total{tenant="",result=~"error|timeout"}[15m]) > 0
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: 'Policy {{ $labels.policy }} cannot be evaluated.'
      runbook_url: https://github.com/chancery-gateway/chancery/blob/main/docs/reference/alerts.md#chancerypolicyfailed
  - alert: ChanceryExceptionExpiring
    expr: max by (namespace, job, exception, policy) (chancery_policy_exception_expiry_timestamp_seconds) - time() > 0 < 7 * 86400
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: 'PolicyException {{ $labels.exception }} expires in less than 7 days. Policy {{ $labels.policy }} then applies to its target.'
      runbook_url: https://github.com/chancery-gateway/chancery/blob/main/docs/reference/alerts.md#chanceryexceptionexpiring
  - alert: ChanceryModuleFailed
    expr: chancery_module_suspended == 1 or chancery_module_candidate_refused{code!="CH-WASM-001"} == 1
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: 'Wasm module {{ $labels.module }} is suspended, or its newest version was rejected.'
      runbook_url: https://github.com/chancery-gateway/chancery/blob/main/docs/reference/alerts.md#chancerymodulefailed
  - alert: ChanceryModuleNotFetched
    expr: max by (namespace, job, module) (chancery_module_candidate_refused{code="CH-WASM-001"}) == 1
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: 'The source of Wasm module {{ $labels.module }} is unreachable. A version that is live stays active.'
      runbook_url: https://github.com/chancery-gateway/chancery/blob/main/docs/reference/alerts.md#chancerymodulenotfetched
  - alert: ChanceryAdmissionSkipped
    expr: increase(chancery_admission_skipped_reviews_total[15m]) > 0
    labels: {severity: warning}
    annotations:
      summary: 'The admission webhook of {{ $labels.instance }} skipped reviews, so invalid objects may be stored. Run chancery check --cluster.'
      runbook_url: https://github.com/chancery-gateway/chancery/blob/main/docs/reference/alerts.md#chanceryadmissionskipped
  - alert: ChanceryAdmissionUnreached
    expr: max by (namespace, job) (chancery_diagnostics_by_code{code="CH-RUN-050"}) > 0
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: 'The admission webhook of {{ $labels.job }} gets no reviews, because its configuration is missing or has a fixed path. Run chancery status.'
      runbook_url: https://github.com/chancery-gateway/chancery/blob/main/docs/reference/alerts.md#chanceryadmissionunreached
  - alert: ChanceryRevisionHeld
    expr: chancery_held_revisions > 0
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: '{{ $labels.instance }} holds a revision of {{ $labels.source }} that would stop too many routes or widen access. Run chancery status.'
      runbook_url: https://github.com/chancery-gateway/chancery/blob/main/docs/reference/alerts.md#chanceryrevisionheld
  - alert: ChanceryCertificateExpiring
    # This covers the certificates of tenants too.
    expr: min by (namespace, job, secret) (chancery_certificate_expiry_timestamp_seconds) - time() < 14 * 86400
    for: 1h
    labels: {severity: warning}
    annotations:
      summary: 'The certificate in Secret {{ $labels.secret }} expires in less than 14 days.'
      runbook_url: https://github.com/chancery-gateway/chancery/blob/main/docs/reference/alerts.md#chancerycertificateexpiring
  - alert: ChanceryCertificateExpired
    expr: >-
      min by (namespace, job, secret) (chancery_certificate_expiry_timestamp_seconds) < time()
      and on (namespace, job) chancery_diagnostics_by_code{code="CH-TLS-005",tenant=""}
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: 'The certificate in Secret {{ $labels.secret }} has expired, so clients reject it. Renew it.'
      description: 'Clients of its hosts cannot connect. Renew the Secret; no restart is needed.'
      runbook_url: https://github.com/chancery-gateway/chancery/blob/main/docs/reference/alerts.md#chancerycertificateexpired
  # The namespaces whose hosts each Secret has lost. The gateway reports a loss for at most an hour.
  - record: chancery:certificate_lost_namespaces:count
    expr: count by (namespace, job, tenant, secret) (group by (namespace, job, tenant, secret, route_namespace) (chancery_certificate_lost_hosts))
  - alert: ChanceryCertificateLostHosts
    expr: chancery:certificate_lost_namespaces:count{tenant=""} >= 3
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: 'Hosts of {{ $value }} namespaces have lost their name in the certificate of Secret {{ $labels.secret }}.'
      description: 'Clients that check the name reject these hosts, even if Envoy counts no failure. Run kubectl -n {{ $labels.namespace }} exec deploy/chancery -- chancery status, which lists the hosts and the change. Issue a certificate that names them; no restart is needed.'
      runbook_url: https://github.com/chancery-gateway/chancery/blob/main/docs/reference/alerts.md#chancerycertificatelosthosts
  - alert: ChanceryCertificateLostHosts
    expr: chancery:certificate_lost_namespaces:count{tenant=""} < 3
    for: 1m
    labels: {severity: warning}
    annotations:
      summary: 'A served host has lost its name in the certificate of Secret {{ $labels.secret }}, so clients reject it. The Event CertificateLostHost names the host.'
      runbook_url: https://github.com/chancery-gateway/chancery/blob/main/docs/reference/alerts.md#chancerycertificatelosthosts
  - alert: ChanceryCertificateLostHosts
    expr: chancery:certificate_lost_namespaces:count{tenant!=""}
    for: 1m
    labels: {severity: warning, audience: tenant}
    annotations:
      summary: 'A served host has lost its name in the certificate of Secret {{ $labels.secret }}, so clients reject it. The Event CertificateLostHost names the host.'
      runbook_url: https://github.com/chancery-gateway/chancery/blob/main/docs/reference/alerts.md#chancerycertificatelosthosts
  - alert: ChanceryKeysNotFetched
    expr: max by (namespace, job) (chancery_diagnostics_by_code{code="CH-RUN-020",severity="warning",tenant=""}) > 0
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: 'JWT keys of {{ $labels.job }} cannot be fetched: revoked keys keep working, and new keys get 401. The Event KeysNotFetched names the issuer.'
      runbook_url: https://github.com/chancery-gateway/chancery/blob/main/docs/reference/alerts.md#chancerykeysnotfetched
  - alert: ChanceryNoReadyEndpoints
    expr: min by (namespace, job, service_namespace, service_name) (chancery_backend_ready_endpoints{tenant=""}) == 0
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: 'Service {{ $labels.service_namespace }}/{{ $labels.service_name }} has no ready endpoints, so the requests that it serves or checks can fail.'
      runbook_url: https://github.com/chancery-gateway/chancery/blob/main/docs/reference/alerts.md#chancerynoreadyendpoints
  - alert: ChanceryRouteErrorRateHigh
    expr: >-
      (sum by (namespace, job, route_namespace, route_kind, route_name) (rate(envoy_route_requests_total{tenant="",route_name!="",envoy_response_code_class=~"5|grpc5|0"}[5m])) > 1 / 60)
      / sum by (namespace, job, route_namespace, route_kind, route_name) (rate(envoy_route_requests_total[5m])) > 0.05
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: '{{ $labels.route_kind }} {{ $labels.route_namespace }}/{{ $labels.route_name }} fails {{ $value | humanizePercentage }} of its requests with 5xx, a gRPC server error or no response.'
      runbook_url: https://github.com/chancery-gateway/chancery/blob/main/docs/reference/alerts.md#chanceryrouteerrorratehigh
  - alert: ChanceryErrorRateHigh
    expr: >-
      (sum by (namespace, job) (rate(envoy_http_downstream_rq_xx{envoy_http_conn_manager_prefix!~"admin|ready_http",envoy_response_code_class="5"}[5m])) > 1 / 60)
      / sum by (namespace, job) (rate(envoy_http_downstream_rq_xx{envoy_http_conn_manager_prefix!~"admin|ready_http"}[5m])) > 0.05
      and on (namespace, job) chancery_ready
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: '{{ $labels.job }} responds to {{ $value | humanizePercentage }} of all requests with 5xx. Look at Errors by tenant in the dashboard, and run chancery status.'
      runbook_url: https://github.com/chancery-gateway/chancery/blob/main/docs/reference/alerts.md#chanceryerrorratehigh
  - alert: ChanceryStateNotShared
    expr: max by (namespace, job) (chancery_diagnostics_by_code{code="CH-RUN-010"}) > 0
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: 'The replicas of {{ $labels.job }} cannot share JWT keys or last known good versions, so a new pod can reject requests. Run chancery status.'
      runbook_url: https://github.com/chancery-gateway/chancery/blob/main/docs/reference/alerts.md#chancerystatenotshared
