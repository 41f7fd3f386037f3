package endtoend

import (
	"cmp"
	"crypto/tls"
	"flag"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/runtime/internal/modules"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/wasm/abi"
	"github.com/chancery-gateway/chancery/wasm/wasmtest"
)

var seeds = flag.Int("fault-seeds", 0, "override the random edits per kind of fault in TestErrorsNeitherOpenNorStopRequests")

// injection breaks one object at one stage. It returns the document unchanged if it does not apply.
type injection struct {
	stage string
	apply func(document string) string
	// policy is present in all versions of the configuration.
	policy string
	// drops is set if the previous version is not expected to keep serving.
	drops bool
	// harmless is set if the broken part cannot be meant to reject a request, so that no previous version is needed.
	harmless bool
	// holdsTargets is set if the fault adds a reference without a match, so that the policy releases none of its former targets.
	holdsTargets bool
}

// appending adds lines to the spec, by kind.
func appending(pairs ...string) func(string) string {
	return func(document string) string {
		for pair := range slices.Chunk(pairs, 2) {
			if strings.Contains(document, "kind: "+pair[0]) {
				return document + "  " + pair[1] + "\n"
			}
		}
		return document
	}
}

func replacing(pairs ...string) func(string) string { return strings.NewReplacer(pairs...).Replace }

func regoPolicy(stage, condition, more string) string {
	return fmt.Sprintf("{apiVersion: chancery.dev/v1alpha1, kind: Policy, metadata: {name: rule}, spec: {rego: %q%s}}\n",
		"package chancery."+stage+".rule\ndeny contains {\"msg\": \"denied\"} if "+condition, more)
}

var (
	labelled   = replacing("metadata:\n", "metadata:\n  labels: {bad: x}\n")
	injections = []injection{
		{stage: "syntax", apply: appending("", "broken: [")},
		{stage: "syntax in the middle", apply: replacing("spec:\n", "spec:\n\tnote: x\n")},
		{stage: "metadata type", apply: replacing("metadata:\n", "metadata:\n  labels: [7]\n")},
		{stage: "schema", apply: appending("Mapping", `timeout_ms: "3s"`, "AuthService", `timeout_ms: "3s"`, "Host", "previewUrl: 7", "Listener", "statsPrefix: [1, 2]",
			"TLSContext", "sni: [1, 2]", "HTTPRoute", "  timeouts: 7", "Gateway\n", "addresses: 7", "Ingress", "defaultBackend: 7", "RoutePolicy", "note: x")},
		{stage: "schema of a traffic setting", harmless: true, apply: appending("RoutePolicy", "timeouts: {request: 45}")},
		{stage: "syntax of a traffic setting", harmless: true, apply: appending("RoutePolicy", "timeouts: {request: 45s")},
		{stage: "traffic setting", harmless: true, apply: appending("RoutePolicy", "loadBalancer: {type: Random}")},
		{stage: "allowed entry", harmless: true, apply: replacing("ipAllow: [", "ipAllow: [192.0.2.0/33, ", "ip_allow: [", "ip_allow: [{peer: 192.0.2.x}, ")},
		{stage: "target", harmless: true, holdsTargets: true, apply: replacing("{group: gateway.networking.k8s.io, kind: ", "{group: gateway.networking.k8s.io, kind: X")},
		{stage: "schema of a guard", drops: true, apply: replacing("cert_required: true", "cert_required: yes please", "action: Reject", "action: Rejct", "tlsSecret: {name: cert}", "tlsSecret: cert")},
		{stage: "front end", apply: appending("Mapping", "priority: urgent", "Module", "  retry_policy: {retry_on: never}", "HTTPRoute", "  timeouts: {request: soon}",
			"Ingress", `- {host: "not a host", http: {paths: [`+toService("/z", "Prefix", "web", "number: 80")+"]}}")},
		{stage: "front end, in the match", apply: replacing(".*", "(.*")},
		{stage: "front end, in a guard", drops: true, apply: replacing("127.0.0.2", "127.0.0.x", "auth_service: ", "auth_service: ftp://", "ca_secret: ca", "ca_secret: missing")},
		{stage: "reference", drops: true, apply: appending("Mapping", "resolver: missing", "RoutePolicy", "apiKey: {secretRef: {name: missing}}")},
		{stage: "back end", apply: appending("Mapping\n", `add_request_headers: {x: {value: "%REQ("}}`, "Module", "  lua_scripts: while true do end")},
		{stage: "Envoy", apply: appending("Mapping\n", `add_request_headers: {x: {value: "`+rejectedByEnvoy+`"}}`)},
		{stage: "Envoy, in the access log", harmless: true, apply: appending("Module", `  envoy_log_format: "`+rejectedByEnvoy+`"`)},
		{stage: "admission", drops: true, apply: labelled, policy: regoPolicy("admission", "input.object.metadata.labels.bad", "")},
		{stage: "admission, keepLastGood", apply: labelled, policy: regoPolicy("admission", "input.object.metadata.labels.bad", ", onDeny: keepLastGood")},
		{stage: "guardrail", drops: true, apply: appending("Mapping", "timeout_ms: 90000"), policy: regoPolicy("route", "input.route.timeout_ms == 90000", "")},
		{stage: "guardrail, keepLastGood", apply: appending("Mapping", "timeout_ms: 90000"), policy: regoPolicy("route", "input.route.timeout_ms == 90000", ", onDeny: keepLastGood")},
		{stage: "policy source", drops: true, apply: replacing("{rego: ", "{paramters: {}, rego: "), policy: regoPolicy("admission", "input.object.spec.bypass_auth", "")},
		{stage: "Rego syntax", drops: true, apply: replacing("deny contains", "deny contains {"), policy: regoPolicy("admission", "input.object.spec.bypass_auth", "")},
	}
)

