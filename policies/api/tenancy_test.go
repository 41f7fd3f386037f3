package api

import (
	"slices"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

// tenantsOf returns Tenants of decreasing age, whose names are in the opposite order: z, y and so on.
func tenantsOf(specs ...TenantSpec) (tenants []*Tenant) {
	for i, spec := range specs {
		o := &snapshot.Object{Ref: snapshot.Ref{Kind: "Tenant", Name: string(rune('z' - i))}, Created: time.Date(2000, 1, 1+i, 0, 0, 0, 0, time.UTC)}
		tenants = append(tenants, &Tenant{Object: o, Spec: spec})
	}
	return tenants
}

func TestNamespaceBelongsToTheOldestTenantThatSelectsIt(t *testing.T) {
	t.Parallel()
	namespace := func(name string, labels map[string]string) *snapshot.Object {
		return &snapshot.Object{Ref: snapshot.Ref{Kind: "Namespace", Name: name}, Labels: labels}
	}
	both := map[string]string{"team": "a", "stage": "b"}
	embedded := namespace("embedded", both)
	embedded.Parent = &snapshot.Object{}
	s := snapshot.Empty().Derive([]*snapshot.Object{
		namespace("both", both), namespace("team", map[string]string{"team": "a"}), namespace("stage", map[string]string{"stage": "b"}), embedded,
	}, nil, nil)
	tenants := tenantsOf(TenantSpec{Namespaces: []string{"both", "named"}, NamespaceSelector: both}, TenantSpec{Namespaces: []string{"named"}})
	for range 2 {
		got := NewTenancy(tenants, s)
		testenv.Equal(t, "namespaces", got.Namespaces("z"), []string{"both", "named"})
		testenv.Equal(t, "diagnostics", messages(got.Findings), `spec.namespaces[0]: namespace "named" already belongs to Tenant/z`)
		testenv.Equal(t, "no tenant", got.Name("team"), "")
		testenv.Equal(t, "limit without a tenant", got.MaxPolicies(""), 20)
		slices.Reverse(tenants)
	}
}

func TestTenantGetsOnlyValidAndDistinctGrants(t *testing.T) {
	t.Parallel()
	shop := tenancy.Path{Host: "b.test", Prefix: "/shop"}
	got := NewTenancy(tenantsOf(TenantSpec{
		Hosts:  []string{"a.test", "a.test:80"},
		Paths:  []tenancy.Path{shop, shop, {Host: "a.test", Prefix: "/a"}, {Host: "*.test", Prefix: "/a"}, {Host: "c.test", Prefix: "a"}},
		Ports:  []int{0, 9000},
		Limits: map[string]int{"Host": 1, "Mapings": 1, "WebApplication": 1, "maxRouteSize": 1},

		Backends: []string{"db.shop.svc", "api.example.com"},
	}), snapshot.Empty())
	spec := got.All()[0].Spec
	testenv.Equal(t, "grants", []any{spec.Hosts, spec.Paths, spec.Ports}, []any{[]string{"a.test"}, []tenancy.Path{shop}, []int{9000}})
	testenv.Equal(t, "limits", messages(got.Findings),
		`spec.limits.Mapings: "Mapings" is not a built-in kind; spec.limits.maxRouteSize: "maxRouteSize" is not a built-in kind`)
	testenv.Equal(t, "backends", messages(got.CheckBackends("")), `spec.backends[0]: "db.shop.svc" is a DNS name, which does not grant a Service`)
	_, overlaps := got.grants.overlapping(tenancy.Path{Host: "c.test", Prefix: "/shop"}, nil)
	testenv.Equal(t, "same prefix on another host overlaps", overlaps, false)
}

func TestOverlapNamesTheFirstTenantByName(t *testing.T) {
	t.Parallel()
	host := func(name string) TenantSpec { return TenantSpec{Hosts: []string{name}} }
	got := NewTenancy(tenantsOf(host("a.test"), host("b.test"), host("*.test")), snapshot.Empty())
	testenv.Equal(t, "overlap", messages(got.Findings), `spec.hosts[0]: hostnames matching "*.test" already belong to Tenant/y ("b.test")`)
}

func TestGrantsNeedATenantOrTheStrictMode(t *testing.T) {
	t.Parallel()
	var lenient tenancy.Mode
	none, one := NewTenancy(nil, snapshot.Empty()), NewTenancy(tenantsOf(TenantSpec{}), snapshot.Empty())
	testenv.Equal(t, "neither", none.Grants(lenient, nil) != nil, false)
	testenv.Equal(t, "strict", none.Grants(tenancy.Strict, nil) != nil, true)
	testenv.Equal(t, "tenant", one.Grants(lenient, nil) != nil, true)
}

func TestInvalidEntryRetainsTheRemovedOnes(t *testing.T) {
	t.Parallel()
	previous := &Tenant{Spec: TenantSpec{Hosts: []string{"a.test", "b.test", "C.test"}}}
	for name, c := range map[string]struct{ hosts, want []string }{
		"valid edit":     {[]string{"a.test"}, nil},
		"other spelling": {[]string{"a.test", "https://B.test"}, []string{"b.test stays granted"}},
		"other name":     {[]string{"a.test", "D.test"}, []string{"b.test stays reserved"}},
	} {
		_, got := (&Tenant{Spec: TenantSpec{Hosts: c.hosts}}).Retain(previous)
		testenv.Equal(t, name, got, c.want)
	}
}
