package policies_test

import (
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/policies"
	"github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

const tenantMapping = "---\n{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: m, namespace: shop}, " +
	"spec: {prefix: /m/, hostname: shop.example.com, service: web}}\n"

func shopMappingPolicy(name, rego string) string {
	return inlinePolicy("shop", name, "  match: {kinds: [Mapping]}\n", "package chancery.tenants.shop."+name+"\n"+rego)
}

func TestTenantUsesSharedPackagesWithItsOwnRights(t *testing.T) {
	t.Parallel()
	const isPrefix = `deny contains "bad prefix" if input.object.spec.prefix == l.prefix`
	const services = "---\n{apiVersion: v1, kind: Service, metadata: {name: own, namespace: shop}, spec: {ports: [{port: 80}]}}\n" +
		"---\n{apiVersion: v1, kind: Service, metadata: {name: vault, namespace: bank}, spec: {ports: [{port: 80}]}}\n"
	for name, c := range map[string]struct {
		lib, rule string
		admitted  bool
		want      string
	}{
		"constant":               {`prefix := "/m/"`, isPrefix, false, "bad prefix"},
		"other value":            {`prefix := "/other/"`, isPrefix, true, ""},
		"function":               {`bad(o) if o.spec.prefix == "/m/"`, `deny contains "bad prefix" if l.bad(input.object)`, false, "bad prefix"},
		"second shared package":  {`prefix := data.chancery.lib.base.prefix`, isPrefix, false, "bad prefix"},
		"index":                  {`seen := object.keys(data.chancery.index.services)`, `deny contains sprintf("sees %v.", [l.seen]) if true`, false, `sees {"shop/own"}.`},
		"value of the platform":  {`prefix := data.private.prefix`, isPrefix, true, "data.private.prefix is always undefined for tenant shop"},
		"table of rules":         {`all["/m/"] := {"team": "a"}`, `deny contains "no team" if l.all[input.object.spec.prefix].team == ""`, true, ""},
		"key with a dot":         {`all["a.test"] := {"team": "a"}`, `deny contains "no team" if l.all["a.test"].team == ""`, true, ""},
		"table of the platform":  {`prefix := data.private.all[input.object.kind].prefix`, isPrefix, true, "data.private.all is always undefined"},
		"unused platform value":  {"prefix := \"/other/\"\nother := data.private.prefix", isPrefix, true, ""},
		"function outside":       {`prefix := data.private.same("/other/")`, isPrefix, false, "rule chancery.lib.l.prefix does not compile for tenant shop"},
		"unused call outside":    {"prefix := \"/other/\"\nf(x) := data.private.same(x)", isPrefix, true, ""},
		"call through a sibling": {"f(x) := data.private.same(x)\nprefix := f(\"/other/\")", isPrefix, false, "rule chancery.lib.l.f does not"},
		"unused shared package":  {"prefix := \"/other/\"\nother := data.chancery.lib.unused.value", isPrefix, true, ""},
		"sibling in a head":      {"key := \"a\"\nall[key].b := \"/m/\"\nprefix := all.a.b", isPrefix, false, "bad prefix"},
		"shared key in a head":   {"all[data.chancery.lib.base.prefix].b := 1\nprefix := p if all[p]", isPrefix, false, "bad prefix"},
		"imported key of a set":  {"import data.chancery.lib.base\nall[base.prefix] contains 1 if true\nprefix := p if all[p]", isPrefix, false, "bad prefix"},
		"input in a head":        {"all[input.object.spec.prefix].b := 1", `deny contains "bad prefix" if l.all["/m/"]`, false, "bad prefix"},
		"foreign key in a head":  {`prefix := "/other/"`, "all[data.private.prefix].b := 1\ndeny contains \"no\" if all.x", false, "data.private.prefix is not accessible"},
		"several definitions":    {"default prefix := \"\"\nother := 1\nprefix := \"/m/\" if other == 1", isPrefix, false, "bad prefix"},
		"computed rule name":     {`prefix := "/m/"`, `deny contains "bad prefix" if input.object.spec.prefix == l[_]`, false, "bad prefix"},
		"METADATA":               {"# METADATA\n# title: a\nother := 1\n# METADATA\n# title: /m/\nprefix := rego.metadata.rule().title", isPrefix, false, "bad prefix"},
		"package without rules":  {"", `deny contains "empty" if count(l) == 0`, false, "empty"},
		"package with an error":  {`prefix := missing(1)`, isPrefix, false, "cannot evaluate"},
		"package without syntax": {`prefix := := 1`, isPrefix, false, "cannot evaluate"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			supply := rules("l.rego", "package chancery.lib.l\n"+c.lib, "base.rego", "package chancery.lib.base\nprefix := \"/m/\"",
				"private.rego", "package private\nprefix := \"/m/\"\nsame(x) := x",
				"unused.rego", "package chancery.lib.unused\nvalue := data.private.same(1)")
			out, found := admitter(supply).Admit(snapshotOf(t, twoTenants+tenantMapping+services+shopMappingPolicy("p", "import data.chancery.lib.l\n"+c.rule)))
			got := lines(found)
			if admitted := mappings(out) == "shop/m"; admitted != c.admitted || !strings.Contains(got, c.want) || c.want == "" && got != "" {
				t.Errorf("admitted is %t with %q; want %t with %q", admitted, got, c.admitted, c.want)
			}
			for _, d := range found {
				if d.Position.File == "l.rego" && !strings.HasPrefix(name, "package ") {
					t.Errorf("the tenant causes a diagnostic in the platform's valid file: %v", d)
				}
			}
		})
	}
}

