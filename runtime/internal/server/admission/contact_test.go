package admission

import (
	"encoding/json"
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

func TestContactEndsTheFailureOfAPlatformPolicy(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.reviewer.config().Settings.Contact = "#help"
	c.store(routeRule(`deny contains "no" if to_number(input.origin.name) > 0`))
	route := c.json(httpRoutes.route("name: web, namespace: shop", "/"))
	allowed, text := c.send(&admissionRequest{UID: "u", Operation: "CREATE", Object: route})
	if allowed || !strings.HasSuffix(text, "contact: #help") || strings.Contains(text, "PolicyException") {
		t.Errorf("allowed is %t with %q", allowed, text)
	}
}

func TestDeniedRoutePolicyGetsNoWarningThatItsTargetIsMissing(t *testing.T) {
	t.Parallel()
	c := newCluster(t, httpRoutes.route("name: web, namespace: shop", "/"))
	c.store(routeRule(`deny contains "too many" if input.route.retries.attempts > 3`))
	const policy = `{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: retries, namespace: shop}, spec: {retry: {attempts: 5},
 targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web}, {group: gateway.networking.k8s.io, kind: HTTPRoute, name: typo}]}}`
	request, _ := json.Marshal(admissionReview{Kind: "AdmissionReview", Request: &admissionRequest{UID: "u", Operation: "CREATE", Object: c.json(policy)}})
	response, _, err := c.reviewer.Review(t.Context(), false, request)
	text := string(response)
	if !strings.Contains(text, "too many") || strings.Contains(text, "shop/web does not exist") || !strings.Contains(text, "shop/typo does not exist") {
		t.Errorf("got %s and %v", text, err)
	}
}
