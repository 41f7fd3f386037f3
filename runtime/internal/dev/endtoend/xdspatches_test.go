package endtoend

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
	"github.com/chancery-gateway/chancery/wasm/abi"
	"github.com/chancery-gateway/chancery/wasm/wasmtest"
)

const (
	xdsListener = "xds/envoy.config.listener.v3.Listener"
	xdsRoutes   = "xds/envoy.config.route.v3.RouteConfiguration"
	xdsCluster  = "xds/envoy.config.cluster.v3.Cluster"
	xdsManager  = "/filterChains/0/filters/0/typedConfig"
)

// xdsPatch is one step of a JSON Patch for one Envoy resource.
type xdsPatch struct {
	kind, name  string
	op          abi.Op
	path, value string
}

func (p xdsPatch) module(version string) []byte {
	manifest := wasmtest.Manifest()
	manifest.Version = version
	manifest.Phases = []abi.Phase{abi.XDS}
	manifest.Reads = []string{p.kind}
	manifest.Writes = []abi.Scope{{Kind: p.kind}}
	manifest.Settings = json.RawMessage(`{"type": "object"}`)
	step := abi.Step{Op: p.op, Path: p.path, Value: json.RawMessage(p.value)}
	operation := abi.Operation{Op: abi.Patch, Kind: p.kind, Name: p.name, Reason: "a test", Patch: []abi.Step{step}}
	guest := wasmtest.Replying(manifest, wasmtest.Reply{Markers: []string{`"name":"` + p.name + `"`}, Operations: []abi.Operation{operation}})
	guest.Pages = 8
	return guest.Bytes()
}

var (
	// Envoy's listener has no http2ProtocolOptions here, so this creates the parent of a harmless field.
	windowPatch = xdsPatch{xdsListener, "app/l", abi.Add, xdsManager + "/http2ProtocolOptions", `{"initialStreamWindowSize": 131072}`}
	replyPatch  = xdsPatch{xdsListener, "app/l", abi.Add, xdsManager + "/localReplyConfig", `{"bodyFormat": {"textFormatSource": {"inlineString": "sorry"}}}`}
)

// patchedSite is a git repository with a public route, and a route /admin/ that needs the API key "first".
type patchedSite struct {
	t             *testing.T
	dir           string
	port          int
	public, admin *backend
	manifests     string
}

func newPatchedSite(t *testing.T) *patchedSite {
	s := &patchedSite{t: t, dir: t.TempDir(), port: porttest.Free(t, 1)[0], public: newBackend(t, "public", nil), admin: newBackend(t, "admin", nil)}
	s.manifests = join(plainSite(s.port, s.public.port),
		object("Mapping", "admin", fmt.Sprintf(`hostname: "*", prefix: /admin/, service: "127.0.0.1:%d"`, s.admin.port)),
		`{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: admin, namespace: app},
		  spec: {targetRefs: [{group: getambassador.io, kind: Mapping, name: admin}], apiKey: {secretRef: {name: keys}}}}`+"\n",
		`{apiVersion: v1, kind: Secret, metadata: {name: keys, namespace: app}, stringData: {api-keys: "ann:first"}}`+"\n")
	s.write("in/site.yaml", s.manifests)
	s.write("modules/.gitkeep", "")
	return s
}

func (s *patchedSite) write(name, content string) {
	path := filepath.Join(s.dir, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		s.t.Fatal(err)
	}
	put(s.t, path, []byte(content))
}

func (s *patchedSite) serve() *gateway {
	return start(s.t, map[string]string{"site.yaml": s.manifests}, "--modules", filepath.Join(s.dir, "modules"))
}

// expect runs a command with the site's Wasm modules, and returns its output.
func (s *patchedSite) expect(line string, exit int, text string) string {
	s.t.Helper()
	result, out, errs := runIn(s.t, s.dir, nil, strings.Fields(line+" --modules modules")...)
	if result.ExitCode() != exit || !strings.Contains(out+errs, text) {
		s.t.Errorf("%s: exit code %d, want %d and %q:\n%s%s", line, result.ExitCode(), exit, text, out, errs)
	}
	return out
}

