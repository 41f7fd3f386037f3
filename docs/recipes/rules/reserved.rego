# Reserve a host
#
# The rule reads its settings from its own `METADATA`. It compares exact names. To cover wildcards too, grant the host to a [Tenant](docs/guides/tenants.md).

package chancery.route.reserved

import rego.v2

# METADATA
# custom:
#   owners: {login.example.com: identity}
deny contains sprintf("%s belongs to namespace %s", [host, owner]) if {
	some host in input.route.hosts
	owner := rego.metadata.rule().custom.owners[host]
	owner != input.origin.namespace
}
