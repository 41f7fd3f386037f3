package linker

import (
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestStricterHostsAreNotServedWithoutSNI(t *testing.T) {
	t.Parallel()
	const clients, stricter = "it asks for client certificates", "its TLS settings are stricter than those of the default certificate"
	params := func(p ir.TLSParams) ir.DownstreamTLS { return ir.DownstreamTLS{Params: p} }
	one, two := params(ir.TLSParams{CipherSuites: []string{"a"}}), params(ir.TLSParams{CipherSuites: []string{"a", "b"}})
	type row struct {
		own, byDefault ir.DownstreamTLS
		want           string
	}
	runRows(t, map[string]row{
		"the defaults":           {},
		"a required certificate": {own: ir.DownstreamTLS{RequireClientCertificate: true}, want: clients},
		"a CA":                   {own: ir.DownstreamTLS{Validation: "ca"}, want: clients},
		"a higher version":       {own: params(ir.TLSParams{MinVersion: "1.3"}), want: stricter},
		"curves":                 {own: params(ir.TLSParams{Curves: []string{"X25519"}}), want: stricter},
		"cipher suites":          {own: one, want: stricter},
		"fewer cipher suites":    {one, two, stricter},
		"more cipher suites":     {two, one, ""},
	}, func(t *testing.T, c row) { testenv.Equal(t, "result", guestObstacle(&c.own, &c.byDefault), c.want) })
}

func TestDefaultHostServesOtherHostsWithoutSNI(t *testing.T) {
	t.Parallel()
	listener := httpsListener(func(l *listenerF) { l.ServeWithoutSNI = true })
	wide, a := host("gw/wide", "*", secured("wide")), host("gw/a", "a.test", secured("a"))
	runScenarios(t, map[string]scenario{
		"a guest":             {input{listener, wide, a}, "* a.test:"},
		"a host with a port":  {input{listener, wide, host("gw/a", "a.test:8443", secured("a"))}, "*:; a.test a.test:* a.test:8443: misdirected; info CH-LINK-041 Host/gw/a"},
		"no default host":     {input{listener, a}, "warning CH-LINK-041 Listener/gw/https"},
		"only a TCP route":    {input{listener, stream("gw/t", "")}, ""},
		"a default TCP route": {input{listener, a, stream("gw/t", "")}, "warning CH-LINK-041 Listener/gw/https"},
		"HTTP/3":              {input{with(listener, overQUIC), wide, a}, "*:; a.test: misdirected"},
	}, hostsOf("/tls/wide"), reports)
}

func defaultListener(s *sectionF) {
	https(s)
	s.ServeWithoutSNI = true
}

func TestDefaultListenerServesTheHostsOfItsGateway(t *testing.T) {
	t.Parallel()
	a := section("gw/g", "a.test", defaultListener)
	sibling := section("gw/s", "b.test", https, inGateway("gw/g"))
	team := section("app/g", "*", https)
	const both, onlyA, needsSNI = "a.test:; b.test:", "a.test:; b.test: misdirected", "warning CH-LINK-041 Gateway/"
	runScenarios(t, map[string]scenario{
		"the same Gateway":         {input{a, sibling}, both},
		"without a hostname":       {input{section("gw/g", "*", defaultListener), sibling}, "*:; b.test:"},
		"another Gateway":          {input{a, section("gw/other", "b.test", https)}, onlyA},
		"a client check":           {input{a, with(sibling, clientCheck)}, onlyA},
		"a closed section":         {input{a, with(sibling, closedSection)}, onlyA},
		"a TLS section":            {input{a, with(sibling, withoutHTTP)}, onlyA},
		"other settings for paths": {input{a, with(sibling, mergingSlashesOnListener)}, onlyA},
		"clear text":               {input{a, section("app/g", "*")}, "a.test:"},
		"two default listeners":    {input{a, section("gw/other", "b.test", defaultListener)}, onlyA + "; " + needsSNI + "gw/other"},

		"a team's catch-all":              {input{a, team}, "a.test:; error CH-LINK-003 Gateway/app/g"},
		"a team's ListenerSet":            {input{a, with(team, inGateway("gw/g"))}, "a.test:; error CH-LINK-003 ListenerSet/app/g"},
		"no default listener":             {input{section("gw/g", "a.test", https), team}, "*:; a.test: misdirected"},
		"a team's hostname":               {input{a, section("app/g", "b.test", https)}, onlyA},
		"the platform's catch-all":        {input{a, section("gw/other", "*", https)}, "*:; a.test: misdirected; " + needsSNI + "gw/g"},
		"a team's default listener":       {input{section("app/a", "a.test", defaultListener), team}, "*:; a.test: misdirected; " + needsSNI + "app/a"},
		"a closed default listener":       {input{with(a, closedSection), team}, "*:; a.test: misdirected"},
		"one that checks clients":         {input{with(a, clientCheck), team}, "*:; a.test: misdirected; " + needsSNI + "gw/g"},
		"one that does not terminate TLS": {input{section("gw/g", "a.test", func(s *sectionF) { s.ServeWithoutSNI = true })}, ""},

		"a tenant owns the port":        {input{enforced(), section("shop/g", "shop.test", defaultListener)}, "shop.test:"},
		"no tenant, on a tenant's port": {input{enforced(), section("shop/g", "b.test", https), section("free/g", "a.test", defaultListener, adopted)}, onlyA},
		"a tenant joins the port":       {input{enforced(), section("shop/g", "shop.test", defaultListener), sibling}, needsSNI + "shop/g"},
	}, hostsOf("/tls/*"), reports)
}

func TestDefaultListenersOwnNameServesNoOtherHost(t *testing.T) {
	t.Parallel()
	in := input{section("gw/g", "a.test", defaultListener), section("gw/s", "b.test", https, inGateway("gw/g"))}
	testenv.Equal(t, "result", hostsOf("/tls/a.test")(in.link()), []string{"a.test:", "b.test: misdirected"})
}
