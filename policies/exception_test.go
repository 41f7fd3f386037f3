package policies_test

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/policies"
	"github.com/chancery-gateway/chancery/policies/api"
)

func TestExceptionGroupIsOptional(t *testing.T) {
	routes := map[string]string{
		"Knative":   doc("networking.internal.knative.dev/v1alpha1", "Ingress", "shop/x", "rules: [{hosts: [shop.test], http: {paths: [{splits: [{serviceName: web}]}]}}]"),
		"Ingress":   ingressTo("shop/x", "shop.test", "web"),
		"HTTPRoute": gatewayRoute("HTTPRoute", "shop/x", "http", "rules: [{backendRefs: [{name: web, port: 80}]}]"),
	}
	for _, c := range []struct{ form, target, want string }{
		{"Knative", "kind: Ingress", "info"},
		{"Knative", "kind: Ingress, group: networking.internal.knative.dev", "info"},
		{"Knative", "kind: Ingress, group: networking.k8s.io", "error"},
		{"Ingress", "kind: Ingress", "info"},
		{"HTTPRoute", "kind: HTTPRoute", "info"},
		{"HTTPRoute", "kind: Mapping", "error"},
	} {
		waiver := strings.Replace(exception("platform", "all", "x", "2027-01-01T00:00:00Z"), "kind: Mapping, namespace: x", c.target+", namespace: shop", 1)
		r := compiler(admitter(rules("all.rego", "package chancery.route.all\ndeny contains \"no\""))).Compile(snapshotOf(t, platform()+routes[c.form]+waiver))
		if got := decisions(r); !strings.HasSuffix(got, " "+c.want) {
			t.Errorf("%s with {%s}: got %q, want %s", c.form, c.target, got, c.want)
		}
	}
}

const denyAllRoutes = "package chancery.route.all\ndeny contains \"no\""

// scopedException has further lines after its target's name.
func scopedException(kind, rest string) string {
	return "---\napiVersion: chancery.dev/v1alpha1\nkind: PolicyException\nmetadata: {name: e, namespace: platform}\nspec:\n  policy: all\n" +
		"  owner: anna\n  reason: because\n  expires: '2027-01-01T00:00:00Z'\n  target:\n    kind: " + kind + "\n    namespace: shop\n    name: x\n" + rest + "\n"
}

func TestExceptionWaivesOnlyWithinItsScope(t *testing.T) {
	t.Parallel()
	route := func(hosts, rule string) string {
		return gatewayRoute("HTTPRoute", "shop/x", "http", "hostnames: ["+hosts+"], rules: [{backendRefs: [{name: web, port: 80}], "+rule+"}]")
	}
	mapping := func(fields string) string {
		return doc("getambassador.io/v3alpha1", "Mapping", "shop/x", "hostname: shop.test, service: web, "+fields)
	}
	const hook = "matches: [{path: {value: /hook}}]"
	for name, c := range map[string]struct {
		route  string
		waived bool
	}{
		"HTTPRoute as approved":   {route("shop.test", hook), true},
		"HTTPRoute below":         {route("a.eu.test", "matches: [{path: {type: Exact, value: /hook/a}}]"), true},
		"HTTPRoute further host":  {route("shop.test, b.test", hook), false},
		"HTTPRoute wildcard":      {route("'*.test'", hook), false},
		"HTTPRoute further match": {route("shop.test", "matches: [{path: {value: /hook}}, {path: {value: /hooks}}]"), false},
		"HTTPRoute regex":         {route("shop.test", "matches: [{path: {type: RegularExpression, value: /hook/a}}]"), false},
		"HTTPRoute rewrite":       {route("shop.test", hook+", filters: [{type: URLRewrite, urlRewrite: {path: {type: ReplaceFullPath, replaceFullPath: /a}}}]"), false},
		"Mapping as approved":     {mapping("prefix: /hook/, rewrite: ''"), true},
		"Mapping string prefix":   {mapping("prefix: /hook, rewrite: ''"), false},
		"Mapping default rewrite": {mapping("prefix: /hook/"), false},
		"Ingress root":            {ingressTo("shop/x", "shop.test", "web"), false},
		"Ingress as approved":     {regexp.MustCompile(`path: [^,]+`).ReplaceAllString(ingressTo("shop/x", "shop.test", "web"), "path: /hook"), true},
	} {
		t.Run(name, func(t *testing.T) {
			waiver := scopedException(strings.Fields(name)[0], "    hosts: [shop.test, '*.eu.test']\n    paths: [/hook]")
			got := decisions(compiler(admitter(rules("all.rego", denyAllRoutes))).Compile(snapshotOf(t, platform()+c.route+waiver)))
			if got == "" || strings.Contains(got, "error") == c.waived {
				t.Errorf("got %q, want waived: %t", got, c.waived)
			}
		})
	}
}

