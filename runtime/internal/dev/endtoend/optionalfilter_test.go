package endtoend

import (
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

const (
	// JSON has two spellings for the scripts' "<".
	validScript   = "function envoy_on_response(h) if 1 < 2 then h:headers():add('x-script', 'ran') end end"
	invalidScript = "function envoy_on_response(h) if 1 < 2 then"
	skipFailures  = "failurePolicy: skip, "
	denyAllFilter = `{"custom": {"name": "deny", "guard": true, "config": {
		"@type": "type.googleapis.com/envoy.extensions.filters.http.rbac.v3.RBAC", "rules": {"action": "ALLOW"}}}}`
)

// luaFeature returns a custom filter in JSON. more has further fields, each with a comma.
func luaFeature(script, more string) string {
	return fmt.Sprintf(`{"custom": {"name": "script", %s "config": {
		"@type": "type.googleapis.com/envoy.extensions.filters.http.lua.v3.Lua", "defaultSourceCode": {"inlineString": %q}}}}`, more, script)
}

// routeTranslator returns a Translator with one operation for the HTTPRoute of that name.
func routeTranslator(name, route, spec, op, path, value string) string {
	rules := fmt.Sprintf("package chancery.translate.test\nmutate contains {\"op\": %q, \"path\": %q, \"value\": %s} if input.object.name == %q",
		op, "/routes/0/route/features/"+path, value, route)
	return fmt.Sprintf(`{apiVersion: chancery.dev/v1alpha1, kind: Translator, metadata: {name: %s, namespace: chancery}, spec: {%s
 attach: {always: [HTTPRoute.gateway.networking.k8s.io]}, source: {rego: %q},
 grant: {namespaces: [shop], writes: [{kind: ir/Target, fields: [/routes/*/route/features]}]}}}
`, name, spec, rules)
}

func addsFeatures(name, route, spec string, features ...string) string {
	return routeTranslator(name, route, spec, "insert", "-", "["+strings.Join(features, ", ")+"]")
}

// startFilterSite serves the path /NAME for each route.
func startFilterSite(t *testing.T, routes []string, documents ...string) *recipeSite {
	s := &recipeSite{clearPort: porttest.Free(t, 1)[0]}
	documents = append(documents, shopGateway(s.clearPort), shopService("web", startTappedBackend(t, io.Discard), "http"))
	for _, name := range routes {
		documents = append(documents, shopRoute(name, "", "web", 80))
	}
	s.gateway = start(t, map[string]string{"site.yaml": join(documents...)}, "--namespace", "chancery")
	s.ready()
	return s
}

func (s *recipeSite) awaitScript(t *testing.T, route, want string) {
	t.Helper()
	awaitValue(t, "the response of /"+route, want, func() string { return s.get("/" + route).field("X-Script") })
}

func (s *recipeSite) awaitDiagnostic(t *testing.T, code, object, text string) {
	t.Helper()
	testenv.Eventually(t, fmt.Sprintf("%s on %s with %q", code, object, text), func() bool {
		return strings.Contains(s.diagnosticMessage(code, object), text)
	})
}

func TestSkipOmitsOnlyAnOptionalFilterThatEnvoyRejects(t *testing.T) {
	t.Parallel()
	const omitted, rejected, later = "CH-EXTEND-005", "CH-PROOF-010", "priority: 1, "
	valid, invalid := luaFeature(validScript, ""), luaFeature(invalidScript, "")
	cases := []struct {
		route, want, code string
		// spec and features belong to a Translator with the route's name. other is a further object.
		spec     string
		features []string
		other    string
	}{
		{route: "skip", want: "200 ", code: omitted, spec: skipFailures, features: []string{invalid}},
		{route: "unknown-field", want: "200 ", code: omitted, spec: skipFailures,
			features: []string{strings.Replace(valid, "defaultSourceCode", "defaultSource", 1)}},
		{route: "second-filter", want: "200 ran", code: omitted, spec: skipFailures, features: []string{invalid, valid}},
		{route: "policy-stays", want: "403 ", code: omitted, spec: skipFailures, features: []string{invalid},
			other: `{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: office, namespace: shop},
 spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: policy-stays}], ipAllow: [192.0.2.1]}}` + "\n"},
		{route: "later-guard-stays", want: "403 ", code: omitted, spec: skipFailures, features: []string{invalid},
			other: addsFeatures("deny", "later-guard-stays", later, denyAllFilter)},
		{route: "required", want: "503 ", code: rejected, features: []string{invalid}},
		{route: "is-guard", want: "503 ", code: rejected, spec: skipFailures, features: []string{luaFeature(invalidScript, `"guard": true,`)}},
		{route: "with-guard", want: "503 ", code: rejected, spec: skipFailures, features: []string{invalid, denyAllFilter}},
		{route: "with-identity", want: "503 ", code: rejected, spec: skipFailures,
			features: []string{invalid, luaFeature(validScript, `"identityHeaders": ["x-user"],`)}},
		{route: "other-error", want: "503 ", code: "CH-ENVOY-016", spec: skipFailures, features: []string{luaFeature(validScript, `"position": "last",`)}},
		{route: "required-and-copied", want: "503 ", code: rejected, features: []string{invalid},
			other: addsFeatures("copy", "required-and-copied", later+skipFailures, invalid)},
		{route: "required-and-edited", want: "503 ", code: rejected, features: []string{valid},
			other: routeTranslator("edit", "required-and-edited", later+skipFailures, "set", "0", invalid)},
	}
	var routes, documents []string
	for _, c := range cases {
		routes = append(routes, c.route)
		documents = append(documents, addsFeatures(c.route, c.route, c.spec, c.features...))
		if c.other != "" {
			documents = append(documents, c.other)
		}
	}
	s := startFilterSite(t, routes, documents...)
	for _, c := range cases {
		t.Run(c.route, func(t *testing.T) {
			text := "fail closed (503)"
			if c.code == omitted {
				text = "filter script of translator chancery/" + c.route + " is omitted"
			}
			s.awaitDiagnostic(t, c.code, "HTTPRoute/"+c.route, text)
			s.awaitScript(t, c.route, c.want)
		})
	}
}

func TestSkipStillRejectsAnUpgradeWithAnInvalidFilter(t *testing.T) {
	t.Parallel()
	s := startFilterSite(t, nil)
	route := shopRoute("web", "", "web", 80)
	s.write("route.yaml", route)
	s.awaitScript(t, "web", "200 ")
	apply := func(name, script string) {
		s.write(name+".yaml", addsFeatures(name, "web", skipFailures, luaFeature(script, "")))
	}
	apply("first", invalidScript)
	s.awaitDiagnostic(t, "CH-EXTEND-005", "HTTPRoute/web", "translator chancery/first is omitted: Envoy reports")
	s.awaitScript(t, "web", "200 ")

	// The error does not make an edited route keep its previous version.
	s.write("route.yaml", strings.Replace(route, "value: /web", "value: /moved", 1))
	s.awaitScript(t, "moved", "200 ")

	// Nor does it hide the same error of another Translator.
	apply("second", validScript)
	s.awaitScript(t, "moved", "200 ran")
	apply("second", invalidScript)
	s.awaitDiagnostic(t, "CH-EXTEND-007", "Translator/second", "translator chancery/second is omitted")
	s.awaitScript(t, "moved", "200 ran")

	apply("first", strings.Replace(validScript, "'ran'", "'fixed'", 1))
	s.awaitScript(t, "moved", "200 ran,fixed")
}
