package policies_test

import (
	"testing"

	"github.com/chancery-gateway/chancery/policies"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

func TestWatchDetectsAChangeOfTheDataThatADecisionRead(t *testing.T) {
	t.Parallel()
	const readsService = `data.chancery.index.services["other/flag"]`
	flag, unrelated := service("other/flag", ""), service("other/unrelated", "")
	route, host := routeWith("shop/x", ", timeouts: {request: 90s}"), doc(emissaryV3, "Host", "shop/x", "hostname: shop.test")
	guardrail := regoPolicy("platform/p", "route", `warn contains "flag" if `+readsService, "")
	mergeIfFlag := mergePolicy("p", onlyOldest+" if "+readsService, "")
	// The first object is the watched one.
	for name, c := range map[string]struct {
		manifests, edit string
		want            bool
	}{
		"unrelated object": {route + guardrail, unrelated, false},
		"guardrail":        {route + guardrail, flag, true},
		"backend":          {route + guardrail, doc("v1", "Service", "shop/web", "type: ExternalName, externalName: a.test, ports: [{port: 80}]"), true},
		"Namespace":        {route + shopTenant, namespaceWith("shop", "a: b"), true},
		"policies":         {route + shopTenant, guardrail, true},
		"competing routes": {route + routeWith("bank/z", "") + mergeIfFlag, flag, true},
		"competing Hosts":  {host + doc(emissaryV3, "Host", "bank/z", "hostname: shop.test") + mergeIfFlag, flag, true},
		"ceiling": {
			route + shopTenant + platformModule(moduleLimits) + mergePolicy("p", `{"fields": {"spec.timeout_ms": "parent-ceiling"}} if `+readsService, ""), flag, true,
		},
	} {
		t.Run(name, func(t *testing.T) {
			in := install(t, policies.Options{}, c.manifests+clearTextPlatform)
			changed := in.Watch(in.object(objectOf(t, c.manifests).Ref.String()))
			in.apply(c.edit)
			testenv.Same(t, "changed", changed(), c.want)
			// The edit must also reach the decisions.
			testenv.EqualLines(t, policyMessages(in.result.Diagnostics), policyMessages(compiler(admitter(nil)).Compile(in.objects).Diagnostics)...)
		})
	}
}