func TestInvalidExceptionRestoresNoWiderScope(t *testing.T) {
	t.Parallel()
	const hosts = "    hosts: [a.test]\n"
	for edit, kept := range map[string]int{
		hosts + "  ticket: 1": 1, "    hosts: [a.test, B]": 1, "    hosts: [B]": 0, "    hosts: []": 0,
		hosts + "    paths: [hook]": 0, hosts + "    paths: /hook": 0, hosts + "    paths:": 0, hosts + "    ptahs: [/hook]": 0,
		hosts + "  paths: [/hook]": 0, hosts + "    paths: [/hook": 0, hosts + "    paths: [7]": 0,
	} {
		t.Run(edit, func(t *testing.T) {
			a := admitter(rules("all.rego", denyAllRoutes))
			c := compiler(a)
			c.Compile(sourceSnapshot(scopedException("HTTPRoute", hosts)))
			c.Compile(sourceSnapshot(scopedException("HTTPRoute", edit)))
			if got := len(a.Exceptions()); got != kept {
				t.Errorf("got %d exceptions, want %d", got, kept)
			}
		})
	}
}

func TestRouteIsWarnedBeforeItsExceptionExpires(t *testing.T) {
	t.Parallel()
	for point, lastWeek := range map[api.Point]string{api.PointCompile: "warning", api.PointWebhook: "warning", api.PointCLI: "info"} {
		t.Run(string(point), func(t *testing.T) {
			now, supply := time.Date(2026, 12, 24, 0, 0, 0, 0, time.UTC), rules("all.rego", denyAllRoutes)
			c := compiler(policies.New(policies.Options{Point: point, Namespaces: []string{"platform"},
				Supply: func() *policies.Supply { return supply }, Now: func() time.Time { return now }}))
			s := snapshotOf(t, platform()+ingressTo("shop/x", "shop.test", "web")+scopedException("Ingress", ""))
			for _, want := range []string{"info", lastWeek, "error"} {
				if got := decisions(c.Compile(s)); !strings.HasSuffix(got, want) {
					t.Errorf("at %s: got %q, want %s", now, got, want)
				}
				now = now.AddDate(0, 0, 5)
			}
		})
	}
}

func TestExceptionForEveryNameCoversOneKindInOneNamespace(t *testing.T) {
	t.Parallel()
	every := strings.Replace(scopedException("Mapping", ""), "name: x", `name: "*"`, 1)
	mapping := func(id string) string {
		return doc("getambassador.io/v3alpha1", "Mapping", id, "hostname: shop.test, prefix: /, service: web")
	}
	const embedded = `---
{apiVersion: v1, kind: Service, metadata: {name: s, namespace: platform, annotations: {getambassador.io/config:
  "{apiVersion: getambassador.io/v2, kind: Mapping, name: any, namespace: shop, prefix: /, service: s}"}}, spec: {ports: [{port: 80}]}}
`
	for name, c := range map[string]struct {
		route, exception string
		waived           bool
	}{
		"the kind and namespace": {mapping("shop/any"), every, true},
		"another namespace":      {mapping("blog/any"), every, false},
		"another kind":           {ingressTo("shop/any", "shop.test", "web"), every, false},
		"another author":         {embedded, every, false},
		"no namespace":           {mapping("shop/any"), strings.Replace(every, "    namespace: shop\n", "", 1), false},
		"every namespace":        {mapping("shop/any"), strings.Replace(every, "namespace: shop", `namespace: "*"`, 1), false},
		"an empty name":          {mapping("shop/any"), strings.Replace(every, `"*"`, `""`, 1), false},
		"a prefix":               {mapping("shop/any"), strings.Replace(every, `"*"`, `"a*"`, 1), false},
	} {
		t.Run(name, func(t *testing.T) {
			a := admitter(rules("all.rego", "package chancery.admission.all\ndeny contains \"no\" if input.object.metadata.name == \"any\""))
			if strings.Contains(c.route, "Ingress") {
				a = admitter(rules("all.rego", denyAllRoutes))
			}
			got := lines(compiler(a).Compile(sourceSnapshot(platform() + c.route + c.exception)).Diagnostics)
			if strings.Contains(got, "waived until") != c.waived || strings.Contains(got, "CH-POLICY-040") == c.waived {
				t.Errorf("waived should be %t: %s", c.waived, got)
			}
		})
	}
}

