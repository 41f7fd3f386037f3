package endtoend

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

// customStep has the objects in addition to the base, and the wanted status by address.
type customStep struct {
	objects string
	want    map[string]int
}

func adminGets(status int, objects ...string) customStep {
	return customStep{strings.Join(objects, ""), map[string]int{"shop.test/admin": status}}
}

func (s customStep) and(address string, status int) customStep {
	s.want = maps.Clone(s.want)
	s.want[address] = status
	return s
}

// runCustomSteps also starts a new pod after each step, which must agree with the running process.
func runCustomSteps(t *testing.T, loaded *customPlane, s customSite, steps []customStep) {
	c := newControlPlane(t, "", loaded.modules.Aside())
	for i, step := range steps {
		input := manifests{"all": s.base() + step.objects}.load(t)
		c.serve(input)
		pod := newControlPlane(t, "", loaded.modules.Aside())
		pod.shared.Exchange(c.records())
		pod.serve(input)
		for address, want := range step.and("shop.test/", 200).and("shop.test/admin/help", 200).want {
			if got, inPod := c.predict(s.port, address), pod.predict(s.port, address); got != want || inPod != want {
				t.Fatalf("step %d: %s has status %d, and %d in a new pod; want %d\n%v", i, address, got, inPod, want, c.result.Diagnostics)
			}
		}
	}
}

func claimScenarios(s customSite) map[string][]customStep {
	silent, ignoring := s, s
	silent.style, ignoring.style = "silent", "ignoring"
	admin := func(s customSite, guard, state string) string {
		return s.app("shop/admin", "shop.test/admin", guard, state)
	}
	list := func(cidr, state string) string { return customAllowList("shop/office", cidr, state) }
	guarded, public, narrow, wide := admin(s, "office", ""), admin(s, "", ""), list(narrowRange, ""), list(wideRange, "")
	shared := s.app("shop/admin", "shop.test/admin", "blog/shared", "")
	intruder := s.app("blog/admin", "shop.test/admin", "office", "")
	needsGuard := customPolicy("guard", "package chancery.route.guard\ndeny contains \"no\" if {\ninput.origin.name == \"admin\"\n"+
		"input.route.action == \"forward\"\ncount(input.route.guards) == 0\n}", "")
	noBlog := customPolicy("hosts", "package chancery.route.hosts\ndeny contains \"no\" if input.origin.namespace == \"blog\"", "")
	return map[string][]customStep{
		"missing guard":        {adminGets(503, guarded), adminGets(403, guarded, narrow), adminGets(503, guarded), adminGets(200)},
		"first guard":          {adminGets(200, public), adminGets(503, guarded), adminGets(200, public)},
		"error without output": {adminGets(403, admin(silent, "office", ""), narrow), adminGets(503, admin(silent, "office", ""))},
		"crash after an error": {adminGets(503, guarded), adminGets(503, admin(s, "office", "crashing"))},
		"crash on a guard":     {adminGets(503, guarded, list(narrowRange, "fatal")), adminGets(200, guarded, wide), adminGets(503, guarded, list(narrowRange, "crashing"))},
		"exceeded limit":       {adminGets(200, guarded, wide), adminGets(503, guarded, list(narrowRange, "huge"))},
		"moved and broken":     {adminGets(403, guarded, narrow), adminGets(503, s.app("shop/admin", "shop.test/new", "office", "broken"), narrow).and("shop.test/new", 503)},
		"no wider route":       {adminGets(200, s.app("blog/a", "blog.test/a", "office", "")).and("blog.test/a", 503)},
		"ignored guard": {adminGets(403, admin(ignoring, "office", ""), narrow), adminGets(503, admin(ignoring, "office", ""), list(wideRange, "denied")),
			adminGets(503, admin(ignoring, "office", ""), list(wideRange, "broken")), adminGets(503, admin(ignoring, "office", ""), list(wideRange, "crashing"))},
		"unused guard": {adminGets(200, public, wide), adminGets(200, public, list(wideRange, "denied")), adminGets(200, public, list(wideRange, "broken")),
			adminGets(200, public, list(wideRange, "crashing"))},
		"guard in another namespace": {adminGets(200, shared, customAllowList("blog/shared", wideRange, "")),
			adminGets(200, shared, customAllowList("blog/shared", wideRange, ""), customAllowList("blog/other", wideRange, "crashing")),
			adminGets(503, shared, customAllowList("blog/shared", narrowRange, "fatal"))},
		"keepLastGood with a wider guard":    {adminGets(403, guarded, narrow), adminGets(403, guarded, list(wideRange, "held"))},
		"keepLastGood with a narrower guard": {adminGets(200, guarded, wide), adminGets(503, guarded, list(narrowRange, "held"))},
		"denied edit of a guarded route":     {adminGets(403, guarded, narrow), adminGets(503, admin(s, "office", "denied"), narrow)},
		"keepLastGood for the route":         {adminGets(403, guarded, narrow), adminGets(403, admin(s, "", "held"), narrow)},
		"guardrail that asks for a guard":    {adminGets(403, guarded, narrow, needsGuard), adminGets(503, guarded, needsGuard)},
		"claim on another tenant's host":     {adminGets(200, intruder, customTenants())},
		"denied claim":                       {adminGets(503, intruder), adminGets(200, intruder, noBlog)},
		"name of a hand-written route":       {adminGets(503, guarded, s.route("shop/admin", "shop.test/other", "")).and("shop.test/other", 200)},
	}
}

