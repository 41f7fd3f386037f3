package modules

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	"google.golang.org/protobuf/proto"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/wasm"
	"github.com/chancery-gateway/chancery/wasm/abi"
	"github.com/chancery-gateway/chancery/wasm/fault"
	"github.com/chancery-gateway/chancery/wasm/source"
	"github.com/chancery-gateway/chancery/wasm/wasmtest"
)

const (
	kindPage, kindMiddleware = "Page.example.com", "Middleware.example.com"
	kindRoutes               = kindPrefixXDS + "envoy.config.route.v3.RouteConfiguration"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func mapping(namespace, name, prefix string) string {
	return fmt.Sprintf("\n---\n"+`{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: %q, namespace: %s, labels: {team: red}},`+
		` spec: {hostname: shop.example.com, prefix: %q, service: backend}}`, name, namespace, prefix)
}

func custom(kind, namespace, name string) string {
	return fmt.Sprintf("\n---\n{apiVersion: example.com/v1, kind: %s, metadata: {name: %s, namespace: %s}, spec: {}}", kind, name, namespace)
}

func addPage(namespace, name, body string) string {
	return fmt.Sprintf(`{"op":"add","kind":"ir/RouteFragment","namespace":%[1]q,"name":%[2]q,"reason":"test","origin":{"kind":%[4]q,"namespace":%[1]q,"name":%[2]q},`+
		`"value":{"hostname":"shop.example.com","route":{"match":{"pathKind":"prefix","path":"/%[2]s"},"direct":{"status":202,"body":%[3]q}}}}`, namespace, name, body, kindPage)
}

func operations(ops ...string) string { return `{"operations":[` + strings.Join(ops, ",") + `]}` }

// fragileGuest returns a fixed response, but traps on a request that contains "boom".
func fragileGuest(phase abi.Phase, answer string, reads ...string) wasmtest.Guest {
	g := wasmtest.Guest{Manifest: wasmtest.Manifest(), Pages: 80, Answer: answer, Translate: wasmtest.Containing("boom", wasmtest.Trap, answer)}
	g.Manifest.Phases, g.Manifest.Reads = []abi.Phase{phase}, reads
	g.Manifest.Writes = map[abi.Phase][]abi.Scope{
		abi.Lower: {{Kind: kindFragment}}, abi.IR: {{Kind: kindVirtualHost}, {Kind: kindCluster}}, abi.XDS: {{Kind: kindRoutes}, {Kind: resourceKind(ir.TypeCluster)}},
	}[phase]
	return g
}

func guestSpec(t *testing.T, g wasmtest.Guest) wasm.Spec {
	path := filepath.Join(t.TempDir(), "guest.wasm")
	must(t, os.WriteFile(path, g.Bytes(), 0o600))
	return wasm.Spec{Name: "guest", Source: source.File{Path: path}, Grant: wasm.Grant{Limits: abi.Limits{Milliseconds: 60_000}}.WithDefault(fullGrant)}
}

// shopRoutes returns the Envoy routes of shop.example.com.
func shopRoutes(t *testing.T, r *translators.Result) []*routev3.Route {
	for _, x := range r.Resources[ir.TypeRouteConfig] {
		config := &routev3.RouteConfiguration{}
		must(t, proto.Unmarshal(x.Value, config))
		for _, v := range config.VirtualHosts {
			if slices.Contains(v.Domains, "shop.example.com") {
				return v.Routes
			}
		}
	}
	return nil
}

// expectStatus checks the first prefix route for each path; 200 means that it forwards or redirects.
func expectStatus(t *testing.T, r *translators.Result, want map[string]uint32) {
	t.Helper()
	routes := shopRoutes(t, r)
	for path, status := range want {
		got := uint32(404)
		for _, route := range routes {
			if prefix := route.Match.GetPrefix(); prefix != "" && strings.HasPrefix(path, prefix) {
				got = cmp.Or(route.GetDirectResponse().GetStatus(), 200)
				break
			}
		}
		if got != status {
			t.Errorf("%s: status %d, want %d; diagnostics: %.600s", path, got, status, fmt.Sprint(r.Diagnostics))
		}
	}
}

func expectErrorsOn(t *testing.T, r *translators.Result, names ...string) {
	t.Helper()
	var got []string
	for _, d := range r.Diagnostics {
		if d.Severity == snapshot.Error {
			got = append(got, d.Object.Name)
		}
	}
	if slices.Sort(got); !slices.Equal(got, names) {
		t.Errorf("errors on %q, want %q: %.900s", got, names, fmt.Sprint(r.Diagnostics))
	}
}

func TestFailureIsConfinedToItsRoute(t *testing.T) {
	for phase, kind := range map[abi.Phase]string{abi.IR: kindVirtualHost, abi.XDS: kindRoutes} {
		for policy, status := range map[wasm.FailurePolicy]uint32{wasm.OnFailureKeep: 503, wasm.OnFailureBlock: 503, wasm.OnFailureSkip: 200} {
			t.Run(fmt.Sprint(phase, " ", policy), func(t *testing.T) {
				s := guestSpec(t, fragileGuest(phase, "", kind))
				s.Failure = policy
				m := start(t, s)
				c := newCompiler(m)
				for i := range 7 { // more failures than open a breaker
					bad, good := fmt.Sprint("/m/boom", i), fmt.Sprint("/good", i)
					input := snapshotOf(t, base+mapping("blue", "bad", bad)+mapping("red", "good", good))
					r := c.Compile(input)
					expectStatus(t, r, map[string]uint32{bad: status, good: 200, "/m/": 200})
					if policy != wasm.OnFailureSkip {
						expectErrorsOn(t, r, "bad")
					}
					if cold := newCompiler(start(t, s)).Compile(input); !maps.Equal(everything(t, r), everything(t, cold)) {
						t.Fatal("a warm compile differs from a cold one")
					}
				}
				expectErrorsOn(t, c.Compile(snapshotOf(t, base+mapping("blue", "bad", "/fixed"))))
			})
		}
	}
}

func TestManyFailuresAffectOnlyTheirTenant(t *testing.T) {
	input, want := base, map[string]uint32{}
	for i := range 120 {
		bad, good := fmt.Sprintf("/%03d/boom", i), fmt.Sprintf("/%03d/fine", i)
		input += mapping("blue", fmt.Sprint("m", i), bad) + mapping("red", fmt.Sprint("m", i), good)
		want[bad], want[good] = 503, 200
	}
	g := fragileGuest(abi.IR, "", kindVirtualHost)
	g.Pages = 8
	expectStatus(t, newCompiler(start(t, guestSpec(t, g))).Compile(snapshotOf(t, input)), want)
}

func TestBreakerIsPerTenant(t *testing.T) {
	set := start(t, guestSpec(t, fragileGuest(abi.IR, "", kindVirtualHost))).host.Acquire()
	defer set.Release()
	run := func(tenant, name string) []wasm.Failure {
		items := []abi.Item{{Kind: kindVirtualHost, Name: name, Value: []byte("{}")}}
		return set.Run(t.Context(), abi.IR, []wasm.Unit{{Key: name, Tenant: tenant, Items: func() []abi.Item { return items }}})[0].Failures
	}
	for range 5 {
		run("blue", "boom")
	}
	if own, other := run("blue", "a"), run("red", "b"); len(own) != 1 || !fault.Is(own[0].Err, fault.Open) || len(other) != 0 {
		t.Errorf("failures of the same tenant: %v; of another: %v", own, other)
	}
}

func TestTenThousandRoutesOnOneHost(t *testing.T) {
	testenv.Integration(t)
	var input strings.Builder
	for i := range 10_000 {
		input.WriteString(mapping("red", fmt.Sprint("m", i), fmt.Sprintf("/%d/", i)))
	}
	r := newCompiler(start(t, spec(t, "header", `{"label":"team","header":"x-team"}`))).Compile(snapshotOf(t, base+input.String()))
	expectErrorsOn(t, r)
	changed, attributed := 0, map[snapshot.Ref]bool{}
	for _, route := range shopRoutes(t, r) {
		changed += len(route.ResponseHeadersToAdd)
	}
	for _, w := range slices.Concat(r.Written...) {
		attributed[w.Objects[0]] = true
	}
	if changed != 10_001 || len(attributed) != changed {
		t.Errorf("%d routes have the header and %d objects have a write, want 10001", changed, len(attributed))
	}
}

func TestJoinKeepsConstantRoutesAtTheirEnds(t *testing.T) {
	host := func(routes ...string) []abi.Item {
		value := `{"routes":[{"name":"` + strings.Join(routes, `"},{"name":"`) + `"}]}`
		return []abi.Item{{Kind: kindVirtualHost, Name: "h", Value: []byte(value)}}
	}
	input := host("a", "b")
	got, err := divideRows(input, keyOf(input[0]), nil).Join(host("deny", "default"), []wasm.Part{
		{Members: []int{0}, Items: host("deny", "a", "default")}, {Members: []int{1}, Items: host("deny", "extra", "b", "default")},
	})
	must(t, err)
	if want := host("deny", "a", "extra", "b", "default"); !bytes.Equal(got[0].Value, want[0].Value) {
		t.Errorf("joined %s, want %s", got[0].Value, want[0].Value)
	}
}

func TestLoweringFailureIsConfinedToItsObject(t *testing.T) {
	good, pages := addPage("red", "good", "hi"), custom("Page", "red", "good")+custom("Page", "blue", "bad")
	reported := `,"diagnostics":[{"severity":"error","item":{"kind":"Page.example.com","namespace":"blue","name":"bad"},"path":"spec","message":"no login rule"}]}`
	for name, answer := range map[string]string{
		"invalid output": operations(good, addPage("blue", "bad", strings.Repeat("x", 5000))),
		"reported error": strings.TrimSuffix(operations(good, addPage("blue", "bad", "hi")), "}") + reported,
	} {
		t.Run(name, func(t *testing.T) {
			c := newCompiler(start(t, guestSpec(t, fragileGuest(abi.Lower, answer, kindPage))))
			r := c.Compile(snapshotOf(t, base+pages))
			expectStatus(t, r, map[string]uint32{"/good": 202, "/bad": 404})
			expectErrorsOn(t, r, "bad")
			// The rejected route's requests must not fall through to a wider route.
			r = c.Compile(snapshotOf(t, base+pages+mapping("red", "all", "/")))
			expectStatus(t, r, map[string]uint32{"/good": 202, "/bad": 503, "/other": 200})
		})
	}
	t.Run("trap", func(t *testing.T) {
		r := newCompiler(start(t, guestSpec(t, fragileGuest(abi.Lower, operations(good), kindPage)))).
			Compile(snapshotOf(t, base+custom("Page", "red", "good")+custom("Page", "red", "boom")))
		expectStatus(t, r, map[string]uint32{"/good": 202})
		expectErrorsOn(t, r, "boom")
	})
	t.Run("trap on another custom kind", func(t *testing.T) {
		r := newCompiler(start(t, guestSpec(t, fragileGuest(abi.Lower, "", kindPage, kindMiddleware)))).
			Compile(snapshotOf(t, base+pages+custom("Middleware", "red", "fine")+custom("Middleware", "blue", "boom")))
		expectErrorsOn(t, r, "boom")
	})
}

func TestUnattachedFragmentIsReported(t *testing.T) {
	r := newCompiler(start(t, guestSpec(t, fragileGuest(abi.Lower, operations(addPage("red", "page", "")), kindPage)))).Compile(snapshotOf(t, custom("Page", "red", "page")))
	if !slices.ContainsFunc(r.Diagnostics, func(d snapshot.Diagnostic) bool { return d.Code == codeUnattached && d.Object.Name == "page" }) {
		t.Errorf("diagnostics: %v", r.Diagnostics)
	}
}

func TestAddedClusterKeepsTheOthers(t *testing.T) {
	plain := newCompiler(nil).Compile(snapshotOf(t, base))
	cluster := *plain.Program.Clusters[0]
	cluster.Name, cluster.Origins = "jwks", nil
	value, _, err := cutArray(encode(cluster), "origins")
	must(t, err)
	for phase, c := range map[abi.Phase][3]string{
		abi.IR:  {kindListener, kindCluster, string(encode(value))},
		abi.XDS: {resourceKind(ir.TypeListener), resourceKind(ir.TypeCluster), `{"name":"jwks","type":"STATIC"}`},
	} {
		add := fmt.Sprintf(`{"op":"add","origin":{"kind":%q,"name":"gw/l"},"kind":%q,"name":"jwks","reason":"test","value":%s}`, c[0], c[1], c[2])
		r := newCompiler(start(t, guestSpec(t, fragileGuest(phase, operations(add), c[0])))).Compile(snapshotOf(t, base))
		expectErrorsOn(t, r)
		if got, want := len(r.Resources[ir.TypeCluster]), len(plain.Resources[ir.TypeCluster])+1; got != want {
			t.Errorf("%s: %d clusters, want %d", phase, got, want)
		}
	}
}

func TestRejectedRouteFailsClosed(t *testing.T) {
	plain := newCompiler(nil).Compile(snapshotOf(t, base))
	at := slices.IndexFunc(shopRoutes(t, plain), func(r *routev3.Route) bool { return r.Match.GetPrefix() == "/m/" })
	config := plain.Program.RouteConfigs[0]
	host := slices.IndexFunc(config.VirtualHosts, func(v *ir.VirtualHost) bool { return slices.Contains(v.Domains, "shop.example.com") })
	patch := fmt.Sprintf(`{"op":"patch","kind":%q,"name":%q,"reason":"test","patch":[{"op":"add","path":"/virtualHosts/%d/routes/%d/route/cluster","value":"absent"}]}`,
		kindRoutes, config.Name, host, at)
	r := newCompiler(start(t, guestSpec(t, fragileGuest(abi.XDS, operations(patch), kindRoutes)))).Compile(snapshotOf(t, base))
	expectStatus(t, r, map[string]uint32{"/m/": 503, "/n/": 200})
	expectErrorsOn(t, r, "m")
}

func TestKeptOutputDoesNotServeDeletedRoutes(t *testing.T) {
	for phase, kind := range map[abi.Phase]string{abi.IR: kindVirtualHost, abi.XDS: kindRoutes} {
		for _, policy := range []wasm.FailurePolicy{wasm.OnFailureKeep, wasm.OnFailureBlock} {
			s := assembledSpec(t, wasmtest.Guest{Translate: wasmtest.TrapEvery(2)}, phase, kind)
			s.Failure = policy
			c, rest := newCompiler(start(t, s)), base+mapping("red", "stays", "/stays")
			c.Compile(snapshotOf(t, rest+mapping("red", "gone", "/gone")))
			expectStatus(t, c.Compile(snapshotOf(t, rest)), map[string]uint32{"/gone": 503, "/stays": 200})
		}
	}
}

func TestKeptOutputIsNoMoreOpenThanItsInput(t *testing.T) {
	const auth = "\n---\n{apiVersion: getambassador.io/v3alpha1, kind: AuthService, metadata: {name: auth}, spec: {auth_service: auth}}"
	public := func(name, prefix string) string {
		return strings.Replace(mapping("red", name, prefix), "service:", "bypass_auth: true, service:", 1)
	}
	redirect := func(name, target string) string {
		return strings.Replace(mapping("red", name, "/"+name), "service: backend", "host_redirect: true, service: "+target, 1)
	}
	const policy = "\n---\n{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: p, namespace: red}," +
		" spec: {targetRefs: [{group: getambassador.io, kind: Mapping, name: a}], ipDeny: [192.0.2.0/24]}}"
	const listeners = kindPrefixXDS + "envoy.config.listener.v3.Listener"
	for _, c := range []struct {
		name, before, after string
		kinds               map[abi.Phase]string
		want                map[string]uint32
	}{
		{"a route gains a guard", auth + public("a", "/a"), auth + mapping("red", "a", "/a"),
			map[abi.Phase]string{abi.IR: kindVirtualHost, abi.XDS: kindRoutes}, map[string]uint32{"/a": 503, "/m/": 200}},
		{"a route loses a guard", auth + mapping("red", "a", "/a"), auth + public("a", "/a"),
			map[abi.Phase]string{abi.IR: kindVirtualHost, abi.XDS: kindRoutes}, map[string]uint32{"/a": 200, "/m/": 200}},
		{"a guarded route appears below an open one", auth + public("a", "/a"), auth + public("a", "/a") + mapping("blue", "admin", "/a/admin"),
			map[abi.Phase]string{abi.IR: kindVirtualHost, abi.XDS: kindRoutes}, map[string]uint32{"/a/admin": 503, "/a/page": 200}},
		{"one redirect is deleted and one is edited", redirect("a", "old.test") + redirect("b", "old.test"), redirect("b", "new.test"),
			map[abi.Phase]string{abi.IR: kindVirtualHost, abi.XDS: kindRoutes}, map[string]uint32{"/a": 503, "/b": 200, "/m/": 200}},
		{"a later pass adds a RoutePolicy's guard", mapping("red", "a", "/a"), mapping("red", "a", "/a") + policy,
			map[abi.Phase]string{abi.IR: kindVirtualHost}, map[string]uint32{"/a": 200}},
		{"no later pass adds a RoutePolicy's guard", mapping("red", "a", "/a"), mapping("red", "a", "/a") + policy,
			map[abi.Phase]string{abi.XDS: kindRoutes}, map[string]uint32{"/a": 503, "/m/": 200}},
		{"the listener gains a guard", public("a", "/a"), auth + public("a", "/a"),
			map[abi.Phase]string{abi.IR: kindListener, abi.XDS: listeners}, map[string]uint32{"/m/": 503}},
	} {
		for phase, kind := range c.kinds {
			t.Run(c.name+" in phase "+string(phase), func(t *testing.T) {
				compiler := newCompiler(start(t, assembledSpec(t, wasmtest.Guest{Translate: wasmtest.TrapEvery(2)}, phase, kind)))
				compiler.Compile(snapshotOf(t, base+c.before))
				r := compiler.Compile(snapshotOf(t, base+c.after))
				contains(t, "the diagnostics", fmt.Sprint(r.Diagnostics), "its last good output is kept")
				expectStatus(t, r, c.want)
				if strings.HasSuffix(c.after, policy) {
					for _, v := range r.Program.RouteConfigs[0].VirtualHosts {
						if slices.ContainsFunc(v.Routes, func(x *ir.Route) bool { return x.Forward != nil && x.Match.Path == "/a" && len(x.Features) == 0 }) {
							t.Error("/a lacks the guard")
						}
					}
				}
			})
		}
	}
}

func TestHeaderExampleKeepsHeaderRemovals(t *testing.T) {
	input := strings.Replace(base, "prefix: /m/", "prefix: /m/, remove_response_headers: [x-internal]", 1)
	r := newCompiler(start(t, spec(t, "header", `{"label":"team","header":"x-team"}`))).Compile(snapshotOf(t, input))
	contains(t, "the program", everything(t, r)["program"], "x-internal", "x-team")
}

func TestPlaceholderStaysOnlyBeforeAnOverlappingRoute(t *testing.T) {
	for later, stays := range map[*ir.Match]bool{
		{PathKind: ir.PathPrefix, Path: "/"}:                        true,
		{PathKind: ir.PathPrefix, Path: "/ADMIN", IgnoreCase: true}: true,
		{PathKind: ir.PathRegex, Path: "/a.*"}:                      true,
		{PathKind: ir.PathPrefix, Path: "/ADMIN"}:                   false,
		{PathKind: ir.PathExact, Path: "/"}:                         false,
		{PathKind: ir.PathRegex, Path: "/shop/.*"}:                  false,
	} {
		routes := []*ir.Route{{Name: placeholderName, Match: ir.Match{PathKind: ir.PathPrefix, Path: "/admin"}}, {Match: *later, Forward: &ir.Forward{}}}
		hasUnit := &ir.Program{RouteConfigs: []*ir.RouteConfig{{VirtualHosts: []*ir.VirtualHost{{Routes: routes}}}}}
		r := &run{modules: &Modules{}, fragments: map[snapshot.Ref]*ir.Fragments{{}: nil}}
		host := r.prunePlaceholders(hasUnit).RouteConfigs[0].VirtualHosts[0]
		if got := len(host.Routes) == 2; got != stays {
			t.Errorf("before %+v, the placeholder stays: %t, want %t", *later, got, stays)
		}
		if host != r.prunePlaceholders(hasUnit).RouteConfigs[0].VirtualHosts[0] {
			t.Errorf("before %+v, the unchanged virtual host gets another pointer", *later)
		}
	}
}
