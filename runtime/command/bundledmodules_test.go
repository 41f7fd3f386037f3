package command

import (
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/wasm/wasmtest"
)

func TestConversionOfASelectorFails(t *testing.T) {
	testenv.Integration(t)
	site := func(targets string) string {
		return openGateway + shopService("web") + shopRoute("web", "public", "hostnames: [a.test], rules: ["+ruleTo("/", "web")+"]") +
			yamlObject("gateway.envoyproxy.io/v1alpha1", "SecurityPolicy", "name: office, namespace: shop",
				"spec: {"+targets+", authorization: {rules: [{action: Allow, principal: {clientCIDRs: [192.0.2.0/24]}}]}}")
	}
	const kind = "group: gateway.networking.k8s.io, kind: HTTPRoute"
	enterRepository(t, "m.wasm", string(wasmtest.Example(t, "../../envoygateway", "1.0.0")),
		"named.yaml", site("targetRefs: [{"+kind+", name: web}]"), "selected.yaml", site("targetSelectors: [{"+kind+"}]"),
		"unmatched.yaml", site("targetSelectors: [{"+kind+", matchLabels: {a: b}}]"))
	const convert, message = "module run m.wasm --format yaml --from ", "spec.targetSelectors of SecurityPolicy/shop/office"
	expectCommand(t, "", convert+"named.yaml", exitOK, "kind: RoutePolicy")
	expectCommand(t, "", convert+"selected.yaml", exitErrors, message)
	expectCommand(t, "", convert+"unmatched.yaml", exitErrors, message)
}

func TestRedirectNeedsNoService(t *testing.T) {
	testenv.Integration(t)
	annotated := func(name, annotation string) string {
		return strings.Replace(plainIngress(name, "nginx"), "name: "+name, "annotations: {nginx.ingress.kubernetes.io/"+annotation+"}, name: "+name, 1)
	}
	enterRepository(t, "modules/ingress-nginx.wasm", string(wasmtest.Example(t, "../../ingressnginx", "1.0.0")),
		"in.yaml", annotated("moved", "permanent-redirect: 'https://new.test/'")+annotated("rooted", "app-root: /app"))
	out := outputOf(t, "compile --modules modules --adopt-ingress-classes nginx --default-listeners in.yaml")
	if strings.Contains(out, "default/moved does not exist") || !strings.Contains(out, "default/rooted does not exist") {
		t.Errorf("want a warning only for the Ingress that forwards:\n%.3000s", out)
	}
}
