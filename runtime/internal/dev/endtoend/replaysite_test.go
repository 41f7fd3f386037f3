package endtoend

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	jwt "github.com/golang-jwt/jwt/v5"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/routetest"
	"github.com/chancery-gateway/chancery/runtime/internal/dev/gatewaytest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

// replayedSite has the features of the guides, and seeded requests for them. Its Envoy trusts X-Forwarded-For from the address of its client.
type replayedSite struct {
	// files has the content by path. The ports of the listeners are MAPPINGS and GATEWAY.
	files    map[string]string
	backend  int
	requests []replayedRequest
}

type replayedRequest struct {
	method, host, path, body string
	headers                  []string
}

const replayedManifests = "manifests/all.yaml"

func newReplayedSite(t *testing.T, seed uint64) *replayedSite {
	provider, a := newIdentityProvider(t), newBackend(t, "a", nil)
	keys, err := provider.Keypair.JWKS()
	if err != nil {
		t.Fatal(err)
	}
	route := func(name, rule string, policy ...string) string {
		text := v1Object("HTTPRoute", name, "parentRefs: [{name: edge}], hostnames: [shop.test], rules: ["+rule+"]")
		if policy != nil {
			text = join(text, policyOn(name, "HTTPRoute/"+name, policy...))
		}
		return text
	}
	rule := func(path, more string) string { return fmt.Sprintf("{matches: [{path: {value: %s}}], %s}", path, more) }
	mapping := func(name, more string) string {
		return object("Mapping", name, fmt.Sprintf("hostname: mapping.test, prefix: /%s/, resolver: endpoint, %s", name, more))
	}
	const toA, toB = "backendRefs: [{name: a, port: 80}]", "backendRefs: [{name: b, port: 80}]"
	grpcRoute := func(name string) string {
		return v1Object("GRPCRoute", strings.ToLower(name), "parentRefs: [{name: edge}], hostnames: [rpc.test], rules: [{matches: [{method: {service: "+name+"}}], "+toA+"}]")
	}
	listeners := strings.NewReplacer("port: 1,", "port: MAPPINGS,", "port: 2,", "port: GATEWAY,").Replace(guardedSite{t, []int{1, 2}}.listeners())
	s := &replayedSite{backend: a.port, files: map[string]string{
		"modules/pages.wasm":  string(pagesModule(t, "1.0.0", 3, a.port)),
		"guardrails/any.rego": "package chancery.route.none\n\ndeny contains \"never\" if input.route.timeout_ms == 1\n",
	}}
	s.files[replayedManifests] = join(listeners, guardSecret(guardKey), pageObject, service("a", a), service("b", newBackend(t, "b", nil)),
		service("dead", &backend{port: porttest.Free(t, 1)[0]}),
		inPlatformNamespace(object("Module", "ambassador", "config: {cluster_request_timeout_ms: 60000, resolver: endpoint, trusted_proxies: [127.0.0.10/32]}")),
		route("catalog", rule("/catalog", toA)),
		route("cart", rule("/cart", toB+", timeouts: {request: 77s}")),
		route("dead", rule("/dead", "backendRefs: [{name: dead, port: 80}]")),
		route("split", rule("/split", "backendRefs: [{name: a, port: 80}, {name: b, port: 80}]")),
		route("api", rule("/api", toA+", filters: [{type: URLRewrite, urlRewrite: {path: {type: ReplacePrefixMatch, replacePrefixMatch: /v1}}}]")),
		route("docs", rule("/docs", toA+", filters: [{type: URLRewrite, urlRewrite: {hostname: docs.test}}]")),
		route("old", rule("/old", "filters: [{type: RequestRedirect, requestRedirect: {hostname: new.test, port: 80}}]")),
		route("app", rule("/app", toA)),
		route("beta", "{matches: [{path: {value: /app}, headers: [{name: x-beta, type: RegularExpression, value: '[0-9]+'}]}], "+toB+"}"),
		route("hook", "{matches: [{path: {value: /hook}, queryParams: [{name: source, value: git}]}], "+toA+"}"),
		route("office", rule("/office", toA), officeOnly),
		route("account", rule("/account", toA), "basicAuth: {secretRef: {name: credentials}}"),
		route("sso", rule("/sso", toA), provider.oidc("")),
		route("admin", rule("/admin", toA), fmt.Sprintf("jwt: {providers: [{issuer: a, jwks: %q, requiredClaims: [{name: scope, values: [read]}]}]}", keys),
			"authorization: {allow: [{claims: [{name: org.groups, values: [admins]}]}]}"),
		route("optional", rule("/optional", toA), fmt.Sprintf("jwt: {optional: true, providers: [{issuer: a, jwks: %q}]}", keys)),
		route("external", rule("/external", toA), fmt.Sprintf("externalAuth: {http: {url: 'http://127.0.0.1:%d', timeout: 1m}, requestHeaders: [x-token]}", newGuard(t).port)),
		route("limited", rule("/limited", toA), "localRateLimit: {requests: 2, unit: Hour}"),
		route("upload", rule("/upload", toA), "bodyLimit: {maxBytes: 500}"),
		route("cors", rule("/cors", toA), "cors: {allowOrigins: ['https://a.test']}"),
		grpcRoute("Orders"), grpcRoute("Secrets"), policyOn("secrets", "GRPCRoute/secrets", withKey),
		mapping("quote", "service: a"), mapping("legacy", "service: b.app, host_rewrite: legacy.test"),
		ingress("blog", "rules: [{host: ingress.test, http: {paths: ["+toService("/blog", "Prefix", "a", "name: web")+"]}}]"))

	token := func(group string) []string {
		text, err := provider.Keypair.SignJWT(jwt.MapClaims{"iss": "a", "scope": "read", "org": map[string]any{"groups": []string{group}}})
		if err != nil {
			t.Fatal(err)
		}
		return []string{"authorization", "Bearer " + text}
	}
	invalid, grpc := []string{"authorization", "Bearer invalid"}, []string{"content-type", "application/grpc"}
	s.generate(seed, map[string][][]string{
		"GET shop.test/catalog/N": {nil}, "GET shop.test/cart/N?key=SECRET": {nil}, "GET shop.test/dead": {nil}, "GET shop.test/split": {nil},
		"GET shop.test/api/N": {nil}, "GET shop.test/docs/N": {nil}, "GET shop.test/old/N": {nil}, "GET shop.test/nothing": {nil},
		"GET shop.test/x/../app": {nil, {"x-beta", "7"}}, "GET shop.test/hook": {nil}, "GET shop.test/hook?source=git": {nil},
		"GET shop.test/office": {nil}, "GET shop.test/account": {nil, basicLogin("ann", "password")},
		"GET shop.test/sso": {nil, {"accept", "application/json"}}, "GET shop.test/sso/oauth2/callback": {nil},
		"GET shop.test/admin": {nil, token("admins"), token("guests")}, "GET shop.test/optional": {nil, invalid, token("guests")},
		"GET shop.test/external": {nil, {"x-token", "good"}, {"x-token", "go"}}, "GET shop.test/limited": {nil}, "POST shop.test/upload": {nil, nil, nil},
		"OPTIONS shop.test/cors":    {nil, {"origin", "https://a.test", "access-control-request-method", "PUT"}},
		"POST rpc.test/Orders/List": {grpc}, "POST rpc.test/Unknown/List": {grpc},
		"POST rpc.test/Secrets/Get": {grpc, {"content-type", "application/grpc", "x-api-key", guardKey}},
		"GET mapping.test/quote/N":  {nil}, "GET mapping.test/legacy/N": {nil}, "GET mapping.test/0/": {nil}, "GET mapping.test/2/": {nil},
		"GET ingress.test/blog/N": {nil}, "GET unknown.test/": {nil},
	})
	return s
}

