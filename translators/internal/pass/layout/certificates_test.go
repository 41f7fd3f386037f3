package layout

import (
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// tlsChain returns a filter chain for the server name, or the default chain for "".
func tlsChain(serverName, config string, tls ir.DownstreamTLS) *ir.FilterChain {
	return &ir.FilterChain{Name: serverName, Match: ir.ChainMatch{ServerNames: strings.Fields(serverName)}, TLS: &tls, HTTP: &ir.HTTPChain{RouteConfig: config}}
}

// certificateConfig returns the route configuration of the certificate for name.test.
func certificateConfig(name string, routes ...*ir.Route) *ir.RouteConfig {
	return ignoringPort(config(name, rejecting("*"), virtualHost(name+".test", routes...)))
}

// configsOfChains returns the name of the route configuration of each filter chain.
func configsOfChains(p *ir.Program) (names []string) {
	for _, l := range p.Listeners {
		for _, c := range l.Chains {
			names = append(names, c.HTTP.RouteConfig)
		}
	}
	return names
}

func TestCertificatesShareOnlyWithTheSameClientCheck(t *testing.T) {
	t.Parallel()
	const shard = "https/tls/#1-of-1"
	open, mutual := ir.DownstreamTLS{}, ir.DownstreamTLS{Validation: "ca", RequireClientCertificate: true}
	a, b := certificateConfig("a"), certificateConfig("b")
	program := func(listener string, chains ...*ir.FilterChain) *ir.Program {
		return &ir.Program{Listeners: []*ir.Listener{{Name: listener, Chains: chains}}, RouteConfigs: []*ir.RouteConfig{a, b}}
	}
	chainA, chainB := tlsChain("a.test", "a", open), tlsChain("b.test", "b", open)
	first := program("https", chainA, chainB)
	type row struct {
		program *ir.Program
		want    []string
	}
	runRows(t, map[string]row{
		"no check":                    {first, []string{shard, shard}},
		"one requires a certificate":  {program("https", chainA, tlsChain("b.test", "b", mutual)), []string{shard, shard + "/ca/true/false"}},
		"two chains with one check":   {program("https", chainA, tlsChain("c.test", "a", open)), []string{shard, shard}},
		"two chains with two checks":  {program("https", chainA, tlsChain("c.test", "a", mutual)), []string{"a", "a"}},
		"the default chain":           {program("https", chainA, tlsChain("", "b", open)), []string{shard, "b"}},
		"another listener":            {program("other", chainA), []string{"other/tls/#1-of-1"}},
		"a missing route table":       {edited(first, func(p *ir.Program) { p.RouteConfigs = p.RouteConfigs[:1] }), []string{shard, "b"}},
		"a table that cannot be used": {edited(first, func(p *ir.Program) { p.RouteConfigs = []*ir.RouteConfig{config("a"), b} }), []string{"a", shard}},
	}, func(t *testing.T, c row) {
		for _, earlier := range []*ir.Program{programOf(), first} {
			var l Layout
			l.ShareRouteConfigs(1)
			l.Apply(earlier)
			testenv.Equal(t, "result", configsOfChains(l.Apply(c.program)), c.want)
		}
	})
}

func TestCertificatesWithOtherClientNamesDoNotShare(t *testing.T) {
	t.Parallel()
	anna := clientsOf(&ir.DownstreamTLS{Validation: "ca", VerifySAN: []string{"anna"}})
	if ben := clientsOf(&ir.DownstreamTLS{Validation: "ca", VerifySAN: []string{"ben"}}); anna == ben {
		t.Errorf("both have the shard suffix %q", anna)
	}
}

func TestUnchangedCertificatesKeepTheirShard(t *testing.T) {
	t.Parallel()
	listeners := []*ir.Listener{{Name: "https", Chains: []*ir.FilterChain{tlsChain("a.test", "a", ir.DownstreamTLS{})}}}
	a := certificateConfig("a")
	var l Layout
	l.ShareRouteConfigs(1)
	before := l.Apply(&ir.Program{Listeners: listeners, RouteConfigs: []*ir.RouteConfig{a}})
	after := l.Apply(&ir.Program{Listeners: listeners, RouteConfigs: []*ir.RouteConfig{a, config("z")}})
	if before.RouteConfigs[0] != after.RouteConfigs[0] {
		t.Error("another route configuration replaces the shard")
	}
}

func clearListener(name, namespace string, inspectsTLS bool) *ir.Listener {
	return &ir.Listener{Name: name, TLSInspector: inspectsTLS, Origins: []ir.Origin{{Namespace: namespace}},
		Chains: []*ir.FilterChain{{HTTP: &ir.HTTPChain{RouteConfig: name}}}}
}

func TestClearTextOfATLSPortUsesOnlyAnEqualTable(t *testing.T) {
	t.Parallel()
	v := serving("a.test")
	listeners := []*ir.Listener{clearListener("a", "gw", false), clearListener("b", "gw", false), clearListener("tls", "gw", true)}
	equal := &ir.Program{Listeners: listeners, RouteConfigs: []*ir.RouteConfig{config("a", v), config("b", v), config("tls", v)}}
	withConfigs := func(configs ...*ir.RouteConfig) *ir.Program {
		return &ir.Program{Listeners: listeners, RouteConfigs: configs}
	}
	withTable := func(c *ir.RouteConfig) *ir.Program { return withConfigs(config("a", v), c) }
	withListener := func(l *ir.Listener) *ir.Program {
		return &ir.Program{Listeners: []*ir.Listener{listeners[0], listeners[1], l}, RouteConfigs: equal.RouteConfigs}
	}
	encrypted := edited(listeners[2], func(l *ir.Listener) { l.Chains = []*ir.FilterChain{tlsChain("a.test", "tls", ir.DownstreamTLS{})} })
	type row struct {
		program *ir.Program
		want    string
	}
	runRows(t, map[string]row{
		"equal":                  {equal, "a"},
		"equal to the second":    {withConfigs(config("a"), config("b", v), config("tls", v)), "b"},
		"the table is missing":   {withConfigs(config("a", v)), "tls"},
		"the others are missing": {withConfigs(config("tls", v)), "tls"},
		"ports are ignored":      {withTable(ignoringPort(config("tls", v))), "tls"},
		"other domains":          {withTable(config("tls", serving("b.test"))), "tls"},
		"another HTTP/3 port":    {withTable(config("tls", edited(v, func(v *ir.VirtualHost) { v.HTTP3Port = 443 }))), "tls"},
		"other Hosts":            {withTable(config("tls", edited(v, func(v *ir.VirtualHost) { v.Origins = []ir.Origin{{Name: "h"}} }))), "tls"},
		"another namespace":      {withListener(clearListener("tls", "team", true)), "tls"},
		"a chain with TLS":       {withListener(encrypted), "tls"},
	}, func(t *testing.T, c row) {
		for _, earlier := range []*ir.Program{programOf(), equal} {
			var l Layout
			l.Apply(earlier)
			got := l.Apply(c.program)
			testenv.Equal(t, "result", configsOfChains(got), []string{"a", "b", c.want})
			if got.Listeners[0] != listeners[0] {
				t.Error("a listener without TLS is replaced")
			}
		}
	})
}

func TestSourceChainsFindsTheNewestEqualChain(t *testing.T) {
	t.Parallel()
	var l Layout
	for range 2 {
		listeners := []*ir.Listener{clearListener("a", "gw", false), clearListener("tls", "gw", true)}
		got := l.Apply(&ir.Program{Listeners: listeners, RouteConfigs: []*ir.RouteConfig{config("a"), config("tls")}})
		if !slices.Equal(l.SourceChains(got.Listeners[1].Chains), listeners[1].Chains) {
			t.Error("the arranged chain does not lead to its source")
		}
	}
}
