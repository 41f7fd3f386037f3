package endtoend

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/modules"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
	"github.com/chancery-gateway/chancery/translators/simulator"
	"github.com/chancery-gateway/chancery/wasm/abi"
	"github.com/chancery-gateway/chancery/wasm/wasmtest"
)

// sourceKind is a kind such as "Office.example.com". A guest translates its object app/office.
type sourceKind string

const (
	officeKind    = sourceKind("Office.example.com")
	adminTarget   = `"targetRefs": [{"group": "gateway.networking.k8s.io", "kind": "HTTPRoute", "name": "admin"}]`
	admitsClient  = `"ipAllow": ["127.0.0.0/8", "192.0.2.0/24"]`
	rejectsClient = `"ipAllow": ["192.0.2.0/24"]`
	// guestTraps is the response of a guest that crashes.
	guestTraps = "trap"
	// onlyWhenFresh precedes a response if an instance crashes unless this is its first call. No object causes that, so the whole unit fails.
	onlyWhenFresh = "fresh:"
)

// object has a marker of four letters, which selects the guest's response.
func (k sourceKind) object(marker, spec string) string {
	kind, group, _ := strings.Cut(string(k), ".")
	return fmt.Sprintf("---\n{apiVersion: %s/v1alpha1, kind: %s, metadata: {name: office, namespace: app, labels: {v: %s}}, spec: {%s}}\n", group, kind, marker, spec)
}

func (k sourceKind) origin() string {
	return fmt.Sprintf(`{"kind": %q, "namespace": "app", "name": "office"}`, k)
}

// adds returns the member of a response that adds a RoutePolicy.
func (k sourceKind) adds(id string, spec ...string) string {
	namespace, name, _ := strings.Cut(id, "/")
	names := fmt.Sprintf(`"namespace": %q, "name": %q`, namespace, name)
	return fmt.Sprintf(`"operations": [{"op": "add", "kind": "RoutePolicy.chancery.dev", %s, "reason": "test", "origin": %s, "value":
{"apiVersion": "chancery.dev/v1alpha1", "kind": "RoutePolicy", "metadata": {%[1]s}, "spec": {%[3]s}}}]`, names, k.origin(), strings.Join(spec, ","))
}

// rejects returns the member of a response that reports an error.
func (k sourceKind) rejects() string {
	return `"diagnostics": [{"severity": "error", "path": "spec.extra", "message": "not supported", "item": ` + k.origin() + `}]`
}

// guest takes pairs of a marker and a response, and uses the first pair whose marker is in the request.
func (k sourceKind) guest(version string, rules ...string) []byte {
	g := wasmtest.Guest{Manifest: wasmtest.Manifest()}
	g.Manifest.Version, g.Manifest.Phases = version, []abi.Phase{abi.Lower}
	g.Manifest.Reads, g.Manifest.Writes = []string{string(k), "Service"}, []abi.Scope{{Kind: "RoutePolicy.chancery.dev"}}
	returns := []byte{0x0f}                   // the instruction "return"
	g.Translate = wasmtest.TrapEvery(1 << 30) // counts the calls
	for rule := range slices.Chunk(rules, 2) {
		action := wasmtest.Trap
		if rule[1] != guestTraps {
			members, needsFresh := strings.CutPrefix(rule[1], onlyWhenFresh)
			response := "{" + members + "}"
			action = slices.Concat(wasmtest.Packed(uint32(wasmtest.AnswerAt+len(g.Answer)), uint32(len(response))), returns)
			g.Answer += response
			if needsFresh {
				action = slices.Concat(wasmtest.TrapEvery(3), action) // counts this call a second time
			}
		}
		g.Translate = slices.Concat(g.Translate, wasmtest.Containing(rule[0], action, ""))
	}
	g.Translate = slices.Concat(g.Translate, wasmtest.Packed(0, 0), returns)
	return g.Bytes()
}

func officeRoute(name string) string {
	return fmt.Sprintf(`---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: %s, namespace: app, labels: {app: %[1]s}},
 spec: {parentRefs: [{name: g}], rules: [{matches: [{path: {value: /%[1]s}}], backendRefs: [{name: b, port: 80}]}]}}
`, name)
}

