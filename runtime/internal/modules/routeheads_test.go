package modules

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/frontend/gatewayapi"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/wasm"
	"github.com/chancery-gateway/chancery/wasm/abi"
	"github.com/chancery-gateway/chancery/wasm/source"
	"github.com/chancery-gateway/chancery/wasm/wasmtest"
)

const edgeHeader = `[{"header":{"key":"x-edge","value":"yes"}}]`

// fieldGuest returns a guest that sets one field of each resource of a type in r, and reads only the name.
func fieldGuest(r *translators.Result, url, path, value string) wasmtest.Guest {
	kind, manifest := resourceKind(url), wasmtest.Manifest()
	manifest.Phases = []abi.Phase{abi.XDS}
	manifest.Reads = []string{kind}
	manifest.Writes = []abi.Scope{{Kind: kind, Fields: []string{path}}}
	manifest.Fields = map[string][]string{kind: {"/name"}}
	var replies []wasmtest.Reply
	for _, x := range r.Resources[url] {
		steps := []abi.Step{{Op: "add", Path: path, Value: json.RawMessage(value)}}
		patch := abi.Operation{Op: abi.Patch, Kind: kind, Name: x.Name, Reason: "test", Patch: steps}
		replies = append(replies, wasmtest.Reply{Markers: []string{fmt.Sprintf("%q", x.Name)}, Operations: []abi.Operation{patch}})
	}
	guest := wasmtest.Replying(manifest, replies...)
	guest.Pages = 80
	return guest
}

func headerGuest(r *translators.Result) wasmtest.Guest {
	return fieldGuest(r, ir.TypeRouteConfig, "/responseHeadersToAdd", edgeHeader)
}

// readingAll makes a guest receive whole resources.
func readingAll(g wasmtest.Guest) wasmtest.Guest {
	g.Manifest.Fields = nil
	return g
}

func startGuests(t testing.TB, guests ...wasmtest.Guest) *Modules {
	var specs []wasm.Spec
	for i, g := range guests {
		path := filepath.Join(t.TempDir(), "guest.wasm")
		must(t, os.WriteFile(path, g.Bytes(), 0o600))
		grant := wasm.Grant{Limits: abi.Limits{Milliseconds: 60_000}}.WithDefault(fullGrant)
		specs = append(specs, wasm.Spec{Name: fmt.Sprint("guest", i), Source: source.File{Path: path}, Grant: grant})
	}
	return start(t, specs...)
}

// patchingGuests returns three guests, for route configurations, clusters and listeners.
func patchingGuests(r *translators.Result) []wasmtest.Guest {
	const buffer = "/perConnectionBufferLimitBytes"
	return []wasmtest.Guest{
		headerGuest(r),
		readingAll(fieldGuest(r, ir.TypeCluster, buffer, "65536")),
		readingAll(fieldGuest(r, ir.TypeListener, buffer, "65536")),
	}
}

func routePolicy(name, fields string) string {
	return fmt.Sprintf("\n---\n{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: %s, namespace: red},"+
		" spec: {targetRefs: [{group: getambassador.io, kind: Mapping, name: %[1]s}], %s}}", name, fields)
}

// pathEdit returns a function that changes the path of one Mapping of a gridSnapshot, and compiles the result.
func pathEdit(t testing.TB, c *translators.Compiler, s *snapshot.Snapshot) func() *translators.Result {
	c.Compile(s)
	edits := 0
	return func() *translators.Result {
		edits++
		text := strings.Replace(gridMapping(7, 1, "red"), "/m1/", fmt.Sprintf("/v%d/", edits), 1)
		s = s.Derive(parse(t, text), nil, nil)
		defer s.Forget()
		return c.Compile(s)
	}
}

