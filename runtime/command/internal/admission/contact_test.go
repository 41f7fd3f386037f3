package admission

import (
	"strings"
	"testing"
)

func TestContactEndsOnlyTheDenialOfAPlatformPolicy(t *testing.T) {
	t.Parallel()
	const tenant = `{apiVersion: chancery.dev/v1alpha1, kind: Tenant, metadata: {name: shop}, spec: {owner: o, namespaces: [shop], hosts: [shop.test]}}`
	denial := routeRule(`deny contains message if { input.origin.name == "web"; some message in ["one", "two"] }`)
	for name, test := range map[string]struct {
		object, contact string
		want            int
	}{
		"route policy":     {denial, "#help", 1},
		"admission policy": {policyWith(`match: {kinds: [HTTPRoute]}, rego: "package chancery.admission.a\ndeny contains \"no\" if true"`), "#help", 1},
		"no contact":       {denial, "", 0},
		"tenant's policy":  {strings.NewReplacer("namespace: edge", "namespace: shop", "chancery.route", "chancery.tenants.shop").Replace(denial), "#help", 0},
		"missing grant":    {strings.Replace(tenant, "shop.test", "other.test", 1), "#help", 0},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, tenant)
			c.reviewer.config().Settings.Contact = test.contact
			c.store(test.object)
			route := c.json(httpRoutes.route("name: web, namespace: shop", "/"))
			allowed, text := c.send(&admissionRequest{UID: "u", Operation: "CREATE", DryRun: true, Object: route})
			endsWithContact := strings.HasSuffix(text, "PolicyException: #help")
			if allowed || strings.Count(text, "PolicyException") != test.want || endsWithContact != (test.want == 1) {
				t.Errorf("allowed is %t with %q", allowed, text)
			}
		})
	}
}
