package admission

import (
	"fmt"
	"strings"
	"testing"
)

func listsPolicy(name, lists, fields string) string {
	return fmt.Sprintf(`{apiVersion: chancery.dev/v1alpha1, kind: Policy, metadata: {name: %s, namespace: edge},
		spec: {library: address_lists, match: {kinds: [RoutePolicy]}, parameters: {lists: {%s}}, %s}}`, name, lists, fields)
}

func listsGuard(lists, fields string) string {
	return fmt.Sprintf(`{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: clients, namespace: shop, annotations: {chancery.dev/allow-lists: %s}},
		spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: admin}], %s}}`, lists, fields)
}

func TestGuardWithListsIsAdmittedWithAWarning(t *testing.T) {
	t.Parallel()
	c := newCluster(t, httpRoutes.route("name: admin, namespace: shop", "/admin"))
	c.expect(listsGuard("office", ""), "", true, "every client gets 403")

	const narrow = "package chancery.admission.narrow\ndeny contains \"too wide\" if { some r in input.object.spec.ipAllow; endswith(r, \"/8\") }"
	c.store(listsPolicy("lists", "office: [192.0.2.0/24], campus: [10.0.0.0/8]", ""), policyWith(fmt.Sprintf("match: {kinds: [RoutePolicy]}, rego: %q", narrow)))
	c.expect(listsGuard("campus", ""), "", true, "with its named IP lists, the gateway denies the object: too wide")
	c.expect(listsGuard("office", "ipAllow: [10.0.0.0/8]"), "", true, storedAdvice)
	if allowed, text := c.review(listsGuard("office", ""), ""); !allowed || strings.Contains(text, "[CH-") {
		t.Errorf("a narrow list: allowed is %t with %q", allowed, text)
	}
	if _, text := c.review(listsGuard("ofice", ""), ""); strings.Count(text, "unknown or empty") != 1 {
		t.Errorf("an unknown list must get one warning: %q", text)
	}
}

func TestSecondPolicyWithListsGetsAWarningWithItsRoutes(t *testing.T) {
	t.Parallel()
	first, second := listsPolicy("lists", "office: [192.0.2.0/24]", ""), listsPolicy("more", "vpn: [198.51.100.0/24]", "")
	c := newCluster(t, first, httpRoutes.route("name: admin, namespace: shop", "/admin"), httpRoutes.route("name: public, namespace: shop", "/"))
	c.expect(second, "", true, "Policy/edge/lists has named IP lists too, so a RoutePolicy that both match loses its lists")

	c.store(listsGuard("office", ""))
	const closes = "so the clients of those lists can no longer reach HTTPRoute/shop/admin"
	c.expect(second, "", true, closes)
	c.expect(listsPolicy("more", "vpn: [198.51.100.0/24]", "priority: 1"), "", true, closes)
	for document, old := range map[string]string{
		listsPolicy("lists", "office: [192.0.2.0/25]", ""):                   first,
		listsPolicy("more", "vpn: [198.51.100.0/24]", "enforcement: dryrun"): "",
	} {
		if allowed, text := c.review(document, old); !allowed || strings.Contains(text, "address lists too") {
			t.Errorf("%s: allowed is %t with %q", document, allowed, text)
		}
	}
}
