package consul

import "github.com/chancery-gateway/chancery/snapshot"

var (
	codeResolver = snapshot.Notice.Code("CH-CONSUL-001", "Invalid ConsulResolver address",
		"The address is missing or invalid, or refers to an environment variable that is not set.",
		"Set spec.address to the host:port or URL of a Consul agent. $NAME expands to a variable in Chancery's environment.")
	codeSilent = snapshot.Notice.Code("CH-CONSUL-002", "Consul is unavailable",
		"The agent is unreachable, has no leader, or rejects the token or datacenter. Startup waits at most 5 seconds "+
			"for Consul. For a ConsulResolver outside the platform namespaces, Chancery sends Consul's credentials only "+
			"to CONSUL_HTTP_ADDR, so that an author cannot collect them.",
		"Fix the reported error. Chancery keeps retrying and serves the last known endpoints.")
	codeFiltered = snapshot.Notice.Code("CH-CONSUL-004", "Consul's ACLs hide instances of a service",
		"The token cannot read every instance or its node. Only the visible instances get traffic. If the ACLs hide "+
			"all instances of a service, Chancery keeps its last endpoints.",
		"Grant service:read and node:read to the token.")
	codeHost = snapshot.Notice.Code("CH-CONSUL-003", "Consul service instance has no address",
		"The instance is registered without a port, or with a hostname that does not resolve.",
		"Register the instance with a port and an IP address, or with a name that resolves.")
)
