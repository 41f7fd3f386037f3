package endtoend

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
	"github.com/chancery-gateway/chancery/wasm/abi"
	"github.com/chancery-gateway/chancery/wasm/wasmtest"
)

var confirmationHint = regexp.MustCompile(`chancery.dev/confirm-withdrawal=(change-\w+)`)

// brakeSite is a gateway with --max-withdrawn-percent 20 and the routes /0/ to /29/.
type brakeSite struct {
	*gateway
	port, backend int
	args          []string
}

func numberedMapping(i, backend, timeout int) string {
	return object("Mapping", fmt.Sprint("m", i), fmt.Sprintf(`hostname: "*", prefix: /%d/, service: "127.0.0.1:%d", timeout_ms: %d`, i, backend, timeout))
}

// routes returns a Listener, a Host and the Mappings from first to 29. Those below slow have a long timeout.
func (s *brakeSite) routes(first, slow int) string {
	documents := strings.Split(plainSite(s.port, s.backend), "---\n")[:2]
	for i := first; i < 30; i++ {
		documents = append(documents, numberedMapping(i, s.backend, map[bool]int{true: 60000, false: 20000}[i < slow]))
	}
	return join(documents...)
}

func newBrakeSite(t *testing.T) *brakeSite {
	return &brakeSite{port: porttest.Free(t, 1)[0], backend: newBackend(t, "b", nil).port}
}

func (s *brakeSite) start(t *testing.T, routes string, args ...string) {
	s.args = append(args, "--max-withdrawn-percent", "20", "--shutdown-grace", "0s")
	s.gateway = start(t, map[string]string{"routes.yaml": routes}, s.args...)
}

// restart starts a new process with the same manifests and state directory.
func (s *brakeSite) restart() {
	s.process.Stop()
	s.run(s.args...)
	testenv.Eventually(s.t, "the first compile", func() bool { return strings.Contains(s.page("/metrics?envoy=false"), "chancery_config_stale 0") })
}

func (s *brakeSite) page(path string) string {
	r, err := http.Get(fmt.Sprintf("http://127.0.0.1:%d%s", s.health, path))
	if err != nil {
		return ""
	}
	defer r.Body.Close()
	body, _ := io.ReadAll(r.Body)
	return string(body)
}

func (s *brakeSite) served() (n int) {
	for i := range 30 {
		if plainStatus(s.port, fmt.Sprintf("/%d/", i)) == http.StatusOK {
			n++
		}
	}
	return n
}

// awaitHeld waits for the diagnostic and the metric, checks that every route is served, and returns the ID of the change.
func (s *brakeSite) awaitHeld(source string, stopped int) (id string) {
	s.t.Helper()
	testenv.Eventually(s.t, "the held revision", func() bool {
		diagnostics := s.page("/ambassador/v0/diag/?json=true&filter=diagnostics")
		if match := confirmationHint.FindStringSubmatch(diagnostics); match != nil {
			id = match[1]
		}
		return strings.Contains(diagnostics, fmt.Sprintf("would stop %d of 30 served routes", stopped)) && s.holds(source, 1)
	})
	if n := s.served(); n != 30 {
		s.t.Fatalf("%d routes are served while the revision is held", n)
	}
	t, port := s.t.(*testing.T), fmt.Sprint(s.health)
	if text := expectCommand(t, 0, "\nCH-RUN-030: the new", "status", "--health-port", port); !strings.Contains(text, id) {
		t.Errorf("the status lacks %s:\n%s", id, text)
	}
	expectCommand(t, 0, `"confirmation": "`+id, "status", "--health-port", port, "--format", "json")
	if !strings.Contains(s.page("/ambassador/v0/diag/"), id) {
		t.Errorf("the diagnostics page lacks %s", id)
	}
	return id
}

func (s *brakeSite) holds(source string, n int) bool {
	return strings.Contains(s.page("/metrics?envoy=false"), fmt.Sprintf("chancery_held_revisions{source=%q} %d", source, n))
}

