package simulator

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// pickListener finds the listener that the client reaches. If no listener has the request's port, it selects one that
// accepts the connection, because the Service in front of Envoy usually maps ports, such as 443 to 8443.
func pickListener(index *Index, p *ir.Program, r Request, t *Trace) *ir.Listener {
	if l := pickService(index, p, r, t); l != nil {
		return l
	}
	var accepting, others []*ir.Listener
	for _, l := range p.Listeners {
		switch {
		case r.Listener != "":
			if l.Name == r.Listener {
				t.Listener = &Step{Name: l.Name, Why: "selected by name", Origins: l.Origins}
				return l
			}
		case l.Port == r.Port && !l.UDP:
			t.Listener = &Step{Name: l.Name, Why: fmt.Sprintf("port %d", l.Port), Origins: l.Origins}
			return l
		case l.UDP, l.Service != "":
		case acceptsConnection(index, l, r):
			accepting = append(accepting, l)
		default:
			others = append(others, l)
		}
	}
	if len(accepting) == 0 {
		for _, l := range others {
			t.addCandidate(Candidate{Kind: "listener", Name: l.Name, Match: fmt.Sprintf("port %d", l.Port),
				Reason: fmt.Sprintf("none of its filter chains matches %s", describeConnection(r)), Origins: l.Origins})
		}
		return nil
	}
	// By convention, 8443 serves port 443 and 8080 serves port 80.
	i := max(0, slices.IndexFunc(accepting, func(l *ir.Listener) bool { return l.Port%1000 == r.Port }))
	// Several Gateways cannot all have that port, so the one that serves the host takes precedence.
	if slices.ContainsFunc(accepting, belongsToGateway) {
		best := bestForHost(index, p, r, accepting)
		if !slices.Contains(best, accepting[i]) && belongsToGateway(best[0]) {
			i = slices.Index(accepting, best[0])
		}
	}
	l := accepting[i]
	t.Listener = &Step{Name: l.Name, Origins: l.Origins,
		Why: fmt.Sprintf("no listener has port %d; port %d accepts %s", r.Port, l.Port, describeConnection(r))}
	for j, o := range accepting {
		if j != i {
			t.addCandidate(Candidate{Kind: "listener", Name: o.Name, Match: fmt.Sprintf("port %d", o.Port),
				Reason: fmt.Sprintf("also matches; select it with port %d", o.Port), Origins: o.Origins})
		}
	}
	return l
}

// acceptsConnection reports whether the listener accepts the request's connection.
func acceptsConnection(index *Index, l *ir.Listener, r Request) bool {
	c, _ := pickChain(index, l, r)
	if c != nil && isTLSTerminated(c) {
		return r.TLS // The load balancer forwards only HTTPS there.
	}
	return c != nil && handshakeFailure(c, r) == ""
}

func isTLSTerminated(c *ir.FilterChain) bool { return c.HTTP != nil && c.HTTP.TLSTerminated }

func describeConnection(r Request) string {
	switch {
	case !r.TLS:
		return "clear text"
	case r.SNI == "":
		return "TLS without server name"
	}
	return fmt.Sprintf("TLS for %q", strings.ToLower(r.SNI))
}

// ChainChoice is the result of MatchChain.
type ChainChoice struct {
	// Chain is nil if the listener rejects the connection.
	Chain *ir.FilterChain
	// serverName is the name or wildcard at which the search has ended, if hasName is set. transport is the detected protocol.
	serverName, transport string
	hasName               bool
}

// MatchChain follows Envoy's filter chain matching for a lower-case server name. It tries the exact name, then wildcards from longest
// to shortest, then chains without server names. Among the chains found, it prefers the matching transport protocol to an unset
// one. Envoy does not backtrack: a server name that has only the wrong transport protocol ends the search (Envoy docs:
// FilterChainMatch).
//
// withName returns the chains that list a name, or those without names for "". A caller with many connections can use an index.
func MatchChain(l *ir.Listener, tls bool, serverName string, withName func(string) []*ir.FilterChain) ChainChoice {
	choice := ChainChoice{transport: "raw_buffer"}
	switch {
	case l.UDP:
		choice.transport = "quic"
	case tls && inspectsTLS(l):
		choice.transport = "tls"
	default:
		serverName = ""
	}
	for _, name := range serverNames(serverName) {
		for _, c := range withName(name) {
			choice.serverName = name
			choice.hasName = true
			if c.Match.Transport == choice.transport {
				choice.Chain = c
				return choice
			}
			if c.Match.Transport == "" {
				choice.Chain = cmp.Or(choice.Chain, c)
			}
		}
		if choice.hasName {
			break
		}
	}
	return choice
}

