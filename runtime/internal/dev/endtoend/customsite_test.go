package endtoend

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/modules"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
	"github.com/chancery-gateway/chancery/translators/simulator"
	"github.com/chancery-gateway/chancery/wasm/abi"
	"github.com/chancery-gateway/chancery/wasm/fuel"
	"github.com/chancery-gateway/chancery/wasm/wasmtest"
)

// The test's client is only in wideRange.
const wideRange, narrowRange = "0.0.0.0/0", "192.0.2.0/24"

var customRouteAPIs = []string{"HTTPRoute", "Mapping", "Ingress"}

// withLookups are the members of a manifest that select look-ups.
const withLookups = `, "features": ["lookup"], "lower": {"App.example.com": {"unit": "object"}, "AllowList.example.com": {"unit": "object"}}`

// customRoutesModule builds testdata/customroutes. members are added to its manifest.
func customRoutesModule(t *testing.T, members string) []byte {
	source := readText(t, "testdata/customroutes/main.go")
	if strings.Contains(members, "lookup") {
		source += "\nfunc init() { sdk.UseLookups() }\n"
	}
	built := wasmtest.Example(t, "app", "1.0.0", readText(t, "../../../../wasm/sdk/examples/app/main.go"), source)
	module, err := fuel.DropSections(built, abi.ManifestSection)
	if err != nil {
		t.Fatal(err)
	}
	manifest := `{"abi": "1.1", "name": "m", "version": "1.0.0", "phases": ["lower"], "reads": ["App.example.com", "AllowList.example.com"],
"writes": [{"kind": "RoutePolicy.chancery.dev"}, {"kind": "HTTPRoute.gateway.networking.k8s.io"}, {"kind": "Mapping.getambassador.io"},
{"kind": "Ingress.networking.k8s.io"}], "settings": {"type": "object"}, "limits": {"milliseconds": 60000}` + members + `}`
	return fuel.AppendSection(module, fuel.Section{Name: abi.ManifestSection, Content: []byte(manifest)})
}

// customSite has the tenants shop and blog, each with a host. style is how the Wasm module treats a missing guard.
type customSite struct {
	api, style    string
	port, backend int
}

func customDocument(version, kind, id, metadata, spec string) string {
	namespace, name, _ := strings.Cut(id, "/")
	return fmt.Sprintf("---\n{apiVersion: %s, kind: %s, metadata: {name: %s, namespace: %q, %s}, spec: {%s}}\n", version, kind, name, namespace, metadata, spec)
}

func (s customSite) routeSpec(host, path string) (version, spec string) {
	switch s.api {
	case "Mapping":
		return "getambassador.io/v3alpha1", fmt.Sprintf(`hostname: %s, prefix: %s, service: "b:80"`, host, path)
	case "Ingress":
		return "networking.k8s.io/v1", fmt.Sprintf(
			"ingressClassName: c, rules: [{host: %s, http: {paths: [{path: %s, pathType: Prefix, backend: {service: {name: b, port: {number: 80}}}}]}}]", host, path)
	}
	return "gateway.networking.k8s.io/v1", fmt.Sprintf(
		"parentRefs: [{name: g, namespace: app}], hostnames: [%s], rules: [{matches: [{path: {value: %s}}], backendRefs: [{name: b, port: 80}]}]", host, path)
}

// route returns a hand-written route for an address such as "shop.test/admin".
func (s customSite) route(id, address, metadata string) string {
	host, path, _ := strings.Cut(address, "/")
	version, spec := s.routeSpec(host, "/"+path)
	return customDocument(version, s.api, id, metadata, spec)
}

func stateLabel(state string) string { return fmt.Sprintf("labels: {state: %q}", state) }

func (s customSite) app(id, address, guard, state string) string {
	host, path, _ := strings.Cut(address, "/")
	version, spec := s.routeSpec(host, "/"+path)
	return customDocument("example.com/v1", "App", id, stateLabel(state),
		fmt.Sprintf("api: %s, version: %s, style: %s, guard: %q, state: %q, route: {%s}", s.api, version, s.style, guard, state, spec))
}

func customAllowList(id, cidr, state string) string {
	return customDocument("example.com/v1", "AllowList", id, stateLabel(state), fmt.Sprintf("range: %s, state: %q", cidr, state))
}

func customPolicy(name, rego, more string) string {
	return customDocument("chancery.dev/v1alpha1", "Policy", "app/"+name, "", fmt.Sprintf("rego: %q, %s", rego, more))
}