func TestEditOfASharedPackageReachesTheTenant(t *testing.T) {
	t.Parallel()
	var current *policies.Supply
	a := policies.New(policies.Options{Point: api.PointCLI, Supply: func() *policies.Supply { return current }})
	s := snapshotOf(t, twoTenants+tenantMapping+shopMappingPolicy("p", `deny contains "bad prefix" if input.object.spec.prefix == data.chancery.lib.l.prefix`))
	for _, prefix := range []string{"/other/", "/m/", "/other/"} {
		current = rules("l.rego", "package chancery.lib.l\nprefix := \""+prefix+"\"")
		if _, found := a.Admit(s); strings.Contains(lines(found), "bad prefix") != (prefix == "/m/") {
			t.Errorf("with %s: got %q", prefix, lines(found))
		}
	}
}

func TestTenantInputsFollowTheRulesThatItUses(t *testing.T) {
	t.Parallel()
	const helpers = `limit := 5
slow if input.route.timeout_ms > limit
very_slow if slow
plain if not input.host.tls
slow_in(all) if all.route.timeout_ms > limit`
	routes, hosts, objects := engine.Inputs{Routes: true}, engine.Inputs{Hosts: true}, engine.Inputs{}
	for condition, want := range map[string]engine.Inputs{
		"h.slow":                                 routes,
		"h.very_slow":                            routes,
		"h.slow_in(input)":                       routes,
		"h.plain":                                hosts,
		"count(input.namespace.name) > h.limit":  objects,
		"{ input.object.metadata.name; h.slow }": objects,
		"{ data.chancery.lib.o.named; h.slow }":  objects,
	} {
		for _, source := range []string{"tenants.shop.h", "lib.h"} {
			a := admitter(rules("h.rego", "package chancery.lib.h\n"+helpers, "o.rego", "package chancery.lib.o\nnamed if input.object.metadata.name"))
			a.Admit(snapshotOf(t, twoTenants+inlinePolicy("shop", "h", "", "package chancery.tenants.shop.h\nwarn contains \"slow\" if slow\n"+helpers)+
				inlinePolicy("shop", "p", "", "package chancery.tenants.shop.p\nimport data.chancery."+source+"\ndeny contains \"no\" if "+condition)))
			all := a.Policies()
			p := all[len(all)-1]
			if p.ID != "shop/p" || p.Broken != nil || p.Inputs.Routes != want.Routes || p.Inputs.Hosts != want.Hosts {
				t.Errorf("%s from %s: %s has the inputs %+v and the error %v, want %+v", condition, source, p.ID, p.Inputs, p.Broken, want)
			}
		}
	}
}

