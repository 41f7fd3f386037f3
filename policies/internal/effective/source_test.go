package effective

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestInputFieldMapsToTheFieldOfItsSource(t *testing.T) {
	t.Parallel()
	v2 := *mapping
	v2.APIVersion = "getambassador.io/v2"
	knative := objecttest.WithSpec(snapshot.KindKnativeIngress, "shop/k", nil)
	of := func(o *snapshot.Object, at string, rule uint32) Source {
		return routeSource(o, &ir.RouteFragment{At: at, Route: &ir.Route{Rule: rule}})
	}
	stream := func(group, kind string) Source {
		return streamSource(objecttest.WithSpec(snapshot.GroupKind{Group: group, Kind: kind}, "s", nil))
	}
	const path = "spec.rules[1].http.paths[0]"
	headers, grpc := Source{api: mappingAPI, timeout: "spec.t", attempts: "spec.a"}, Source{api: gatewayAPI, at: "spec.rules[0]", grpc: true}
	for name, c := range map[string]struct {
		source     Source
		path, want string
	}{
		"v2 Mapping":           {of(&v2, "", 0), "hosts", "spec.host"},
		"numbered rule":        {of(httpRoute, "", 2), "match", "spec.rules[1].matches"},
		"written position":     {of(httpRoute, "spec.rules[0]", 2), "match", "spec.rules[0].matches"},
		"no rule":              {of(httpRoute, "", 0), "action", "spec"},
		"Ingress":              {of(ingress, path, 0), "hosts", "spec.rules[1].host"},
		"default backend":      {of(ingress, "spec.defaultBackend", 0), "hosts", "spec.defaultBackend"},
		"Knative":              {of(knative, path+".splits[0]", 0), "match", path + ".path"},
		"Knative without rule": {of(knative, "", 0), "hosts", "spec"},
		"timeout header":       {headers, "timeout_ms", "spec.t"},
		"retry header":         {headers, "retries.attempts", "spec.a"},
		"beside headers":       {headers, "cors", "spec.cors"},
		"gRPC timeout":         {grpc, "timeout_ms", "spec.rules[0]"},
		"gRPC retries":         {grpc, "retries", "spec.rules[0]"},
		"TCPMapping":           {stream(snapshot.EmissaryGroup, "TCPMapping"), "backends", "spec.service"},
		"TCPRoute":             {stream(gatewayGroup, "TCPRoute"), "backends", "spec.rules[0].backendRefs"},
		"Gateway":              {stream(gatewayGroup, "Gateway"), "backends", "spec"},
		"custom route":         {stream("example.com", "TCPRoute"), "backends", "spec"},
	} {
		testenv.Equal(t, name, c.source.Field(c.path), c.want)
	}
}

func TestBackendHasItsSourceField(t *testing.T) {
	t.Parallel()
	own := &ir.Fragments{Routes: []*ir.RouteFragment{{At: "spec.p.splits[0]"}, {At: "spec.p.splits[1]"}}}
	b := builderOf(withRule(`"backendRefs": [{"name": "a"}, {"name": "b"}]`), own, program())
	rule := Source{api: gatewayAPI, at: "spec.rules[0]"}
	for name, c := range map[string]struct {
		source          Source
		mirror, standby bool
		want            string
	}{
		"first reference": {rule, false, false, "spec.rules[0].backendRefs[0] true"},
		"mirror":          {rule, true, false, "spec.rules[0].filters false"},
		"standby":         {rule, false, true, "spec.rules[0].backendRefs false"},
		"unknown rule":    {Source{api: gatewayAPI, at: "spec.rules[1]"}, false, false, "spec.rules[1].backendRefs false"},
		"first split":     {Source{api: knativeAPI, at: "spec.p.splits[0]"}, false, false, "spec.p.splits[0].serviceName true"},
		"second split":    {Source{api: knativeAPI, at: "spec.p.splits[1]"}, false, false, "spec.p.splits[1].serviceName false"},
		"first of a list": {Source{api: ingressAPI, at: "spec.p.splits[0]"}, false, false, "spec.p.splits[0].backend false"},
	} {
		field, primary := b.backendField(c.source, Backend{Namespace: "shop", Service: "a", Mirror: c.mirror, Standby: c.standby})
		testenv.Equal(t, name, fmt.Sprint(field, " ", primary), c.want)
	}
}