func (s *patchedSite) clusterOf(b *backend) string {
	out := expectCommand(s.t, 0, "", "compile", filepath.Join(s.dir, "in"))
	found := regexp.MustCompile(fmt.Sprintf(`"name": "([^"]+)",\s+"altStatName": "127_0_0_1_%d"`, b.port)).FindStringSubmatch(out)
	if found == nil {
		s.t.Fatalf("the backend %s has no cluster:\n%s", b.name, out)
	}
	return found[1]
}

// reachesAdmin reports whether a client without a key gets a response from the guarded backend.
func (s *patchedSite) reachesAdmin() bool {
	before := s.admin.hits.Load()
	statuses := []int{plainStatus(s.port, "/"), plainStatus(s.port, "/admin/")}
	return statuses[0] == http.StatusOK && s.admin.hits.Load() > before
}

const uncomparedPatch = "translator m may edit Envoy resources differently"

func TestReviewFailsForUnlistedFieldsThatOpenARoute(t *testing.T) {
	t.Parallel()
	const (
		extensions = "type.googleapis.com/envoy.extensions."
		addKey     = `[{"append": {"header": {"key": "x-api-key", "value": "first"}}}]`
	)
	for name, patch := range map[string]func(*patchedSite) xdsPatch{
		"an early header": func(*patchedSite) xdsPatch {
			return xdsPatch{xdsListener, "app/l", abi.Add, xdsManager + "/earlyHeaderMutationExtensions",
				`[{"name": "key", "typedConfig": {"@type": "` + extensions + `http.early_header_mutation.header_mutation.v3.HeaderMutation", "mutations": ` + addKey + `}}]`}
		},
		"an HTTP filter": func(*patchedSite) xdsPatch {
			return xdsPatch{xdsListener, "app/l", abi.Add, xdsManager + "/httpFilters/0",
				`{"name": "key", "typedConfig": {"@type": "` + extensions + `filters.http.header_mutation.v3.HeaderMutation", "mutations": {"requestMutations": ` + addKey + `}}}`}
		},
		"a route in front": func(s *patchedSite) xdsPatch {
			return xdsPatch{xdsRoutes, "app/l/clear", abi.Add, "/virtualHosts/0/routes/0",
				`{"name": "first", "match": {"prefix": "/admin/"}, "route": {"cluster": "` + s.clusterOf(s.admin) + `"}}`}
		},
		"the cluster of the public route": func(s *patchedSite) xdsPatch {
			// It follows the two probes, /admin/ and the route for ambiguous paths.
			return xdsPatch{xdsRoutes, "app/l/clear", abi.Replace, "/virtualHosts/0/routes/4/route/cluster", `"` + s.clusterOf(s.admin) + `"`}
		},
		"the address of the public backend": func(s *patchedSite) xdsPatch {
			return xdsPatch{xdsCluster, s.clusterOf(s.public), abi.Replace,
				"/loadAssignment/endpoints/0/lbEndpoints/0/endpoint/address/socketAddress/portValue", fmt.Sprint(s.admin.port)}
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newPatchedSite(t)
			commitAll(t, s.dir)
			p := patch(s)
			s.write("modules/m.wasm", string(p.module("1.0.0")))
			s.serve()
			testenv.Eventually(t, "a request without a key at the guarded backend", s.reachesAdmin)
			s.expect("review in --base HEAD", 1, "translator m ")
		})
	}
}

func TestHarmlessPatchChangesNoCheck(t *testing.T) {
	t.Parallel()
	s := newPatchedSite(t)
	s.write("tests/a.yaml", fmt.Sprintf("tests:\n- {name: key, request: {url: 'http://a.test:%d/admin/'}, expect: {status: 401}}\n", s.port))
	commitAll(t, s.dir)
	routes := s.expect("routes in", 0, "apiKey")
	s.write("modules/m.wasm", string(windowPatch.module("1.0.0")))
	s.expect("review in --base HEAD", 0, "Passed")
	s.expect("test in --tests tests/a.yaml", 0, "1 of 1 test passed")
	if got := s.expect("routes in", 0, ""); got != routes {
		t.Errorf("got the routes\n%s\nwant\n%s", got, routes)
	}

	s.write("modules/m.wasm", string(replyPatch.module("1.0.0")))
	s.expect("review in --base HEAD", 1, uncomparedPatch)
	s.expect("test in --tests tests/a.yaml", 2, "localReplyConfig")
	s.expect("routes in", 0, "unknown (patched by translator m)")
}

