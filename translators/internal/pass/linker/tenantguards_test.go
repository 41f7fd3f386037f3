package linker

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// inherited has a line such as "shop.test inherits Gateway/gw/g g" for each virtual host that has the guards of its port.
func inherited(l Linked) (lines []string) {
	for _, c := range l.Program.RouteConfigs {
		for _, v := range c.VirtualHosts {
			if v.PortOwner != (ir.PortOwner{}) {
				lines = append(lines, strings.TrimSpace(fmt.Sprint(v.Name, " inherits ", v.PortOwner.Object, " ", v.PortOwner.Listener)))
			}
		}
	}
	return lines
}

func TestOnlyMandatoryAccessGuardsNeedHTTP(t *testing.T) {
	t.Parallel()
	optional := with(new(addressGuard()), func(g *ir.PolicyGuard) { g.Optional = true })
	type row struct {
		policy ir.RoutePolicy
		want   bool
	}
	runRows(t, map[string]row{
		"a mandatory guard": {ir.RoutePolicy{Guards: []ir.PolicyGuard{addressGuard()}}, true},
		"a closed policy":   {ir.RoutePolicy{Closed: true}, true},
		"an optional guard": {ir.RoutePolicy{Guards: []ir.PolicyGuard{*optional}}, false},
		"a rate limit":      {ir.RoutePolicy{Guards: []ir.PolicyGuard{{Descriptors: []ir.RateLimitDescriptor{{}}}}}, false},
	}, func(t *testing.T, c row) { testenv.Equal(t, "result", needsHTTP(&c.policy), c.want) })
}

func TestTenantsHostInheritsTheGuardsOfThePlatformsHost(t *testing.T) {
	t.Parallel()
	base := input{enforced(), httpListener()}
	shop, wide, policy := host("shop/h", "shop.test"), host("gw/h", "*"), guard("Host", "gw/h")
	mutual := with(wide, demanding("gw", "ca"), rejecting)
	const info, warning = "info CH-TENANT-012 Host/shop/h", "warning CH-TENANT-012 Host/shop/h"
	onlyShop := func(l Linked) []string {
		return filter(hostsOf("/clear")(l), func(line string) bool { return strings.Contains(line, "shop.test") })
	}
	runScenarios(t, map[string]scenario{
		"a policy":                  {base.and(shop, wide, policy), "shop.test:; shop.test inherits Host/gw/h; " + info},
		"a host without an object":  {base.and(with(shop, withoutOrigin), wide, policy), "shop.test:"},
		"another name":              {base.and(shop, host("gw/h", "gw.test"), policy), "shop.test:"},
		"another listener":          {input{enforced(), httpListener(onlyNamespace("shop")), shop, wide, policy}, "shop.test:; warning CH-LINK-005 Host/gw/h"},
		"an Ingress does not count": {base.and(shop, host("gw/h", "*.test", ofIngress, demanding("gw", "ca"), rejecting)), "shop.test:"},
		"nor does a default host":   {base.and(shop, with(mutual, synthesized)), "shop.test:"},
		"a client check":            {base.and(shop, mutual), "* shop.test: insecure-reject; " + info},
		"a closed client check":     {base.and(shop, with(mutual, closedHost)), "* shop.test: closed; " + warning},
		"an unusable client check":  {base.and(with(shop, secured("shop")), with(mutual, func(h *hostF) { h.TLS = nil })), "shop.test: closed; " + warning},
		"another CA":                {base.and(with(shop, demanding("shop", "own")), mutual), "shop.test: closed; " + warning},
		"the host is closed":        {base.and(with(shop, closedHost), mutual), "shop.test: closed"},
		"tenancy only warns":        {input{grantsIn(tenancy.Warn), httpListener(), shop, wide, policy}, "shop.test:; " + warning},
	}, onlyShop, inherited, reports)
}

func TestTenantsTCPRouteCannotBypassAGuardedHost(t *testing.T) {
	t.Parallel()
	platform := input{httpsListener(), host("gw/h", "*.test", secured("gw")), guard("Host", "gw/h")}
	base := platform.and(enforced())
	route := stream("shop/t", "shop.test")
	const served, wildcard, warning = "https tcp/shop.test gw; ", "https tls/*.test gw", "; warning CH-TENANT-012 TCPMapping/shop/t"
	runScenarios(t, map[string]scenario{
		"a guarded name":      {base.and(route), wildcard + warning},
		"a passthrough":       {base.and(with(route, passingThrough)), wildcard + warning},
		"tenancy only warns":  {platform.and(grantsIn(tenancy.Warn), route), served + wildcard + warning},
		"another port":        {base.and(with(route, func(f *streamF) { f.Port = 9000 })), wildcard},
		"the platform's own":  {base.and(stream("gw/t", "shop.test")), served + wildcard},
		"an uncovered name":   {base.and(stream("shop/t", "shop.example", passingThrough)), "https tcp/shop.example; " + wildcard},
		"an open Host":        {base.and(route, host("gw/open", "shop.test", secured("gw"))), served + wildcard},
		"without server name": {input{enforced(), httpsListener(), host("gw/h", "*", secured("gw")), guard("Host", "gw/h"), stream("shop/t", "")}, "https tcp; https tls/* gw"},
	}, chains, reports)
}