// officeSite has the routes /admin and /public, and a RoutePolicy named "taken".
func officeSite(port, backend int) string {
	return fmt.Sprintf(`---
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: c}, spec: {controllerName: chancery.dev/gateway-controller}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: g, namespace: app, labels: {app: edge}},
 spec: {gatewayClassName: c, listeners: [{name: http, port: %d, protocol: HTTP}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: b, namespace: app}, spec: {ports: [{name: http, port: 80}]}}
---
{apiVersion: v1, kind: Endpoints, metadata: {name: b, namespace: app}, subsets: [{addresses: [{ip: 127.0.0.1}], ports: [{name: http, port: %d}]}]}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: taken, namespace: app}, spec: {timeouts: {request: 60s}}}
`, port, backend) + officeRoute("admin") + officeRoute("public")
}

// The test's client is outside the range that each failing version asks for.
func TestGeneratedGuardFailsClosed(t *testing.T) {
	testenv.Slow(t)
	const k = officeKind
	wide, narrow := k.adds("app/made", adminTarget, admitsClient), k.adds("app/made", adminTarget, rejectsClient)
	for name, failure := range map[string]string{
		"error with output":       narrow + "," + k.rejects(),
		"error without output":    k.rejects(),
		"crash":                   guestTraps,
		"crash on the whole unit": onlyWhenFresh + narrow,
		"malformed response":      "nonsense",
		"unreadable policy":       k.adds("app/made", adminTarget, rejectsClient, `"timeouts": 7`),
		"invalid policy":          k.adds("app/made", adminTarget, rejectsClient, `"ipDeny": ["nowhere"]`),
		"taken name":              k.adds("app/taken", adminTarget, rejectsClient),
		"other namespace":         k.adds("other/made", adminTarget, rejectsClient),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			port, b := porttest.Free(t, 1)[0], newBackend(t, "b", nil)
			module := tempFile(t, "m.wasm", string(k.guest("1.0.0", "WIDE", wide, "SWAP", narrow, "FAIL", failure)))
			flags := []string{"--modules", filepath.Dir(module)}
			g := start(t, map[string]string{"site.yaml": officeSite(port, b.port)}, flags...)
			// A route with the name of the step shows when Envoy has the step's configuration.
			expect := func(step, marker string, want ...int) {
				t.Helper()
				g.write("office.yaml", k.object(marker, adminTarget)+officeRoute(step))
				testenv.Eventually(t, step, func() bool { return plainStatus(port, "/"+step) == 200 })
				if !slices.Contains(want, 503) { // Repeated failures on the whole unit suspend the module for some seconds.
					testenv.Eventually(t, "the recovery", func() bool { return plainStatus(port, "/admin") != 503 })
				}
				if admin, public := plainStatus(port, "/admin"), plainStatus(port, "/public"); !slices.Contains(want, admin) || public != 200 {
					t.Fatalf("%s: /admin has status %d, want %v; /public has %d", step, admin, want, public)
				}
			}
			restart := func() {
				g.process.Stop()
				g.run(flags...)
			}
			failed := []int{503}
			if strings.HasPrefix(failure, onlyWhenFresh) {
				failed = append(failed, 403) // The retry succeeds.
			}
			expect("new", "FAIL", failed...)
			restart()
			expect("new-restarted", "FAIL", failed...)
			expect("fixed", "WIDE", 200)
			expect("narrowed", "FAIL", failed...)
			restart()
			expect("narrowed-restarted", "FAIL", failed...)
			expect("guarded", "SWAP", 403)

			put(t, module, k.guest("1.1.0", "SWAP", failure))
			testenv.Eventually(t, "the promotion or rejection", func() bool {
				if plainStatus(port, "/admin") == 200 {
					t.Error("the route is open during the swap")
				}
				m := g.modulesOf()[0]
				isRejected := m.Candidate != nil && m.Candidate.Code != ""
				return isRejected || m.Live.Version == "1.1.0"
			})
			expect("swapped", "SWAP", 403, 503)
			restart()
			expect("swapped-restarted", "SWAP", 403, 503)
		})
	}
}