func TestEditDoesNotRepeatAPatchOutsideTheVirtualHosts(t *testing.T) {
	s := gridSnapshot(t, 500, 4)
	plain := pathEdit(t, newCompiler(nil), s)
	guests := patchingGuests(plain())
	wantUnits := len(plain().Changed)
	plainAllocations := testing.AllocsPerRun(5, func() { plain() })
	for name, guests := range map[string][]wasmtest.Guest{"a header": guests[:1], "clusters and listeners": guests[1:], "all three": guests} {
		m := startGuests(t, guests...)
		edit := pathEdit(t, newCompiler(m), s)
		before, _ := calls(m)
		r := edit()
		expectErrorsOn(t, r)
		if after, _ := calls(m); after != before || len(r.Changed) != wantUnits {
			t.Errorf("%s: %d calls and %d units to validate, want 0 and %d", name, after-before, len(r.Changed), wantUnits)
		}
		for _, report := range m.Reports() {
			if *report.ChangedItems == 0 {
				t.Errorf("%s: %s changes nothing", name, report.Name)
			}
		}
		// Decoding the routes would take several allocations for each of them.
		if added := testing.AllocsPerRun(5, func() { edit() }) - plainAllocations; added > 1000 {
			t.Errorf("%s: an edit takes %.0f more allocations than the %.0f without modules", name, added, plainAllocations)
		}
	}
}

// TestPatchOfAHeadEqualsThatOfTheWhole applies random edits, and compares the result with a cold compile, and with the result of a
// guest that receives the virtual hosts.
func TestPatchOfAHeadEqualsThatOfTheWhole(t *testing.T) {
	s := snapshotOf(t, base)
	guest := headerGuest(newCompiler(nil).Compile(s))
	warm, cold, whole := newCompiler(startGuests(t, guest)), startGuests(t, guest), startGuests(t, readingAll(guest))
	random := rand.New(rand.NewPCG(3, 4))
	one := func(of ...string) string { return of[random.IntN(len(of))] }
	for step := range 60 {
		name := one("a", "b", "c")
		text := one(mapping("red", name, "/"+name+one("/", "/x/")), routePolicy(name, one(
			"compression: {}", "errorPages: [{codes: [502], body: Back soon}]", "ipDeny: [192.0.2.0/24]",
			"localRateLimit: {requests: 5, unit: Second}", "externalAuth: {http: {url: 'http://127.0.0.1:9000'}}",
		)))
		objects, gone := parse(t, text), []snapshot.Ref(nil)
		if random.IntN(5) == 0 {
			objects, gone = nil, []snapshot.Ref{objects[0].Ref}
		}
		s = s.Derive(objects, gone, nil)
		r := warm.Compile(s)
		if !maps.Equal(everything(t, r), everything(t, newCompiler(cold).Compile(s))) {
			t.Fatalf("step %d (%s): the result differs from a cold compile", step, text)
		}
		got, want := routeConfigs(t, r), routeConfigs(t, newCompiler(whole).Compile(s))
		if !slices.EqualFunc(got, want, sameMessage) {
			t.Fatalf("step %d (%s):\n got %v\nwant %v", step, text, got, want)
		}
		contains(t, "the route configuration", fmt.Sprint(got), "x-edge")
		if text := fmt.Sprint(r.Diagnostics); strings.Contains(text, "CH-EXTEND") {
			t.Fatalf("step %d: %s", step, text)
		}
	}
}

func TestPatchOfAHeadKeepsTheSharedRetryPolicy(t *testing.T) {
	s := snapshotOf(t, `
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: chancery}, spec: {controllerName: chancery.dev/gateway-controller}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: g, namespace: shop},
 spec: {gatewayClassName: chancery, listeners: [{name: http, port: 8080, protocol: HTTP}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: r, namespace: shop}, spec: {parentRefs: [{name: g}],
 rules: [{matches: [{path: {value: /a}}, {path: {value: /b}}], backendRefs: [{name: web, port: 80}]}]}}`)
	compile := func(guests ...wasmtest.Guest) *translators.Result {
		mappings := emissary.New(emissary.Options{})
		fronts := []translators.FrontEnd{mappings, gatewayapi.New(mappings, gatewayapi.Options{})}
		return translators.New(translators.Options{FrontEnds: fronts, Extender: startGuests(t, guests...)}).Compile(s)
	}
	isShared := func(r *translators.Result) bool {
		return slices.ContainsFunc(routeConfigs(t, r)[0].VirtualHosts, func(v *routev3.VirtualHost) bool { return v.RetryPolicy != nil })
	}
	guest := headerGuest(compile())
	if head, whole := isShared(compile(guest)), isShared(compile(readingAll(guest))); !head || whole {
		t.Errorf("the routes share a retry policy: %v with fields, and %v without", head, whole)
	}
}

