package command

import (
	"fmt"
	"strings"
	"testing"
)

const regoSite = `
{apiVersion: getambassador.io/v3alpha1, kind: Listener, metadata: {name: l}, spec: {port: 8080, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Host, metadata: {name: h}, spec: {hostname: "*", requestPolicy: {insecure: {action: Route}}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: web, namespace: shop}, spec: {hostname: "*", prefix: /, service: web}}
`

// bufferTranslator returns a Translator that gives the cluster of the Service shop/web a buffer size.
func bufferTranslator(name, size string) string {
	rules := `package chancery.translate.t
mutate contains {"op": "set", "path": "/perConnectionBufferLimitBytes", "value": ` + size + `} if input.origins[_].name == "web"`
	return fmt.Sprintf(`{apiVersion: chancery.dev/v1alpha1, kind: Translator, metadata: {name: %s, namespace: default},
  spec: {grant: {namespaces: ["*"], writes: [{kind: xds/envoy.config.cluster.v3.Cluster}]}, source: {rego: %q}}}`, name, rules)
}

func TestModuleCommandsAcceptARegoTranslator(t *testing.T) {
	t.Setenv("CHANCERY_STATE_DIR", t.TempDir())
	enterRepository(t, "manifests/site.yaml", regoSite, "manifests/t.yaml", bufferTranslator("t", "1001"),
		"other.yaml", bufferTranslator("t", "1002"), "broken.yaml", bufferTranslator("t", "x"), "two.yaml", bufferTranslator("a", "1")+"\n---\n"+bufferTranslator("b", "2"),
		"cases/site/input.yaml", regoSite,
		"cases/request/request.json", `{"phase": "xds", "unit": "a", "items": [{"kind": "xds/envoy.config.cluster.v3.Cluster", "name": "a", "value": {}}]}`)

	expectCommand(t, "", "module inspect manifests/t.yaml", 0, "400000 fuel")
	expectCommand(t, "", "module inspect broken.yaml", 1, "source.rego:2: ")
	expectCommand(t, "", "module inspect two.yaml", 2, "exactly one Translator with source.rego, found 2")

	if out := expectCommand(t, "", "check broken.yaml manifests/site.yaml", 1, "source.rego:2: "); strings.Contains(out, "source.rego; to check") {
		t.Errorf("the help asks for a Wasm module:\n%s", out)
	}

	// The Translator is among the manifests, which must not hide its changes.
	expectCommand(t, "", "module run manifests/t.yaml --from manifests", 0, "1001")
	expectCommand(t, "", "module run manifests/t.yaml --from manifests", 0, "/perConnectionBufferLimitBytes  from Mapping/shop/web\n      (none) -> 1001\n")
	expectCommand(t, "", "module run manifests/t.yaml --from manifests --format json", 0, `"new": 1001`)
	expectCommand(t, "", "module run manifests/t.yaml --from manifests --settings {}", 2, "apply only to a Wasm module")
	input := expectCommand(t, "", "module run manifests/t.yaml --from manifests --format input", 0, `"kind": "Service"`)
	if strings.Contains(input, "1001") || !strings.Contains(input, `"connectTimeout"`) {
		t.Errorf("the input is not the unchanged cluster:\n%s", input)
	}

	expectCommand(t, "", "module test cases --module manifests/t.yaml --update", 0, "2 cases, 0 failed")
	expectCommand(t, "", "module test cases --module manifests/t.yaml", 0, "2 cases, 0 failed")
	expectCommand(t, "", "module test cases --module other.yaml", 1, `"value": 1002`)
}