// edit is a change of one object, as intended and with a fault.
type edit struct {
	injection
	id                         string
	previous, intended, broken manifests
}

func (s *site) edit(seed uint64) edit {
	e := edit{injection: injections[seed%uint64(len(injections))]}
	routePolicies := []string{"RoutePolicy/p0", "RoutePolicy/p1"}
	e.previous = s.generate(seed, routePolicies...).with("Policy", e.policy)
	for {
		e.id = s.pick(slices.Concat(siteObjects, routePolicies, []string{"Policy"})...)
		document, exists := e.previous[e.id]
		if e.id != "Policy" && (!exists || s.IntN(3) > 0) {
			document = s.object(e.id)
		}
		if broken := e.apply(document); broken != document {
			e.intended, e.broken = e.previous.with(e.id, document), e.previous.with(e.id, broken)
			return e
		}
	}
}

var routePath = regexp.MustCompile(`(prefix\w*|case_sensitive|path|pathType): [^\n}]*`)

// keepsPath reports whether the edit leaves the route's path alone. A previous version may keep serving under its old path.
func (e edit) keepsPath() bool {
	return slices.Equal(routePath.FindAllString(e.previous[e.id], -1), routePath.FindAllString(e.intended[e.id], -1))
}

// expectation decides which requests must pass after a fault.
type expectation struct {
	edit
	before, after *ir.Program
	// outlived, if set, is after with the closures for the targets that the intended edit itself loses.
	outlived *ir.Program
	// covers reports whether the edited object could reject or route a request.
	covers func(visit) bool
	// keepsPrevious is set while the previous version is expected to be served.
	keepsPrevious bool
	// held, if set, reports whether a request belongs to a former target that the policy does not release.
	held func(visit) bool
}

// coverage returns the requests that the edited object routes, or that the strictest object in its place would reject.
func (e edit) coverage(t *testing.T, before, after *ir.Program) func(visit) bool {
	compile := func(document string) func() *ir.Program {
		return sync.OnceValue(func() *ir.Program { return newControlPlane(t, "", nil).serve(e.intended.with(e.id, document).load(t)) })
	}
	without := compile("")
	needs := func(v visit) bool {
		other := v.reaches(without())
		return !slices.Equal(v.reaches(before), other) || !slices.Equal(v.reaches(after), other)
	}
	switch kind, name, _ := strings.Cut(e.id, "/"); kind {
	case "Module", "Policy":
		return func(visit) bool { return true }
	case "Host", "TLSContext":
		return func(v visit) bool { return name == "any" || strings.HasPrefix(v.Host, name[:1]+".test") || needs(v) }
	case "AuthService":
		return func(v visit) bool {
			return slices.ContainsFunc(v.reaches(after), func(o ir.Origin) bool { return !strings.Contains(e.intended[o.Kind+"/"+o.Name], "bypass_auth") })
		}
	case "RoutePolicy":
		strictest := compile(denyingAll(e.intended[e.id]))
		return func(v visit) bool { return v.reaches(strictest()) == nil }
	}
	return needs
}