// pickChain returns the chain for a request, and the reason for that choice.
func pickChain(index *Index, l *ir.Listener, r Request) (chain *ir.FilterChain, why string) {
	withName := func(name string) []*ir.FilterChain { return index.chainsWithName(l, name) }
	choice := MatchChain(l, r.TLS, strings.ToLower(r.SNI), withName)
	switch {
	case choice.Chain != nil:
		return choice.Chain, describeChain(choice.serverName, choice.Chain.Match.Transport)
	case choice.hasName:
		return nil, fmt.Sprintf("%s exists, but not for transport protocol %q", describeChain(choice.serverName, ""), choice.transport)
	}
	return nil, fmt.Sprintf("no filter chain matches %s", describeConnection(r))
}

// serverNames returns Envoy's lookup keys for a server name: the name, its wildcards, and "" for chains without names.
func serverNames(name string) []string {
	names := slices.Collect(hostname.CoveringByLabel(cmp.Or(name, "*")))
	names[len(names)-1] = "" // It is "*".
	return names
}

// hasServerName reports whether a chain has one of the keys of serverNames.
func hasServerName(c *ir.FilterChain, key string) bool {
	if key == "" {
		return len(c.Match.ServerNames) == 0
	}
	return slices.Contains(c.Match.ServerNames, key)
}

// inspectsTLS reports whether the listener has the TLS inspector, which Envoy adds automatically if a filter chain match
// needs it.
func inspectsTLS(l *ir.Listener) bool {
	return l.TLSInspector || slices.ContainsFunc(l.Chains, func(c *ir.FilterChain) bool {
		return len(c.Match.ServerNames) > 0 || c.Match.Transport == "tls"
	})
}

func describeChain(serverName, transport string) string {
	var parts []string
	if serverName != "" {
		parts = append(parts, fmt.Sprintf("server name %q", serverName))
	}
	switch transport {
	case "tls":
		parts = append(parts, "TLS")
	case "raw_buffer":
		parts = append(parts, "clear text")
	case "quic":
		parts = append(parts, "QUIC")
	}
	if len(parts) == 0 {
		return "every connection"
	}
	return strings.Join(parts, ", ")
}

// handshakeFailure returns the reason why the client cannot connect to the filter chain, or "".
func handshakeFailure(c *ir.FilterChain, r Request) string {
	switch {
	case c.TLS != nil && !r.TLS:
		return "the filter chain expects TLS, but the client uses clear text"
	case c.TLS == nil && c.HTTP != nil && r.TLS && !isTLSTerminated(c):
		return "the filter chain expects clear text, but the client uses TLS"
	case c.TLS != nil && len(c.TLS.Certificates) == 0:
		return "the filter chain has no certificate"
	}
	return ""
}

// addChainCandidates records the filter chains that were not selected because of a more specific chain or their transport
// protocol.
func addChainCandidates(l *ir.Listener, chosen *ir.FilterChain, r Request, t *Trace) {
	names := serverNames(strings.ToLower(r.SNI))
	for _, c := range l.Chains {
		if c == chosen {
			continue
		}
		at := slices.IndexFunc(names, func(key string) bool { return hasServerName(c, key) })
		if at < 0 || !r.TLS && len(c.Match.ServerNames) > 0 {
			continue
		}
		reason := "a more specific match takes precedence"
		switch {
		case c.Match.Transport == "tls" && !r.TLS:
			reason = "accepts TLS only"
		case c.Match.Transport == "raw_buffer" && r.TLS:
			reason = "accepts clear text only"
		}
		t.addCandidate(Candidate{Kind: "filter chain", Name: c.Name, Match: describeChain(names[at], c.Match.Transport), Reason: reason, Origins: c.Origins})
	}
}
