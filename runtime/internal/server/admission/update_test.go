package admission

import (
	"strings"
	"testing"
)

func TestMetadataUpdates(t *testing.T) {
	const (
		owned    = `labels: {owner: shop}`
		deleting = `deletionTimestamp: "2026-01-01T00:00:00Z", `
	)
	for name, policy := range map[string]string{
		"admission policy": policyWith(`library: ownership_labels, match: {kinds: [Mapping, Ingress, HTTPRoute, GRPCRoute]}`),
		"route policy":     routeRule(`deny contains "no owner label" if not input.origin.labels.owner`),
	} {
		for _, api := range routeAPIs {
			t.Run(name+"/"+api.kind, func(t *testing.T) {
				c := newCluster(t, policy)
				route := func(metadata string) string { return api.route("name: cart, namespace: shop, "+metadata, "/cart/") }
				for _, x := range []struct {
					old, now string
					allowed  bool
					part     string
				}{
					{owned, `labels: {}`, false, "owner"},
					{owned, `labels: {owner: shop, release: "2"}`, true, ""},
					{owned, owned + `, annotations: {a: b}`, true, ""},
					{`labels: {}`, `labels: {release: "2"}`, true, "owner"},
					{`labels: {}`, `finalizers: [example.com/a]`, true, ""},
					{`labels: {}`, owned, true, ""},
					{deleting + `finalizers: [example.com/a, example.com/b], ` + owned, deleting + `finalizers: [example.com/b]`, true, ""},
					{deleting + `finalizers: [example.com/a], ` + owned, deleting + `finalizers: [example.com/a]`, false, "owner"},
				} {
					c.store(route(x.old))
					c.expect(route(x.now), route(x.old), x.allowed, x.part)
				}
				// An existing violation does not excuse an edit of the spec.
				c.store(route(`labels: {}`))
				c.expect(api.route("name: cart, namespace: shop", "/other/"), route(`labels: {}`), false, "owner")
			})
		}
	}
}

func TestMetadataUpdateWithAnotherViolation(t *testing.T) {
	old := mappings.route("name: cart, namespace: shop", "/cart/")
	c := newCluster(t, old, routeRule("deny contains \"no owner\" if not input.origin.labels.owner\ndeny contains \"frozen\" if input.origin.annotations.frozen"))
	if allowed, text := c.review(mappings.route(`name: cart, namespace: shop, annotations: {frozen: "yes"}`, "/cart/"), old); allowed || !strings.Contains(text, "frozen") || strings.Contains(text, "no owner") {
		t.Errorf("allowed is %t with %q; want a rejection for only the new violation", allowed, text)
	}
}

func TestIngressAnnotationUpdates(t *testing.T) {
	route := func(annotations string) string {
		return ingresses.route("name: cart, namespace: shop, annotations: {"+annotations+"}", "/cart/")
	}
	c := newCluster(t, route(""))
	c.expect(route(`nginx.ingress.kubernetes.io/auth-url: "http://auth"`), route(""), false, "would stop a served route")
	c.expect(route(`getambassador.io/config: "{apiVersion: getambassador.io/v3alpha1, kind: Mapping, name: m, prefix: [], service: web}"`), route(""), false, "prefix")

	// The errors of an Ingress are new to this installation when an annotation changes its class.
	unclassed := func(class string) string {
		return strings.Replace(ingresses.route("name: bad, namespace: shop, annotations: {kubernetes.io/ingress.class: "+class+"}", "/bad/"), "ingressClassName: c,", "defaultBackend: {resource: {kind: B, name: b}},", 1)
	}
	c.expect(unclassed("ambassador"), unclassed("theirs"), false, "defaultBackend")
}