func (s *brakeSite) awaitAccepted(source string, served int) {
	s.t.Helper()
	testenv.Eventually(s.t, fmt.Sprint(served, " served routes"), func() bool { return s.holds(source, 0) && s.served() == served })
}

func (s *brakeSite) confirm(id string) {
	s.write("confirm.yaml", "{apiVersion: v1, kind: Namespace, metadata: {name: default, annotations: {chancery.dev/confirm-withdrawal: "+id+"}}}")
}

func timeoutRule(limit int, more string) []byte {
	return []byte(regoPolicy("route", fmt.Sprint("input.route.timeout_ms > ", limit), more))
}

func TestBrakeHoldsAPolicyRevision(t *testing.T) {
	t.Parallel()
	s, rules := newBrakeSite(t), tempFile(t, "rules.yaml", string(timeoutRule(90000, "")))
	s.start(t, s.routes(0, 9), "--policies", rules)

	put(t, rules, timeoutRule(30000, ""))
	id := s.awaitHeld("policies", 9)
	expectCommand(t, 0, "rejected", "status", "--health-port", fmt.Sprint(s.health))
	s.restart()
	if again := s.awaitHeld("policies", 9); again != id {
		t.Fatalf("the change is %s after a restart, and was %s", again, id)
	}

	// The revision is accepted once enough routes comply.
	s.write("routes.yaml", s.routes(0, 6))
	s.awaitAccepted("policies", 24)

	// Routes that keepLastGood serves are counted when a later revision removes them.
	s.write("routes.yaml", s.routes(0, 0))
	s.awaitAccepted("policies", 30)
	put(t, rules, timeoutRule(10000, ", onDeny: keepLastGood"))
	testenv.Eventually(t, "the denials", func() bool {
		return strings.Contains(s.page("/ambassador/v0/diag/?json=true&filter=diagnostics"), `"m29"`)
	})
	s.confirm(id)
	put(t, rules, timeoutRule(10000, ""))
	s.confirm(s.awaitHeld("policies", 30))
	s.awaitAccepted("policies", 0)
}

func TestBrakeStartsAFirstInstallationAndIgnoresRouteEdits(t *testing.T) {
	t.Parallel()
	s := newBrakeSite(t)
	s.start(t, s.routes(0, 9), "--policies", tempFile(t, "rules.yaml", string(timeoutRule(30000, ""))))
	s.awaitAccepted("policies", 21)
	s.write("routes.yaml", s.routes(25, 28))
	s.awaitAccepted("policies", 2)
}

const pageObject = "{apiVersion: example.com/v1, kind: Page, metadata: {name: page, namespace: app}, spec: {}}\n"

// pagesModule translates the Page to the first n numbered Mappings. Their names differ between versions.
func pagesModule(t *testing.T, version string, n, backend int) []byte {
	var reply wasmtest.Reply
	for i := range n {
		name := fmt.Sprint("v", version, "-", i)
		value, err := yaml.YAMLToJSON([]byte(strings.Replace(numberedMapping(i, backend, 20000), fmt.Sprint("name: m", i), "name: "+name, 1)))
		if err != nil {
			t.Fatal(err)
		}
		reply.Operations = append(reply.Operations, abi.Operation{Op: "add", Kind: "Mapping.getambassador.io", Namespace: "app", Name: name, Value: value,
			Reason: "test", Origin: &abi.Origin{Kind: "Page.example.com", Namespace: "app", Name: "page"}})
	}
	return wasmtest.Replying(abi.Manifest{ABI: "1.0", Name: "pages", Version: version, Phases: []abi.Phase{abi.Lower},
		Reads: []string{"Page.example.com"}, Writes: []abi.Scope{{Kind: "Mapping.getambassador.io"}}}, reply).Bytes()
}

func TestBrakeHoldsAModuleRevision(t *testing.T) {
	testenv.Integration(t)
	s := newBrakeSite(t)
	module := tempFile(t, "pages.wasm", string(pagesModule(t, "1.0.0", 10, s.backend)))
	s.start(t, join(s.routes(10, 0), pageObject), "--modules", filepath.Dir(module))

	put(t, module, pagesModule(t, "2.0.0", 1, s.backend))
	s.awaitHeld("modules", 9)
	s.restart()
	s.confirm(s.awaitHeld("modules", 9))
	s.awaitAccepted("modules", 21)
}