func TestTenantsSectionInheritsTheGuardsOfItsPort(t *testing.T) {
	t.Parallel()
	shop := section("shop/g", "shop.test")
	base := input{enforced(), guard("Gateway", "gw/g")}
	wide, other := section("gw/g", "*"), section("gw/g", "gw.test")
	elsewhere := onAddress("192.0.2.1")
	onListener := guard("Gateway", "gw/g")
	onListener.Section = "g"
	tls := section("shop/g", "shop.test", passthrough)
	const info, warning = "info CH-TENANT-012 Gateway/shop/g", "warning CH-TENANT-012 Gateway/shop/g"
	const ofListener, ofGateway = "shop.test inherits Gateway/gw/g g; " + info, "shop.test inherits Gateway/gw/g; " + info
	runScenarios(t, map[string]scenario{
		"a covering listener":               {base.and(shop, wide), ofListener},
		"another hostname":                  {base.and(shop, other), ofGateway},
		"tenancy only warns":                {input{grantsIn(tenancy.Warn), guard("Gateway", "gw/g"), shop, wide}, warning},
		"another address":                   {base.and(shop, with(wide, elsewhere)), ofListener},
		"another address of a granted port": {base.and(with(shop, onPort(9000)), with(wide, elsewhere, onPort(9000))), ""},
		"an open Gateway on its address":    {base.and(shop, section("gw/open", "gw.test"), with(wide, elsewhere)), ""},
		"a UDP listener":                    {base.and(shop, with(wide, udp)), ""},
		"a rejected listener":               {base.and(shop, rejected{wide}), ofListener},
		"a rejected one on another port":    {base.and(shop, rejected{with(wide, onPort(80))}), ""},
		"a rejected one of another Service": {base.and(shop, section("gw/open", "gw.test"), rejected{with(wide, ownService)}), ""},
		"a forbidden listener":              {base.and(shop, rejected{with(wide, forbidden)}), ""},
		"a listener without an object":      {base.and(shop, with(wide, func(s *sectionF) { s.Origin = nil })), ""},
		"a ListenerSet of a tenant's Gateway": {
			input{enforced(), guard("ListenerSet", "gw/s"), shop, section("gw/s", "*", inGateway("shop/g"))}, ""},
		"a ListenerSet of the platform": {input{enforced(), guard("ListenerSet", "gw/s"), shop, section("gw/s", "*", inGateway("gw/g"))},
			"shop.test inherits ListenerSet/gw/s s; " + info},
		"a ListenerSet of another tenant":        {input{enforced(), guard("ListenerSet", "blog/s"), shop, section("blog/s", "*", inGateway("gw/g"))}, ""},
		"the platform precedes other namespaces": {base.and(shop, other, section("free/g", "free.test")), ofGateway},
		"its own Gateway precedes an open one": {base.and(section("shop/s", "shop.test", inGateway("gw/g")), other, section("gw/open", "open.test")),
			"shop.test inherits Gateway/gw/g; info CH-TENANT-012 ListenerSet/shop/s"},
		"a passthrough below HTTPS":         {base.and(tls, with(wide, https)), warning},
		"a passthrough below a passthrough": {base.and(tls, with(wide, passthrough)), ""},
		"a passthrough below a guarded one": {input{enforced(), onListener, tls, with(wide, passthrough)}, warning},
	}, inherited, reports)
}

func TestTenantsSectionInheritsTheClientCheckOfItsPort(t *testing.T) {
	t.Parallel()
	base := input{enforced(), section("gw/g", "*", clientCheck)}
	shop := section("shop/g", "shop.test", https)
	const platform = "443 tls/* gw/g+ca; "
	runScenarios(t, map[string]scenario{
		"no check of its own": {base.and(shop), platform + "443 tls/shop.test shop/g+ca; info CH-TENANT-012 Gateway/shop/g"},
		"the same CA":         {base.and(with(shop, clientCheck)), platform + "443 tls/shop.test shop/g+ca; info CH-TENANT-012 Gateway/shop/g"},
		"another CA":          {base.and(with(shop, func(s *sectionF) { s.TLS = mutualTLS("c", "own") })), platform + "warning CH-TENANT-012 Gateway/shop/g"},
		"a closed section":    {base.and(with(shop, closedSection, func(s *sectionF) { s.TLS = nil })), platform + "info CH-TENANT-012 Gateway/shop/g"},
	}, chains, reports)
}