func TestTenantDependsOnlyOnTheSharedPackagesThatItsRulesUse(t *testing.T) {
	t.Parallel()
	supply := rules("l.rego", "package chancery.lib.l\nprefix := \"/m/\"\nwrap(x) := {\"value\": x}",
		"private.rego", "package private\nsame(x) := x", "other.rego", "package chancery.lib.other\nvalue := data.private.same(1)")
	// The second Policy brings the broken package into the tenant's unit.
	neighbor := inlinePolicy("shop", "q", "  match: {kinds: [Host]}\n", "package chancery.tenants.shop.q\ndeny contains \"no\" if data.chancery.lib.other.value")
	for _, c := range []struct{ imported, prefix string }{
		{"data.chancery.lib", "lib.l.prefix"},
		{"data.chancery.lib as shared", `shared.l.wrap("/m/").value`},
		{"data.chancery.lib.l.prefix", "prefix"},
		{"data.chancery.lib.other", `"/m/"`},
	} {
		policy := shopMappingPolicy("p", "import "+c.imported+"\ndeny contains \"bad prefix\" if input.object.spec.prefix == "+c.prefix)
		for _, others := range []string{"", neighbor} {
			_, found := admitter(supply).Admit(snapshotOf(t, twoTenants+tenantMapping+policy+others))
			got := lines(found)
			if !strings.Contains(got, "bad prefix") || strings.Contains(got, "does not compile") != (others != "") {
				t.Errorf("import %s: got %q", c.imported, got)
			}
		}
	}
}

func TestTenantInputsFitTheMatchedKinds(t *testing.T) {
	t.Parallel()
	supply := rules("h.rego", "package chancery.lib.h\nslow if input.route.timeout_ms > 5\nplain if not input.host.tls")
	const rego = "package chancery.tenants.shop.p\nimport data.chancery.lib.h\ndeny contains \"no\" if not h.slow\ndeny contains \"no\" if h.plain"
	for kinds, want := range map[string]engine.Inputs{
		"RoutePolicy":                         {},
		"HTTPRoute":                           {Routes: true},
		"HTTPRoute.gateway.networking.k8s.io": {Routes: true},
		"Gateway":                             {Hosts: true},
		"Ingress":                             {Routes: true, Hosts: true},
	} {
		a := admitter(supply)
		a.Admit(snapshotOf(t, twoTenants+inlinePolicy("shop", "p", "  match: {kinds: ["+kinds+"]}\n", rego)))
		p := a.Policies()[0]
		if p.Broken != nil || p.Inputs.Routes != want.Routes || p.Inputs.Hosts != want.Hosts {
			t.Errorf("%s: got the inputs %+v and the error %v, want %+v", kinds, p.Inputs, p.Broken, want)
		}
	}
}

func TestTenantPolicyDependsOnlyOnTheSharedRulesThatItReaches(t *testing.T) {
	t.Parallel()
	const header = "# METADATA\n# title: shared\npackage chancery.lib.l\n"
	table := "table := [" + strings.Repeat("1, ", 3000) + "1]\n"
	reader := shopMappingPolicy("p", "import data.chancery.lib.l\n"+`deny contains "bad prefix" if input.object.spec.prefix == l.prefix`)
	caller := shopMappingPolicy("q", `deny contains "no" if data.chancery.lib.l.f(1)`)
	for name, c := range map[string]struct{ lib, otherFile, broken string }{
		"a call outside":            {"f(x) := data.private.same(x)\nprefix := \"/m/\"", "", "shop/q"},
		"an error for everyone":     {"prefix := \"/m/\"\nf(x) := missing(x)", "", "shop/q"},
		"two errors":                {"f(x) := missing(x)\nprefix := missing(1)", "", "shop/p shop/q"},
		"an error in another file":  {"prefix := own", "own := \"/m/\"\nf(x) := missing(x)", "shop/q"},
		"METADATA of another file":  {"other := 1", "f(x) := x\nprefix := \"/m/\" if rego.metadata.chain()[_].annotations.title == \"shared\"", ""},
		"a small rule with a table": {table + "prefix := \"/m/\" if count([table]) > 0\nf(x) := x", "", ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a := admitter(rules("l.rego", header+c.lib, "m.rego", "package chancery.lib.l\n"+c.otherFile, "private.rego", "package private\nsame(x) := x"))
			_, found := a.Admit(snapshotOf(t, twoTenants+tenantMapping+reader+caller))
			var broken []string
			for _, p := range a.Policies() {
				if p.Broken != nil {
					broken = append(broken, p.ID)
				}
			}
			testenv.Equal(t, "broken policies", strings.Join(broken, " "), c.broken)
			testenv.Equal(t, "the reader denies", strings.Contains(lines(found), "bad prefix"), !strings.Contains(c.broken, "shop/p"))
		})
	}
}
