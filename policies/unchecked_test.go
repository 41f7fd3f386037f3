package policies_test

import (
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/policies"
	"github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

func TestUncheckedRoutes(t *testing.T) {
	t.Parallel()
	const (
		forwards   = "{backendRefs: [{name: web, port: 80}]}"
		unknown    = "{matches: [{path: {value: /u}}], filters: [{type: ExtensionRef, extensionRef: {group: example.net, kind: Unknown, name: x}}]}"
		noTimeout  = "no parent sets timeouts.request"
		ifTenant   = `{"fields": {"spec.timeout_ms": "parent-ceiling"}} if { input.kind == "Defaults"; input.claims[_].tenant == "shop" }`
		onlyCORS   = `{"fields": {"spec.cors": "first-wins"}} if input.kind == "Defaults"`
		anyNumber  = `{"default": "parent-ceiling"} if input.kind == "Defaults"`
		ofRivals   = `{"fields": {"spec.timeout_ms": "parent-ceiling"}} if input.kind == "HTTPRoute"`
		toTheRoute = "targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: x}], "
	)
	route := func(rules string) string { return gatewayRoute("HTTPRoute", "shop/x", "http", "rules: ["+rules+"]") }
	own := func(spec string) string { return doc(ownV1, "RoutePolicy", "shop/p", spec) }
	withFields := func(fields string) string {
		return mergePolicy("t", `{"fields": {`+fields+`}} if input.kind == "Defaults"`, "") + gatewayLimits + route(forwards)
	}
	const typo = `"spec.timeout_mss": "parent-ceiling"`
	rule := doc(ownV1, "Policy", "platform/t", `rego: "package chancery.route.t\ndeny contains 1 if input.route.timeout_ms == 7"`)
	ceiling := mergePolicy("t", timeoutCeiling, "")
	onlyRetries := strings.Replace(gatewayLimits, "timeouts: {request: 30s}, ", "", 1)
	missingSecret := own(toTheRoute + "apiKey: {secretRef: {name: missing}}")
	module := twoTenants + platformModule(moduleLimits)
	for name, c := range map[string]struct{ manifest, reason string }{
		"a served route":               {rule + route(forwards), ""},
		"a missing Secret":             {rule + route(forwards) + missingSecret, "status 503 (invalid_policy)"},
		"a missing Service":            {rule + route("{backendRefs: [{name: missing, port: 80}]}"), "status 500 (no_backend)"},
		"one rule's unknown filter":    {rule + route(forwards+", "+unknown), "status 500 (invalid_route)"},
		"a RoutePolicy's response":     {rule + route("{}") + own(toTheRoute+"response: {status: 503}"), ""},
		"the Gateway's number":         {ceiling + gatewayLimits + route(forwards), ""},
		"the Module's number":          {ceiling + module + route(forwards), ""},
		"the team's own number":        {ceiling + route(forwards) + own("targetSelectors: [{kinds: [HTTPRoute]}], timeouts: {request: 2s}"), ""},
		"no parent":                    {ceiling + route(forwards) + own(toTheRoute+"timeouts: {request: 10m}"), noTimeout},
		"another number":               {ceiling + onlyRetries + route(forwards), noTimeout},
		"an Ingress next to a Gateway": {ceiling + gatewayLimits + ingressTo("shop/x", "shop.test", "web"), noTimeout},
		"the Module without a Tenant":  {ceiling + platformModule(moduleLimits) + rootMapping("shop/x", ""), "no parent sets timeout_ms"},
		"a parent outside match.kinds": {mergePolicy("t", timeoutCeiling, "match: {kinds: [Module, Mapping]}") + gatewayLimits + route(forwards), noTimeout},
		"a closed route's ceiling":     {ceiling + gatewayLimits + route(forwards) + missingSecret, "status 503 (invalid_policy)"},
		"an unattached route":          {ceiling + gatewayLimits + gatewayRoute("HTTPRoute", "shop/x", "none", "rules: ["+forwards+"]"), "no HTTP listener"},
		"a redirect":                   {ceiling + route("{filters: [{type: RequestRedirect, requestRedirect: {hostname: a.test}}]}"), ""},
		"a ceiling with a condition":   {mergePolicy("t", ifTenant, "") + onlyRetries + route(forwards), noTimeout},
		"a ceiling on every number":    {mergePolicy("t", anyNumber, "") + route(forwards), "one of its numbers"},
		"a policy without numbers":     {mergePolicy("t", onlyCORS, "") + route(forwards), ""},
		"only an unknown field":        {withFields(typo), "no number named spec.timeout_mss"},
		"an unknown and a known field": {withFields(typo + `, "spec.timeout_ms": "parent-ceiling"`), ""},
		"an unknown field and CORS":    {withFields(typo + `, "spec.cors": "first-wins"`), ""},
		"a Module resource's field":    {withFields(`"spec.config.regex_max_size": "parent-ceiling"`), ""},
		"a policy for rivals":          {mergePolicy("t", ofRivals, "") + route(forwards), ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a := admitter(nil)
			r := compiler(a).Compile(snapshotOf(t, platform()+c.manifest))
			got := ""
			for ref, reason := range a.Unchecked()["t"] {
				if ref.Name == "x" {
					got = reason
				}
			}
			if (got == "") != (c.reason == "") || !strings.Contains(got, c.reason) {
				t.Errorf("the reason is %q, want %q; diagnostics:\n%s", got, c.reason, lines(r.Diagnostics))
			}
		})
	}
}

