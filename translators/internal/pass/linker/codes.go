package linker

import (
	"fmt"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// The linker's diagnostic codes.
var (
	codeUnattached = snapshot.Unresolved.Code("CH-LINK-001", "Route matches no Host",
		"No Host has an overlapping hostname, or no mappingSelector matches the route's labels.",
		"Create a matching Host, or change the route's hostname or labels.")
	codeHostTaken = snapshot.Conflict.Code("CH-LINK-002", "Hostname already claimed",
		"Another Host has the same hostname on the same listener; the oldest claim takes precedence. For Ingresses that differ only in "+
			"their Secrets, this is a note: all their rules are served, with the certificate of the oldest Ingress that has a valid one.",
		"Remove one of the Hosts, or give them different hostnames or listeners.")
	codeAddressTaken = snapshot.Conflict.Code("CH-LINK-003", "Listener address already claimed",
		"Another Listener has the same address, port and transport; the oldest claim takes precedence. Or a Gateway's listener contradicts the client settings of its port.",
		"Give the Listeners different ports.")
	codeNoHosts = snapshot.Unresolved.Code("CH-LINK-004", "Listener has no hosts",
		"No Host and no TCPMapping attaches to the Listener, so there is nothing to serve on its port.",
		"Create a Host that its hostBinding selects, or correct the hostBinding.")
	codeNoListener = snapshot.Unresolved.Code("CH-LINK-005", "Host matches no Listener",
		"No Listener's hostBinding selects the Host, or the Ingress with this tls entry.",
		"Create a Listener, or correct its hostBinding or the Host's namespace and labels.")
	codeTLSConflict = snapshot.Conflict.Code("CH-LINK-006", "Conflicting TLS settings for a server name",
		"Two Hosts that differ only in the port have different certificates or TLS settings for one server name, or two "+
			"Ingresses trust different client CAs for an added host. That added host rejects all clients.",
		"Give both Hosts the same tlsSecret and TLS settings.")
	codeWildcardSNI = snapshot.Conflict.Code("CH-LINK-007", "Unsupported wildcard for SNI",
		"Envoy matches server names exactly or by \"*.suffix\". Other wildcards cannot select a certificate.",
		"Use an exact hostname, \"*.example.com\" or \"*\".")
	codeWeights = snapshot.Conflict.Code("CH-LINK-008", "Weights do not sum to 100",
		"All branches of the split have weights and these do not sum to 100, or the given weights exceed 100.",
		"Make the weights sum to 100, or omit one weight so that its branch receives the remainder.")
	codeZeroWeights = snapshot.Conflict.Code("CH-LINK-009", "All weights are zero",
		"Every branch has weight 0, so requests get status 503.",
		"Give at least one branch a weight above 0.")
	codeMixedSplit = snapshot.Conflict.Code("CH-LINK-010", "Redirect conflicts with another route",
		"A redirect and another route have the same host and match; a redirect cannot be one branch of a split.",
		"Change the match of one of them.")
	codeShadowAlone = snapshot.Unresolved.Code("CH-LINK-011", "Shadow has no route to mirror",
		"A shadow route mirrors the requests of another route with the same host and match, but no such route exists.",
		"Create the live route, or correct the shadow's match.")
	codeClearTextDropped = snapshot.Conflict.Code("CH-LINK-012", "TCP route overrides clear-text hosts",
		"A TCP route without a host receives every connection on the port, so no Host is served in clear text there.",
		"Move the TCP route to a port of its own.")
	codeNoTLSForTCP = snapshot.Unresolved.Code("CH-LINK-013", "TCP route has no certificate for its host",
		"A TCP route with a host needs a certificate to terminate TLS: from a Host on the same listener, or a TLSContext with that host.",
		"Create such a Host or TLSContext, or drop the host from the route.")
	codeSecureClearText = snapshot.Conflict.Code("CH-LINK-014", "Clear-text Host on a secure TLS Listener",
		"The Listener terminates TLS and treats all requests as secure, so it cannot serve a Host without TLS.",
		"Give the Host a tlsSecret, or the Listener securityModel XFP.")
	codeNotOverQUIC = snapshot.Conflict.Code("CH-LINK-020", "Host is not served over HTTP/3",
		"QUIC requires TLS 1.3, and Envoy does not request client certificates over it. A Host or Gateway listener is therefore served only over TCP "+
			"if it validates client certificates, or if its maximum TLS version is below 1.3. "+
			"The same happens if a UDP listener has the port, or if a tenant's listener shares the port of a Gateway without HTTP/3.",
		"Bind the Host only to a TCP Listener, or remove the setting.")
	_ = snapshot.Notice.Code("CH-LINK-044", "A Host's guards cover only one port",
		"This code is no longer reported. It meant that a wildcard Host served the name of a guarded Host without its port. Such a request gets 421.",
		"Upgrade Chancery.")
	codeMatchTaken = snapshot.Conflict.Code("CH-LINK-015", "Match already claimed",
		"An Ingress and another object claim the same host and path. The oldest claim receives all requests.",
		"Change the host or path of one of them.")
	codeShadowed = snapshot.Conflict.Code("CH-LINK-030", "Route receives no connections",
		"A TCPRoute, TLSRoute or UDPRoute is attached to a listener, but an older route receives all of its connections.",
		"Remove one of the routes, or use another listener or hostname.")
	_ = snapshot.Conflict.Code("CH-LINK-016", "HTTPRoute and GRPCRoute share a hostname",
		"This code is no longer reported. It meant that only the older of the two routes was served.",
		"Upgrade Chancery, or give the routes different hostnames.")
	codeClientCertificate = snapshot.Conflict.Code("CH-LINK-021", "Ingress TLS would bypass a client certificate check",
		"A wildcard Host in another namespace matches this name and requires client certificates. The tls entry of the Ingress would bypass that check for every Ingress with this name. The entry is ignored, and the Host serves the rules.",
		"Remove the name from tls, or ask the owner of the Host to create a Host for the name.")
)

// hostField returns the path of the source field that selects the route's hosts, for diagnostics.
func hostField(f *ir.RouteFragment) string {
	if f.At != "" {
		return f.At
	}
	switch f.Hosts.Kind {
	case ir.HostGlob, ir.HostRegex:
		return "spec.hostname"
	default:
		return ""
	}
}

func unattachedHelp(f *ir.RouteFragment) string {
	if f.Origin != nil && f.Origin.Kind == "Ingress" {
		return "create a Host with a matching hostname and mappingSelector, or list the host with a certificate in spec.tls of the Ingress"
	}
	return "create a Host with a matching hostname and mappingSelector, or change the Mapping's hostname or labels"
}

func unattachedMessage(f *ir.RouteFragment) string {
	switch f.Hosts.Kind {
	case ir.HostGlob:
		return fmt.Sprintf("no Host accepts a route for hostname %q, so it is not served", f.Hosts.Value)
	case ir.HostRegex:
		return fmt.Sprintf("no Host accepts a route for host pattern %q, so it is not served", f.Hosts.Value)
	default:
		return "the route has no hostname and no Host's mappingSelector matches its labels, so it is not served"
	}
}