// generate sends each request with each of its header lists from each address, in a random order. N is a random number.
func (s *replayedSite) generate(seed uint64, requests map[string][][]string) {
	random := rand.New(rand.NewPCG(seed, 128))
	for _, text := range slices.Sorted(maps.Keys(requests)) {
		for i, headers := range requests[text] {
			for _, address := range []string{"192.0.2.7", "198.51.100.7", pickOne(random, "192.0.2.200", "2001:db8::7")} {
				method, url, _ := strings.Cut(strings.ReplaceAll(text, "/N", fmt.Sprint("/", random.IntN(1000))), " ")
				host, path, _ := strings.Cut(url, "/")
				r := replayedRequest{method: method, host: host, path: "/" + path, headers: append([]string{"x-forwarded-for", address}, headers...)}
				if path == "upload" {
					r.body = strings.Repeat("x", 10+i*300)
				}
				s.requests = append(s.requests, r)
			}
		}
	}
	random.Shuffle(len(s.requests), func(i, j int) { s.requests[i], s.requests[j] = s.requests[j], s.requests[i] })
}

// edited returns a copy in which a file has another content. For the manifests, content is "OLD -> NEW".
func (s *replayedSite) edited(t *testing.T, file, content string) *replayedSite {
	out := *s
	out.files = maps.Clone(s.files)
	if file == replayedManifests {
		old, now, _ := strings.Cut(content, " -> ")
		if strings.Count(s.files[file], old) != 1 {
			t.Fatalf("the manifests must have %q once", old)
		}
		content = strings.Replace(s.files[file], old, now, 1)
	}
	out.files[file] = content
	return &out
}