func TestKeptHeadKeepsItsVirtualHosts(t *testing.T) {
	const drop = 0x1a // the Wasm instruction
	before := base + mapping("red", "a", "/a")
	guest := headerGuest(newCompiler(nil).Compile(snapshotOf(t, before)))
	guest.Translate = slices.Concat(wasmtest.Containing("slot", wasmtest.Trap, ""), []byte{drop}, guest.Translate)
	guest.Manifest.Fields[kindRoutes] = []string{"/name", "/typedPerFilterConfig"}
	c := newCompiler(startGuests(t, guest))
	c.Compile(snapshotOf(t, before))
	// The guard adds its slot to the head, on which the guest fails.
	guarded := before + mapping("red", "new", "/new") + routePolicy("a", "localRateLimit: {requests: 5, unit: Second}, ipDeny: [192.0.2.0/24]")
	r := c.Compile(snapshotOf(t, guarded))
	contains(t, "the diagnostics", fmt.Sprint(r.Diagnostics), "its last good output is kept")
	contains(t, "the route configuration", fmt.Sprint(routeConfigs(t, r)), "x-edge")
	expectStatus(t, r, map[string]uint32{"/a": 503, "/new": 404, "/m/": 200})
	expectStatus(t, c.Compile(snapshotOf(t, before+mapping("red", "new", "/new"))), map[string]uint32{"/a": 200, "/new": 200})
}

func TestFailedHeadClosesItsRoutes(t *testing.T) {
	s := snapshotOf(t, base)
	plain := newCompiler(nil).Compile(s)
	trapping := headerGuest(plain)
	trapping.Translate = wasmtest.Trap
	misplaced := fieldGuest(plain, ir.TypeRouteConfig, "/typedPerFilterConfig", `{"absent":{"@type":"type.googleapis.com/example.v3.Setting"}}`)
	for name, guest := range map[string]wasmtest.Guest{"trap": trapping, "rejected output": misplaced} {
		for _, config := range routeConfigs(t, newCompiler(startGuests(t, guest)).Compile(s)) {
			if len(config.VirtualHosts) != 1 || config.VirtualHosts[0].Routes[0].GetDirectResponse().GetStatus() != 503 {
				t.Errorf("%s: %v is not closed", name, config)
			}
		}
	}
}

func TestEnvoyValidatesAPatchedHead(t *testing.T) {
	s := snapshotOf(t, base)
	c := newCompiler(startGuests(t, headerGuest(newCompiler(nil).Compile(s))))
	rejected := map[*ir.Unit]string{}
	for _, u := range c.Compile(s).Changed {
		if strings.Contains(string(u.Value), "x-edge") {
			rejected[u] = "invalid header"
		}
	}
	c.Refuse(rejected)
	r := c.Compile(snapshotOf(t, base+mapping("red", "a", "/a")))
	contains(t, "the diagnostics", fmt.Sprint(r.Diagnostics), "the resource fails closed: invalid header")
}

// BenchmarkPatchedEdit changes one path among 2,000 Mappings on 500 Hosts.
func BenchmarkPatchedEdit(b *testing.B) {
	s := gridSnapshot(b, 500, 4)
	guests := patchingGuests(newCompiler(nil).Compile(s))
	for _, c := range []struct {
		name   string
		guests []wasmtest.Guest
	}{{"none", nil}, {"header", guests[:1]}, {"clusters-and-listeners", guests[1:]}, {"all-three", guests}, {"header-without-fields", []wasmtest.Guest{readingAll(guests[0])}}} {
		b.Run(c.name, func(b *testing.B) {
			edit := pathEdit(b, newCompiler(startGuests(b, c.guests...)), s)
			b.ReportAllocs()
			before := cpuTime(b)
			for b.Loop() {
				edit()
			}
			b.ReportMetric((cpuTime(b)-before).Seconds()*1000/float64(b.N), "cpu-ms/op")
		})
	}
}

func cpuTime(b *testing.B) time.Duration {
	var usage syscall.Rusage
	must(b, syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

func routeConfigs(t *testing.T, r *translators.Result) (configs []*routev3.RouteConfiguration) {
	for _, x := range r.Resources[ir.TypeRouteConfig] {
		config := &routev3.RouteConfiguration{}
		must(t, proto.Unmarshal(x.Value, config))
		configs = append(configs, config)
	}
	return configs
}

// sameMessage also compares the content of packed messages, whose encodings can differ.
func sameMessage(a, b *routev3.RouteConfiguration) bool {
	return protojson.Format(a) == protojson.Format(b)
}