func TestCommandsExplainARegoTranslator(t *testing.T) {
	t.Setenv("CHANCERY_STATE_DIR", t.TempDir())
	translator := func(more, kind, rule string) string {
		return fmt.Sprintf(`{apiVersion: chancery.dev/v1alpha1, kind: Translator, metadata: {name: t, namespace: default},
  spec: {%s grant: {namespaces: ["*"], writes: [{kind: %s}]}, source: {rego: %q}}}`, more, kind, "package chancery.translate.t\nmutate contains "+rule)
	}
	const listener, routes = "xds/envoy.config.listener.v3.Listener", "xds/envoy.config.route.v3.RouteConfiguration"
	enterRepository(t, "site.yaml", regoSite,
		"idle.yaml", translator("", listener, "1 if input.object.filter_chains"),
		"listener.yaml", translator("", listener, `{"op": "set", "path": "/statPrefix", "value": "x"}`),
		"routes.yaml", translator("", routes, `{"op": "set", "path": "/internalOnlyHeaders", "value": ["x"]}`),
		"unmatched.yaml", translator("attach: {annotations: [a.test/]},", "ir/Target", "1"),
		"invalid.yaml", translator("", "ir/Target", "1"))

	expectCommand(t, "", "module run idle.yaml --from site.yaml", 0, "no operations\n\nno difference\n")
	expectCommand(t, "", "module run listener.yaml --from site.yaml", 0, "connections that would be drained\n  ! listener ")
	expectCommand(t, "", "module run routes.yaml --from site.yaml", 0, "    /internalOnlyHeaders\n")
	expectCommand(t, "", "module run unmatched.yaml --from site.yaml", 0, "matches attach.annotations: a.test/")
	if out := expectCommand(t, "", "check invalid.yaml site.yaml", 1, "fix the error of the Translator"); strings.Contains(out, "--modules") {
		t.Errorf("the help asks for a Wasm module:\n%s", out)
	}
}

func TestErrorsAboutARegoResultNameTheLineOfItsRule(t *testing.T) {
	t.Setenv("CHANCERY_STATE_DIR", t.TempDir())
	const (
		ungranted = `mutate contains {"op": "set", "path": "/altStatName", "value": "a"}`
		granted   = `mutate contains {"op": "set", "path": "/connectTimeout", "value": "7s"}`
	)
	for name, c := range map[string]struct{ rules, want, position string }{
		"outside the grant":    {ungranted, "check grant.writes[].fields", " (source.rego:3)"},
		"malformed mutate":     {`mutate contains {"op": "put", "path": "/a", "value": 1}`, "must be set, default, remove or insert", " (source.rego:3)"},
		"malformed generate":   {granted + "\ngenerate contains 7", "found 7", " (source.rego:4)"},
		"deny":                 {granted + "\ndeny contains \"too slow\"", "denied: too slow", " (source.rego:4)"},
		"one of several rules": {granted + "\n" + ungranted, "check grant.writes[].fields", ""},
	} {
		t.Run(name, func(t *testing.T) {
			enterRepository(t, "site.yaml", regoSite, "t.yaml", fmt.Sprintf(`{apiVersion: chancery.dev/v1alpha1, kind: Translator,
  metadata: {name: t, namespace: default}, spec: {source: {rego: %q},
  grant: {namespaces: ["*"], writes: [{kind: xds/envoy.config.cluster.v3.Cluster, fields: [/connectTimeout]}]}}}`,
				"package chancery.translate.t\n\n"+c.rules))
			out := expectCommand(t, "", "check site.yaml t.yaml", 1, c.want+c.position)
			if c.position == "" && strings.Contains(out, "(source.rego:") {
				t.Errorf("the error guesses a line:\n%s", out)
			}
		})
	}
}

func TestModuleRunAssumesWhatCheckAssumes(t *testing.T) {
	quiet(t)
	const path = "{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}"
	ingress := yamlObject("networking.k8s.io/v1", "Ingress", "name: web", "spec: {ingressClassName: own, rules: [{host: a.test, http: {paths: ["+path+"]}}]}")
	class := yamlObject("networking.k8s.io/v1", "IngressClass", "name: own", "spec: {controller: chancery.dev/ingress-controller}")
	enterRepository(t, "ingress.yaml", ingress, "class.yaml", class, "t.yaml", bufferTranslator("t", "1001"))
	expectCommand(t, "", "module run t.yaml --from ingress.yaml --with class.yaml", 0, "(none) -> 1001")
}
