package linker

import (
	"fmt"
	"slices"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestHostsWithOtherTLSSettingsShareNoRouteConfig(t *testing.T) {
	t.Parallel()
	names := map[string]string{}
	for setting, tls := range map[string]ir.DownstreamTLS{
		"none":                   {},
		"a CA":                   {Validation: "ca"},
		"a CA and names":         {Validation: "ca", VerifySAN: []string{"anna"}},
		"a required certificate": {RequireClientCertificate: true},
		"cipher suites":          {Params: ir.TLSParams{CipherSuites: []string{"AES256-GCM-SHA384"}}},
		"curves":                 {Params: ir.TLSParams{Curves: []string{"X25519"}}},
	} {
		name := tlsConfigName("https", &tls)
		if other, taken := names[name]; taken {
			t.Errorf("%s and %s both give %s", setting, other, name)
		}
		names[name] = setting
	}
}

func TestListenerAddsItsTLSSettingsToThoseOfAHost(t *testing.T) {
	t.Parallel()
	a, b := []string{"a"}, []string{"b"}
	type row struct{ listener, host, want ir.TLSParams }
	runRows(t, map[string]row{
		"the listener's settings":  {ir.TLSParams{MaxVersion: "1.2", CipherSuites: a, ALPN: a}, ir.TLSParams{}, ir.TLSParams{MaxVersion: "1.2", CipherSuites: a, ALPN: a}},
		"the host's ciphers":       {ir.TLSParams{CipherSuites: a, ALPN: a}, ir.TLSParams{CipherSuites: b, ALPN: b}, ir.TLSParams{CipherSuites: b, ALPN: a}},
		"a minimum above the host": {ir.TLSParams{MinVersion: "1.3"}, ir.TLSParams{MaxVersion: "1.2"}, ir.TLSParams{MinVersion: "1.3", MaxVersion: "1.3"}},
	}, func(t *testing.T, c row) {
		p := httpPlan{listener: &listenerF{TLSParams: c.listener}}
		testenv.Equal(t, "result", p.withListenerTLS(&ir.DownstreamTLS{Params: c.host}).Params, c.want)
	})
}

func TestTLSChainsOfAListener(t *testing.T) {
	t.Parallel()
	a := host("gw/a", "a.test", secured("a"))
	base := input{httpsListener(), a}
	tls := func(edit func(*ir.DownstreamTLS)) *hostF {
		return with(a, func(h *hostF) { h.TLS = with(h.TLS, edit) })
	}
	quic := input{httpsListener(overQUIC)}
	const notOverQUIC = "warning CH-LINK-020 Host/gw/a; warning CH-LINK-004 Listener/gw/quic"
	runScenarios(t, map[string]scenario{
		"a closed host":               {base.and(host("gw/b", "b.test", secured("b"), closedHost)), "https tls/a.test a"},
		"a closed host without TLS":   {base.and(host("gw/b", "b.test", closedHost)), "https tls/a.test a"},
		"two certificates for a name": {base.and(host("gw/b", "a.test:8443", secured("b"))), "https tls/a.test a; error CH-LINK-006 Host/gw/b"},
		"a TCP route has the name":    {base.and(stream("gw/t", "a.test")), "https tcp/a.test a"},
		"HTTP/3 with TLS 1.3":         {quic.and(tls(func(t *ir.DownstreamTLS) { t.Params.MaxVersion = "1.3" })), "quic tls/a.test a"},
		"HTTP/3 with a CA":            {quic.and(tls(func(t *ir.DownstreamTLS) { t.Validation = "ca" })), notOverQUIC},
		"HTTP/3 with a certificate":   {quic.and(tls(func(t *ir.DownstreamTLS) { t.RequireClientCertificate = true })), notOverQUIC},
	}, chains, reports)
}

func TestWildcardCertificateServesOnlyUnguardedHostsWithoutTLS(t *testing.T) {
	t.Parallel()
	base := input{httpsListener(), host("gw/wide", "*", secured("wide")), host("gw/a", "a.test")}
	runScenarios(t, map[string]scenario{
		"no guard": {base, "*:"},
		"a guard":  {base.and(guard("Host", "gw/a")), "*:; a.test: misdirected"},
	}, hostsOf("/tls/wide"))
}

func TestClearTextRoutesOfAHost(t *testing.T) {
	t.Parallel()
	web, solver := mapping("app/web", "a.test"), mapping("app/solver", "a.test", challenge)
	model := func(m ir.SecurityModel) func(*listenerF) { return func(l *listenerF) { l.Security = m } }
	behindProxy := func(l *listenerF) { l.Chain.TrustedHops = 1 }
	insecure, proxied := httpListener(model(ir.SecurityInsecure), behindProxy), httpListener(behindProxy)
	rejects, redirects := host("gw/a", "a.test", rejecting), host("gw/a", "a.test", redirecting)
	wide := input{httpListener(), host("gw/a", "*", redirecting)}
	rule := mapping("app/web", "a.test", ingressRule, anyPort)
	withQuery := mapping("app/web", "*", onPath(ir.PathPrefix, "/"), func(f *routeF) { f.Route.Match.Query = []ir.ValueMatch{{Name: "q"}} })
	paths := func(l Linked) (lines []string) {
		for r := range ir.AllRoutes(l.Program.RouteConfigs) {
			lines = append(lines, fmt.Sprint(r.Match.PathKind, " ", len(r.Match.Query)))
		}
		return lines
	}
	runScenarios(t, map[string]scenario{
		"a redirect for an exact path": {wide.and(mapping("app/web", "*", onPath(ir.PathExact, "/"))), "exact 0"},
		"a redirect for a query":       {wide.and(withQuery), "prefix 1"},
	}, paths)
	runScenarios(t, map[string]scenario{
		"a secure listener without TLS": {input{httpListener(model(ir.SecuritySecure)), rejects, web}, "a.test: web"},
		"XFP rejects":                   {input{httpListener(), rejects, web}, "a.test: insecure-reject"},
		"all hosts reject":              {input{insecure, rejects, web}, ""},
		"all hosts reject, one closed":  {input{insecure, with(rejects, closedHost)}, "a.test: closed"},
		"all hosts reject, a challenge": {input{insecure, rejects, web, solver}, "a.test: solver insecure-reject"},
		"a proxy and a rejection":       {input{proxied, rejects, solver}, "a.test: solver(!https) insecure-reject(!https) solver"},
		"a proxy and a redirect":        {input{proxied, redirects, web}, "a.test: insecure-redirect(!https) web"},
		"a load balancer ends TLS":      {input{httpListener(func(l *listenerF) { l.Chain.TLSTerminated = true }), redirects, web}, "a.test: web"},
		"httpsRedirect keeps Reject":    {input{httpListener(func(l *listenerF) { l.HTTPSRedirect = true }), rejects, web}, "a.test: insecure-reject"},
		"a shadow needs no redirect":    {wide.and(with(web, shadow)), "*:"},
		"a redirect for any port":       {wide.and(rule), "*: insecure-redirect(a.test) insecure-redirect(a.test:)"},
		"a proxy on one of two listeners": {input{httpListener(), httpsListener(model(ir.SecurityXFP), behindProxy), redirects, web},
			"a.test: insecure-redirect; a.test: insecure-redirect(!https) web"},
		"the twin of the older rule": {input{httpListener(), host("gw/a", "*"), with(rule, sameMatch, func(f *routeF) { f.Origin = createdIn(2999, source("Ingress", "a/new")) }),
			mapping("b/old", "a.test", ingressRule, anyPort, sameMatch)}, "*: old(a.test) old(a.test:)"},
		"a wildcard for any port":      {wide.and(mapping("app/web", "*.test", ingressRule, anyPort)), "*: insecure-redirect(.test)"},
		"only a sole route has a twin": {wide.and(with(web, anyPort)), "*: insecure-redirect(a.test)"},
		"a rule without any port":      {wide.and(with(web, ingressRule)), "*: insecure-redirect(a.test)"},
	}, hostsOf("/clear"))
}

func TestPortsAreIgnoredIfAWildcardCouldServeARestrictedHost(t *testing.T) {
	t.Parallel()
	runScenarios(t, map[string]scenario{
		"a closed host":           {input{httpListener(), host("gw/wide", "*"), host("gw/a", "a.test", closedHost)}, "true"},
		"no wildcard":             {input{httpListener(), host("gw/b", "b.test"), host("gw/a", "a.test", closedHost)}, "false"},
		"a wildcard that rejects": {input{httpListener(), host("gw/wide", "*", rejecting), host("gw/a", "a.test", closedHost)}, "false"},
	}, func(l Linked) []string { return []string{fmt.Sprint(l.Program.RouteConfigs[0].IgnorePort)} })
}

func TestWildcardHostIsNotReachedByNamingAPort(t *testing.T) {
	t.Parallel()
	const exclusion = `misdirected((?i)[^:]+\.a\.test:[0-9]+)`
	ports := input{httpListener(), host("gw/port", "p.example:81")}
	closedWildcard := host("gw/a", "*.a.test", closedHost)
	runScenarios(t, map[string]scenario{
		"one exclusion for two domains": {ports.and(closedWildcard, host("gw/b", "*"), host("gw/c", "*.test")),
			"* *.test p.example:81: " + exclusion + "; *.a.test: closed"},
		"a wider host that rejects": {ports.and(closedWildcard, host("gw/b", "*", rejecting)), "*: insecure-reject; *.a.test: closed; p.example:81:"},
		"a wider closed host":       {ports.and(closedWildcard, host("gw/b", "*", closedHost)), "* *.a.test: closed; p.example:81:"},
		"a guarded wildcard": {ports.and(host("gw/a", "*.a.test"), guard("Host", "gw/a"), host("gw/b", "*")),
			"* p.example:81: " + exclusion + "; *.a.test:"},
		"a guarded catch-all":  {ports.and(host("gw/a", "*"), guard("Host", "gw/a"), host("gw/b", "*:81")), "*:; *:81 p.example:81:"},
		"no domain has a port": {input{httpListener(), closedWildcard, host("gw/b", "*")}, "*:; *.a.test: closed"},
		"an exact name":        {ports.and(host("gw/a", "p.example", closedHost), host("gw/b", "*.example:82")), "*.example:82 p.example:81:; p.example p.example:* p.example:82: closed"},
	}, hostsOf("/clear"))
}

func TestTwinForAPortChangesOnlyTheRequiredHost(t *testing.T) {
	t.Parallel()
	others := []ir.ValueMatch{
		{Name: "x-canary", Kind: ir.ValueExact, Value: "on"},
		{Name: ir.HostHeader, Kind: ir.ValueSuffix, Value: ".test"},
		{Name: ir.HostHeader, Kind: ir.ValueExact, Value: "b.test", Invert: true},
	}
	r := &ir.Route{Match: ir.Match{Headers: append(slices.Clone(others), ir.ValueMatch{Name: ir.HostHeader, Kind: ir.ValueExact, Value: "a.test"})}}
	testenv.Equal(t, "result", withPort(r).Match.Headers, append(others, ir.ValueMatch{Name: ir.HostHeader, Kind: ir.ValuePrefix, Value: "a.test:"}))
}

func TestHTTP3UsesTheGuardsOfItsTCPListener(t *testing.T) {
	t.Parallel()
	quic, h := httpsListener(overQUIC, onlyNamespace("gw")), host("app/h", "a.test")
	type row struct {
		tcp  *listenerF
		want bool
	}
	runRows(t, map[string]row{
		"the same port":     {httpsListener(), true},
		"without HTTP":      {httpsListener(func(l *listenerF) { l.HTTP = false }), false},
		"another address":   {httpsListener(func(l *listenerF) { l.Address = "192.0.2.1" }), false},
		"another port":      {httpListener(), false},
		"another namespace": {httpsListener(onlyNamespace("gw")), false},
	}, func(t *testing.T, c row) {
		testenv.Equal(t, "result", (&topology{claims: []*listenerF{quic, c.tcp}}).portSelects(quic, h), c.want)
	})
}

// altSvc lists the virtual hosts that advertise HTTP/3.
func altSvc(l Linked) (lines []string) {
	for _, c := range l.Program.RouteConfigs {
		for _, v := range c.VirtualHosts {
			if v.HTTP3Port != 0 {
				lines = append(lines, fmt.Sprint(v.Name, " h3=", v.HTTP3Port))
			}
		}
	}
	return lines
}

func TestOnlyTLSResponsesAdvertiseHTTP3(t *testing.T) {
	t.Parallel()
	both := input{httpsListener(func(l *listenerF) { l.Security = ir.SecurityXFP }), httpsListener(overQUIC), host("gw/a", "a.test", secured("a"))}
	testenv.Equal(t, "result", altSvc(both.link()), []string{"a.test h3=443"})
}