func TestCommandsSkipOnlyThePlaceholderOfMissingLists(t *testing.T) {
	t.Parallel()
	const target = "targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: x}]"
	const lists, public = ", annotations: {chancery.dev/allow-lists: office}", ", ipAllow: [192.0.2.0/24]"
	own := func(name, spec string) string { return doc(ownV1, "RoutePolicy", "shop/"+name, target+spec) }
	supply := rules("t.rego", "package chancery.route.t\nwarn contains sprintf(\"sees %s\", [r]) if some r in input.route.ip_rules.allow",
		"u.rego", "package chancery.route.u\nwarn contains \"another rule\" if input.route.served")
	for name, c := range map[string]struct {
		point          api.Point
		policies, seen string
	}{
		"check":                   {api.PointCLI, own("a"+lists, ""), ""},
		"audit":                   {api.PointAudit, own("a"+lists, ""), ""},
		"gateway":                 {api.PointCompile, own("a"+lists, ""), "0.0.0.0/32"},
		"a written range":         {api.PointCLI, own("a"+lists, public), "192.0.2.0/24"},
		"a later written range":   {api.PointCLI, own("a"+lists, "") + own("b", public), "192.0.2.0/24"},
		"a written range before":  {api.PointCLI, own("a", public) + own("b"+lists, ""), "192.0.2.0/24"},
		"the written placeholder": {api.PointCLI, own("a", ", ipAllow: [0.0.0.0/32]"), "0.0.0.0/32"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a := policies.New(policies.Options{Point: c.point, Supply: func() *policies.Supply { return supply }})
			route := gatewayRoute("HTTPRoute", "shop/x", "http", "rules: [{backendRefs: [{name: web, port: 80}]}]")
			found := lines(compiler(a).Compile(snapshotOf(t, platform()+route+c.policies)).Diagnostics)
			isSkipped := c.seen == ""
			testenv.Equal(t, "a result in "+found, strings.Contains(found, "sees "+c.seen), !isSkipped)
			testenv.Equal(t, "the reader skips it", len(a.Unchecked()["t"]) == 1, isSkipped)
			testenv.Equal(t, "warnings in "+found, strings.Count(found, "policy t is skipped") == 1, isSkipped)
			testenv.Equal(t, "the other rule runs", strings.Contains(found, "another rule"), true)
			testenv.Equal(t, "skipped by the other policy", len(a.Unchecked()["u"]), 0)
		})
	}
}
