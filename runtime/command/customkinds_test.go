package command

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/manifest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/wasm"
	"github.com/chancery-gateway/chancery/wasm/wasmtest"
)

func translatorOf(name, source string) string {
	return yamlObject("chancery.dev/v1alpha1", "Translator", "name: "+name+", namespace: default",
		"spec: {source: {"+source+`}, grant: {phases: [lower], reads: ["*"], writes: [{kind: "*"}], namespaces: [default]}}`)
}

func TestLocalCopyReplacesTheSourceOfItsTranslator(t *testing.T) {
	const args, edit, sameCopy = "base --modules modules", "sed -i s/v1.wasm/v2.wasm/ base/translator.yaml", "the same local copy"
	guard := fileTexts{"base/guard.yaml": strings.Replace(officeGuard("blog", "192.0.2.0/24"), "gateway.networking.k8s.io, kind: HTTPRoute", "example.com, kind: App", 1)}
	runReviews(t, fileTexts{
		"base/gateway.yaml":    reviewedShop["base/gateway.yaml"] + reviewedShop["base/shop.yaml"],
		"base/app.yaml":        yamlObject("example.com/v1", "App", "name: blog, namespace: default", "spec: {size: tiny}"),
		"base/translator.yaml": translatorOf("app", "file: /only/in/pods/v1.wasm"),
		"modules/app.wasm":     appModule(t, "blog.example.com"),
	}, []reviewCase{
		{name: "removed guard", args: args, base: guard, script: "rm base/guard.yaml", exit: exitErrors, want: []string{"access widens"}},
		{name: "removed guard without the module", base: guard, script: onMain("rm base/translator.yaml") + "git merge -q main; rm base/guard.yaml",
			exit: exitUsage, want: []string{"RoutePolicy/default/blog"}},
		{name: "the grant applies", args: args, script: `sed -i 's/\[default]/[other]/' base/translator.yaml`, want: []string{"removed: "}},
		{name: "edited source", args: args, script: edit, exit: exitUsage, want: []string{sameCopy}},
		{name: "deleted Translator", args: args, script: "rm base/translator.yaml", exit: exitUsage, want: []string{sameCopy}},
		{name: "edited source and file", args: args, script: edit, change: fileTexts{"modules/app.wasm": appModule(t, "new.example.com")},
			exit: exitErrors, want: []string{"new.example.com"}, unwanted: []string{sameCopy}},
	})
}

// appWithList is the input of listModule, without the list.
const appWithList = `
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: c}, spec: {controllerName: chancery.dev/gateway-controller}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: public, namespace: default},
 spec: {gatewayClassName: c, listeners: [{name: http, port: 80, protocol: HTTP}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: default}, spec: {ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Secret, metadata: {name: keys, namespace: default}, stringData: {api-keys: "anna:open-sesame"}}
---
{apiVersion: example.com/v1, kind: App, metadata: {name: web, namespace: default}, spec: {host: shop.test, keysSecret: keys, allowList: default}}
`

// listModule is the SDK's example app. Its list has a kind that looks like a route's, and the name of its own namespace.
func listModule(t *testing.T) string {
	binary := wasmtest.Example(t, "app", "1.0.0", `"AllowList.example.com", app.Namespace`, `"ListRoute.example.com", name.Text()`)
	binary, err := wasm.SetManifest(binary, []byte(`{"abi": "1.1", "name": "app", "version": "1.0.0", "phases": ["lower"], "features": ["lookup"],
"reads": ["App.example.com", "ListRoute.example.com"], "lower": {"App.example.com": {"unit": "object"}},
"writes": [{"kind": "HTTPRoute.gateway.networking.k8s.io"}, {"kind": "RoutePolicy.chancery.dev"}], "limits": {"milliseconds": 60000}}`))
	if err != nil {
		t.Fatal(err)
	}
	return string(binary)
}

const (
	validList, invalidList = "cidr: 192.0.2.0/24", "cidr: 192.0.2.0/24, depth: 1"
	patientGrant           = `{"grant": {"limits": {"milliseconds": 60000}}}`
)

func listIn(namespace, fields string) string {
	return yamlObject("example.com/v1", "ListRoute", "name: "+namespace+", namespace: "+namespace, "spec: {"+fields+"}")
}