func TestDenialNamesItsExpiredException(t *testing.T) {
	t.Parallel()
	const note = "PolicyException/platform/e waived this until it expired at 2027-01-01T00:00:00Z"
	for name, c := range map[string]struct {
		exception string
		noted     bool
	}{
		"expired":            {scopedException("Ingress", ""), true},
		"for another object": {scopedException("Mapping", ""), false},
		"for other paths":    {scopedException("Ingress", "    paths: [/hook]"), false},
	} {
		t.Run(name, func(t *testing.T) {
			supply := rules("all.rego", denyAllRoutes)
			a := policies.New(policies.Options{Point: api.PointCompile, Namespaces: []string{"platform"},
				Supply: func() *policies.Supply { return supply }, Now: func() time.Time { return time.Date(2027, 2, 1, 0, 0, 0, 0, time.UTC) }})
			got := lines(compiler(a).Compile(snapshotOf(t, platform()+ingressTo("shop/x", "shop.test", "web")+c.exception)).Diagnostics)
			if !strings.Contains(got, "CH-POLICY-040") || strings.Contains(got, note) != c.noted {
				t.Errorf("the denial should name the exception: %t: %s", c.noted, got)
			}
		})
	}
}

func TestOnlyTheGatewayWarnsAboutAMissingTarget(t *testing.T) {
	t.Parallel()
	for _, point := range []api.Point{api.PointCompile, api.PointCLI} {
		for _, name := range []string{"x", `"*"`} {
			supply := rules("all.rego", denyAllRoutes)
			a := policies.New(policies.Options{Point: point, Namespaces: []string{"platform"},
				Supply: func() *policies.Supply { return supply }, Now: func() time.Time { return time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC) }})
			waiver := strings.Replace(scopedException("Ingress", ""), "name: x", "name: "+name, 1)
			for _, namespace := range []string{"blog", "shop", "blog"} {
				_, found := a.Admit(snapshotOf(t, waiver+ingressTo(namespace+"/x", "shop.test", "web")))
				if want := point == api.PointCompile && namespace != "shop"; strings.Contains(lines(found), "was not found") != want {
					t.Errorf("at %s, for the name %s and a route in %s: %s", point, name, namespace, lines(found))
				}
			}
		}
	}
}

func TestUnusedExceptionIsReportedWhenItExpires(t *testing.T) {
	t.Parallel()
	now, supply := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC), rules("all.rego", denyAllRoutes)
	a := policies.New(policies.Options{Point: api.PointCompile, Namespaces: []string{"platform"},
		Supply: func() *policies.Supply { return supply }, Now: func() time.Time { return now }})
	s := snapshotOf(t, ingressTo("shop/x", "shop.test", "web")+scopedException("Ingress", ""))
	for _, want := range []bool{false, true} {
		if _, found := a.Admit(s); strings.Contains(lines(found), "CH-POLICY-066") != want {
			t.Errorf("at %s: %s", now, lines(found))
		}
		now = now.AddDate(2, 0, 0)
	}
}
