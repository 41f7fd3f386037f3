package attach

import (
	"slices"
	"strings"
	"testing"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func refTo(kind snapshot.GroupKind, name string) snapshot.Ref {
	return snapshot.Ref{Group: kind.Group, Kind: kind.Kind, Namespace: "app", Name: name}
}

var (
	hostRef, gatewayRef = refTo(v3alpha1.KindHost, "h"), refTo(api.KindGateway, "g")
	setRef, httpRef     = refTo(api.KindListenerSet, "s"), refTo(api.KindHTTPRoute, "r")
	mappingRef          = refTo(v3alpha1.KindMapping, "m")
	canaryRef           = refTo(v3alpha1.KindMapping, "canary")
)

func testObjects() *snapshot.Snapshot {
	rules := []gw.HTTPRouteRule{{Name: new(gw.SectionName("first"))}, {Name: new(gw.SectionName("second"))}, {}}
	return snapshot.Empty().Derive([]*snapshot.Object{
		{Ref: hostRef, Spec: &v3alpha1.HostSpec{}},
		{Ref: gatewayRef, Spec: &gw.GatewaySpec{}},
		{Ref: setRef, Spec: &gw.ListenerSetSpec{ParentRef: gw.ParentGatewayReference{Name: "g"}}},
		{Ref: httpRef, Spec: &gw.HTTPRouteSpec{Rules: rules}},
		{Ref: mappingRef, Spec: &v3alpha1.MappingSpec{}},
	}, nil, nil)
}

// policy returns a policy with a guard for each name. A name that ends in "?" is optional.
func policy(name string, guards ...string) *ir.RoutePolicy {
	p := &ir.RoutePolicy{Origin: &snapshot.Object{Ref: refTo(v1alpha1.KindRoutePolicy, name)}}
	for _, g := range guards {
		g, optional := strings.CutSuffix(g, "?")
		f := &ir.Feature{BasicAuth: &ir.BasicAuth{Realm: name + "." + g, UserHeader: "x-" + g}, Origins: []ir.Origin{p.Origin.Ref}, At: "spec." + g}
		p.Guards = append(p.Guards, ir.PolicyGuard{Name: g, Optional: optional, Feature: f})
	}
	return p
}

func forwarding(kind ir.PathKind, path string, origins ...ir.Origin) *ir.Route {
	return &ir.Route{Name: path, Match: ir.Match{PathKind: kind, Path: path}, Forward: &ir.Forward{}, Origins: origins}
}

// with returns a changed copy of a route.
func with(r *ir.Route, change func(*ir.Route)) *ir.Route {
	r = new(*r)
	change(r)
	return r
}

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
		"a probe":                          {host, with(module, bypassAuth), ""},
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
