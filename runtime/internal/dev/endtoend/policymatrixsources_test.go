package endtoend

import (
	"fmt"
	"strings"
	"testing"
)

func TestPoliciesFollowTheCustomObject(t *testing.T) {
	t.Parallel()
	rule := func(root, condition, match string) string {
		return shopPolicy(fmt.Sprintf("rego: %q", "package chancery."+root+".p\ndeny contains \"no\" if "+condition), match)
	}
	exception := func(name string) string {
		return doc(chanceryV1, "PolicyException", "platform/e",
			"policy: p, owner: o, reason: r, expires: '2099-01-01T00:00:00Z', target: {kind: Page, namespace: shop, name: "+name+"}")
	}
	const fails = "to_number(input.origin.name) > 0"
	for name, c := range map[string]struct {
		policy, code    string
		served, reports bool
	}{
		"kind":                 {rule("route", "true", "kinds: [Page.example.com]"), "040", false, false},
		"labels":               {rule("route", "true", "kinds: [HTTPRoute], labels: {tier: staff}"), "040", false, false},
		"only reported":        {rule("route", "true", "kinds: [Page], sources: false"), "040", true, true},
		"denied custom object": {rule("admission", "true", "kinds: [Page.example.com]"), "040", false, false},
		"the route's own kind": {rule("route", "true", "kinds: [HTTPRoute, Page]"), "040", false, false},
		"other labels":         {rule("route", "true", "labels: {tier: public}, sources: true"), "", true, false},
		"failure":              {rule("route", fails, "kinds: [Page], sources: false"), "04", true, true},
		"enforced failure":     {rule("route", fails, "kinds: [Page]"), "04", false, false},
		"broken policy":        {rule("route", "input.route.absent", "kinds: [Page]"), "048", false, false},
		"admission policy":     {rule("admission", `input.object.kind == "HTTPRoute"`, "kinds: [Page], sources: true"), "037", true, false},
		"input":                {rule("route", `[input.origin.kind, input.origin.source.labels.tier] == ["HTTPRoute", "staff"]`, ""), "040", false, false},
		"exception":            {rule("route", "true", "") + exception("x"), "043", true, false},
		"exception of another": {rule("route", "true", "") + exception("other"), "040", false, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			manifests := appPlatform() + doc("example.com/v1", "Page", "shop/x, labels: {tier: staff}", "") + c.policy
			r := newFixture(t).evaluate(t, manifests, addingGuest(t, doc(gatewayV1, "HTTPRoute", "shop/generated", appParent+appRules)))
			found := diagnostics(r)
			if got := reaches(t, r.Program, appURL); got != c.served {
				t.Errorf("served: %v\n%s", got, found)
			}
			if strings.Contains(found, "CH-POLICY-"+c.code) != (c.code != "") || strings.Contains(found, "match.sources: false") != c.reports {
				t.Errorf("want the code %q, and a note on match.sources: %v\n%s", c.code, c.reports, found)
			}
		})
	}
}

func TestAnnotatedServiceIsNotASource(t *testing.T) {
	t.Parallel()
	const mapping = "{apiVersion: getambassador.io/v3alpha1, kind: Mapping, name: x, hostname: shop.test, prefix: /a/, service: web}"
	r := newFixture(t).evaluate(t, doc("v1", "Service", "shop/s, annotations: {getambassador.io/config: '"+mapping+"'}", "ports: [{port: 80}]")+
		shopPolicy(`rego: "package chancery.route.p\ndeny contains input.origin.source.kind"`, "")+
		doc(chanceryV1, "PolicyException", "platform/e", "policy: p, owner: o, reason: r, expires: '2099-01-01T00:00:00Z', target: {kind: Service, namespace: shop, name: s}"), nil)
	if served(r.Program) || !strings.Contains(diagnostics(r), "CH-POLICY-040 Mapping/shop/x spec: Mapping") {
		t.Errorf("the Mapping is not denied as its own source:\n%s", diagnostics(r))
	}
}
