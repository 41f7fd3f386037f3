package endtoend

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
	"github.com/chancery-gateway/chancery/wasm/abi"
	"github.com/chancery-gateway/chancery/wasm/wasmtest"
)

// attachSite has a catch-all and an object named "guarded" for each route API. Its HTTPRoute has an ExtensionRef on /extension.
func attachSite(ports []int, b *backend) string {
	const gatewayAPI, to = "{apiVersion: gateway.networking.k8s.io/v1, ", "backendRefs: [{name: b, port: 80}]"
	return join(strings.Replace(plainSite(ports[0], b.port), "namespace: app", "namespace: default", 2), service("b", b),
		"{apiVersion: getambassador.io/v3alpha1, kind: Module, metadata: {name: ambassador}, spec: {config: {resolver: endpoint}}}\n",
		"{apiVersion: networking.k8s.io/v1, kind: IngressClass, metadata: {name: ambassador}, spec: {controller: chancery.dev/ingress-controller}}\n",
		ingress("guarded", "rules: [{http: {paths: ["+toService("/ingress", "Prefix", "b", "number: 80")+"]}}]"),
		object("Mapping", "guarded", `hostname: "*", prefix: /mapping, service: b`),
		gatewayAPI+"kind: GatewayClass, metadata: {name: c}, spec: {controllerName: chancery.dev/gateway-controller}}\n",
		gatewayAPI+fmt.Sprintf("kind: Gateway, metadata: {name: g}, spec: {gatewayClassName: c, listeners: [{name: http, port: %d, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}]}}\n", ports[1]),
		gatewayAPI+"kind: HTTPRoute, metadata: {name: guarded, namespace: app}, spec: {parentRefs: [{name: g, namespace: default}], rules: [{"+to+"}, "+
			"{name: named, matches: [{path: {value: /rule}}], "+to+"}, {matches: [{path: {value: /extension}}], "+to+
			", filters: [{type: ExtensionRef, extensionRef: {group: access.example.com, kind: AccessFilter, name: staff}}]}]}}\n")
}

const accessFilter = `apiVersion: access.example.com/v1
kind: AccessFilter
metadata: {name: staff, namespace: app}
spec:
  targetRefs: [{kind: Mapping, name: guarded}, {kind: Ingress, name: guarded}, {kind: HTTPRoute, name: guarded, sectionName: named}]
  allow: [{name: office}]
  csrf: true
`

func TestAccessExample(t *testing.T) {
	t.Parallel()
	ports, b := porttest.Free(t, 2), newBackend(t, "b", nil)
	list := func(cidr string) string {
		return "{apiVersion: access.example.com/v1, kind: AddressList, metadata: {name: office, namespace: app}, spec: {ranges: [" + cidr + "]}}\n"
	}
	modules := filepath.Dir(tempFile(t, "access.wasm", string(wasmtest.Example(t, "access", "1.0.0"))))
	// A process without previous versions starts with an unreadable AccessFilter.
	g := start(t, map[string]string{"site.yaml": attachSite(ports, b), "list.yaml": list("127.0.0.0/8"), "filter.yaml": accessFilter + "  broken: [\n"}, "--modules", modules)
	expect := func(when string, targeted, extension int) {
		t.Helper()
		var last [6]int
		testenv.Eventually(t, when, func() bool {
			got := [...]int{plainStatus(ports[0], "/"), plainStatus(ports[1], "/"),
				plainStatus(ports[0], "/mapping"), plainStatus(ports[0], "/ingress"), plainStatus(ports[1], "/rule"), plainStatus(ports[1], "/extension")}
			if got != last {
				t.Log(when, got)
			}
			last = got
			return got == [...]int{200, 200, targeted, targeted, targeted, extension}
		})
	}
	expect("unreadable filter", 503, 500)
	g.write("filter.yaml", accessFilter)
	expect("allowed", 200, 200)
	for path, want := range map[string]int{"/extension": 403, "/": 200} {
		a, err := sendRequest(t, "POST", fmt.Sprintf("http://127.0.0.1:%d%s", ports[1], path), "a.test", nil, "Origin", "http://other.test")
		if err != nil || a.status != want {
			t.Errorf("cross-site POST to %s: status %d, error %v, want %d", path, a.status, err, want)
		}
	}
	for _, fault := range []struct{ name, content string }{
		{"missing list", ""},
		{"invalid list", list("nowhere")},
		{"denied filter", join(list("192.0.2.0/24"), regoPolicy("admission", `input.object.kind == "AccessFilter"`, ""))},
	} {
		g.write("list.yaml", list("192.0.2.0/24"))
		expect("other range", 403, 403)
		g.write("list.yaml", join(fault.content, service("unused", b)))
		expect(fault.name, 503, 500)
	}
	g.write("list.yaml", list("127.0.0.0/8"))
	expect("fixed", 200, 200)
	put(t, filepath.Join(modules, "no-modules"), nil)
	if err := os.Remove(filepath.Join(modules, "access.wasm")); err != nil {
		t.Fatal(err)
	}
	expect("unloaded", 200, 500)
}