func (s *replayedSite) writeTo(t *testing.T, dir string, ports []int) {
	for name, content := range s.files {
		if name == replayedManifests {
			content = strings.NewReplacer("MAPPINGS", strconv.Itoa(ports[0]), "GATEWAY", strconv.Itoa(ports[1])).Replace(content)
		}
		if err := os.MkdirAll(filepath.Join(dir, filepath.Dir(name)), 0o700); err != nil {
			t.Fatal(err)
		}
		put(t, filepath.Join(dir, name), []byte(content))
	}
}

// recording is the result of the requests on a real Envoy.
type recording struct {
	ports []int
	// outcomes and lines have the order of the requests.
	outcomes, lines []string
}

var numberedAgent = regexp.MustCompile(`"request-(\d+)"`)

// record serves the site with a log format, which is "" for no log.
func (s *replayedSite) record(t *testing.T, format string) recording {
	testenv.Envoy(t)
	dir, r := t.TempDir(), recording{ports: porttest.Free(t, 2), lines: make([]string, len(s.requests))}
	s.writeTo(t, dir, r.ports)
	g := &gateway{t: t, dir: filepath.Join(dir, "manifests"), state: t.TempDir(), log: &buffer{}, keepsAccessLog: true}
	if format == "JSON" {
		g.write("defaults.yaml", inPlatformNamespace(defaultsMap("accessLog: {format: JSON}", "")))
	}
	g.run("--validator=false", "--modules", filepath.Join(dir, "modules"), "--policies", filepath.Join(dir, "guardrails"), fmt.Sprint("--traffic-attribution=", format == "attribution"))
	defer g.end()
	for _, ready := range []replayedRequest{{method: "GET", host: "shop.test", path: "/split"}, {method: "GET", host: "mapping.test", path: "/0/"}} {
		testenv.Eventually(t, ready.host+" is served", func() bool { return strings.HasPrefix(ready.send(t, r.ports, "probe"), "reaches") })
	}
	for i, request := range s.requests {
		r.outcomes = append(r.outcomes, request.send(t, r.ports, fmt.Sprint("request-", i)))
	}
	testenv.Eventually(t, "the log is complete", func() bool {
		_, _ = sendRequest(t, "POST", fmt.Sprintf("http://127.0.0.1:%d/reopen_logs", g.admin), "", nil) // flushes the log
		for line := range strings.Lines(g.stdout.String()) {
			if m := numberedAgent.FindStringSubmatch(line); m != nil && strings.HasSuffix(line, "\n") {
				i, _ := strconv.Atoi(m[1])
				r.lines[i] = line
			}
		}
		return format == "" || !slices.Contains(r.lines, "")
	})
	return r
}