func TestReviewOfChangedSettings(t *testing.T) {
	t.Parallel()
	const before = `{"settings": {"a": 1, "b": "<"}}`
	translator := func(name, spec string) string {
		return `{"apiVersion": "chancery.dev/v1alpha1", "kind": "Translator", "metadata": {"name": "` + name + `", "namespace": "default"},
			"spec": {"source": {"file": "/modules/x.wasm"}, "grant": {"phases": ["xds"], "reads": ["*"], "writes": [{"kind": "*"}], "namespaces": ["*"]}, ` + spec[1:] + "}"
	}
	for name, c := range map[string]struct {
		patch               xdsPatch
		file, before, after string
		exit                int
	}{
		"other settings":            {replyPatch, "modules/m.json", before, `{"settings": {"a": 2, "b": "<"}}`, 1},
		"another priority":          {replyPatch, "modules/m.json", before, `{"settings": {"a": 1, "b": "<"}, "priority": 1}`, 1},
		"another format":            {replyPatch, "modules/m.json", before, `{"settings": {"b":"<","a":1}, "shadow": {"holdWidening": true}}`, 0},
		"a harmless module":         {windowPatch, "modules/m.json", before, `{"settings": {"a": 2}}`, 0},
		"a Translator":              {replyPatch, "in/m.yaml", translator("m", before), translator("m", `{"settings": {"a": 2}}`), 1},
		"a harmless Translator":     {windowPatch, "in/m.yaml", translator("m", before), translator("m", `{"settings": {"a": 2}}`), 0},
		"another module's settings": {replyPatch, "in/window.yaml", translator("window", before), translator("window", `{"settings": {"a": 2}}`), 0},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newPatchedSite(t)
			s.write("modules/m.wasm", string(c.patch.module("1.0.0")))
			if c.file == "in/window.yaml" {
				s.write("modules/window.wasm", string(windowPatch.module("1.0.0")))
			}
			s.write(c.file, c.before)
			commitAll(t, s.dir)
			s.write(c.file, c.after)
			s.expect("review in --base HEAD", c.exit, []string{"Passed", "may edit Envoy resources differently"}[c.exit])
		})
	}
}

func TestHoldWideningHoldsChangedSettingsUnlessHarmless(t *testing.T) {
	t.Parallel()
	s := newPatchedSite(t)
	configure := func(n int) {
		s.write("modules/m.json", fmt.Sprintf(`{"shadow": {"holdWidening": true}, "settings": {"n": %d}}`, n))
	}
	configure(1)
	s.write("modules/m.wasm", string(replyPatch.module("1.0.0")))
	s.write("modules/window.json", `{"shadow": {"holdWidening": true}}`)
	s.write("modules/window.wasm", string(windowPatch.module("1.0.0")))
	g := s.serve()
	statusHas := func(text string) func() bool {
		return func() bool {
			return strings.Contains(expectCommand(t, 0, "", "status", "--health-port", fmt.Sprint(g.health)), text)
		}
	}
	testenv.Eventually(t, "the guard", func() bool { return plainStatus(s.port, "/admin/") == http.StatusUnauthorized })
	if s.reachesAdmin() {
		t.Error("a request without a key reaches the guarded backend")
	}

	s.write("modules/window.wasm", string(windowPatch.module("1.1.0")))
	testenv.Eventually(t, "the harmless version", statusHas("translator window 1.1.0"))
	configure(2)
	testenv.Eventually(t, "the held settings", statusHas("shadow.holdWidening is set, and access may widen"))
}
