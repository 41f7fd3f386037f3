package command

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/report"
)

func vendorGateway(name string) string {
	return yamlObject(gatewayV1, "Gateway", "name: "+name, "spec: {gatewayClassName: vendor, listeners: [{name: http, port: 80, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}]}")
}

func redirectRoute(name, parent string) string {
	return yamlObject(gatewayV1, "HTTPRoute", "name: "+name,
		"spec: {parentRefs: [{"+parent+"}], hostnames: ["+name+".test], rules: [{filters: [{type: RequestRedirect, requestRedirect: {scheme: https}}]}]}")
}

func TestCheckSummarizesCoverage(t *testing.T) {
	quiet(t)
	input := working + yamlObject(gatewayV1, "GatewayClass", "name: vendor", "spec: {controllerName: example.com/other, parametersRef: {group: example.com, kind: Proxy, name: p}}") +
		vendorGateway("a") + vendorGateway("b") + redirectRoute("good", "name: a") + redirectRoute("bad", "name: b, sectionName: htpp") +
		yamlObject("networking.k8s.io/v1", "Ingress", "name: i, annotations: {kubernetes.io/ingress.class: nginx}", "spec: {defaultBackend: {service: {name: a, port: {number: 80}}}}")
	expectCommand(t, input, "check -", 0, "1 route checked, 3 skipped", "GatewayClass vendor (2 routes)", "--adopt-gateway-classes vendor", "--adopt-ingress-classes nginx")
	expectCommand(t, input, "check --format github -", 0, "1 route checked")
	expectCommand(t, input, "check --format sarif -", 0, `"routesChecked": 1`)
	expectCommand(t, input, "check --adopt-gateway-classes vendor -", 1, "1 error", "htpp", "CH-GATEWAY-030", "3 routes checked, 1 skipped")
	expectCommand(t, working+brokenMapping, "check -", 1, "2 routes checked\n")
	var doc report.Document
	if err := json.Unmarshal([]byte(expectCommand(t, input, "check --format json -", 0)), &doc); err != nil {
		t.Fatal(err)
	}
	if s := doc.Summary; s.RoutesChecked != 1 || s.RoutesSkipped != 3 || len(s.SkippedClasses) != 2 || s.SkippedClasses[0] != (report.SkippedClass{Kind: "GatewayClass", Name: "vendor", Routes: 2}) {
		t.Errorf("the summary is %+v", s)
	}
}

func TestKustomizeFindsTopLevelKustomizations(t *testing.T) {
	flux := yamlObject("kustomize.toolkit.fluxcd.io/v1", "Kustomization", "name: edge", "spec: {path: ./infra/edge, targetNamespace: network}")
	release := func(name string) string {
		return yamlObject("helm.toolkit.fluxcd.io/v2", "HelmRelease", "name: "+name, "spec: {}")
	}
	overlay := func(host string) string {
		return "resources: [../base]\npatches: [{target: {kind: HTTPRoute}, patch: '- {op: replace, path: /spec/hostnames/0, value: " + host + "}'}]\n"
	}
	enterRepository(t,
		"clusters/edge.yaml", flux+release("a")+release("b")+yamlObject("argoproj.io/v1alpha1", "Application", "name: a", "spec: {}"),
		"infra/edge/kustomization.yaml", "resources: [gateway.yaml, 'https://127.0.0.1:1/crds.yaml']\nhelmCharts: [{name: c}]\n", "infra/edge/gateway.yaml", vendorGateway("edge"),
		"apps/base/kustomization.yaml", "resources: [route.yaml]\n", "apps/base/route.yaml", redirectRoute("shop", "name: edge, namespace: network"),
		"apps/base/unlisted.yaml", brokenMapping,
		"apps/prod/kustomization.yaml", overlay("prod.test"), "apps/staging/kustomization.yaml", overlay("staging.test"),
		"plain/route.yaml", redirectRoute("plain", "name: edge, namespace: network"),
		"plugin/kustomization.yaml", "generators: [ksops.yaml]\n", "plugin/ksops.yaml", yamlObject("viaduct.ai/v1", "ksops", "name: s", "files: []"),
		"broken/kustomization.yaml", "resources: [none.yaml]\n")

	const check = "check -k --adopt-gateway-classes vendor "
	out := expectCommand(t, "", check+"--exclude broken --exclude plugin --exclude staging --fail-on-warning --allow-unchecked infra/edge .", 0,
		"2 routes checked; 2 releases not rendered\n", "remote resources are not checked", "2 HelmReleases, 1 Argo CD Application, 1 kustomize Helm chart")
	if strings.Count(out, "CH-FILE-040") != 1 {
		t.Errorf("want one note about releases:\n%s", out)
	}
	expectCommand(t, "", check+".", 1, "1 error, 4 warnings", "broken/kustomization.yaml: error", "chancery check -k apps/staging", "2 routes checked;")
	expectCommand(t, "", "explain -k --adopt-gateway-classes vendor --exclude broken . -- GET http://prod.test/", 0, "HTTPRoute/default/shop")
	expectCommand(t, "", "compile -k apps", 1, "CH-FILE-021")
	expectCommand(t, "", "compile -k --exclude infra .", 2, "none.yaml")
}

func TestFileOfAnotherProgramIsNotAnError(t *testing.T) {
	enterRepository(t, "routes.yaml", working, "other/deployment.yaml", yamlObject("apps/v1", "Deployment", "name: a", "spec: {}\nspec: {}"),
		"other/machine.yaml", "metadata: {id: a}\nspec: {}\n")
	expectCommand(t, "", "check .", 0, "2 warnings", "nothing that Chancery reads")
	expectCommand(t, "", "check routes.yaml other/deployment.yaml", 0, "1 warning")
	expectCommand(t, "", "compile .", 1)
}