// denyingAll replaces the setting of a generated RoutePolicy with a guard that rejects every client.
func denyingAll(policy string) string {
	lines := strings.Split(strings.TrimSpace(policy), "\n")
	lines[len(lines)-1] = "  ipDeny: [127.0.0.1, 127.0.0.2]\n"
	return strings.Join(lines, "\n")
}

// heldRequests returns the requests that the previous policy guarded and the intended one does not cover, or nil if none are held.
func (e edit) heldRequests(t *testing.T, covers func(visit) bool) func(visit) bool {
	policy := e.previous[e.id]
	hadGuard := policy != "" && !strings.Contains(policy, "retry:")
	if !e.holdsTargets || !hadGuard {
		return nil
	}
	strictest := newControlPlane(t, "", nil).serve(e.previous.with(e.id, denyingAll(policy)).load(t))
	return func(v visit) bool { return v.reaches(strictest) == nil && !covers(v) }
}

// mayStop reports whether the fault excuses the failure of a request that the previous and the intended configuration serve.
func (e expectation) mayStop(v visit) bool {
	if e.held != nil && e.held(v) {
		return true
	}
	return !e.harmless && !e.keepsPrevious && e.covers(v) || e.outlived != nil && v.reaches(e.outlived) == nil
}

// check compares what is served after the fault with the previous and the intended configuration, in both directions.
func (e expectation) check(t *testing.T, s *site, mode string, served *ir.Program, diagnostics []snapshot.Diagnostic) {
	t.Helper()
	for range 200 {
		v := s.visit()
		was, want, got := v.reaches(e.before) != nil, v.reaches(e.after) != nil, v.reaches(served) != nil
		problem := ""
		switch {
		case got && !was && !want:
			problem = "opened"
		case got && !want && e.keepsPath() && !strings.Contains(e.stage, "guard"):
			problem = "not revoked"
		case was && want && !got && !e.mayStop(v):
			problem = "needless outage"
		default:
			continue
		}
		t.Errorf("%s, %s: %s: %s on port %d from %s, headers %v, token %v, certificate %v, through %v\nprevious:\n%s\nbroken:\n%s\n%v", e.stage, mode, problem,
			v.Request, v.Port, v.Client, v.Headers, v.token, v.certificate, v.reaches(served), e.previous[e.id], e.broken[e.id],
			slices.DeleteFunc(slices.Clone(diagnostics), func(d snapshot.Diagnostic) bool { return d.Object.Kind+"/"+d.Object.Name != e.id }))
		return
	}
}

// TestErrorsNeitherOpenNorStopRequests injects one fault into a random edit. No request that both the previous and the intended configuration
// reject may reach a backend, and no request that both serve may fail unless the broken part could be meant to reject it. That
// holds in the running process, after a restart, and in a new pod. It also holds for the loss of a RoutePolicy's target.
func TestErrorsNeitherOpenNorStopRequests(t *testing.T) {
	s := newSite(t)
	edits := cmp.Or(*seeds, testenv.Effort(2, 5, 16))
	for seed := range uint64(edits / 2 * len(losses)) {
		t.Run(fmt.Sprint("lost target ", seed), func(t *testing.T) { s.checkLoss(t, seed) })
	}
	for seed := range uint64(edits * len(injections)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			e, state := s.edit(seed), t.TempDir()
			running := newControlPlane(t, state, nil)
			previous, intended := running.serve(e.previous.load(t)), newControlPlane(t, "", nil).serve(e.intended.load(t))
			want := expectation{edit: e, before: previous, after: intended, covers: e.coverage(t, previous, intended)}
			want.held = e.heldRequests(t, want.covers)
			if want.outlived = intended; e.previous["RoutePolicy/p0"]+e.previous["RoutePolicy/p1"] != "" {
				direct := newControlPlane(t, "", nil)
				direct.serve(e.previous.load(t))
				want.outlived = direct.serve(e.intended.load(t))
			}
			try := func(mode string, c *controlPlane) {
				served := c.serve(e.broken.load(t))
				switch mode {
				case "running": // A previous version cannot be more open than an identical one.
					tooOpen := (c.reports("CH-PROOF-015") || c.reports("CH-PROOF-016")) && e.previous[e.id] != e.intended[e.id]
					want.keepsPrevious = !e.drops && e.previous[e.id] != "" && !tooOpen
				case "new pod":
					want.keepsPrevious = false
					want.held = nil // It does not know the former targets.
				}
				want.check(t, s, mode, served, c.result.Diagnostics)
			}
			if seed%2 == 0 { // the edit happens while the process is down
				running.save()
			}
			if try("running", running); seed%2 == 1 {
				running.save()
			}
			try("restart", newControlPlane(t, state, nil))
			try("new pod", newControlPlane(t, "", nil))
			fixed := running.serve(e.intended.load(t))
			for range 100 {
				if v := s.visit(); !slices.Equal(v.reaches(fixed), v.reaches(want.outlived)) {
					t.Fatalf("%s: after the fix, %s reaches %v, want %v", e.stage, v.Request, v.reaches(fixed), v.reaches(want.outlived))
				}
			}
		})
	}
}

