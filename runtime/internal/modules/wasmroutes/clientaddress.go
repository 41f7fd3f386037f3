package wasmroutes

import (
	"cmp"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/strength"
)

const trustProxyHelp = "set trustedProxies: [10.0.0.0/24] with the proxy's addresses, or proxyProtocol: true, in client.yaml of the ConfigMap chancery-defaults " +
	"(chart value ingressClientSettings); if you replaced the default listeners, see chancery explain CH-EXTEND-020; " +
	"if no proxy is in front, remove that entry from the Wasm module's settings"

// CodeUntrustedProxy is the error of CloseBehindProxy.
var CodeUntrustedProxy = snapshot.Closed.Code("CH-EXTEND-020", "An address guard would see the proxy's address",
	"According to a Wasm module's setting, such as use-forwarded-headers of ingress-nginx, clients connect through a proxy. The "+
		"listener trusts no proxy, so a list of private ranges would allow every client. The Ingress paths that allow or reject by "+
		"address respond with 503. These are the paths with an IP list from an annotation, a snippet, a RoutePolicy or the Module "+
		"resource, also with satisfy: any. A rate limit causes no 503, and neither does a path's own allow list that contains "+
		"0.0.0.0/0. A Listener reads the PROXY protocol if its protocol is HTTPPROXY or HTTPSPROXY.",
	"Set trustedProxies or proxyProtocol in client.yaml of the ConfigMap chancery-defaults. Emissary's Listeners need l7Depth, the PROXY protocol, or "+
		"trusted_proxies in the Module resource. If no proxy is in front, remove the Wasm module's setting.")

// CloseBehindProxy closes the routes whose guards would take a proxy's address for the client's. Their listeners and RoutePolicies
// are known only after linking.
func (s *Stage) CloseBehindProxy(p *ir.Program) (*ir.Program, []snapshot.Diagnostic) {
	expectsProxy := slices.ContainsFunc(s.records, func(r *record) bool { return r.proxySetting != "" })
	lacksProxy := func(l *ir.Listener, c *ir.FilterChain) bool { return expectsProxy && !l.TrustsProxy(c.HTTP) }
	var diagnostics []snapshot.Diagnostic
	mustClose := func(chain *ir.FilterChain, _ *ir.VirtualHost, r *ir.Route) bool {
		i, found := s.find(cmp.Or(r.Origins...))
		if !found || s.records[i].proxySetting == "" || !strength.DependsOnAddress(chain, r) {
			return false
		}
		message := s.records[i].proxySetting + " means that a proxy is in front, but a listener trusts none; its routes with address guards return 503"
		diagnostics = append(diagnostics, s.records[i].source.About(snapshot.Error, CodeUntrustedProxy, "", message, trustProxyHelp))
		return true
	}
	p = s.proxied.CloseOnChains(p, lacksProxy, mustClose)
	return p, snapshot.SortDiagnostics(diagnostics)
}

// declaresHTTPProxy reports whether the settings of the record's module show that the proxy in front writes forwarding headers.
// With use-proxy-protocol, ingress-nginx reads them only if use-forwarded-headers is on too.
func (r *record) declaresHTTPProxy() bool {
	usesOnlyProxyProtocol := strings.Contains(r.proxySetting, "proxy-protocol") && !strings.Contains(r.proxySetting, "forwarded-headers")
	return r.proxySetting != "" && !usesOnlyProxyProtocol
}

// KeepForwardingHeaders lets the forwarding headers pass on the default listeners, if a module declares a proxy for an Ingress.
// All Ingresses share those listeners, and so the proxy. Ranges of trusted proxies are more exact, and take precedence.
func (s *Stage) KeepForwardingHeaders(p *ir.Program) *ir.Program {
	last := s.keeping
	s.keeping = map[*ir.Listener]*ir.Listener{}
	isProxiedIngress := func(r *record) bool { return r.declaresHTTPProxy() && r.object.GroupKind() == ingress.Kind }
	if !slices.ContainsFunc(s.records, isProxiedIngress) {
		return p
	}
	out := *p
	out.Listeners = ir.Replace(p.Listeners, func(l *ir.Listener) *ir.Listener {
		if cmp.Or(l.Origins...).GroupKind() != v3alpha1.KindListener {
			return l
		}
		kept := last[l]
		if kept == nil {
			kept = new(*l)
			kept.Chains = ir.Replace(l.Chains, withForwardingHeaders)
		}
		s.keeping[l] = kept
		return kept
	})
	return &out
}

func withForwardingHeaders(c *ir.FilterChain) *ir.FilterChain {
	if c.HTTP == nil || !c.HTTP.ProtectForwardingHeaders || c.HTTP.TrustedProxies.Ranges != "" {
		return c
	}
	out := *c
	out.HTTP = new(*c.HTTP)
	out.HTTP.ProtectForwardingHeaders = false
	return &out
}
