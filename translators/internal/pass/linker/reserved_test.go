package linker

import (
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// In these tests, the namespace free has no Tenant, and shop.test belongs to the tenant shop.

// ownersOfHosts has a line such as "shop.test from gw/h" for each domain that is served in clear text.
func ownersOfHosts(l Linked) (lines []string) {
	for _, v := range ir.Find(l.Program.RouteConfigs, "http/clear").VirtualHosts {
		line := strings.Join(v.Domains, " ") + " from"
		for _, o := range v.Origins {
			line += " " + o.Namespace + "/" + o.Name
		}
		if slices.Contains(v.Routes, closed) {
			line += " closed"
		}
		lines = append(lines, line)
	}
	return lines
}

func TestWildcardWithoutATenantDoesNotReceiveATenantsHost(t *testing.T) {
	t.Parallel()
	base := input{enforced(), httpListener(), mapping("shop/web", "shop.test"), mapping("free/web", "free.test"), mapping("gw/web", "gw.example")}
	dated := func(year int) func(*hostF) { return func(h *hostF) { createdIn(year, h.Origin) } }
	wildcard := host("free/h", "*.test")
	limited := host("gw/h", "*", synthesized, ingressRulesOnly)
	runScenarios(t, map[string]scenario{
		"no other host":                   {base.and(wildcard), "*.test from free/h; shop.test from"},
		"the wildcard has TLS":            {base.and(with(wildcard, secured("c"))), "*.test from free/h; shop.test from closed"},
		"the wildcard has a guard":        {base.and(wildcard, guard("Host", "free/h")), "*.test from free/h; shop.test from closed"},
		"a wider platform Host":           {base.and(wildcard, host("gw/h", "*")), "* from gw/h; *.test from free/h; shop.test from gw/h"},
		"a narrower platform Host":        {base.and(host("free/h", "*"), host("gw/h", "*.test")), "* from free/h; *.test from gw/h"},
		"a newer platform Host":           {base.and(wildcard, host("gw/h", "*.test")), "*.test from free/h; shop.test from gw/h"},
		"the older of two comes first":    {base.and(wildcard, host("gw/a", "*.test", dated(2000)), host("gw/b", "*.test", dated(2999))), "*.test from free/h; shop.test from gw/a"},
		"a default host in any namespace": {base.and(with(wildcard, synthesized)), "*.test from free/h"},
		"the older of two":                {base.and(wildcard, host("gw/a", "*.test", dated(2999)), host("gw/b", "*.test", dated(2000))), "*.test from free/h; shop.test from gw/b"},
		"the tenant's Host":               {base.and(wildcard, host("shop/h", "shop.test")), "*.test from free/h; shop.test from shop/h"},
		"a limited default host":          {base.and(wildcard, limited), "* from gw/h; *.test from free/h; shop.test from"},
		"a limited host and no Host":      {base.and(with(wildcard, ofIngress), limited), "* from gw/h; *.test from free/h; shop.test from gw/h"},
		"a default host of the name":      {base.and(wildcard, host("gw/h", "shop.test", synthesized)), "*.test from free/h; shop.test from gw/h"},
	}, ownersOfHosts)
}

func TestTenantsHostKeepsThePlatformsCertificate(t *testing.T) {
	t.Parallel()
	base := input{enforced(), httpsListener(func(l *listenerF) { l.Security = ir.SecurityXFP })}
	shop, platform := host("shop/h", "shop.test"), host("gw/h", "*", secured("gw"))
	wildcard := host("free/h", "*.test", secured("free"))
	const plain = "https clear; "
	runScenarios(t, map[string]scenario{
		"a narrower wildcard":         {base.and(shop, platform, wildcard), plain + "https tls/* gw; https tls/*.test free; https tls/shop.test gw"},
		"a wildcard without TLS":      {base.and(shop, platform, host("free/h", "*.test")), plain + "https tls/* gw"},
		"it evicts the platform":      {base.and(shop, platform, host("free/h", "*")), plain + "https tls/shop.test gw"},
		"no certificate to borrow":    {base.and(shop, wildcard), plain + "https tls/*.test free"},
		"the tenant's host is closed": {base.and(with(shop, closedHost), platform, wildcard), plain + "https tls/* gw; https tls/*.test free"},
	}, chains)
}

func TestSectionWithoutATenantDoesNotReceiveATenantsHost(t *testing.T) {
	t.Parallel()
	wildcard := input{enforced(), section("free/g", "*.test")}
	runScenarios(t, map[string]scenario{
		"alone":                       {wildcard, ""},
		"a wider platform section":    {wildcard.and(section("gw/g", "*")), "error CH-LINK-003 Gateway/free/g"},
		"an equal platform section":   {wildcard.and(section("gw/g", "*.test")), "error CH-LINK-003 Gateway/free/g"},
		"a narrower platform section": {input{enforced(), section("free/g", "*"), section("gw/g", "*.test")}, ""},
		"the tenant's section":        {wildcard.and(section("gw/g", "*"), section("shop/g", "shop.test")), ""},
	}, reports)
}

func TestForbiddenSectionKeepsItsNameFromAWildcardWithoutATenant(t *testing.T) {
	t.Parallel()
	denied := section("free/denied", "shop.test", forbidden)
	wildcard := input{enforced(), section("free/g", "*")}
	runScenarios(t, map[string]scenario{
		"a wildcard without a Tenant": {wildcard.and(rejected{denied}), "*:; shop.test: closed"},
		"another port":                {wildcard.and(rejected{with(denied, onPort(80))}), "*:"},
		"another error":               {wildcard.and(rejected{section("free/denied", "shop.test")}), "*:"},
		"another tenant's section":    {wildcard.and(rejected{section("blog/denied", "shop.test", forbidden)}), "*:"},
		"two forbidden sections":      {wildcard.and(rejected{denied}, rejected{section("free/second", "shop.test", forbidden)}), "*:; shop.test: closed"},
		"no wildcard":                 {input{enforced(), section("free/g", "free.test"), rejected{denied}}, "free.test:"},
		"a wildcard of the platform":  {input{enforced(), section("gw/g", "*"), rejected{denied}}, "*:"},
		"a TCP listener":              {input{enforced(), section("free/g", "*", withoutHTTP), rejected{denied}}, ""},
	}, hostsOf("/clear"))
}

func TestOnlyMovesOfNamespacesWithHostsRebuildTheTopology(t *testing.T) {
	t.Parallel()
	type row struct {
		part    any
		rebuilt bool
	}
	runRows(t, map[string]row{
		"a Host":                       {host("moved/h", "a.test"), true},
		"a TCP route":                  {stream("moved/t", ""), true},
		"a ListenerSet":                {section("moved/s", "a.test", inGateway("gw/g")), true},
		"the Gateway of a ListenerSet": {section("gw/s", "a.test", inGateway("moved/g")), true},
		"a rejected section":           {rejected{section("moved/g", "a.test")}, true},
		"an HTTP route":                {mapping("moved/m", "a.test"), false},
		"a Host of another namespace":  {host("gw/h", "a.test"), false},
		"a host without an object":     {host("gw/h", "a.test", withoutOrigin), false},
	}, func(t *testing.T, c row) {
		grants := func(namespaces ...string) *tenancy.Grants {
			return tenancy.New(tenancy.Enforce, []string{"gw"}, []*tenancy.Tenant{{Name: "shop", Namespaces: namespaces}})
		}
		in := input{grants("shop"), c.part}
		l := in.linker()
		l.Link(in.changesSince(nil))
		l.SetGrants(grants("moved", "shop"))
		l.Link(nil)
		testenv.Equal(t, "result", l.rebuilds > 1, c.rebuilt)
	})
}

func TestTenantsWildcardIsServedOnceNextToAPrefixWildcard(t *testing.T) {
	t.Parallel()
	grants := tenancy.New(tenancy.Enforce, []string{"gw"}, []*tenancy.Tenant{{Name: "shop", Namespaces: []string{"shop"}, Hosts: []string{"*.shop.test"}}})
	in := input{grants, httpListener(), host("shop/h", "*.shop.test"), host("free/h", "www.*"), mapping("free/web", "www.example")}
	testenv.Equal(t, "result", ownersOfHosts(in.link()), []string{"*.shop.test from shop/h", "www.* from free/h"})
}