func deleting(string) string { return "" }

// losses are the edits of an object that take a target from a policy, while every object stays valid.
var losses = []struct {
	target, id string
	apply      func(document string) string
}{
	{"Mapping/m0", "Mapping/m0", deleting},
	{"Mapping/m0", "Mapping/m0", replacing("name: m0", "name: renamed")},
	{"Ingress/i0", "Ingress/i0", replacing("name: i0", "name: renamed")},
	{"Ingress/i0", "Ingress/i0", replacing("ingressClassName: ours", "ingressClassName: uors")},
	{"HTTPRoute/r0", "HTTPRoute/r0", deleting},
	{"HTTPRoute/r0", "HTTPRoute/r0", replacing("{name: edge}", "{name: egde}")},
	{"HTTPRoute/r0", "HTTPRoute/r0", replacing("{name: edge}", "{name: edge, sectionName: htp}")},
	{"Host/a", "Host/a", deleting},
	{"Host/any", "Host/any", replacing("name: any\n", "name: renamed\n")},
	{"Gateway/edge/http", "Gateway/edge", replacing("name: http", "name: renamed")},
}

// checkLoss takes the target from a policy in a random configuration. No request that the policy rejected may reach a backend, and
// no other request may fail that the configurations before and after the loss both serve.
func (s *site) checkLoss(t *testing.T, seed uint64) {
	loss, state := losses[seed%uint64(len(losses))], t.TempDir()
	compile := func(m manifests) *ir.Program { return newControlPlane(t, "", nil).serve(m.load(t)) }
	unguarded := s.generate(seed).with(loss.id, s.object(loss.id))
	previous := unguarded.with("RoutePolicy/p", policyOn("p", loss.target, "ipAllow: [127.0.0.2]"))
	lost := previous.with(loss.id, loss.apply(previous[loss.id]))
	running := newControlPlane(t, state, nil)
	before, open, after := running.serve(previous.load(t)), compile(unguarded), compile(lost)
	try := func(mode string, c *controlPlane) {
		served := c.serve(lost.load(t))
		for range 200 {
			v := s.visit()
			outsider, insider := v, v
			outsider.Client, insider.Client = "127.0.0.1", "127.0.0.2"
			guarded := func() bool { return outsider.reaches(before) == nil && v.reaches(open) != nil }
			problem := ""
			switch was, got := v.reaches(before) != nil, v.reaches(served) != nil; {
			case got && !was && insider.reaches(before) != nil && guarded():
				problem = "opened"
			case was && !got && v.reaches(after) != nil && !guarded():
				problem = "needless outage"
			default:
				continue
			}
			t.Fatalf("%s: %s: %s on port %d from %s, headers %v, through %v, before through %v\nprevious:\n%s\nnow:\n%s", mode, problem,
				v.Request, v.Port, v.Client, v.Headers, v.reaches(after), v.reaches(open), previous[loss.id], lost[loss.id])
		}
	}
	whileDown := seed/uint64(len(losses))%2 == 0
	if whileDown {
		running.save()
	}
	if try("running", running); !whileDown {
		running.save()
	}
	try("restart", newControlPlane(t, state, nil))
	try("new pod", running.newPod())
	if running.serve(previous.load(t)); running.reports(lostTargetCode) {
		t.Errorf("after the target returned: %v", running.result.Diagnostics)
	}
}