// send returns the outcome as "reaches BACKEND PATH", "answered STATUS LOCATION", "rejected" or "fails".
func (r replayedRequest) send(t *testing.T, ports []int, agent string) string {
	port := ports[0]
	if r.host == "shop.test" || r.host == "rpc.test" {
		port = ports[len(ports)-1]
	}
	request, err := http.NewRequestWithContext(t.Context(), r.method, fmt.Sprint("http://127.0.0.1:", port, r.path), strings.NewReader(r.body))
	if err != nil {
		t.Fatal(err)
	}
	request.Host, request.Close = r.host, true
	request.Header.Set("user-agent", agent)
	for pair := range slices.Chunk(r.headers, 2) {
		request.Header.Set(pair[0], pair[1])
	}
	proxy := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 10)}}
	response, err := (&http.Transport{DialContext: proxy.DialContext}).RoundTrip(request)
	if err != nil {
		return "fails"
	}
	defer response.Body.Close()
	var reached echo
	status, location := response.StatusCode, response.Header.Get("location")
	switch grpcStatus := response.Header.Get("grpc-status"); {
	case json.NewDecoder(response.Body).Decode(&reached) == nil && r.path == "/split":
		return "reaches either backend"
	case reached.Backend != "":
		return "reaches " + reached.Backend + " " + reached.Path
	case status == 401, status == 403, status == 413, status == 429, grpcStatus == "16", status == 302 && !strings.Contains(location, "new.test"):
		return "rejected"
	case status >= 400, grpcStatus != "":
		return "fails"
	}
	return fmt.Sprint("answered ", status, " ", location)
}

// realEffect returns the effect that two outcomes of send amount to, or "".
func realEffect(was, now string) routetest.Effect {
	isRefusal := func(outcome string) bool { return outcome == "fails" || outcome == "rejected" }
	switch {
	case was == now, isRefusal(was) && isRefusal(now):
		return ""
	case isRefusal(was):
		return routetest.Admitted
	case isRefusal(now):
		return routetest.Effect(now)
	}
	return routetest.Rerouted
}

// replayIn runs the command as a process, because --base needs its own working directory.
func replayIn(t testing.TB, dir string, log io.Reader, args ...string) (result *os.ProcessState, stdout, stderr string) {
	return runIn(t, dir, log, append([]string{"replay"}, args...)...)
}

// runIn runs a command without Envoy, as a process with its own working directory.
func runIn(t testing.TB, dir string, stdin io.Reader, args ...string) (result *os.ProcessState, stdout, stderr string) {
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	var out, errs bytes.Buffer
	args = append([]string{args[0], "--envoy", "none", "--state-dir", t.TempDir()}, args[1:]...)
	process := exec.CommandContext(t.Context(), self, gatewaytest.WithOverrides(args)...)
	process.Dir, process.Env = dir, append(os.Environ(), "CHANCERY_TEST_PROGRAM=1")
	process.Stdin, process.Stdout, process.Stderr = stdin, &out, &errs
	if err := process.Run(); process.ProcessState == nil {
		t.Fatal(err)
	}
	return process.ProcessState, out.String(), errs.String()
}

// replayLines returns the report for the lines of a log.
func replayLines(t testing.TB, dir string, lines []string, args ...string) (report routetest.ReplayReport) {
	t.Helper()
	result, out, errs := replayIn(t, dir, strings.NewReader(strings.Join(lines, "")), append(args, "--log", "-", "--format", "json")...)
	code := result.ExitCode()
	if err := json.Unmarshal([]byte(out), &report); err != nil {
		t.Fatalf("exit code %d: %v\n%s%s", code, err, out, errs)
	}
	if report.Summary.Lines != len(lines) || (code == 1) != (report.Summary.Changed > 0) {
		t.Errorf("exit code %d for %d lines: %+v", code, len(lines), report.Summary)
	}
	return report
}

func commitAll(t testing.TB, dir string) {
	process := exec.Command("sh", "-c", "git init -q && git add . && git -c user.name=a -c user.email=a@example.com commit -qm base")
	process.Dir, process.Env = dir, append(os.Environ(), "GIT_CONFIG_NOSYSTEM=1", "GIT_CONFIG_GLOBAL="+os.DevNull)
	if out, err := process.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
}
