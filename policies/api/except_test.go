package api

import (
	"slices"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

func TestOnlyAnExceptionAllowsANestedGrant(t *testing.T) {
	t.Parallel()
	site := TenantSpec{Hosts: []string{"*.test"}, Except: []string{"blog.test", "*.team.test", "www.test/blog"}}
	host := func(name string) TenantSpec { return TenantSpec{Hosts: []string{name}} }
	path := func(host, prefix string) TenantSpec {
		return TenantSpec{Paths: []tenancy.Path{{Host: host, Prefix: prefix}}}
	}
	for name, c := range map[string]struct {
		other    TenantSpec
		overlaps bool
	}{
		"host":                   {host("blog.test"), false},
		"below a wildcard":       {host("*.a.team.test"), false},
		"path":                   {path("www.test", "/Blog/x"), false},
		"path of a host":         {path("blog.test", "/x"), false},
		"other host":             {host("team.test"), true},
		"other path":             {path("www.test", "/blogs"), true},
		"host around a path":     {host("www.test"), true},
		"the same with its rest": {site, true},
	} {
		for _, specs := range [][]TenantSpec{{site, c.other}, {c.other, site}} {
			found := NewTenancy(tenantsOf(specs...), snapshot.Empty()).Findings
			testenv.Equal(t, name, len(found) > 0, c.overlaps)
		}
	}
	found := NewTenancy(tenantsOf(site, host("shop.test")), snapshot.Empty()).Findings
	testenv.Equal(t, "help", found[0].Help, "assign it to only one Tenant, or list shop.test in spec.except of Tenant/z")
}

func TestExceptionDoesNotAffectAnotherTenantsHost(t *testing.T) {
	t.Parallel()
	team := TenantSpec{Hosts: []string{"*.team.test"}}
	for name, other := range map[string]TenantSpec{
		"outside the grants":  {Hosts: []string{"b.test"}, Except: []string{"a.team.test"}},
		"within an exception": {Hosts: []string{"*.test"}, Except: []string{"*.team.test", "a.team.test"}},
		"of a lost grant":     {Hosts: []string{"*.test"}, Except: []string{"a.team.test"}},
	} {
		grants := NewTenancy(tenantsOf(team, other), snapshot.Empty()).Grants(tenancy.Enforce, nil)
		for _, pattern := range []string{"a.team.test", "*.team.test"} {
			owner, _ := grants.Host(pattern)
			testenv.Equal(t, name+" "+pattern, owner != nil && owner.Name == "z", true)
		}
	}
}

func TestInvalidExceptionKeepsThePreviousOnes(t *testing.T) {
	t.Parallel()
	previous := &Tenant{Spec: TenantSpec{Hosts: []string{"*.test"}, Except: []string{"blog.test"}}}
	for entry, want := range map[string][]string{
		"shop.test":    nil,
		"blog.tset":    {"blog.test stays excepted"},
		"*.test/blog":  {"blog.test stays excepted"},
		"*.test":       {"blog.test stays excepted"},
		"Blog.test:80": nil, // It is readable.
	} {
		_, got := (&Tenant{Spec: TenantSpec{Hosts: previous.Spec.Hosts, Except: []string{entry}}}).Retain(previous)
		testenv.Equal(t, entry, got, want)
	}
}

func TestReadableExceptionsOfAnInvalidTenantApply(t *testing.T) {
	t.Parallel()
	for _, spec := range []string{"except: www.test/blog", "exceptions: [www.test/blog]", "except: [{host: www.test, prefix: /blog}]",
		"except: ['https://WWW.test:443/blog/*']"} {
		salvaged := salvageTenant(objectOf(t, "Tenant", "a", spec), "")
		if got := salvaged.Exceptions(); !slices.Equal(got, []tenancy.Path{{Host: "www.test", Prefix: "/blog"}}) {
			t.Errorf("%s: got %v", spec, got)
		}
	}
}