// The first version of an optional module of phase xds replaces every route with an error.
func TestBrakeHoldsAModuleThatIsAddedLater(t *testing.T) {
	testenv.Integration(t)
	s, dir := newBrakeSite(t), t.TempDir()
	s.start(t, s.routes(0, 0), "--modules", dir)
	const kind = "xds/envoy.config.route.v3.RouteConfiguration"
	closeAll := abi.Operation{Op: "patch", Kind: kind, Name: "app/l/clear", Reason: "test", Patch: []abi.Step{{Op: "replace", Path: "/virtualHosts/0/routes",
		Value: json.RawMessage(`[{"match": {"prefix": "/"}, "directResponse": {"status": 503}}]`)}}}
	put(t, filepath.Join(dir, "close.json"), []byte(`{"failurePolicy": "skip"}`))
	put(t, filepath.Join(dir, "close.wasm"), wasmtest.Replying(abi.Manifest{ABI: "1.0", Name: "close", Version: "1.0.0", Phases: []abi.Phase{abi.XDS},
		Reads: []string{kind}, Writes: []abi.Scope{{Kind: kind}}}, wasmtest.Reply{Markers: []string{"/29/"}, Operations: []abi.Operation{closeAll}}).Bytes())
	s.awaitHeld("modules", 30)
	s.restart()
	s.confirm(s.awaitHeld("modules", 30))
	s.awaitAccepted("modules", 0)
}

func TestBrakeInTheWebhook(t *testing.T) {
	s := &brakeSite{port: 8080, backend: 80}
	translator := func(version string, n int) string {
		return fmt.Sprintf(`{apiVersion: chancery.dev/v1alpha1, kind: Translator, metadata: {name: pages, namespace: default}, spec: {source: {file: %q}, `+
			`grant: {phases: [lower], reads: ["*"], writes: [{kind: "*"}], namespaces: ["*"]}}}`+"\n", tempFile(t, "pages.wasm", string(pagesModule(t, version, n, s.backend))))
	}
	cluster := tempFile(t, "cluster.yaml", join(s.routes(10, 19), pageObject, translator("1.0.0", 10)))
	for _, c := range []struct {
		document string
		stopped  int
	}{
		{strings.Replace(string(timeoutRule(30000, "")), "name: rule", "name: rule, namespace: default", 1), 9},
		{"{apiVersion: chancery.dev/v1alpha1, kind: Tenant, metadata: {name: app}, spec: {owner: a@example.com, namespaces: [app]}}", 30},
	} {
		review := func(code int, text, percent, id string) string {
			t.Helper()
			o, err := yaml.YAMLToJSON([]byte(strings.Replace(c.document, "metadata: {", "metadata: {annotations: {chancery.dev/confirm-withdrawal: "+id+"}, ", 1)))
			if err != nil {
				t.Fatal(err)
			}
			file := tempFile(t, "review.json", `{"kind": "AdmissionReview", "request": {"uid": "u", "operation": "CREATE", "object": `+string(o)+`}}`)
			return expectCommand(t, code, text, "check", "--admission-review", file, cluster, "--max-withdrawn-percent", percent)
		}
		const allowed = `"allowed": true`
		rejection := review(1, fmt.Sprintf("would stop %d of 30 served routes", c.stopped), "20", "change-0")
		review(0, allowed, "20", confirmationHint.FindStringSubmatch(rejection)[1])
		review(0, allowed, fmt.Sprint(100*c.stopped/30), "change-0")
		review(0, allowed, "off", "change-0")
	}
}

