# Reject user agents
#
# With `user-agents.example.com/deny: "BadBot, scraper"`, a request gets 403 if its `User-Agent` contains one of those words, in any case. A client chooses that header, so this stops only honest crawlers.
#
# **Drains:** nothing. **Envoy:** 1.40. **Can admit requests:** no.

apiVersion: chancery.dev/v1alpha1
kind: Translator
metadata: {name: user-agents, namespace: chancery}
spec:
  attach: {annotations: [user-agents.example.com/]}
  grant:
    namespaces: ["*"]
    writes:
    - kind: ir/Target
      fields: [/routes/*/route/features]
  source:
    rego: |
      package chancery.translate.user_agents

      import rego.v2

      words := {trim_space(word) | some word in split(annotation, ",")} - {""}

      annotation := input.related[_].metadata.annotations["user-agents.example.com/deny"]

      mutate contains {"op": "set", "path": sprintf("/routes/%d/route/features/-", [i]), "value": {"custom": filter}} if {
        count(words) > 0
        input.object.routes[i]
      }

      filter := {"name": "user-agents", "position": "beforeAuth", "guard": true, "config": {
        "@type": "type.googleapis.com/envoy.extensions.filters.http.rbac.v3.RBAC",
        "rules": {"action": "DENY", "policies": {"user-agents": {
          "permissions": [{"any": true}],
          "principals": [{"header": {"name": "user-agent", "stringMatch": {"contains": word, "ignoreCase": true}}} | some word in words],
        }}},
      }}