func TestFieldIsInheritedUnlessTheObjectSetsIt(t *testing.T) {
	t.Parallel()
	mappingWith := func(spec v3alpha1.MappingSpec) *snapshot.Object {
		return objecttest.WithSpec(v3alpha1.KindMapping, "shop/m", &spec)
	}
	forwards := func(r Route) Route {
		r.Action = "forward"
		return r
	}
	plain, toRoot, tls := forwards(Route{}), forwards(Route{Rewrite: &Rewrite{Prefix: new("/")}}), forwards(Route{Backends: []Backend{{TLS: true}}})
	bypassed, redirect := forwards(Route{Auth: Auth{Bypassed: true}}), Route{Action: "redirect"}
	for name, c := range map[string]struct {
		object *snapshot.Object
		route  Route
		field  string
		want   bool
	}{
		"default timeout":       {mapping, plain, "timeout_ms", true},
		"unknown field":         {mapping, plain, "match", false},
		"timeout of a Mapping":  {mappingWith(v3alpha1.MappingSpec{Timeout: new(v3alpha1.Milliseconds)}), plain, "timeout_ms", false},
		"timeout of a rule":     {withRule(`"timeouts": {"request": "1s"}`), plain, "timeout_ms", false},
		"timeout of one try":    {withRule(`"timeouts": {"backendRequest": "1s"}`), plain, "timeout_ms", false},
		"retries of a Mapping":  {mappingWith(v3alpha1.MappingSpec{RetryPolicy: &v3alpha1.RetryPolicy{}}), plain, "retries", false},
		"retries of a rule":     {withRule(`"retry": {}`), plain, "retries", false},
		"timeout of a redirect": {mapping, redirect, "timeout_ms", false},
		"auth of a redirect":    {mapping, redirect, "auth.external", true},
		"guards of a redirect":  {mapping, redirect, "guards", true},
		"default rewrite":       {mapping, toRoot, "rewrite", true},
		"other rewrite":         {mapping, forwards(Route{Rewrite: &Rewrite{Host: "a"}}), "rewrite", false},
		"written rewrite":       {mappingWith(v3alpha1.MappingSpec{Rewrite: new("/")}), toRoot, "rewrite", false},
		"rewrite of a rule":     {httpRoute, toRoot, "rewrite", false},
		"no TLS":                {mapping, plain, "backends.tls", true},
		"TLS of a Mapping":      {mapping, tls, "backends.tls", false},
		"TLS of a rule":         {httpRoute, tls, "backends.tls", true},
		"bypassed auth":         {mapping, bypassed, "auth.required", false},
		"beside bypassed auth":  {mapping, bypassed, "ip_rules", true},
	} {
		r := builtRoute{Route: &c.route, source: routeSource(c.object, &ir.RouteFragment{At: "spec.rules[0]"})}
		testenv.Equal(t, name, builderOf(c.object, nil, program()).inheritedFields(r).has(c.field), c.want)
	}
	byHeaders := builderOf(mapping, nil, program()).inheritedFields(builtRoute{Route: &plain, source: Source{timeout: "spec.t", attempts: "spec.a"}})
	testenv.Equal(t, "router headers", []bool{byHeaders.has("timeout_ms"), byHeaders.has("retries")}, []bool{false, false})
}

func TestMissingDependsOnTheRelevantFields(t *testing.T) {
	t.Parallel()
	in := &Input{inherited: described(mapping, forward("/")).inherited}
	for fields, want := range map[string]snapshot.Missing{"": 0, "timeout_ms": snapshot.MissingSetting, "timeout_ms ip_rules": snapshot.MissingGuard} {
		testenv.Equal(t, fields, in.Missing(func([]string, func(string) bool) []string { return strings.Fields(fields) }), want)
	}
	for name, c := range map[string]struct {
		path, field string
		want        bool
	}{
		"same field":         {"input.route.retries", "retries", true},
		"below the field":    {"retries.attempts", "retries", true},
		"item of a list":     {"backends[0].tls", "backends.tls", true},
		"other field":        {"cors", "retries", false},
		"whole spec":         {"spec", "retries", true},
		"below the source":   {"spec.retry_policy.num_retries", "retries", true},
		"item of the source": {"spec.allow_upgrade[0]", "upgrades", true},
		"other source":       {"spec.cors", "retries", false},
		"no source field":    {"spec.cors", "guards", false},
	} {
		testenv.Equal(t, name, Source{api: mappingAPI}.refersTo(c.path, c.field), c.want)
	}
}

