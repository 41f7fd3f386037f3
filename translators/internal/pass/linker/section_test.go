package linker

import (
	"fmt"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestFilterChainsOfSections(t *testing.T) {
	t.Parallel()
	route := stream("app/t", "", streamOn("gw/g"))
	runScenarios(t, map[string]scenario{
		"UDP and TCP on one port": {input{section("gw/g", "*", udp), route, section("gw/http", "*")}, "443 clear; 443-udp udp"},
		"HTTP/3":                  {input{section("gw/g", "*", http3)}, "443 tls/* gw/g; 443-quic tls/* gw/g"},
		"a closed TCP section":    {input{section("gw/g", "*", withoutHTTP, closedSection), route}, ""},
		"a TCP route on HTTP":     {input{section("gw/g", "*"), route}, "443 clear"},
		"the first of one name":   {input{section("gw/a", "*", https), section("gw/b", "*", https)}, "443 tls/* gw/a"},
		"no object":               {input{section("gw/g", "*", https, func(s *sectionF) { s.Origin = nil })}, "443 tls/* gw/g"},
		"a name of a narrower section": {input{section("gw/g", "*", passthrough), stream("app/t", "a.test", streamOn("gw/g")), section("gw/a", "a.test", https)},
			"443 tls/a.test gw/a"},
	}, chains)
	runScenarios(t, map[string]scenario{
		"a closed section": {input{section("gw/g", "a.test", closedSection), mapping("app/web", "a.test", onSection("gw/g", "HTTPRoute"))}, "a.test: closed"},
		"a route for a narrower section": {input{section("gw/g", "*"), section("gw/a", "a.test"), mapping("app/web", "a.test", onSection("gw/g", "HTTPRoute"))},
			"*:; a.test:"},
	}, hostsOf("/clear"))
}

func TestSectionAndListenerCompeteForAPort(t *testing.T) {
	t.Parallel()
	h := host("gw/h", "*")
	gateway := section("gw/g", "*", onPort(80), func(s *sectionF) { createdIn(2000, s.Origin) })
	undated := section("gw/g", "*", onPort(80))
	newer := func(l *listenerF) { createdIn(2999, l.Origin) }
	byDefault := func(l *listenerF) { l.Default = true }
	const lost = "http clear; error CH-LINK-003 Gateway/gw/g"
	runScenarios(t, map[string]scenario{
		"a Service of its own":     {input{h, httpListener(), with(undated, ownService)}, "http clear; own-80 clear"},
		"UDP":                      {input{h, httpListener(), with(undated, udp)}, "http clear"},
		"one specific address":     {input{h, httpListener(func(l *listenerF) { l.Address = "192.0.2.1" }), with(undated, onAddress("192.0.2.1"))}, lost},
		"an adopted older Gateway": {input{h, httpListener(newer), with(gateway, adopted)}, lost},
		"a dated default listener": {input{h, httpListener(newer, byDefault), undated}, lost},
		"an undated default":       {input{httpListener(byDefault), undated}, "80 clear"},
		"a listener of another port": {input{h, httpListener(newer), httpsListener(func(l *listenerF) { l.TLS = false }), gateway},
			"80 clear; https clear; error CH-LINK-003 Listener/gw/http"},
	}, chains, reports)
}

func TestSectionsSettingsForProxiesReplaceThoseOfTheModule(t *testing.T) {
	t.Parallel()
	module, own := ir.TrustedProxies{Ranges: "192.0.2.0/24"}, ir.TrustedProxies{Ranges: "198.51.100.0/24"}
	type row struct {
		settings ir.PortSettings
		want     ir.TrustedProxies
	}
	runRows(t, map[string]row{
		"none":   {ir.PortSettings{}, module},
		"hops":   {ir.PortSettings{TrustedHops: 1}, ir.TrustedProxies{}},
		"ranges": {ir.PortSettings{TrustedProxies: own}, own},
	}, func(t *testing.T, c row) {
		testenv.Equal(t, "result", httpChainOf(&sectionF{Settings: c.settings, HTTP: &ir.HTTPChain{TrustedProxies: module}}).TrustedProxies, c.want)
	})
}

func TestSectionsThatLackSettingsAreListed(t *testing.T) {
	t.Parallel()
	failed := section("gw/a", "a.test", func(s *sectionF) { s.FailedSettings = []string{"trustedHops"} })
	noProxies := section("gw/b", "b.test", func(s *sectionF) { s.LacksDefaultProxies = true })
	testenv.Equal(t, "result", input{failed, noProxies, section("gw/c", "c.test")}.link().LackingSettings, []*sectionF{failed, noProxies})
}

func TestRedirectOfASectionNamesThePortOnlyIfNeeded(t *testing.T) {
	t.Parallel()
	to := func(port uint32) func(*sectionF) { return func(s *sectionF) { s.RedirectPort = port } }
	runScenarios(t, map[string]scenario{
		"80 to 443":                {input{section("gw/g", "*", onPort(80), to(443))}, "insecure-redirect to 0"},
		"80 to 8443":               {input{section("gw/g", "*", onPort(80), to(8443))}, "insecure-redirect to 8443"},
		"8080 to 443":              {input{section("gw/g", "*", onPort(8080), to(443))}, "insecure-redirect(.*:[0-9]+) to 443; insecure-redirect to 0"},
		"a load balancer ends TLS": {input{section("gw/g", "*", to(443), func(s *sectionF) { s.Settings.TLSTerminated = true })}, ""},
	}, func(l Linked) (lines []string) {
		for r := range ir.AllRoutes(l.Program.RouteConfigs) {
			lines = append(lines, fmt.Sprint(describeRoute(r), " to ", r.Redirect.Port))
		}
		return lines
	})
}

func http3(s *sectionF) {
	https(s)
	s.HTTP3 = &ir.PortMapping{Port: 443, BindPort: 10443}
}

func TestHTTP3OfASectionYieldsToTheOwnersOfItsPort(t *testing.T) {
	t.Parallel()
	a, shop := section("gw/a", "a.test", http3), section("shop/g", "shop.test", http3)
	datagrams := section("gw/udp", "*", udp)
	unbound := func(s *sectionF) { s.HTTP3 = &ir.PortMapping{Port: 443} }
	platform := input{enforced(), section("gw/g", "gw.test", https)}
	const served, tenantServed, lost = "a.test h3=443", "shop.test h3=443", "warning CH-LINK-020 Gateway/gw/a"
	runScenarios(t, map[string]scenario{
		"alone":                         {input{with(a, unbound)}, served},
		"a Service without the port":    {input{with(a, ownService, unbound)}, ""},
		"a UDP Listener":                {input{a, httpsListener(overQUIC, func(l *listenerF) { l.Synthesized = true })}, lost},
		"a UDP section":                 {input{a, datagrams}, lost},
		"a UDP section of another port": {input{a, with(datagrams, onPort(53))}, served},
		"another port of its Service":   {input{with(a, ownService), with(datagrams, ownService, onPort(53))}, served},
		"a UDP section of its Service":  {input{with(a, ownService), with(datagrams, ownService)}, lost},
		"another Service":               {input{a, with(datagrams, ownService)}, served},
		"a tenant joins a TCP port":     {platform.and(shop), "warning CH-LINK-020 Gateway/shop/g"},
		"a namespace without a Tenant":  {input{enforced(), section("gw/0", "gw.test", https), section("free/g", "a.test", http3)}, served},
		"no tenant, on a tenant's port": {input{enforced(), section("shop/g", "shop.test", https), section("free/g", "a.test", http3, adopted)}, served},
		"a tenant's ListenerSet":        {platform.and(with(shop, inGateway("gw/g"))), tenantServed},
		"the tenant owns the port":      {input{enforced(), section("shop/a", "a.test", https), shop}, tenantServed},
		"the owner has HTTP/3":          {input{enforced(), a, shop}, served + "; " + tenantServed},
	}, altSvc, reports)
}

func TestManyHostnamesAreMisdirectedByTheirParentDomain(t *testing.T) {
	t.Parallel()
	sections := []*sectionF{{Hostname: "localhost"}, {Hostname: "b.test"}}
	for i := range maxPortDomains {
		sections = append(sections, &sectionF{Hostname: fmt.Sprint(i, ".a.test")})
	}
	testenv.Equal(t, "result", newMisdirectedNames(sections).domains("0.a.test"), []string{"*.a.test", "b.test", "localhost"})
}