// patchingModule returns a directory with a module that applies JSON Patch steps to the targets of AccessFilters.
func patchingModule(t *testing.T, steps string) string {
	const kind = "AccessFilter.access.example.com"
	guest := wasmtest.Guest{Manifest: wasmtest.Manifest(),
		Answer: `{"operations":[{"op":"patch","kind":"ir/Target","namespace":"app","name":"guarded","reason":"test","patch":[` + steps + `]}]}`}
	m := &guest.Manifest
	m.Phases, m.Reads, m.Writes = []abi.Phase{abi.Attach}, []string{abi.KindTarget, kind}, []abi.Scope{{Kind: abi.KindTarget}}
	m.Attach = &abi.Attachment{TargetRefs: []string{kind}}
	return filepath.Dir(tempFile(t, "m.wasm", string(guest.Bytes())))
}

// The filter answers with the status of a call to the added cluster, plus two. Envoy rejects it after a syntax error.
func TestAttachedFilterWithCluster(t *testing.T) {
	t.Parallel()
	const script = `function envoy_on_request(h) local r = h:httpCall(h:filterContext():get('cluster'), {[':method']='GET', [':path']='/', [':authority']='b'}, '', 60000) ` +
		`h:respond({[':status']=tostring(r[':status']+2)}, '') `
	for end, want := range map[string]int{"end": 202, "+ end": 503} {
		ports, b := porttest.Free(t, 2), newBackend(t, "b", nil)
		start(t, map[string]string{"site.yaml": join(attachSite(ports, b), accessFilter)}, "--modules", patchingModule(t, fmt.Sprintf(
			`{"op":"add","path":"/clusters/-","value":{"name":"added","backend":{"host":"127.0.0.1","port":%d}}},
			{"op":"add","path":"/routes/0/route/features","value":[{"custom":{"name":"envoy.filters.http.lua",
			"config":{"@type":"%s","defaultSourceCode":{"inlineString":%q}},"routeConfig":{"@type":"%[2]sPerRoute","filterContext":{"cluster":"added"}}}}]}`,
			b.port, "type.googleapis.com/envoy.extensions.filters.http.lua.v3.Lua", script+end)))
		for path, port := range map[string]int{"/mapping": ports[0], "/ingress": ports[0], "/rule": ports[1]} {
			if got, other := plainStatus(port, path), plainStatus(port, "/"); got != want || other != 200 {
				t.Errorf("%s: status %d, and %d for the catch-all; want %d and 200", path, got, other, want)
			}
		}
	}
}

func TestTenancyAndGuardrailsSeeAttachedOutput(t *testing.T) {
	modules := patchingModule(t, `{"op":"add","path":"/clusters/0/backend","value":{"service":"db","namespace":"bank","port":80}},
		{"op":"add","path":"/routes/0/route/forward/timeoutMillis","value":90000}`)
	for want, rule := range map[string]string{
		"CH-TENANT-006": "{apiVersion: chancery.dev/v1alpha1, kind: Tenant, metadata: {name: app}, spec: {namespaces: [app], hosts: [a.test]}}\n",
		"denied":        regoPolicy("route", "input.route.timeout_ms == 90000", ""),
	} {
		input := tempFile(t, "in.yaml", join(attachSite([]int{8080, 8081}, &backend{port: 9000}), accessFilter, rule))
		out := expectCommand(t, 1, want, "check", input, "--modules", modules, "--format", "github")
		for _, kind := range []string{"Mapping", "Ingress", "HTTPRoute"} {
			if !slices.ContainsFunc(strings.Split(out, "\n"), func(l string) bool { return strings.Contains(l, want) && strings.Contains(l, kind+"/app/guarded") }) {
				t.Errorf("no %s for the %s:\n%s", want, kind, out)
			}
		}
	}
}

func TestRoutesOfIRModulesHaveGuards(t *testing.T) {
	t.Parallel()
	guest := wasmtest.Guest{Manifest: wasmtest.Manifest(), Answer: `{"operations":[{"op":"patch","kind":"ir/VirtualHost","name":"*","reason":"test","patch":[
		{"op":"add","path":"/routes/0/features","value":[]},
		{"op":"add","path":"/routes/0","value":{"name":"added","match":{"pathKind":"prefix","path":"/added"},"direct":{"status":202}}}]}]}`}
	m := &guest.Manifest
	m.Phases, m.Reads, m.Writes = []abi.Phase{abi.IR}, []string{"ir/VirtualHost"}, []abi.Scope{{Kind: "ir/VirtualHost"}}
	s := guardedSite{t, porttest.Free(t, 2)}
	g := start(t, map[string]string{"site.yaml": join(s.listeners(), patientModule, guardSecret(guardKey), service("web", newBackend(t, "web", nil)),
		object("Host", "all", "hostname: '*', requestPolicy: {insecure: {action: Route}}"), routeOfEachKind("own", "web"))},
		"--modules", filepath.Dir(tempFile(t, "m.wasm", string(guest.Bytes()))))
	s.await("/added", 202)
	g.write("policy.yaml", policyOn("parent", "Host/all Gateway/edge", withKey))
	for path, status := range map[string]int{"/added": 202, "/own": 200} {
		s.await(path, 401)
		s.await(path, status, "x-api-key", guardKey)
	}
	g.write("policy.yaml", policyOn("parent", "Host/all Gateway/edge", "apiKey: {secretRef: {name: absent}}"))
	s.await("/added", 503)
	g.remove("policy.yaml")
	s.await("/added", 202)
}