// base has the public routes shop.test/ and shop.test/admin/help. It denies the objects in the states "denied" and "held".
func (s customSite) base() string {
	text := customDocument("gateway.networking.k8s.io/v1", "GatewayClass", "/c", "", "controllerName: chancery.dev/gateway-controller") +
		customDocument("gateway.networking.k8s.io/v1", "Gateway", "app/g", "",
			fmt.Sprintf("gatewayClassName: c, listeners: [{name: http, port: %d, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}]", s.port))
	if s.api != "HTTPRoute" {
		text = customDocument("getambassador.io/v3alpha1", "Listener", "app/l", "",
			fmt.Sprintf("port: %d, protocol: HTTP, securityModel: SECURE, hostBinding: {namespace: {from: ALL}}", s.port)) +
			customDocument("getambassador.io/v3alpha1", "Host", "app/h", "", `hostname: "*", requestPolicy: {insecure: {action: Route}}`) +
			customDocument("getambassador.io/v3alpha1", "Module", "app/ambassador", "", "config: {resolver: endpoint}") +
			customDocument("networking.k8s.io/v1", "IngressClass", "/c", "", "controller: getambassador.io/ingress-controller")
	}
	for _, namespace := range []string{"shop", "blog"} {
		text += customDocument("v1", "Service", namespace+"/b", "", "ports: [{name: http, port: 80}]") + fmt.Sprintf(
			"---\n{apiVersion: v1, kind: Endpoints, metadata: {name: b, namespace: %s}, subsets: [{addresses: [{ip: 127.0.0.1}], ports: [{name: http, port: %d}]}]}\n",
			namespace, s.backend)
	}
	const rule = "package chancery.admission.%s\ndeny contains \"no\" if input.object.metadata.labels.state == %[1]q"
	return text + customPolicy("denied", fmt.Sprintf(rule, "denied"), "") + customPolicy("held", fmt.Sprintf(rule, "held"), "onDeny: keepLastGood") +
		s.route("shop/root", "shop.test/", "") + s.route("shop/help", "shop.test/admin/help", "")
}

func customTenants() (text string) {
	for _, name := range []string{"shop", "blog"} {
		text += customDocument("chancery.dev/v1alpha1", "Tenant", "/"+name, "", fmt.Sprintf("owner: o, namespaces: [%s], hosts: [%[1]s.test]", name))
	}
	return text
}

// customPlane is a control plane with the Wasm module in a directory.
type customPlane struct {
	*controlPlane
	modules       *modules.Modules
	folder, state string
}

func customModuleFolder(t *testing.T, members string) string {
	folder := filepath.Dir(tempFile(t, "m.wasm", string(customRoutesModule(t, members))))
	put(t, filepath.Join(folder, "m.json"), []byte(`{"grant": {"limits": {"milliseconds": 60000}}}`))
	return folder
}

func startCustomPlane(t *testing.T, folder, state string) *customPlane {
	m, err := modules.New(modules.Options{Namespaces: []string{"app"}, Once: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(m.Close)
	c := &customPlane{newControlPlane(t, state, m), m, folder, state}
	c.load("")
	return c
}

// load swaps the Wasm module for one whose generated names have the suffix.
func (c *customPlane) load(suffix string) {
	spec := fmt.Sprintf(`source: {file: %q}, settings: {suffix: %q},
 grant: {phases: [lower], reads: ["*"], writes: [{kind: "*"}], namespaces: ["*"], limits: {milliseconds: 60000}}`, filepath.Join(c.folder, "m.wasm"), suffix)
	c.modules.Take(manifests{"all": customDocument("chancery.dev/v1alpha1", "Translator", "app/m", "", spec)}.load(c.t))
	if err := c.modules.Settle(c.t.Context()); err != nil {
		c.t.Fatal(err)
	}
}

// restart replaces all but the loaded Wasm module. A new pod has the shared records instead of the state directory.
func (c *customPlane) restart(asNewPod bool) {
	c.save()
	records := c.records()
	if asNewPod {
		c.state = c.t.TempDir()
	}
	c.controlPlane = newControlPlane(c.t, c.state, c.modules.Aside())
	if asNewPod {
		c.shared.Exchange(records)
	}
}

// predict returns the status that the test's client gets for an address such as "shop.test/admin".
func (c *controlPlane) predict(port int, address string) int {
	host, path, _ := strings.Cut(address, "/")
	request, err := simulator.ParseRequest("GET", fmt.Sprintf("http://%s:%d/%s", host, port, path), []string{"Host: " + host})
	if err != nil {
		c.t.Fatal(err)
	}
	outcomes := simulator.Simulate(c.result.Effective(), request).Outcomes
	if len(outcomes) == 0 || outcomes[0].Matched == nil {
		return 404
	}
	route := outcomes[0].Matched
	if route.Direct != nil {
		return int(route.Direct.Status)
	}
	if guards, _ := json.Marshal(route.Features); strings.Contains(string(guards), "192.0.2.") {
		return 403
	}
	return 200
}

func TestServeAppliesTheDefaultsOfACRD(t *testing.T) {
	t.Parallel()
	testenv.Integration(t)
	s := customSite{"HTTPRoute", "error", porttest.Free(t, 1)[0], newBackend(t, "b", nil).port}
	definition := func(guard string) string {
		return customDocument("apiextensions.k8s.io/v1", "CustomResourceDefinition", "/apps.example.com", "", `group: example.com, names: {kind: App},
 versions: [{name: v1, schema: {openAPIV3Schema: {type: object, properties: {spec: {type: object, properties: {guard: {default: `+guard+`}}}}}}}]`)
	}
	site := s.base() + strings.Replace(s.app("shop/admin", "shop.test/admin", "", ""), `guard: "", `, "", 1) +
		customAllowList("shop/office", narrowRange, "") + customAllowList("shop/all", wideRange, "")
	g := start(t, map[string]string{"site.yaml": site, "crd.yaml": definition("office")}, "--namespace", "app", "--modules", customModuleFolder(t, ""))
	status := func() int {
		response, _ := sendRequest(t, "GET", fmt.Sprintf("http://127.0.0.1:%d/admin", s.port), "shop.test", nil)
		return response.status
	}
	if got := status(); got != 403 {
		t.Errorf("got status %d, want 403", got)
	}
	g.write("crd.yaml", definition("all"))
	testenv.Eventually(t, "the new default applies", func() bool { return status() == 200 })
}