// officeStep has the objects in addition to officeSite, and the wanted states of /admin and /public.
type officeStep struct{ objects, want string }

// runOfficeSteps evaluates the steps in one process, and then with a restart before each step if restarts is set.
func runOfficeSteps(t *testing.T, guest []byte, restarts bool, steps ...officeStep) {
	t.Helper()
	for _, restart := range slices.Compact([]bool{false, restarts}) {
		state := t.TempDir()
		var c *controlPlane
		for i, step := range steps {
			s := manifests{"all": officeSite(8080, 9000) + step.objects}.load(t)
			if c == nil || restart {
				c = newModulePlane(t, state, guest)
			}
			c.serve(s)
			if got := c.stateOf("/admin") + " " + c.stateOf("/public"); got != step.want {
				t.Fatalf("step %d, restart %v: got %s, want %s\n%v", i, restart, got, step.want, c.result.Diagnostics)
			}
			if err := c.Fallback.Save(); err != nil {
				t.Fatal(err)
			}
		}
	}
}

func newModulePlane(t *testing.T, state string, guest []byte) *controlPlane {
	folder := filepath.Dir(tempFile(t, "m.wasm", string(guest)))
	m, err := modules.New(modules.Options{Folder: folder, Once: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(m.Close)
	m.Take(snapshot.Empty())
	if err := m.Settle(t.Context()); err != nil {
		t.Fatal(err)
	}
	return newControlPlane(t, state, m)
}

func (c *controlPlane) stateOf(path string) string {
	request, err := simulator.ParseRequest("GET", "http://a.test:8080"+path, nil)
	if err != nil {
		c.t.Fatal(err)
	}
	switch route := simulator.Simulate(c.result.Effective(), request).Outcomes[0].Matched; {
	case route.Forward == nil:
		return "closed"
	case len(route.Features) > 0:
		return "guarded"
	}
	return "open"
}

func TestFailedModuleClosesOnlyPossibleTargets(t *testing.T) {
	t.Parallel()
	const k, traffic = officeKind, sourceKind("BackendTrafficPolicy.gateway.envoyproxy.io")
	const open, guarded, closed = "open open", "guarded open", "closed open"
	const badService = "---\n{apiVersion: v1, kind: Service, metadata: {name: x, namespace: app, labels: {v: TRAP}}, spec: {ports: [{port: 80}]}}\n"
	crashing := func(spec string) string { return k.object("TRAP", spec) }
	selector := func(kind, label string) string {
		return "targetSelectors: [{group: gateway.networking.k8s.io, kind: " + kind + ", matchLabels: {app: " + label + "}}]"
	}
	second := strings.Replace(k.object("UNIT", selector("HTTPRoute", "public")), "office", "second", 1)
	good := officeStep{k.object("WIDE", adminTarget), guarded}
	for name, c := range map[string]struct {
		kind     sourceKind
		restarts bool
		steps    []officeStep
	}{
		"targetRef":                 {k, false, []officeStep{{crashing("targetRef: {kind: HTTPRoute, name: admin}"), closed}, {"", open}}},
		"selected route":            {k, false, []officeStep{{crashing(selector("HTTPRoute", "admin")), closed}}},
		"selected Gateway":          {k, false, []officeStep{{crashing(selector("Gateway", "edge")), "closed closed"}, {crashing(selector("Gateway", "admin")), open}}},
		"other namespace":           {k, false, []officeStep{{strings.Replace(crashing(adminTarget), "app", "blog", 1), open}}},
		"unchanged object":          {k, false, []officeStep{good, {good.objects + badService, guarded}, {k.object("WIDE", "") + badService, closed}, good}},
		"previous targets":          {k, true, []officeStep{good, {crashing(""), closed}, {crashing(""), closed}, {crashing("a: b"), closed}, good}},
		"moved guard":               {k, true, []officeStep{good, {crashing(selector("HTTPRoute", "public")), "closed closed"}}},
		"error with an equal guard": {k, true, []officeStep{good, {k.object("SAME", adminTarget), closed}}},
		"output had no guard":       {k, true, []officeStep{{k.object("TIME", adminTarget), open}, {crashing(adminTarget), closed}, {crashing(""), open}}},
		"error with a first guard":  {k, true, []officeStep{{k.object("TIME", adminTarget), open}, {k.object("SAME", adminTarget), closed}}},
		"whole unit, edited":        {k, false, []officeStep{good, {k.object("UNIT", ""), closed}, {k.object("UNIT", ""), guarded}}},
		"whole unit, unchanged":     {k, false, []officeStep{good, {good.objects + strings.Replace(badService, "TRAP", "UNIT", 1), guarded}}},
		"whole unit, new":           {k, false, []officeStep{good, {good.objects + second, "guarded closed"}}},
		"discarded setting":         {k, false, []officeStep{{k.object("LATE", ""), open}}},
		"traffic kind":              {traffic, false, []officeStep{{traffic.object("TRAP", adminTarget), open}, {traffic.object("SAME", adminTarget), open}}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			guard, timeout := c.kind.adds("app/made", adminTarget, admitsClient), c.kind.adds("app/made", adminTarget, `"timeouts": {"request": "5s"}`)
			withError := "," + c.kind.rejects()
			guest := c.kind.guest("1.0.0", "TRAP", guestTraps, "UNIT", onlyWhenFresh+guard, "WIDE", guard, "SAME", guard+withError, "TIME", timeout, "LATE", timeout+withError)
			runOfficeSteps(t, guest, c.restarts, c.steps...)
		})
	}
}

func TestCustomObjectWithoutNamespaceGuardsDefaultNamespace(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ spec, received string }{
		"policy":     {adminTarget, "default"},
		"other kind": {"route: admin", ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			response := strings.ReplaceAll(officeKind.adds("app/made", adminTarget, admitsClient), `"app"`, `"`+c.received+`"`)
			input := officeSite(8080, 9000) + officeKind.object("WIDE", c.spec)
			plane := newModulePlane(t, t.TempDir(), officeKind.guest("1.0.0", "WIDE", response))
			plane.serve(manifests{"all": strings.ReplaceAll(input, ", namespace: app", "")}.load(t))
			if got := plane.stateOf("/admin"); got != "guarded" {
				t.Errorf("the route is %s\n%v", got, plane.result.Diagnostics)
			}
		})
	}
}

