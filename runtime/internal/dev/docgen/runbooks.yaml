# The runbook of each alert, by its name without "Chancery". back is a key of ways. An alert that no edit can cause has none.
ways:
  change: "Only if `chancery status` lists a change whose time matches the start of the problem, [undo that change](#the-way-back)."
  object: "Only if an edit of the object matches the start of the problem, `kubectl apply` its earlier version."
  policy: "Only if a change of the policy matches the start of the problem, `kubectl apply` the Policy's earlier version, or run `chancery policy rollback` for `--policies`."
  module: "Only if a new version matches the start of the problem, `kubectl apply` the Translator's earlier version, or run `chancery module rollback NAME`."
  release: "Only if `helm history` lists an upgrade that matches the start of the problem, run `helm rollback`."
runbooks:
  MostRequestsFail:
    meaning: Three teams (or all, if fewer have traffic) and a quarter of all get more failures than successes, and at least one request a second fails. If no change precedes it, check what they share, such as nodes, DNS and auth servers. It counts teams, so one large team's outage does not page. That needs `trafficAttribution`. Without it, the gateway counts as one team, and an outage of most of its traffic pages.
    commands: [chancery status]
    back: change
  TeamsLockedOut:
    meaning: Three teams (or all) and half of all have lost 90% of their successes, and 4xx responses have risen. The access log's `rejection.policy` names the guard. The alert needs 15 minutes of history, and counts teams as [`ChanceryMostRequestsFail`](#chancerymostrequestsfail) does.
    commands: [chancery status, chancery explain --cluster URL]
    back: change
  HTTPSFails:
    meaning: >-
      Half of the TLS handshakes are lost, and the loss began within five minutes of a change by the platform, a new pod or a new version.
      Either failed handshakes have replaced a quarter of them, or a port with traffic is gone. Look for a wrong certificate, a deleted listener or stricter TLS settings.
      The gateway needs 0.1 handshakes a second. After a burst or an outage of over six minutes, the alert is less sensitive for an hour.
      Clients such as curl complete the handshake before they reject a certificate's name, so Envoy counts a success. [`ChanceryCertificateLostHosts`](#chancerycertificatelosthosts) covers those.
    commands: [chancery status, "curl -v https://HOST/"]
    back: change
  WorseAfterChange:
    meaning: >-
      A team, the whole gateway or its TLS handshakes have lost 5% of their successes, and the loss began within five minutes of a change by the platform, a new pod or a new version.
      Redirects, 4xx responses or failed handshakes have replaced a quarter of them. The change may be unrelated or intended, as when you block a scraper.
      The access log's `rejection.policy` names the guard that rejects a request. The alert ends after two hours, even if the loss continues.
      It often misses a loss of less than half of the successes. On a site with bursts of traffic, it can miss a total loss.
      The gateway needs 0.1 handshakes a second, and a team 0.1 successful requests a second. After a burst or an outage of over six minutes, the alert is less sensitive for an hour.
    commands: [chancery status, chancery explain --cluster URL]
    back: change
  AuthServerFails:
    meaning: >-
      Most checks by an auth server fail for at least three teams. A namespace without a Tenant counts as a team, and a denied request is not a failed check.
      Clients get 403 by default. **With `failOpen`, their requests pass unchecked.** Check the server's pods, its DNS name and its NetworkPolicies.
      An auth server that only one or two teams use does not page. Those teams get `ChanceryAuthChecksFail`.
    commands: [chancery status, "kubectl -n NAMESPACE get pods,endpointslices,networkpolicies"]
    back: change
  AuthChecksFail:
    meaning: >-
      Most auth checks for one backend fail, so its clients get 403 by default, or pass unchecked with `failOpen`. The alert names the route's backend, and not the auth server.
      It goes to the Tenant of that backend's Service, if there is one.
    commands: [kubectl -n NAMESPACE describe routepolicies, kubectl -n NAMESPACE get events --field-selector reason=NoEndpoints]
    back: object
  EnvoyAtLimit:
    meaning: >-
      Envoy rejects clients of all teams, although its pods are ready. The label `limit` names the [client limit](../guides/troubleshoot.md#client-limits): `connections` or `memory`.
      Add Envoy pods, or raise `--max-connections` or `resources.limits.memory`. For `memory`, then find the cause as for [`ChanceryEnvoyShedsLoad`](#chanceryenvoyshedsload).
    commands: [chancery status, kubectl -n chancery top pods]
  EnvoyShedsLoad:
    meaning: |-
      In the last five minutes, Envoy has ended streams to free memory, or its heap has stayed above 80% of [its limit](../guides/troubleshoot.md#client-limits). Any team can then lose WebSockets, long polls and large downloads, because Envoy [ends what holds memory without progress](../performance.md#when-one-team-fills-the-heap).
      A peak between two scrapes does not appear in the pressure, so the alert also fires on a jump of idle timeouts within one minute. A backend that falls silent on all its streams at once causes that too.
      If the heap is full during ordinary traffic, raise `resources.limits.memory`. Otherwise, find the backend for which Envoy holds the data.

      `chancery status` lists those backends and their tenants for the Envoy in its own pod, so run it in the pod that the alert names. In split mode, it cannot ask Envoy. Use these queries instead:

      ```promql
      # The heap's pressure in percent, for each pod
      envoy_overload_envoy_resource_monitors_fixed_heap_pressure
      ```

      ```promql
      # The backends with the most buffered bytes, in both directions
      topk(5, sum by (namespace, envoy_cluster_name) (envoy_cluster_upstream_cx_tx_bytes_buffered or envoy_cluster_upstream_cx_rx_bytes_buffered * 0)
        + sum by (namespace, envoy_cluster_name) (envoy_cluster_upstream_cx_rx_bytes_buffered or envoy_cluster_upstream_cx_tx_bytes_buffered * 0))
      ```

      The record `chancery:backend_tenant:info` has the tenant of each `envoy_cluster_name`. Open requests do not show the cause, because a healthy backend can have the most.
      Envoy counts idle connections, uploads that a route buffers, and most of a paused HTTP/2 download for no backend. If no backend stands out, search the [access log](monitoring.md#attribute-traffic) for the flags `SI` and `OM`. Those lines name the tenant whose streams Envoy has ended.
      A hung upload has status 408 there, and a reset stream can have status 0.

      A stalled reader of the access log also fills the heap, because Envoy keeps the lines that it cannot write. The log then lacks recent requests, and `envoy_filesystem_write_total_buffered` grows in the pod's `/metrics`. Check the node's container runtime and disk, or the program that reads the log's pipe.
    commands: [chancery status, kubectl -n chancery top pods]
  WebhookUnreachable:
    meaning: A call of the API server failed in the last 30 minutes. Often a firewall or NetworkPolicy blocks the pods' port 9443. The alert reads the API server's metrics, so Prometheus must scrape those.
    commands: [kubectl -n chancery get endpointslices -l kubernetes.io/service-name=chancery-webhook, chancery check --cluster]
  NotReady:
    meaning: A pod fails its [readiness check](../guides/troubleshoot.md#readiness). The alert is critical if most pods of the workload do.
    commands: [kubectl -n chancery logs POD]
    back: release
  PodDown:
    meaning: Prometheus cannot scrape a pod.
    commands: [kubectl -n chancery describe pod POD]
    back: release
  PodsMissing:
    meaning: No pod of a workload reports metrics, so other alerts cannot fire. A removed installation counts for six hours.
    commands: ["kubectl -n chancery get pods,servicemonitors"]
    back: release
  PoolWithoutEnvoy:
    meaning: The Gateways of a pool are unreachable, or get no updates.
    commands: [kubectl -n chancery get pods, kubectl get events -A --field-selector reason=NoEnvoy]
    back: release
  RoutesStopped:
    meaning: Routes that were served in the last six hours still exist, but serve nothing, and their own Tenant did not cause that. Silence the alert when you move routes to another controller.
    commands: [chancery status, kubectl -n NAMESPACE describe KIND NAME]
    back: change
  TenantRoutesStopped:
    meaning: An edit in a Tenant's own namespaces has stopped its routes.
    commands: [kubectl -n NAMESPACE get events --field-selector source=chancery]
    back: object
  BackendConnectionsFail:
    meaning: More than 5% of the connections to a backend fail, and more than one a minute. It goes to the Service's Tenant, if there is one.
    commands: ["kubectl -n NAMESPACE get endpointslices,networkpolicies"]
    back: object
  BackendAtLimit:
    meaning: A backend is at a [limit for requests or connections](backends.md#concurrent-requests). It goes to the Service's Tenant, if there is one.
    commands: [kubectl -n NAMESPACE describe routepolicies]
    back: object
  EnvoyRestarted:
    meaning: Envoy exited in the last 15 minutes, and its connections were lost.
    commands: [kubectl -n chancery logs POD, chancery status]
    back: change
  ConfigStale:
    meaning: A restarted pod has compiled nothing, so its routes and endpoints are out of date.
    commands: [kubectl -n chancery logs POD]
    back: release
  APIServerUnavailable:
    meaning: Traffic continues, but requests to replaced pods fail. Do not restart Chancery. Check the API server and Chancery's RBAC.
    commands: [chancery status]
  PipelineStalled:
    meaning: One compile has run for over a minute, so edits have no effect. The pod may lack CPU, or a huge object has arrived.
    commands: [kubectl -n chancery logs POD, kubectl -n chancery top pods]
    back: object
  MemoryHigh:
    meaning: A container is near its memory limit. [Sizing](../performance.md#sizing) has the figures for `resources`.
    commands: [kubectl -n chancery top pods, chancery status]
    back: change
  ProxyDisconnected:
    meaning: An Envoy serves old routes and endpoints. Its log has the certificate or network error.
    commands: [kubectl -n chancery get pods, kubectl -n chancery logs POD]
    back: release
  ConfigDiverged:
    meaning: One replica keeps a configuration that another has not had in five minutes. The alert needs a scrape interval of at most 90 seconds. Silence it if your objects use a variable that differs between pods, such as `HOST_IP`.
    commands: [chancery status --cluster --namespace chancery]
    back: release
  ConfigRejected:
    meaning: Envoy keeps the previous version of the rejected resources, and a new pod may lack them.
    commands: [chancery status]
    back: change
  ConfigErrors:
    meaning: A source such as `--policies`, a cluster-scoped object or an object in a [platform namespace](../guides/tenants.md#platform-namespaces) has an error. Gateways, Listeners and gateway-wide objects in namespaces without a Tenant count too.
    commands: [chancery check --cluster]
    back: object
  PolicyFailed:
    meaning: A policy of the platform does not compile, or its evaluation fails or exceeds its deadline. Unless it fails open, the objects that it matches cannot be added or edited.
    commands: [chancery status, chancery check --cluster]
    back: policy
  ExceptionExpiring:
    meaning: The target of an exception will soon be denied. Ask its owner to fix it, or extend the exception.
    commands: [kubectl get policyexceptions -A]
  ModuleFailed:
    meaning: A translator is suspended after failures, or its newest version is not live.
    commands: [chancery status]
    back: module
  ModuleNotFetched:
    meaning: A registry or URL does not respond, so a new pod may lack the Wasm module.
    commands: [chancery status]
  AdmissionSkipped:
    meaning: Reviews [timed out](admission-webhook.md#large-releases), and their objects were admitted.
    commands: [chancery check --cluster]
  AdmissionUnreached:
    meaning: The webhook's configuration is missing, or has [a fixed path](admission-webhook.md#only-the-api-server-gets-a-review), so no edit is reviewed.
    commands: [chancery status]
  RevisionHeld:
    meaning: A revision waits for [a confirmation](../guides/guardrails.md#limit-the-routes-that-a-change-stops). The previous one stays active.
    commands: [chancery status]
    back: object
  CertificateExpiring:
    meaning: A certificate of the platform or of a team has not been renewed. Renew its Secret. No restart is needed.
    commands: [kubectl -n NAMESPACE describe secret NAME]
  CertificateExpired:
    meaning: Clients of the certificate's hosts cannot connect. Renew the Secret. No restart is needed.
    commands: [kubectl get events -A --field-selector reason=CertificateExpired]
  CertificateLostHosts:
    meaning: >-
      A served host has lost its name in its certificate, so clients that check the name reject it.
      **Envoy still serves the new certificate**, because a CDN in front of the gateway may expect another name, and the previous key may have leaked.
      The alert is critical if one Secret outside all Tenants has lost hosts of three namespaces. Otherwise it is a warning for the Secret's Tenant, or else for the platform.
      Issue a certificate that names the hosts. Restore the previous Secret only if its key has not leaked. The alert ends after an hour, or when Chancery restarts, even if the names are still missing.
      `chancery explain --cluster https://HOST/` is the check that lasts: it notes a missing name until the certificate has it.
      A host that was not served just before the change is not reported. That includes a host whose Secret you delete, and create again later with other names.
    commands: [chancery status, kubectl get events -A --field-selector reason=CertificateLostHost]
    back: change
  KeysNotFetched:
    meaning: An issuer's [keys cannot be fetched](jwt-keys.md#when-a-fetch-fails). The Event has the error. Check the issuer, its URL, DNS and NetworkPolicies.
    commands: [kubectl get events -A --field-selector reason=KeysNotFetched]
  NoReadyEndpoints:
    meaning: A route or guard outside the Tenants' namespaces uses a Service without ready pods.
    commands: ["kubectl -n NAMESPACE get pods,endpointslices"]
    back: object
  RouteErrorRateHigh:
    meaning: More than 5% of the requests of a route without a Tenant fail, and more than one a minute. It needs [route metrics](monitoring.md#route-metrics).
    commands: [kubectl -n NAMESPACE describe KIND NAME]
    back: object
  ErrorRateHigh:
    meaning: More than 5% of all requests fail, and more than one a minute. One large team can cause that.
    commands: [chancery status]
    back: change
  StateNotShared:
    meaning: The replicas cannot write their [shared Secrets](failures.md#replicas).
    commands: [kubectl -n chancery logs POD]
    back: release
  TenantCertificateExpired:
    meaning: Clients of the certificate's hosts cannot connect. Renew the Secret. No restart is needed.
    commands: [kubectl -n NAMESPACE get events --field-selector reason=CertificateExpired]
  TenantKeysNotFetched:
    meaning: An issuer's [keys cannot be fetched](jwt-keys.md#when-a-fetch-fails). The Event has the error. Check the issuer, its URL, DNS and NetworkPolicies.
    commands: [kubectl -n NAMESPACE get events --field-selector reason=KeysNotFetched]
  TenantNoReadyEndpoints:
    meaning: A route or guard uses a Service without ready pods.
    commands: ["kubectl -n NAMESPACE get pods,endpointslices"]
    back: object
  TenantRouteErrorRateHigh:
    meaning: More than 5% of a route's requests fail, and more than one a minute. It needs [route metrics](monitoring.md#route-metrics).
    commands: [kubectl -n NAMESPACE describe KIND NAME]
    back: object
  TenantRequestsFail:
    meaning: The team gets more failures than successes. It needs `trafficAttribution`.
    commands: [kubectl -n NAMESPACE get pods, kubectl -n NAMESPACE get events --field-selector source=chancery]
    back: object
