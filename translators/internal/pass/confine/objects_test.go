package confine

import (
	"slices"
	"testing"
	"time"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// expectObject checks the diagnostics about an object, and that only the enforcing mode removes it.
func expectObject(t *testing.T, o *snapshot.Object, want string, others ...*snapshot.Object) {
	t.Helper()
	for _, mode := range []tenancy.Mode{tenancy.Enforce, tenancy.Warn} {
		all := snapshotOf(append(others, o)...)
		out, found := newStage(mode).Objects(all, all)
		if codes(found) != want || slices.ContainsFunc(found, func(d snapshot.Diagnostic) bool {
			return d.Object != o.Ref || (d.Severity == snapshot.Error) != (mode == tenancy.Enforce)
		}) {
			t.Errorf("%s: %s %+v: got %v, want %q", mode, o.Ref, o.Spec, found, want)
		}
		if removed := get(out, o.Ref) == nil; removed != (want != "" && mode == tenancy.Enforce) {
			t.Errorf("%s: %s %+v: removed=%t", mode, o.Ref, o.Spec, removed)
		}
	}
}

func createdIn(year int, o *snapshot.Object) *snapshot.Object {
	o.Created = time.Date(year, 1, 1, 0, 0, 0, 0, time.UTC)
	return o
}

func TestGatewayWideObjects(t *testing.T) {
	for _, kind := range []snapshot.GroupKind{v3alpha1.KindModule, v3alpha1.KindAuthService, v3alpha1.KindRateLimitService, v3alpha1.KindLogService, v3alpha1.KindTracingService} {
		for id, want := range map[string]string{"a/x": "004", "a/foreign": "", "platform/x": "", "free/x": ""} {
			expectObject(t, objecttest.WithSpec(kind, id, nil), want)
		}
	}
}

func TestEmbeddedObjects(t *testing.T) {
	for _, c := range []struct{ parent, namespace, want string }{
		{"a", "a", ""}, {"a", "a2", ""}, {"platform", "b", ""}, {"free", "free2", ""},
		{"a", "b", "005"}, {"a", "platform", "005"}, {"a", "", "005"}, {"a", "free", "005"}, {"free", "a", "005"}, {"free", "platform", "005"},
	} {
		o := mappingIn(c.namespace)
		o.Parent = service(c.parent+"/holder", snapshot.Service{})
		expectObject(t, o, c.want, o.Parent)
	}
	for namespace, want := range map[string]string{"a": "008", "free": "008", "platform": ""} {
		o := mappingIn(namespace)
		o.Parent = service(namespace+"/denied", snapshot.Service{})
		if _, found := newStage(tenancy.Enforce).Objects(snapshotOf(o, o.Parent), snapshotOf(o)); codes(found) != want {
			t.Errorf("denied parent in %s: got %v, want %q", namespace, found, want)
		}
	}
}

func TestLimitKeepsTheOldest(t *testing.T) {
	mapping := func(year int, id string) *snapshot.Object {
		return createdIn(year, objecttest.WithSpec(v3alpha1.KindMapping, id, nil))
	}
	expectObject(t, mapping(2022, "a/1"), "007", mapping(2020, "a/2"), mapping(2021, "a2/3"))
	expectObject(t, mapping(2022, "a/1"), "", mapping(2020, "a/2"), mapping(2020, "b/1"), mapping(2020, "b/2"), mapping(2020, "b/3"))
}

// A front end closes the gateway for an unreadable guard, so it must not see one that it would ignore if it were readable.
func TestUnreadableObjectsWithoutAuthority(t *testing.T) {
	for _, c := range []struct {
		kind       snapshot.GroupKind
		id, parent string
		visible    bool
	}{
		{v3alpha1.KindAuthService, "platform/x", "", true},
		{v3alpha1.KindAuthService, "free/x", "", true},
		{v3alpha1.KindHost, "a/x", "", true},
		{v3alpha1.KindAuthService, "a/x", "", false},
		{v3alpha1.KindAuthService, "platform/x", "a", false},
		{v3alpha1.KindHost, "b/x", "a", false},
	} {
		all := snapshot.Empty().Derive(nil, nil, []snapshot.Diagnostic{{Severity: snapshot.Error, Object: objecttest.WithSpec(c.kind, c.id, nil).Ref, ParentNamespace: c.parent}})
		if out, _ := newStage(tenancy.Enforce).Objects(all, all); (len(out.Findings()) == 1) != c.visible {
			t.Errorf("%+v: got %d diagnostics", c, len(out.Findings()))
		}
	}
}

func TestSockets(t *testing.T) {
	listener := func(id string, spec v3alpha1.ListenerSpec) *snapshot.Object {
		return objecttest.WithSpec(v3alpha1.KindListener, id, &spec)
	}
	tcp := func(id string, spec v3alpha1.TCPMappingSpec) *snapshot.Object {
		return objecttest.WithSpec(v3alpha1.KindTCPMapping, id, &spec)
	}
	gateway := func(id string, port gw.PortNumber, protocol gw.ProtocolType, host gw.Hostname, addresses ...gw.GatewaySpecAddress) *snapshot.Object {
		return objecttest.WithSpec(api.KindGateway, id, &gw.GatewaySpec{Addresses: addresses, Listeners: []gw.Listener{{Name: "l", Port: port, Protocol: protocol, Hostname: &host}}})
	}
	shared := []*snapshot.Object{
		listener("platform/clear", v3alpha1.ListenerSpec{Port: 80, Protocol: "HTTP"}), listener("platform/tls", v3alpha1.ListenerSpec{Port: 443, Protocol: "HTTPS"}),
		gateway("platform/clear", 81, "HTTP", ""), gateway("platform/tls", 444, "HTTPS", ""), gateway("platform/tcp", 82, "TCP", ""),
		gateway("platform/named", 83, "HTTP", "a.test"),
	}
	for _, c := range []struct {
		object *snapshot.Object
		want   string
	}{
		{listener("a/x", v3alpha1.ListenerSpec{Port: 7001}), ""},
		{listener("free/x", v3alpha1.ListenerSpec{Port: 7003}), ""},
		{listener("a/foreign", v3alpha1.ListenerSpec{Port: 80}), ""},
		{listener("a/x", v3alpha1.ListenerSpec{Port: 7002}), "003"},
		{listener("a/x", v3alpha1.ListenerSpec{Port: 7003}), "003"},
		{listener("a/x", v3alpha1.ListenerSpec{Port: 80}), "003"},
		{listener("free/x", v3alpha1.ListenerSpec{Port: 7001}), "003"},

		{tcp("a/x", v3alpha1.TCPMappingSpec{Port: 7001}), ""},
		{tcp("a/x", v3alpha1.TCPMappingSpec{Port: 443, Host: "A.test"}), ""},
		{tcp("free/x", v3alpha1.TCPMappingSpec{Port: 443, Host: "c.test"}), ""},
		{tcp("a/x", v3alpha1.TCPMappingSpec{Port: 443}), "003"},
		{tcp("a/x", v3alpha1.TCPMappingSpec{Port: 80, Host: "a.test"}), "003"},
		{tcp("a/x", v3alpha1.TCPMappingSpec{Port: 444, Host: "a.test"}), "003"},
		{tcp("a/x", v3alpha1.TCPMappingSpec{Port: 443, Host: "a.test", Address: "192.0.2.1"}), "003"},
		{tcp("free/x", v3alpha1.TCPMappingSpec{Port: 80}), "003"},
		{tcp("a/x", v3alpha1.TCPMappingSpec{Port: 443, Host: "b.test"}), "001"},
		{tcp("a/x", v3alpha1.TCPMappingSpec{Port: 443, Host: "api.test"}), "001"},
		{tcp("free/x", v3alpha1.TCPMappingSpec{Port: 443, Host: "a.test"}), "001"},

		{gateway("a/x", 7001, "TCP", ""), ""},
		{gateway("a/x", 81, "HTTP", "*.a.test"), ""},
		{gateway("a/x", 444, "HTTPS", "a.test"), ""},
		{gateway("a/x", 81, "HTTP", ""), "003"},
		{gateway("a/x", 81, "HTTPS", "a.test"), "003"},
		{gateway("a/x", 82, "HTTP", "a.test"), "003"},
		{gateway("a/x", 83, "HTTP", "a.test"), "003"},
		{gateway("a/x", 81, "TCP", "a.test"), "003"},
		{gateway("a/x", 7001, "HTTP", "", gw.GatewaySpecAddress{Value: "192.0.2.1"}), "003"},
		{gateway("a/x", 7001, "HTTP", "*.test"), "001"},
	} {
		expectObject(t, c.object, c.want, shared...)
	}
}

func TestIgnoredGuards(t *testing.T) {
	filter := func(namespace string, config any) *ir.Filter {
		return &ir.Filter{Config: config, Origins: []ir.Origin{{Namespace: namespace}}}
	}
	auth := func(id string) *snapshot.Object {
		return objecttest.WithSpec(v3alpha1.KindAuthService, id, &v3alpha1.AuthServiceSpec{})
	}
	module := func(key string) *snapshot.Object {
		return objecttest.WithSpec(v3alpha1.KindModule, "a/ambassador", &v3alpha1.ModuleSpec{Config: map[string]any{key: []any{"192.0.2.1"}}})
	}
	impersonating, ranges := auth("platform/x"), []ir.AddressRange{{Prefix: "192.0.2.0", Bits: 24}}
	impersonating.Parent = service("a/holder", snapshot.Service{})
	for _, c := range []struct {
		name   string
		object *snapshot.Object
		filter *ir.Filter
		closed bool
	}{
		{"AuthService", auth("a/x"), &ir.Filter{}, true},
		{"AuthService in an annotation", impersonating, &ir.Filter{}, true},
		{"the platform's AuthService applies", auth("a/x"), filter("platform", &ir.ExtAuthz{}), false},
		{"the platform's AuthService fails closed", auth("a/x"), filter("platform", &ir.ExtAuthz{Closed: "invalid"}), true},
		{"a tenant's filter", auth("a/x"), filter("b", &ir.ExtAuthz{}), true},
		{"another installation", auth("a/foreign"), &ir.Filter{}, false},
		{"no Tenant", auth("free/x"), &ir.Filter{}, false},
		{"allow list", module("ip_allow"), filter("platform", &ir.ExtAuthz{}), true},
		{"the platform's allow list", module("ip_allow"), filter("platform", &ir.AddressRules{Allow: ranges}), false},
		{"the platform's deny list", module("ip_allow"), filter("platform", &ir.AddressRules{Deny: ranges}), true},
		{"two deny lists", module("ip_deny"), filter("platform", &ir.AddressRules{Deny: ranges}), false},
		{"no guard", module("default_labels"), &ir.Filter{}, false},
	} {
		p := &ir.Program{Listeners: []*ir.Listener{{Chains: []*ir.FilterChain{{HTTP: &ir.HTTPChain{Filters: []*ir.Filter{c.filter}}}}}}}
		closures, found := newStage(tenancy.Enforce).IgnoredGuards(snapshotOf(c.object), p)
		closes := func(namespace string) bool { return len(closures) == 1 && closures[0].Covers(forward(namespace, "c")) }
		if closes("a") != c.closed || closes("a2") != c.closed || closes("b") || closes("platform") || (codes(found) == "009") != c.closed {
			t.Errorf("%s: got %+v and %v, want closed=%t", c.name, closures, found, c.closed)
		}
		if closures, _ := newStage(tenancy.Warn).IgnoredGuards(snapshotOf(c.object), p); closures != nil {
			t.Errorf("%s: the warn-only mode closes routes", c.name)
		}
	}
}
