package admission

import (
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/chancery-gateway/chancery/runtime/internal/evaluate"
	"github.com/chancery-gateway/chancery/runtime/internal/settings"
)

func TestAdoptedGatewayClassIsNotReviewed(t *testing.T) {
	const gateway = `{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: theirs, namespace: edge}, spec: {gatewayClassName: vendor, listeners: [{name: http, port: 80, protocol: HTTP}]}}`
	live := newCluster(t, gateway).objects
	reviewer := reviewerFor(&settings.Settings{AmbassadorID: "default", Namespace: "edge", AdoptGatewayClasses: "vendor"})
	route := func(parents string) string {
		return strings.Replace(httpRoutes.route("name: r, namespace: edge", "/"), "{name: g, namespace: edge}", parents, 1)
	}
	for text, want := range map[string]bool{
		gateway: false, route("{name: theirs}"): false, route("{name: theirs}, {name: g}"): true, route("{name: missing}"): true, mappings.route("name: m", "/"): true,
	} {
		object, err := yaml.YAMLToJSON([]byte(text))
		if got := reviewer.ours(live, &admissionRequest{Object: object}); err != nil || got != want {
			t.Errorf("%s: reviewed = %v, error %v", text, got, err)
		}
	}
}

func TestViolationDoesNotStopAnAdoptedRoute(t *testing.T) {
	const gateway = `{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: theirs, namespace: edge}, spec: {gatewayClassName: vendor,
		listeners: [{name: http, port: 8083, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}]}}`
	adopted := strings.Replace(httpRoutes.route("name: adopted, namespace: shop", "/"), "name: g,", "name: theirs,", 1)
	for name, edit := range map[string]string{
		"Policy": routeRule(`deny contains "no" if input.route.hosts[_] == "shop.test"`),
		"Tenant": `{apiVersion: chancery.dev/v1alpha1, kind: Tenant, metadata: {name: shop}, spec: {owner: o, namespaces: [shop], hosts: [other.test]}}`,
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t)
			config := evaluate.Config{Point: "compile",
				Settings: &settings.Settings{AmbassadorID: "default", Namespace: "edge", Tenancy: "enforce", AdoptGatewayClasses: "vendor"}}
			c.reviewer = New(func() evaluate.Config { return config })
			dryRun := func() string {
				_, text := c.send(&admissionRequest{UID: "u", Operation: "CREATE", DryRun: true, Object: c.json(edit)})
				if !strings.Contains(text, "HTTPRoute/shop/adopted: the class is adopted, so its own gateway keeps serving it") {
					t.Errorf("the note is missing from:\n%s", text)
				}
				return text
			}
			c.store(gateway, adopted)
			text := dryRun()
			t.Log(text)
			for _, claim := range []string{"removes a route", "stops serving", " changes "} {
				if strings.Contains(text, claim) || !strings.Contains(text, "change 0 and remove 0 routes") {
					t.Errorf("got %q or a count in:\n%s", claim, text)
				}
			}
			c.store(httpRoutes.route("name: own, namespace: shop", "/"))
			if text := dryRun(); !strings.Contains(text, "removes a route of HTTPRoute/shop/own") || strings.Contains(text, "a route of HTTPRoute/shop/adopted") {
				t.Errorf("with an own route, got:\n%s", text)
			}
		})
	}
}