func TestLostTargetBelongsToSourcePolicy(t *testing.T) {
	t.Parallel()
	for _, k := range []sourceKind{officeKind, securityKind} {
		guest := k.guest("1.0.0", "WIDE", k.adds("app/made", adminTarget, admitsClient), "NAME", k.adds("app/renamed", adminTarget, admitsClient),
			"FAIL", k.rejects(), "AWAY", k.adds("app/made", strings.Replace(adminTarget, "admin", "public", 1), admitsClient))
		// The route for /admin exists only in the first step.
		for _, markers := range []string{"WIDE NAME FAIL WIDE AWAY", "WIDE FAIL NAME AWAY", "FAIL FAIL WIDE AWAY", "FAIL WIDE AWAY"} {
			t.Run(string(k)+" "+markers, func(t *testing.T) {
				t.Parallel()
				c := newModulePlane(t, "", guest)
				site := officeSite(8080, 9000) + strings.Replace(officeRoute("root"), "/root", "/", 1)
				for i, marker := range strings.Fields(markers) {
					c.serve(manifests{"all": site + k.object(marker, adminTarget)}.load(t))
					site = strings.Replace(site, officeRoute("admin"), "", 1)
					if admin, root := c.stateOf("/admin"), c.stateOf("/"); (admin == "open") != (marker == "AWAY") || root != "open" {
						t.Fatalf("step %d: /admin is %s, and / is %s\n%v", i, admin, root, c.result.Diagnostics)
					}
				}
			})
		}
	}
}