func TestHelpNamesTheFieldToChange(t *testing.T) {
	t.Parallel()
	all := described(mapping, forward("/")).inherited
	policy := func(spec any, parent *snapshot.Object) []*ir.RoutePolicy {
		o := objecttest.WithSpec(v1alpha1.KindRoutePolicy, "shop/p", spec)
		o.Parent = parent
		return []*ir.RoutePolicy{{Origin: o}}
	}
	timeout := &v1alpha1.RoutePolicySpec{Timeouts: &v1alpha1.Timeouts{Request: "1s"}}
	const supplied = "the value comes from spec.timeouts.request of RoutePolicy/shop/p"
	const unset = "set spec.timeouts.request in a RoutePolicy, and name that policy in the route's annotation " + v1alpha1.AnnotationRoutePolicies
	for name, c := range map[string]struct {
		input            Input
		kind, path, want string
	}{
		"host of an Ingress":  {Input{IsHost: true}, "Ingress", "cleartext", "the platform can redirect all Ingresses with httpsRedirect in client.yaml of the ConfigMap chancery-defaults"},
		"route of an Ingress": {Input{}, "Ingress", "cleartext", ""},
		"Host":                {Input{IsHost: true}, "Host", "cleartext", ""},
		"policy":              {Input{inherited: all, policies: policy(timeout, nil)}, "", "timeout_ms", supplied},
		"generated policy":    {Input{inherited: all, policies: policy(timeout, ingress)}, "", "timeout_ms", supplied + " (from Ingress/shop/i)"},
		"other policy":        {Input{inherited: all, policies: policy(&v1alpha1.RoutePolicySpec{}, nil)}, "", "timeout_ms", unset},
		"untyped policy":      {Input{inherited: all, policies: policy(nil, nil)}, "", "timeout_ms", unset},
		"not inherited":       {Input{}, "", "timeout_ms", ""},
		"guard":               {Input{inherited: all}, "", "guards", ""},
		"same field name":     {Input{Source: Source{api: mappingAPI}}, "", "timeout_ms", ""},
		"other field name":    {Input{Source: Source{api: gatewayAPI, at: "spec.rules[0]"}}, "", "timeout_ms", "in this object, timeout_ms is the field spec.rules[0].timeouts.request"},
	} {
		testenv.Equal(t, name, c.input.Help(&snapshot.Diagnostic{Object: snapshot.Ref{Kind: c.kind}, Path: c.path, Message: c.path + " is wrong"}), c.want)
	}
}

func TestOnlyPoliciesForTheNamespaceSupplySettings(t *testing.T) {
	t.Parallel()
	b, own := builderOf(mapping, nil, program()), &ir.RoutePolicy{Namespaces: []string{"shop"}}
	b.SetFragments(ir.Origin{Name: "own"}, &ir.Fragments{Policy: own})
	b.SetFragments(ir.Origin{Name: "other"}, &ir.Fragments{Policy: &ir.RoutePolicy{Namespaces: []string{"bank"}}})
	b.SetFragments(ir.Origin{Name: "empty"}, &ir.Fragments{})
	got := b.settingPolicies(&ir.Route{Policies: []ir.Origin{{Name: "own"}, {Name: "other"}, {Name: "empty"}, {Name: "removed"}}})
	testenv.Equal(t, "policies", got, []*ir.RoutePolicy{own})
}

func TestExtentIsWithinTheScopeOfAnException(t *testing.T) {
	t.Parallel()
	e := ExtentOf(encode(Origin{}, &Route{Hosts: []string{"a.test"}, Match: &Match{Type: "exact", Path: "/a"}}, nil))
	testenv.Equal(t, "hosts", []bool{e.WithinHosts([]string{"*.test"}), e.WithinHosts([]string{"b.test"})}, []bool{true, false})
	testenv.Equal(t, "paths", e.WithinPaths([]string{"/a"}), true)
	e.Rewrite.Pattern = "a"
	testenv.Equal(t, "rewritten paths", e.WithinPaths([]string{"/a"}), false)
}

func TestPlacesDifferByHostButNotBySettings(t *testing.T) {
	t.Parallel()
	host := func(h Host) []string { return (&Input{IsHost: true, JSON: encode(Origin{}, nil, &h)}).Places() }
	route := func(r Route) []string { return (&Input{JSON: encode(Origin{}, &r, nil)}).Places() }
	a := []string{"a.test"}
	for name, c := range map[string]struct {
		x, y []string
		same bool
	}{
		"other host":       {host(Host{Name: "a"}), host(Host{Name: "b"}), false},
		"other route host": {route(Route{RequestedHosts: a}), route(Route{}), false},
		"other setting":    {route(Route{RequestedHosts: a}), route(Route{RequestedHosts: a, Status: 404}), true},
	} {
		testenv.Equal(t, name, slices.Equal(c.x, c.y), c.same)
	}
	testenv.Equal(t, "unreadable input", (&Input{JSON: []byte("{")}).Places(), []string{"{"})
}

func TestHeaderChangesCanBeLeftOutOfAnInput(t *testing.T) {
	t.Parallel()
	in := &Input{JSON: []byte(`{"route":{"header_changes":[{}]}}`)}
	in.JSON = in.WithoutHeaderChanges()
	testenv.Equal(t, "with changes", string(in.JSON), `{"route":{"header_changes":[]}}`)
	testenv.Equal(t, "without changes", in.WithoutHeaderChanges(), nil)
}
