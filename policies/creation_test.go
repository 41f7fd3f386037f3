package policies_test

import (
	"testing"

	"github.com/chancery-gateway/chancery/policies"
	"github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

func TestDenialOfOnlyACreationLeavesStoredRoutesServed(t *testing.T) {
	t.Parallel()
	const freeze = `deny contains "no" if input.operation == "CREATE"`
	const routes = "match: {kinds: [HTTPRoute]}, "
	ofPlatform := func(rules, options string) string {
		return regoPolicy("platform/p", "admission", rules, routes+options)
	}
	for name, c := range map[string]struct {
		policy string
		served bool
	}{
		"operation":          {ofPlatform(freeze, ""), true},
		"no stored version":  {ofPlatform(`deny contains "no" if not input.old`, ""), true},
		"version 2":          {ofPlatform("import rego.v2\n"+`deny contains "no" if not input.operation in {"UPDATE"}`, ""), true},
		"written onDeny":     {ofPlatform(freeze, "onDeny: remove"), false},
		"both operations":    {ofPlatform(`deny contains input.operation if input.operation in {"CREATE", "UPDATE"}`, ""), false},
		"a rule for each":    {ofPlatform(freeze+"\n"+`deny contains "edit" if input.operation == "UPDATE"`, ""), false},
		"the update fails":   {ofPlatform(freeze+"\n"+`deny contains "x" if to_number(input.old.kind) > 0`, ""), false},
		"another policy too": {ofPlatform(freeze, "") + regoPolicy("platform/q", "admission", `deny contains "no"`, routes), false},
		"a tenant's policy": {
			doc(ownV1, "Tenant", "/shop", "owner: o, namespaces: [shop], hosts: [shop.test]") + regoPolicy("shop/p", "tenants.shop", freeze, routes), true,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			manifests := clearTextPlatform + routeWith("shop/x", "") + c.policy
			gateway := install(t, policies.Options{Point: api.PointCompile}, manifests)
			route := gateway.object("HTTPRoute/shop/x")
			testenv.Same(t, "served", gateway.Verdict(route.Ref).Form != nil, c.served)

			webhook := policies.New(policies.Options{Point: api.PointWebhook, Namespaces: []string{"platform"}})
			testenv.Same(t, "a new route is denied", webhook.Review(gateway.objects, route, nil, "CREATE").Denied, true)
		})
	}
}