// generatorModule returns a Wasm module that turns the Page named home into one object of an Emissary kind.
func generatorModule(kind, spec string) wasmtest.Guest {
	g := wasmtest.Guest{Manifest: wasmtest.Manifest(), Answer: fmt.Sprintf(`{"operations":[{"op":"add","kind":"%[1]s.getambassador.io","namespace":"app","name":"made","reason":"test",`+
		`"origin":{"kind":"Page.example.com","namespace":"app","name":"home"},`+
		`"value":{"apiVersion":"getambassador.io/v3alpha1","kind":%[1]q,"metadata":{"name":"made","namespace":"app"},"spec":%[2]s}}]}`, kind, spec)}
	g.Translate = wasmtest.Packed(wasmtest.AnswerAt, uint32(len(g.Answer)))
	g.Manifest.Phases, g.Manifest.Reads, g.Manifest.Writes = []abi.Phase{abi.Lower}, []string{"Page.example.com"}, []abi.Scope{{Kind: kind + ".getambassador.io"}}
	return g
}

const homePage = "{apiVersion: example.com/v1, kind: Page, metadata: {name: home, namespace: app}, spec: {}}\n"

// TestNoModuleErrorWidensAccess is the same property for a guard that a Wasm module generates.
func TestNoModuleErrorWidensAccess(t *testing.T) {
	const auth, admin = `{"auth_service":"127.0.0.1:9001"`, `{"hostname":"*","prefix":"/a","precedence":9,"service":"127.0.0.1:9000"`
	trapping := generatorModule("AuthService", auth+"}")
	trapping.Translate = wasmtest.Trap
	s := newSite(t)
	for name, c := range map[string]struct {
		kind, spec string
		broken     []byte
	}{
		"not a module":      {"AuthService", auth, []byte("text")},
		"trap":              {"AuthService", auth, trapping.Bytes()},
		"unreadable guard":  {"AuthService", auth, generatorModule("AuthService", auth+`,"timeout_ms":"3s"}`).Bytes()},
		"unreadable route":  {"Mapping", admin, generatorModule("Mapping", admin+`,"timeout_ms":"3s"}`).Bytes()},
		"invalid route":     {"Mapping", admin, generatorModule("Mapping", admin+`,"priority":"urgent"}`).Bytes()},
		"rejected by Envoy": {"Mapping", admin, generatorModule("Mapping", admin+`,"add_request_headers":{"x":{"value":"`+rejectedByEnvoy+`"}}}`).Bytes()},
	} {
		for seed := range uint64(3) {
			t.Run(fmt.Sprint(name, seed), func(t *testing.T) {
				input := s.generate(seed).with("Page", homePage).with("AuthService/auth", s.object("AuthService/auth")).with(c.kind+"/auth", "")
				dir, state := t.TempDir(), t.TempDir()
				run := func(state string, module []byte) *ir.Program {
					if err := os.WriteFile(filepath.Join(dir, "m.wasm"), module, 0o600); err != nil {
						t.Fatal(err)
					}
					m, err := modules.New(modules.Options{Folder: dir, CacheDir: filepath.Join(state, "modules"), Namespaces: []string{"app"}, Durable: true})
					if err != nil {
						t.Fatal(err)
					}
					defer m.Close()
					snap := input.load(t)
					if m.Take(snap); m.Settle(t.Context()) != nil {
						t.Fatal("the module did not settle")
					}
					return newControlPlane(t, state, m).serve(snap)
				}
				good := run(state, generatorModule(c.kind, c.spec+"}").Bytes())
				e := expectation{edit: edit{injection: injection{stage: name}}, before: good, after: good, covers: func(visit) bool { return true }}
				e.check(t, s, "restart", run(state, c.broken), nil)
				e.check(t, s, "new pod", run(t.TempDir(), c.broken), nil)
			})
		}
	}
}

