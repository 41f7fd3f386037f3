package endtoend

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
	"github.com/chancery-gateway/chancery/wasm/abi"
	"github.com/chancery-gateway/chancery/wasm/wasmtest"
)

// A module traps on one route of each API. The route must not fall through to the catch-all, the other routes keep serving, and
// an edit that makes the module fail keeps the object's previous version.
func TestModuleFailureWithEachRouteAPI(t *testing.T) {
	t.Parallel()
	ports, b := porttest.Free(t, 2), newBackend(t, "b", nil)
	guest := wasmtest.Guest{Pages: 8, Translate: wasmtest.Containing("boom", wasmtest.Trap, "")}
	document := func(api, kind, name, fields string) string {
		return fmt.Sprintf("{apiVersion: %s, kind: %s, metadata: {name: %s}, %s}\n", api, kind, name, fields)
	}
	const gatewayAPI = "gateway.networking.k8s.io/v1"
	httpRoute := func(name, path, filters string) string {
		return document(gatewayAPI, "HTTPRoute", name, fmt.Sprintf(
			`spec: {parentRefs: [{name: g}], rules: [{matches: [{path: {value: %s}}], filters: [%s], backendRefs: [{name: b, port: 80}]}]}`, path, filters))
	}
	edited := func(value string) string {
		return join(
			object("Mapping", "edited", fmt.Sprintf(`hostname: "*", prefix: /edited, service: "127.0.0.1:%d", add_response_headers: {x-v: {value: %s}}`, b.port, value)),
			httpRoute("edited", "/edited", "{type: ResponseHeaderModifier, responseHeaderModifier: {set: [{name: x-v, value: "+value+"}]}}"))
	}
	g := start(t, map[string]string{"edited.yaml": edited("good"), "site.yaml": join(
		plainSite(ports[0], b.port),
		document("v1", "Service", "b", "spec: {ports: [{name: http, port: 80}]}"),
		document("v1", "Endpoints", "b", fmt.Sprintf("subsets: [{addresses: [{ip: 127.0.0.1}], ports: [{name: http, port: %d}]}]", b.port)),
		document(gatewayAPI, "GatewayClass", "c", "spec: {controllerName: chancery.dev/gateway-controller}"),
		document(gatewayAPI, "Gateway", "g", fmt.Sprintf("spec: {gatewayClassName: c, listeners: [{name: http, port: %d, protocol: HTTP}]}", ports[1])),
		document("networking.k8s.io/v1", "IngressClass", "c", "spec: {controller: chancery.dev/ingress-controller}"),
		document("networking.k8s.io/v1", "Ingress", "bad",
			"spec: {ingressClassName: c, rules: [{http: {paths: [{path: /i/boom, pathType: Prefix, backend: {service: {name: b, port: {number: 80}}}}]}}]}"),
		object("Mapping", "bad", fmt.Sprintf(`hostname: "*", prefix: /m/boom, service: "127.0.0.1:%d"`, b.port)),
		httpRoute("all", "/", ""), httpRoute("bad", "/h/boom", ""),
	)}, "--modules", filepath.Dir(tempFile(t, "m.wasm", string(guest.Bytes()))))

	g.write("edited.yaml", join(edited("boom"), httpRoute("marker", "/marker/boom", "")))
	testenv.Eventually(t, "the edit", func() bool { return plainStatus(ports[1], "/marker/boom") == 503 })
	for i, closed := range [][]string{{"/m/boom", "/i/boom"}, {"/h/boom"}} {
		for _, path := range closed {
			if got := plainStatus(ports[i], path); got != 503 {
				t.Errorf("%s: status %d, want 503", path, got)
			}
		}
		a, err := sendRequest(t, "GET", fmt.Sprintf("http://127.0.0.1:%d/edited", ports[i]), "any.example.com", nil)
		if rest := plainStatus(ports[i], "/"); err != nil || a.header.Get("x-v") != "good" || rest != 200 {
			t.Errorf("listener %d: /edited: %+v, %v; /: %d", i, a, err, rest)
		}
	}
}

func TestModuleFailureKeepsACustomObjectsPreviousVersion(t *testing.T) {
	t.Parallel()
	port, b := porttest.Free(t, 1)[0], newBackend(t, "b", nil)
	answer := fmt.Sprintf(`{"operations":[{"op":"add","kind":"Mapping.getambassador.io","namespace":"app","name":"page","reason":"test",
	"origin":{"kind":"Page.example.com","namespace":"app","name":"page"},"value":{"apiVersion":"getambassador.io/v3alpha1","kind":"Mapping",
	"metadata":{"name":"page","namespace":"app"},"spec":{"hostname":"*","prefix":"/page","service":"127.0.0.1:%d"}}}]}`, b.port)
	guest := wasmtest.Guest{Manifest: wasmtest.Manifest(), Answer: answer, Translate: wasmtest.Containing("boom", wasmtest.Trap, answer)}
	guest.Manifest.Phases, guest.Manifest.Reads = []abi.Phase{abi.Lower}, []string{"Page.example.com"}
	guest.Manifest.Writes = []abi.Scope{{Kind: "Mapping.getambassador.io"}}
	input := func(text string) string {
		return join(strings.Replace(plainSite(port, b.port), "prefix: /,", "prefix: /"+text+",", 1),
			"{apiVersion: example.com/v1, kind: Page, metadata: {name: page, namespace: app}, spec: {text: "+text+"}}\n")
	}
	g := start(t, map[string]string{"in.yaml": input("fine")}, "--modules", filepath.Dir(tempFile(t, "m.wasm", string(guest.Bytes()))))
	g.write("in.yaml", input("boom"))
	testenv.Eventually(t, "the edit", func() bool { return plainStatus(port, "/boom") == 200 })
	if got := plainStatus(port, "/page"); got != 200 {
		t.Errorf("status %d, want 200 from the previous version", got)
	}
}
