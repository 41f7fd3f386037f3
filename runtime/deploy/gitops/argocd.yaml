# Health checks for Argo CD:
#   kubectl -n argocd patch configmap argocd-cm --patch-file argocd.yaml
# They replace Argo CD's own checks of these kinds, also for the routes of other controllers.
# Argo CD's own checks of Gateways and Ingresses stay.
data:
  resource.customizations.health.getambassador.io_Mapping: &check |
    local status = obj.status or {}
    local required = {Accepted = true, ResolvedRefs = true, Programmed = true, Ready = true}
    -- These reasons last until a later step of the sync, so they must not hold it back. A RoutePolicy can precede its routes, and
    -- a renamed object loses to its old copy until that is pruned.
    local tolerated = {TargetNotFound = true, Conflicted = obj.kind == "RoutePolicy", Duplicate = obj.kind == "HTTPRoute"}

    local function isCurrent(entry)
      for _, c in ipairs(entry.conditions or {}) do
        if c.observedGeneration == nil or c.observedGeneration == obj.metadata.generation then
          return true
        end
      end
      return false
    end

    local function parentKey(ref)
      return (ref.kind or "Gateway") .. "/" .. (ref.namespace or obj.metadata.namespace or "") .. "/" .. ref.name
    end

    -- A route's previous controller can leave its entry. This drops the entries of parents that the route no longer names,
    -- and outdated entries of parents that also have a current one.
    local function relevantParents()
      local named, reported, kept = {}, {}, {}
      local usesDefaults = (obj.spec.useDefaultGateways or "None") ~= "None"
      for _, ref in ipairs(obj.spec.parentRefs or {}) do
        named[parentKey(ref)] = true
      end
      for _, entry in ipairs(status.parents) do
        local key = parentKey(entry.parentRef)
        reported[key] = reported[key] or isCurrent(entry)
      end
      for _, entry in ipairs(status.parents) do
        local key = parentKey(entry.parentRef)
        local replaced = reported[key] and not isCurrent(entry)
        if (named[key] or usesDefaults) and not replaced then
          kept[#kept + 1] = entry
        end
      end
      return kept
    end

    local entries = status.ancestors or {status}
    if status.parents ~= nil then
      entries = relevantParents()
    end
    local health = {status = "Healthy"}
    -- Argo CD hides admission warnings, so a healthy route's message names the policies that it violates.
    local violations = nil
    for _, entry in ipairs(entries) do
      local failure = nil
      for _, c in ipairs(entry.conditions or {}) do
        local fails = required[c.type] and c.status == "False"
        -- After a rollback, 0.18.0 neither updates nor removes the condition chancery.dev/PoliciesMet.
        local isOutdated = c.observedGeneration ~= obj.metadata.generation
        if fails and tolerated[c.reason] then
          health.message = health.message or c.message
        elseif fails then
          failure = failure or c
        elseif c.type == "chancery.dev/PoliciesMet" and c.status == "False" and not isOutdated then
          violations = c.message
        end
      end
      if not isCurrent(entry) then
        health = {status = "Progressing", message = "Waiting for the status of this generation"}
      elseif failure ~= nil and failure.reason == "Pending" then
        health = {status = "Progressing", message = failure.message}
      elseif failure ~= nil then
        return {status = "Degraded", message = failure.message}
      end
    end
    if #entries == 0 then
      return {status = "Progressing", message = "No controller has reported a status"}
    end
    health.message = health.message or violations
    return health
  resource.customizations.health.getambassador.io_TCPMapping: *check
  resource.customizations.health.getambassador.io_Host: *check
  resource.customizations.health.getambassador.io_Listener: *check
  resource.customizations.health.chancery.dev_RoutePolicy: *check
  resource.customizations.health.chancery.dev_Policy: *check
  resource.customizations.health.chancery.dev_PolicyException: *check
  resource.customizations.health.chancery.dev_Tenant: *check
  resource.customizations.health.chancery.dev_Translator: *check
  resource.customizations.health.gateway.networking.k8s.io_HTTPRoute: *check
  resource.customizations.health.gateway.networking.k8s.io_GRPCRoute: *check
  resource.customizations.health.gateway.networking.k8s.io_TLSRoute: *check
  resource.customizations.health.gateway.networking.k8s.io_TCPRoute: *check
  resource.customizations.health.gateway.networking.k8s.io_UDPRoute: *check