// TestNoErrorWidensAccessOnEnvoy sends one edit for each injection through `serve`, and requests through its Envoy. Each is applied
// once on top of the previous configuration and once with no previous versions.
func TestNoErrorWidensAccessOnEnvoy(t *testing.T) {
	testenv.Integration(t)
	auth := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") == "" {
			w.WriteHeader(http.StatusUnauthorized)
		}
	}))
	defer auth.Close()
	s, ports := newSite(t), porttest.Free(t, 3)
	s.clear, s.secure, s.gateway, s.backend, s.auth = ports[0], ports[1], ports[2], newBackend(t, "web", nil).port, auth.Listener.Addr().(*net.TCPAddr).Port
	certificate, err := tls.X509KeyPair(s.ca.issue("client"))
	if err != nil {
		t.Fatal(err)
	}
	g := start(t, map[string]string{"all.yaml": s.generate(0).String()}, "--namespace", "app", "--drain-time", "1s")
	admitted, rejected := 0, 0
	for seed := range uint64(len(injections)) {
		// Choose an edit for which dropping the object would open something.
		var e edit
		var forbidden []visit
		var previous *ir.Program
		for n := seed; len(forbidden) == 0; n += uint64(len(injections)) {
			e = s.edit(n)
			compile := func(m manifests) *ir.Program { return newControlPlane(t, "", nil).serve(m.load(t)) }
			intended, without := compile(e.intended), compile(e.previous.with(e.id, ""))
			previous = compile(e.previous)
			for range 300 {
				if v := s.visit(); len(forbidden) < 8 && v.reaches(without) != nil && v.reaches(previous) == nil && v.reaches(intended) == nil {
					forbidden = append(forbidden, v)
				}
			}
		}
		if e.id == "Module/ambassador" { // without its resolver, Envoy would look up the Ingresses' Service in DNS
			e.broken = e.broken.with("Ingress/i0", "").with("Ingress/i1", "")
		}
		closed := func() bool {
			return !slices.ContainsFunc(forbidden, func(v visit) bool { return v.passes(certificate) })
		}
		for _, before := range []manifests{e.previous, {}} {
			g.apply(manifests{})
			g.apply(before)
			for range 100 {
				if v := s.visit(); len(before) > 0 && v.token && v.reaches(previous) != nil {
					testenv.Eventually(t, "the previous configuration serves "+v.String(), func() bool { return v.passes(certificate) })
					admitted++
					break
				}
			}
			g.apply(e.broken)
			// Envoy acknowledges a listener before its workers use it.
			testenv.Eventually(t, fmt.Sprintf("%s: %v are rejected with\n%s", e.stage, forbidden, e.broken[e.id]), closed)
			rejected += len(forbidden)
		}
	}
	if admitted < len(injections)/2 || rejected < 2*len(injections) {
		t.Errorf("only %d admitted and %d rejected requests were checked", admitted, rejected)
	}
}

// apply replaces the configuration and waits until Envoy runs it, which a new listener with a route of its own shows.
func (g *gateway) apply(m manifests) {
	port := porttest.Free(g.t, 1)[0]
	g.write("all.yaml", join(m.String(), fmt.Sprintf(`{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: marker}, spec: {controllerName: chancery.dev/gateway-controller}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: marker-%[1]d, namespace: app}, spec: {gatewayClassName: marker, listeners: [{name: http, port: %[1]d, protocol: HTTP}]}}
`, port)))
	testenv.Eventually(g.t, "the configuration is evaluated", func() bool {
		if strings.Contains(g.log.String(), fmt.Sprint("in Gateway/app/marker-", port)) {
			return true // a broken policy or Module resource affects the marker too
		}
		_, err := sendRequest(g.t, "GET", fmt.Sprintf("http://127.0.0.1:%d/", port), "marker", nil)
		return err == nil
	})
}

// passes reports whether the request reaches the backend through Envoy.
func (v visit) passes(certificate tls.Certificate) bool {
	config := &tls.Config{ServerName: v.SNI, InsecureSkipVerify: true}
	if v.certificate {
		config.Certificates = []tls.Certificate{certificate}
	}
	dialer := &net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(v.Client)}}
	transport := &http.Transport{TLSClientConfig: config, DialContext: dialer.DialContext, DisableKeepAlives: true, TLSHandshakeTimeout: 5 * time.Second, ResponseHeaderTimeout: 5 * time.Second}
	r, _ := http.NewRequest(v.Method, fmt.Sprintf("%s://127.0.0.1:%d%s", v.Scheme, v.Port, v.Path), nil)
	if r.Host = v.Host; v.token {
		r.Header.Set("Authorization", "token")
	}
	for _, h := range v.Headers {
		r.Header.Set(h.Name, h.Value)
	}
	response, err := transport.RoundTrip(r)
	if err != nil {
		return false
	}
	response.Body.Close()
	return response.StatusCode == http.StatusOK
}