func TestFailedCustomObjectClosesItsClaim(t *testing.T) {
	t.Parallel()
	testFailedCustomObjectClosesItsClaim(t, "")
}

func testFailedCustomObjectClosesItsClaim(t *testing.T, members string) {
	loaded := startCustomPlane(t, customModuleFolder(t, members), "")
	for _, api := range customRouteAPIs[:testenv.Effort(1, 3, 3)] {
		s := customSite{api, "unresolved", 8080, 9000}
		for name, steps := range claimScenarios(s) {
			t.Run(api+"/"+name, func(t *testing.T) { runCustomSteps(t, loaded, s, steps) })
		}
	}
	t.Run("records of a release without stored outputs", func(t *testing.T) {
		s := customSite{"HTTPRoute", "silent", 8080, 9000}
		input := func(state string) manifests {
			return manifests{"all": s.base() + s.app("shop/admin", "shop.test/admin", "office", state) + customAllowList("shop/office", narrowRange, "")}
		}
		old, pod := newControlPlane(t, "", loaded.modules.Aside()), newControlPlane(t, "", loaded.modules.Aside())
		old.serve(input("").load(t))
		old.serve(input("broken").load(t))
		records := old.records()
		maps.DeleteFunc(records, func(name string, _ []byte) bool { return strings.HasSuffix(name, "_output") })
		pod.shared.Exchange(records)
		pod.serve(input("broken").load(t))
		if got := pod.predict(s.port, "shop.test/admin"); got != 503 {
			t.Errorf("/admin has status %d\n%v", got, pod.result.Diagnostics)
		}
	})
}

func TestKindWithoutGuardsFallsBackToPreviousVersion(t *testing.T) {
	t.Parallel()
	loaded := startCustomPlane(t, customModuleFolder(t, `, "lower": {"App.example.com": {"guards": false}}`), "")
	for _, api := range customRouteAPIs {
		t.Run(api, func(t *testing.T) {
			s := customSite{api, "error", 8080, 9000}
			apps := func(state string) string {
				return s.app("shop/admin", "shop.test/admin", "", state) + s.app("blog/a", "blog.test/a", "", state)
			}
			discarded := adminGets(503, apps("broken"))
			if api == "HTTPRoute" { // In the other APIs, both names share the wildcard Host, which has a route for /.
				discarded = discarded.and("blog.test/a", 404)
			}
			runCustomSteps(t, loaded, s, []customStep{
				discarded,
				adminGets(200, apps("")).and("blog.test/a", 200),
				adminGets(200, apps("broken")).and("blog.test/a", 200),
			})
		})
	}
}

// customModel is an App and its AllowList. A state is "", "deleted", or a state of testdata/customroutes or of customSite.base.
type customModel struct {
	customSite
	address, guard, cidr string
	appState, listState  string
}

var customBystanders = []string{"shop.test/", "shop.test/admin/help", "shop.test/cart", "blog.test/posts"}

func (m *customModel) edit(r *rand.Rand) {
	pick := func(values ...string) string { return values[r.IntN(len(values))] }
	switch n := r.IntN(8); {
	case n == 0, m.appState == "deleted": // A new path has a claim once the Wasm module has returned it.
		m.address, m.appState, m.listState = pick("shop.test/admin", "shop.test/staff"), "", ""
	case n < 4:
		m.guard, m.appState = pick("office", "office", ""), pick("", "", "broken", "crashing", "denied", "deleted")
	default:
		m.cidr, m.listState = pick(wideRange, narrowRange), pick("", "", "broken", "crashing", "fatal", "denied", "deleted")
	}
}

func (m *customModel) custom() string {
	text := m.base() + m.app("shop/cart", "shop.test/cart", "all", "") + customAllowList("shop/all", wideRange, "") +
		m.app("blog/posts", "blog.test/posts", "office", "") + customAllowList("blog/office", wideRange, "")
	if m.appState != "deleted" {
		text += m.app("shop/admin", m.address, m.guard, m.appState)
	}
	if m.listState != "deleted" {
		text += customAllowList("shop/office", m.cidr, m.listState)
	}
	return text
}

