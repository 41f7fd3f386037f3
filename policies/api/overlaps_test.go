package api

import (
	"slices"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
)

func TestOverlappingGrantsGoToTheOlderTenant(t *testing.T) {
	host := func(name string) TenantSpec { return TenantSpec{Hosts: []string{name}} }
	path := func(name, prefix string) TenantSpec {
		return TenantSpec{Paths: []tenancy.Path{{Host: name, Prefix: prefix}}}
	}
	for _, c := range []struct {
		a, b    TenantSpec
		overlap bool
	}{
		{host("a.test"), host("a.test"), true},
		{host("a.test"), host("b.test"), false},
		{host("*.a.test"), host("x.y.a.test"), true},
		{host("*.a.test"), host("*.y.a.test"), true},
		{host("*.a.test"), host("a.test"), false},
		{host("a.test"), path("a.test", "/shop"), true},
		{host("*.test"), path("a.test", "/shop"), true},
		{host("*.a.test"), path("a.test", "/shop"), false},
		{path("a.test", "/shop"), path("a.test", "/Shop/cart/"), true},
		{path("a.test", "/shop"), path("a.test", "/shopping"), false},
		{path("a.test", "/shop"), path("b.test", "/shop"), false},
		{TenantSpec{Ports: []int{9000}}, TenantSpec{Ports: []int{9000}}, true},
		{TenantSpec{Ports: []int{9000}}, TenantSpec{Ports: []int{9001}}, false},
	} {
		for _, specs := range [][]TenantSpec{{c.a, c.b}, {c.b, c.a}} {
			var tenants []*Tenant
			for i, name := range []string{"first", "second"} {
				tenants = append(tenants, &Tenant{Object: &snapshot.Object{Ref: snapshot.Ref{Kind: "Tenant", Name: name}}, Spec: specs[i]})
			}
			found := NewTenancy(tenants, snapshot.Empty()).Findings
			if lost := slices.ContainsFunc(found, func(d snapshot.Diagnostic) bool { return d.Code == codeOverlap && d.Object.Name == "second" }); lost != c.overlap {
				t.Errorf("%+v, then %+v: %v", specs[0], specs[1], found)
			}
		}
	}
}
