package attach

import (
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func newPass(attachments ...ir.Attachment) *pass {
	p := &pass{Stage: &Stage{byTarget: map[snapshot.Ref][]ir.Attachment{}}, snapshot: testObjects(), linked: &ir.Program{}}
	for _, a := range attachments {
		p.byTarget[a.Target] = append(p.byTarget[a.Target], a)
	}
	return p
}

func TestPoliciesThatCoverARoute(t *testing.T) {
	on := func(name string, target snapshot.Ref, section string) ir.Attachment {
		return ir.Attachment{Target: target, Section: section, Policy: policy(name)}
	}
	ingressRef := snapshot.Ref{Group: "networking.k8s.io", Kind: "Ingress", Namespace: "app", Name: "i"}
	foreign := mappingRef
	foreign.Namespace = "other"
	p := newPass(on("host", hostRef, ""), on("gateway", gatewayRef, ""), on("listener", gatewayRef, "a"), on("set", setRef, ""),
		on("mapping", mappingRef, ""), on("canary", canaryRef, ""), on("route", httpRef, ""), on("first", httpRef, "first"), on("ingress", ingressRef, ""))
	served := func(by snapshot.Ref, listener string) *ir.VirtualHost {
		return &ir.VirtualHost{Origins: []ir.Origin{by}, Listener: listener}
	}
	rule := func(n uint32) *ir.Route {
		return with(forwarding(ir.PathPrefix, "/", httpRef), func(r *ir.Route) { r.Rule = n })
	}
	const acme = "/.well-known/acme-challenge/"
	challenge := func(f ir.Forward) *ir.Route {
		return with(forwarding(ir.PathPrefix, acme, mappingRef), func(r *ir.Route) { r.Forward = &f })
	}
	bypassAuth := func(r *ir.Route) { r.Filters = ir.RouteFilters{ir.FilterExtAuthz: &ir.ExtAuthzRoute{Disabled: true}} }
	host, mapping := served(hostRef, ""), forwarding(ir.PathPrefix, "/", mappingRef)
	module := forwarding(ir.PathPrefix, "/ambassador/", refTo(v3alpha1.KindModule, "ambassador"))

	for name, c := range map[string]struct {
		host  *ir.VirtualHost
		route *ir.Route
		want  string
	}{
		"a Host and its route":             {host, mapping, "host mapping"},
		"another Host":                     {served(refTo(v3alpha1.KindHost, "other"), ""), mapping, "mapping"},
		"an Ingress is not a parent":       {served(ingressRef, ""), mapping, "mapping"},
		"the same name in other namespace": {host, forwarding(ir.PathPrefix, "/", foreign), "host"},
		"a canary group":                   {host, with(mapping, func(r *ir.Route) { r.Split = []ir.Origin{canaryRef, mappingRef} }), "host canary mapping"},
		"a named listener and rule":        {served(gatewayRef, "a"), rule(1), "gateway listener route first"},
		"another listener and rule":        {served(gatewayRef, "b"), rule(2), "gateway route"},
		"a rule without a name":            {served(gatewayRef, "b"), rule(3), "gateway route"},
		"an unknown rule could be any":     {served(gatewayRef, "b"), rule(0), "gateway route first"},
		"a ListenerSet's own listener":     {served(setRef, "a"), rule(2), "gateway set route"},
		"a redirect to HTTPS":              {host, &ir.Route{Own: true, Redirect: &ir.Redirect{HTTPS: true}, Origins: []ir.Origin{mappingRef}}, ""},
		"an ACME challenge":                {host, challenge(ir.Forward{}), "mapping"},
		"a challenge rewritten to itself":  {host, challenge(ir.Forward{PrefixRewrite: new(acme)}), "mapping"},
		"a challenge with a new prefix":    {host, challenge(ir.Forward{PrefixRewrite: new("/")}), "host mapping"},
		"a challenge with a regex rewrite": {host, challenge(ir.Forward{RegexRewrite: &ir.RegexRewrite{Pattern: ".*", Substitution: "/admin"}}), "host mapping"},
		"a regex that starts as challenge": {host, forwarding(ir.PathRegex, acme+"|/admin", mappingRef), "host mapping"},
		"a sibling of the challenge path":  {host, forwarding(ir.PathPrefix, "/.well-known/acme-challenges", mappingRef), "host mapping"},
		"a probe":                          {host, with(module, func(r *ir.Route) { r.Role = ir.RoleProbe }), ""},
		"the diagnostics route":            {host, module, "host"},
		"bypass_auth on a Mapping":         {host, with(mapping, bypassAuth), "host mapping"},
	} {
		var got []string
		for _, l := range p.layers(c.route, p.inheritedLayers(c.host)) {
			got = append(got, l.Origin.Name)
		}
		if !slices.Equal(got, strings.Fields(c.want)) {
			t.Errorf("%s: policies = %q, want %q", name, got, c.want)
		}
	}
}