// handWritten returns the equal route and RoutePolicy. Each failure of the Wasm module becomes an invalid field.
func (m *customModel) handWritten() string {
	if m.appState == "deleted" {
		return m.base()
	}
	isInvalid := func(state string) bool { return state != "" && state != "denied" }
	metadata, policy := stateLabel(m.appState), ""
	if m.guard != "" {
		metadata += ", annotations: {chancery.dev/route-policies: office}"
	}
	if m.guard != "" && m.listState != "deleted" {
		spec := "ipAllow: [" + m.cidr + "]"
		if isInvalid(m.listState) {
			spec += ", ipDeny: [nowhere]"
		}
		policy = customDocument("chancery.dev/v1alpha1", "RoutePolicy", "shop/office", stateLabel(m.listState), spec)
	}
	route := m.route("shop/admin", m.address, metadata)
	if isInvalid(m.appState) {
		route = strings.Replace(route, "80", "eighty", 1)
	}
	return m.base() + route + policy
}

// checkCustomEdits applies random edits. serve returns the statuses of the custom objects, and may restart or swap the Wasm module first.
func checkCustomEdits(t *testing.T, r *rand.Rand, s customSite, steps int, serve func(step int, objects string) func(address string) int) {
	m := &customModel{customSite: s, address: "shop.test/admin", guard: "office", cidr: narrowRange}
	twin := newControlPlane(t, "", nil)
	for step := range steps {
		t.Logf("step %d: %+v", step, *m)
		status := serve(step, m.custom())
		twin.serve(manifests{"all": m.handWritten()}.load(t))
		for _, address := range customBystanders {
			if got := status(address); got != 200 {
				t.Fatalf("%s has status %d", address, got)
			}
		}
		isValid := m.appState == "" && m.listState == ""
		for _, address := range []string{"shop.test/admin", "shop.test/staff"} {
			got, want := status(address), twin.predict(s.port, address)
			if mustAgree := isValid || got == 200; mustAgree && got != want {
				t.Fatalf("%s has status %d, and %d with hand-written objects", address, got, want)
			}
		}
		m.edit(r)
	}
}

func TestCustomRouteAdmitsNoMoreThanHandWrittenOne(t *testing.T) {
	t.Parallel()
	testCustomRouteAdmitsNoMoreThanHandWrittenOne(t, "")
}

func testCustomRouteAdmitsNoMoreThanHandWrittenOne(t *testing.T, members string) {
	loaded := startCustomPlane(t, customModuleFolder(t, members), "")
	seeds := testenv.Effort(3, 9, 90) // Nine have each route API with each kind of failure.
	if members != "" {
		seeds = testenv.Effort(3, 3, 90)
	}
	for seed := range seeds {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			r := rand.New(rand.NewPCG(uint64(seed), 1))
			s := customSite{customRouteAPIs[seed%3], []string{"silent", "unresolved", "error"}[(seed+seed/3)%3], 8080, 9000}
			c := *loaded
			c.state = t.TempDir()
			c.controlPlane = newControlPlane(t, c.state, c.modules)
			checkCustomEdits(t, r, s, 25, func(step int, objects string) func(string) int {
				switch n := r.IntN(8); {
				case n == 0:
					c.restart(false)
				case n == 1 && !strings.Contains(objects, "crashing"): // Next to a crash, only an unchanged output is served.
					c.load(fmt.Sprint("-", step))
				}
				input := manifests{"all": objects + customTenants()}.load(t)
				c.serve(input)
				if r.IntN(8) == 0 {
					c.restart(true)
					c.serve(input)
				}
				return func(address string) int { return c.predict(s.port, address) }
			})
		})
	}
}

func TestCustomRouteAdmitsNoMoreThanHandWrittenOneOnEnvoy(t *testing.T) {
	testenv.Slow(t)
	for seed, api := range customRouteAPIs {
		t.Run(api, func(t *testing.T) {
			t.Parallel()
			s := customSite{api, []string{"silent", "unresolved", "error"}[seed], porttest.Free(t, 1)[0], newBackend(t, "b", nil).port}
			flags := []string{"--namespace", "app", "--modules", customModuleFolder(t, "")}
			g := start(t, map[string]string{"site.yaml": s.base()}, flags...)
			status := func(address string) int {
				host, path, _ := strings.Cut(address, "/")
				response, _ := sendRequest(t, "GET", fmt.Sprintf("http://127.0.0.1:%d/%s", s.port, path), host, nil)
				return response.status
			}
			checkCustomEdits(t, rand.New(rand.NewPCG(uint64(seed), 2)), s, 12, func(step int, objects string) func(string) int {
				marker := fmt.Sprintf("blog.test/step-%02d", step) // It shows when Envoy has the step's configuration.
				restarts := step == 6
				if restarts {
					g.process.Stop()
				}
				g.write("site.yaml", objects+s.route("blog/step", marker, ""))
				if restarts {
					g.run(flags...)
				}
				testenv.Eventually(t, marker, func() bool { return status(marker) == 200 })
				return status
			})
		})
	}
}