// reviewWithBrake returns the response to a request under a limit of 20%. object and old are YAML, or "".
func reviewWithBrake(t *testing.T, cluster, operation, object, old string, wantCode int, want string) string {
	t.Helper()
	asJSON := func(text string) []byte {
		converted, err := yaml.YAMLToJSON([]byte(text))
		if err != nil {
			t.Fatal(err)
		}
		return converted
	}
	const request = `{"kind": "AdmissionReview", "request": {"uid": "u", "operation": %q, "object": %s, "oldObject": %s}}`
	file := tempFile(t, "review.json", fmt.Sprintf(request, operation, asJSON(object), asJSON(old)))
	return expectCommand(t, wantCode, want, "check", "--admission-review", file, tempFile(t, "cluster.yaml", cluster), "--max-withdrawn-percent", "20")
}

func TestBrakeAdmitsRoutePoliciesThatAddAGuard(t *testing.T) {
	t.Parallel()
	routes := (&brakeSite{port: 8080, backend: 80}).routes(10, 19)
	policy := func(target, settings string) string {
		return "{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: p, namespace: app}, spec: {" +
			"targetRefs: [{group: getambassador.io, kind: Host, name: " + target + "}], " + settings + "}}\n"
	}
	const login = "basicAuth: {secretRef: {name: absent}}"
	const allowed = `"allowed": true`
	reviewWithBrake(t, routes, "CREATE", policy("h", login), "", 0, allowed)
	for _, stored := range []string{policy("h", "ipDeny: [192.0.2.0/24]"), policy("other", login)} {
		reviewWithBrake(t, join(routes, stored), "UPDATE", policy("h", login), stored, 0, allowed)
	}
	restricted := policy("h", "restrictedPaths: {prefixes: [/absent]}")
	reviewWithBrake(t, join(routes, restricted), "UPDATE", policy("h", "restrictedPaths: {prefixes: [/absent, /20, /21, /22, /23, /24, /25]}"), restricted, 0, allowed)

	// This rejection leaves the working login in place.
	secret := "{apiVersion: v1, kind: Secret, metadata: {name: users, namespace: app}, stringData: {.htpasswd: 'a:{SHA}W6ph5Mm5Pz8GgiULbPgzG37mj9g='}}\n"
	stored := policy("h", "basicAuth: {secretRef: {name: users}}")
	reviewWithBrake(t, join(routes, secret, stored), "UPDATE", policy("h", login), stored, 1, "CH-RUN-030")
	reviewWithBrake(t, join(routes, secret, stored), "UPDATE", policy("h", login), stored, 1, "apply Secret/app/absent first")
}

func TestBrakeCoversTheDeletionOfAPolicy(t *testing.T) {
	t.Parallel()
	policy := func(metadata, rule, options string) string {
		return fmt.Sprintf("{apiVersion: chancery.dev/v1alpha1, kind: Policy, metadata: {namespace: default, %s}, spec: {rego: %q, match: {kinds: [Mapping]}, %s}}\n",
			metadata, "package chancery.admission."+rule, options)
	}
	defaultOwner := func(confirmed string) string {
		return policy("name: default, annotations: {chancery.dev/confirm-withdrawal: "+confirmed+"}",
			"fill\n"+`mutate contains {"op": "default", "path": "metadata.labels.owner", "value": "a"}`, "writes: [metadata.labels]")
	}
	needsOwner := policy("name: owner", "owner\n"+`deny contains "no owner" if not input.object.metadata.labels.owner`, "")
	cluster := join((&brakeSite{port: 8080, backend: 80}).routes(10, 19), defaultOwner("none"), needsOwner)

	rejection := reviewWithBrake(t, cluster, "DELETE", "", defaultOwner("none"), 1, "the deletion would stop")
	for _, want := range []string{"(Mapping/app/", "more)", "onDeny: report", "kubectl annotate --overwrite namespace default"} {
		if !strings.Contains(rejection, want) {
			t.Errorf("the rejection lacks %q: %s", want, rejection)
		}
	}
	const allowed = `"allowed": true`
	reviewWithBrake(t, cluster, "DELETE", "", defaultOwner(confirmationHint.FindStringSubmatch(rejection)[1]), 0, allowed)
	reviewWithBrake(t, cluster, "DELETE", "", needsOwner, 0, allowed)
}
