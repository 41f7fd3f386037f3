# The runbook of each alert, by its name without "Chancery". back is a key of ways.
ways:
  change: "[Undo the change](#the-way-back) that `chancery status` lists."
  object: "`kubectl apply` the object's earlier version."
  policy: "`kubectl apply` the Policy's earlier version, or run `chancery policy rollback` for `--policies`."
  module: "`kubectl apply` the Translator's earlier version, or run `chancery module rollback NAME`."
  release: "`helm rollback`, if the release has just changed."
  secret: "`kubectl apply` a valid Secret. No restart is needed."
runbooks:
  MostRequestsFail:
    meaning: Three teams (or all, if fewer have traffic) and a quarter of all get more failures than successes. If no change precedes it, check what they share, such as nodes, DNS and auth servers.
    commands: [chancery status]
    back: change
  TeamsLockedOut:
    meaning: Three teams (or all) and half of all have lost 90% of their successes, and 4xx responses have risen. The access log's `rejection.policy` names the guard.
    commands: [chancery status, chancery explain --cluster URL]
    back: change
  WebhookUnreachable:
    meaning: A call of the API server failed in the last 30 minutes. Often a firewall or NetworkPolicy blocks the pods' port 9443.
    commands: [kubectl -n chancery get endpointslices -l kubernetes.io/service-name=chancery-webhook, chancery check --cluster]
    back: release
  NotReady:
    meaning: A pod fails its [readiness check](operations.md#readiness). The alert is critical if most pods of the workload do.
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
    back: release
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
    meaning: A source such as `--policies`, a cluster-scoped object or an object in a [platform namespace](tenants.md#platform-namespaces) has an error. Gateways, Listeners and gateway-wide objects in namespaces without a Tenant count too.
    commands: [chancery check --cluster]
    back: object
  PolicyFailed:
    meaning: A policy of the platform does not compile, or its evaluation fails or exceeds its deadline. Unless it fails open, the objects that it matches cannot be added or edited.
    commands: [chancery status, chancery check --cluster]
    back: policy
  ExceptionExpiring:
    meaning: The target of an exception will soon be denied. Ask its owner to fix it, or extend the exception.
    commands: [kubectl get policyexceptions -A]
    back: object
  ModuleFailed:
    meaning: A translator is suspended after failures, or its newest version is not live.
    commands: [chancery status]
    back: module
  ModuleNotFetched:
    meaning: A registry or URL does not respond, so a new pod may lack the Wasm module.
    commands: [chancery status]
    back: module
  AdmissionSkipped:
    meaning: Reviews [timed out](admission-webhook.md#large-releases), and their objects were admitted.
    commands: [chancery check --cluster]
    back: object
  RevisionHeld:
    meaning: A revision waits for [a confirmation](rollouts.md#limit-the-routes-that-a-change-stops). The previous one stays active.
    commands: [chancery status]
    back: object
  CertificateExpiring:
    meaning: A certificate of the platform or of a team has not been renewed.
    commands: [kubectl -n NAMESPACE describe secret NAME]
    back: secret
  CertificateExpired:
    meaning: Clients of the certificate's hosts cannot connect.
    commands: [kubectl get events -A --field-selector reason=CertificateExpired]
    back: secret
  KeysNotFetched:
    meaning: An issuer's [keys cannot be fetched](jwt-keys.md#when-a-fetch-fails).
    commands: [kubectl get events -A --field-selector reason=KeysNotFetched]
    back: object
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
    meaning: The replicas cannot write their [shared Secrets](state.md#replicas).
    commands: [kubectl -n chancery logs POD]
    back: release
  TenantCertificateExpired:
    meaning: Clients of the certificate's hosts cannot connect.
    commands: [kubectl -n NAMESPACE get events --field-selector reason=CertificateExpired]
    back: secret
  TenantKeysNotFetched:
    meaning: An issuer's [keys cannot be fetched](jwt-keys.md#when-a-fetch-fails).
    commands: [kubectl -n NAMESPACE get events --field-selector reason=KeysNotFetched]
    back: object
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
