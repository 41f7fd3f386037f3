package linker

import (
	"fmt"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestClaimsThatAreNotServedAreReported(t *testing.T) {
	t.Parallel()
	h := host("gw/h", "*")
	second := func(l *listenerF) { l.Origin = source("Listener", "gw/second") }
	noObject := func(l *listenerF) { l.Origin = nil }
	implicit := func(l *listenerF) { l.Synthesized = true }
	binding := func(b ir.HostBinding) *listenerF { return httpListener(implicit, func(l *listenerF) { l.Hosts = b }) }
	at := func(f *routeF) { f.At = "spec.rules[0]" }
	const unbound = `no Listener selects the Host, so "*" is not served`
	runScenarios(t, map[string]scenario{
		"a binding for no Host":          {input{binding(ir.HostBinding{None: true}), h}, unbound},
		"a listed namespace":             {input{binding(ir.HostBinding{Within: []string{"gw"}}), h}, ""},
		"a Host with TLS":                {input{with(h, secured("c"))}, unbound},
		"a host without an object":       {input{with(h, withoutOrigin)}, ""},
		"it attaches to any binding":     {input{httpListener(onlyNamespace("other")), with(h, withoutOrigin)}, ""},
		"two implicit listeners":         {input{httpListener(implicit), httpListener(implicit, second), h}, ""},
		"an explicit listener wins":      {input{httpListener(implicit), httpListener(second)}, "no Host and no TCPMapping attaches to port 80, so nothing listens there"},
		"a loser without an object":      {input{httpListener(), httpListener(noObject), h}, ""},
		"no object and no host":          {input{httpListener(noObject)}, ""},
		"a winner without an object":     {input{httpListener(noObject), h, section("gw/g", "*", onPort(80))}, "another object already uses port 80 on address 0.0.0.0"},
		"a route without an object":      {input{mapping("app/m", "a.test", func(f *routeF) { f.Origin = nil })}, ""},
		"a fallback host on no listener": {input{host("app/h", "a.test", fallback), mapping("app/m", "a.test")}, `no Host accepts a route for hostname "a.test", so it is not served`},
		"one of two hosts of a rule":     {input{httpListener(), host("gw/h", "a.test"), mapping("app/m", "a.test", at), mapping("app/m", "b.test", at)}, ""},
		"a probe without a host":         {input{mapping("app/m", "*", hostKind(ir.HostEvery))}, ""},
	}, messages)
}

func TestOnlyThePlatformsHostsReplaceATenantsDefaultHost(t *testing.T) {
	t.Parallel()
	defaults := input{enforced(), httpListener(), host("gw/default", "shop.test", synthesized), host("gw/default", "other.test", synthesized)}
	runScenarios(t, map[string]scenario{
		"a Host of the platform":  {defaults.and(host("gw/h", "a.test")), "a.test:"},
		"a Host without a Tenant": {defaults.and(host("free/h", "a.test")), "a.test shop.test:"},
		"a tenant's Host":         {defaults.and(host("blog/h", "a.test")), "a.test other.test shop.test:"},
		"an Ingress":              {defaults.and(host("gw/h", "a.test", ofIngress)), "a.test other.test shop.test:"},
		"an Ingress for any name": {defaults.and(host("gw/h", "*", ofIngress)), "*:"},
		"a fallback host":         {defaults.and(host("gw/h", "a.test", fallback)), "a.test other.test shop.test:"},
	}, hostsOf(""))
}

func TestObjectKeepsItsSecretsWhileOneOfItsHostsIsServed(t *testing.T) {
	t.Parallel()
	h := host("app/web", "a.test", ofIngress)
	in := input{httpListener(), h, mapping("app/web", "b.test", ingressRule)}
	changes := in.changesSince(nil)
	for _, c := range changes {
		if c.Ref == h.Origin.Ref {
			c.New.Secrets = []*ir.Secret{{Name: "cert"}}
		}
	}
	testenv.Equal(t, "result", len(New().Link(changes).Program.Secrets), 1)
}

func TestWeightsAndShadowsOfAGroup(t *testing.T) {
	t.Parallel()
	base := input{httpListener(), host("gw/h", "*")}
	branch := func(ref string, edits ...func(*routeF)) *routeF { return with(mapping(ref, "*", sameMatch), edits...) }
	noObject := func(f *routeF) { f.Origin = nil }
	redirect := func(f *routeF) {
		f.Route.Forward = nil
		f.Route.Redirect = &ir.Redirect{Host: "other.test"}
	}
	shares := func(l Linked) (lines []string) {
		for r := range ir.AllRoutes(l.Program.RouteConfigs) {
			line := describeRoute(r)
			if r.Forward != nil {
				for _, m := range r.Forward.Mirrors {
					line += fmt.Sprint(" mirror ", m.Cluster, " ", m.Fraction)
				}
			}
			lines = append(lines, line)
		}
		return lines
	}
	runScenarios(t, map[string]scenario{
		"weight 100 and a shadow":    {base.and(branch("app/a", weighted(100)), branch("app/b", shadow, weighted(100))), "a mirror b <nil>"},
		"a shadow of an Ingress":     {base.and(branch("app/a", ingressRule), branch("app/b", shadow)), "a mirror b <nil>"},
		"a shadow alone":             {base.and(branch("app/b", shadow)), "warning CH-LINK-011 Mapping/app/b"},
		"weight 0":                   {base.and(branch("app/a", weighted(0)), branch("app/b")), "b"},
		"branches follow the object": {base.and(branch("b/a"), branch("a/b")), "b; a"},
		"branches without an object": {base.and(branch("app/c", noObject), branch("app/b"), branch("app/a", noObject)), "a; b; c"},
	}, shares, reports)
	testenv.Equal(t, "result", shares(base.and(branch("app/a", redirect), branch("app/b", shadow)).link()), []string{"a"})
}

func TestObjectKeepsItsClustersWhileOneOfItsTCPRoutesIsServed(t *testing.T) {
	t.Parallel()
	unserved := stream("app/t", "", func(f *streamF) { f.Port = 1 })
	changes := input{httpsListener(), stream("app/t", ""), unserved}.changesSince(nil)
	for _, c := range changes {
		if c.Ref == unserved.Origin.Ref {
			c.New.Clusters = []*ir.Cluster{{Name: "t"}}
		}
	}
	testenv.Equal(t, "result", len(New().Link(changes).Program.Clusters), 1)
}

func TestFilterChainsListTheirObjects(t *testing.T) {
	t.Parallel()
	in := input{
		httpsListener(), host("gw/h", "a.test", secured("a")),
		section("gw/a", "a.test", onPort(80)), section("gw/b", "b.test", onPort(80)),
		section("gw/tcp", "*", onPort(9), withoutHTTP), stream("app/t", "", streamOn("gw/tcp")),
	}
	var got []string
	// A linker without IsPlatform must handle sections too.
	for _, l := range New().Link(in.changesSince(nil)).Program.Listeners {
		c := l.Chains[0]
		got = append(got, fmt.Sprint(c.Origins))
		if c.TCP != nil {
			testenv.Equal(t, "result", c.TCP.Listener, "tcp")
		}
	}
	testenv.Equal(t, "result", got, []string{"[Gateway/gw/a Gateway/gw/b]", "[Gateway/gw/tcp TCPMapping/app/t]", "[Listener/gw/https Host/gw/h]"})
}

func TestBranchesWithoutAnObjectAreOrderedByName(t *testing.T) {
	t.Parallel()
	a, b := mapping("app/a", "*"), mapping("app/b", "*", func(f *routeF) { f.Origin = nil })
	testenv.Equal(t, "result", []int{compareFragments(a, b), compareFragments(b, a)}, []int{-1, 1})
}

func TestRouteWithOnlyAShadowIsNotACanaryGroup(t *testing.T) {
	t.Parallel()
	in := input{httpListener(), host("gw/h", "*"), mapping("app/a", "*", sameMatch), mapping("app/b", "*", sameMatch, shadow)}
	testenv.Equal(t, "result", in.link().Program.RouteConfigs[0].VirtualHosts[0].Routes[0].Split, nil)
}
