# Health checks for Argo CD:
#   kubectl -n argocd patch configmap argocd-cm --patch-file argocd.yaml
# They replace Argo CD's own checks of these kinds, also for the routes of other controllers.
data:
  resource.customizations.health.getambassador.io_Mapping: &check |
    local status = obj.status or {}
    local required = {Accepted = true, ResolvedRefs = true, Programmed = true, Ready = true}
    local health = {status = "Healthy"}
    for _, entry in ipairs(status.parents or status.ancestors or {status}) do
      local current, failure = false, nil
      for _, c in ipairs(entry.conditions or {}) do
        current = current or c.observedGeneration == nil or c.observedGeneration == obj.metadata.generation
        if failure == nil and required[c.type] and c.status == "False" then
          failure = c
        end
      end
      if not current then
        health = {status = "Progressing", message = "Waiting for the status of this generation"}
      elseif failure ~= nil and failure.reason == "Pending" then
        health = {status = "Progressing", message = failure.message}
      elseif failure ~= nil and failure.reason == "TargetNotFound" then
        -- A RoutePolicy is applied before its routes, so it must not hold back their sync wave.
        health.message = health.message or failure.message
      elseif failure ~= nil then
        return {status = "Degraded", message = failure.message}
      end
    end
    if #(status.parents or status.ancestors or {status}) == 0 then
      return {status = "Progressing", message = "No controller has reported a status"}
    end
    return health
  resource.customizations.health.getambassador.io_TCPMapping: *check
  resource.customizations.health.getambassador.io_Host: *check
  resource.customizations.health.getambassador.io_Listener: *check
  resource.customizations.health.chancery.dev_RoutePolicy: *check
  resource.customizations.health.gateway.networking.k8s.io_HTTPRoute: *check
  resource.customizations.health.gateway.networking.k8s.io_GRPCRoute: *check
  resource.customizations.health.gateway.networking.k8s.io_TLSRoute: *check
  resource.customizations.health.gateway.networking.k8s.io_TCPRoute: *check
  resource.customizations.health.gateway.networking.k8s.io_UDPRoute: *check