func TestErrorShowsOnTheLookedUpObject(t *testing.T) {
	testenv.Integration(t)
	enterRepository(t, "modules/app.wasm", listModule(t), "modules/app.json", patientGrant)
	const check = "check in --modules modules "
	for name, c := range map[string]struct {
		namespace, old, now string
		exit                int
		want                string
	}{
		"added error":       {"default", validList, invalidList, exitErrors, "ListRoute/default/default spec.depth"},
		"old error":         {"default", invalidList, "cidr: 10.0.0.0/8, depth: 1", exitOK, "ListRoute/default/default spec.depth"},
		"another namespace": {"blog", validList, invalidList, exitOK, "App/default/web spec.allowList"},
	} {
		t.Run(name, func(t *testing.T) {
			asJSON := func(fields string) []byte { return manifest.Documents("", []byte(listIn(c.namespace, fields)))[0].JSON }
			writeTexts(t, fileTexts{
				"in/all.yaml": strings.Replace(appWithList, "allowList: default", "allowList: "+c.namespace, 1) + listIn(c.namespace, c.old),
				"review.json": fmt.Sprintf(`{"kind": "AdmissionReview", "request": {"operation": "UPDATE", "oldObject": %s, "object": %s}}`, asJSON(c.old), asJSON(c.now)),
			})
			expectCommand(t, "", check+"--admission-review review.json", c.exit, c.want)
		})
	}
	t.Run("no follow-up warnings", func(t *testing.T) {
		for fields, want := range map[string]string{invalidList: "2 errors; ", "cidr: office": "1 error; "} {
			writeTexts(t, fileTexts{"in/all.yaml": appWithList + listIn("default", fields)})
			expectCommand(t, "", check, exitErrors, want)
		}
	})
}

func TestReviewComparesLookedUpObjects(t *testing.T) {
	testenv.Integration(t)
	const args, narrow = "base --modules modules", "sed -i s,/24,/28, base/list.yaml"
	runReviews(t, fileTexts{"modules/app.wasm": listModule(t), "modules/app.json": patientGrant, "base/app.yaml": appWithList, "base/list.yaml": listIn("default", validList)},
		[]reviewCase{
			{name: "narrower", args: args, script: narrow},
			{name: "wider", args: args, script: "sed -i s,/24,/23, base/list.yaml", exit: exitErrors, want: []string{"access widens"}},
			{name: "failed reader", args: args, script: narrow, base: fileTexts{"base/app.yaml": strings.Replace(appWithList, "host:", "typo: 1, host:", 1)},
				exit: exitUsage, want: []string{"Chancery does not apply it"}},
		})
}

func appDefinition(version, list string) string {
	return yamlObject("apiextensions.k8s.io/v1", "CustomResourceDefinition", "name: apps.example.com", `spec: {group: example.com, names: {kind: App},
 versions: [{name: `+version+`, schema: {openAPIV3Schema: {type: object, properties: {spec: {type: object, required: [other],
 properties: {allowList: {type: string, default: `+list+`}}}}}}}]}`)
}

func TestReviewUsesTheDefaultsOfEachSidesCRD(t *testing.T) {
	testenv.Integration(t)
	const args, widen = "base --modules modules", "sed -i s,/24,/23, base/list.yaml"
	app, widens := strings.Replace(appWithList, ", allowList: default", "", 1), []string{"access widens"}
	runReviews(t, fileTexts{"modules/app.wasm": listModule(t), "modules/app.json": patientGrant, "base/app.yaml": app,
		"base/crd.yaml": appDefinition("v1", "default"), "base/list.yaml": listIn("default", validList) + listIn("all", "cidr: 0.0.0.0/0")},
		[]reviewCase{
			{name: "the default is written", args: args, change: fileTexts{"base/app.yaml": appWithList}},
			{name: "wider default list", args: args, script: widen, exit: exitErrors, want: widens},
			{name: "another default", args: args, change: fileTexts{"base/crd.yaml": appDefinition("v1", "all")}, exit: exitErrors, want: widens},
			{name: "default of another version", args: args, change: fileTexts{"base/crd.yaml": appDefinition("v2", "default")}, exit: exitErrors, want: widens},
			{name: "a new CRD edits no object", args: args, change: fileTexts{"base/crd.yaml": appDefinition("v1", "default")},
				base: fileTexts{"base/crd.yaml": "", "base/app.yaml": strings.Replace(app, "host:", "typo: 1, host:", 1)}},
			{name: "a stored object", args: args, change: fileTexts{"base/crd.yaml": appDefinition("v1", "all")},
				base: fileTexts{"base/app.yaml": strings.Replace(app, "App, metadata: {", "App, metadata: {uid: 1-2-3, ", 1)}},
		})
}
