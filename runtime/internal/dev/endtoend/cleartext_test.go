package endtoend

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strconv"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/routetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

// Envoy must give each clear-text request the status that the manual states, and the route tests must predict the same response.
func TestClearTextIsRedirectedAsPredicted(t *testing.T) {
	t.Parallel()
	testenv.Integration(t)
	p := porttest.Free(t, 4)
	secure := fmt.Sprintf("{name: https, port: %d, protocol: HTTPS, hostname: '*.secure.test', tls: {certificateRefs: [{name: tls}]}}", p[3])
	site := func(name, annotation, tls string) string {
		rules := "rules: [{host: " + name + ".test, http: {paths: [" + toService("/", "Prefix", "web", "number: 80") + "]}}]"
		return strings.Replace(ingress(name, tls+rules), "namespace: app", "namespace: app, annotations: {"+annotation+"}", 1)
	}
	withTLS := func(name, annotation string) string {
		return site(name, annotation, "tls: [{hosts: ["+name+".test], secretName: tls}], ")
	}
	route := func(path, parents string) string {
		return v1Object("HTTPRoute", path, "parentRefs: ["+parents+"], rules: [{matches: [{path: {value: /"+path+"}}], "+toWeb+"}]")
	}
	g := start(t, map[string]string{"site.yaml": join(
		strings.Replace(guardedSite{t, p}.listeners(), "protocol: HTTP}]", "protocol: HTTP}, "+secure+"]", 1),
		inPlatformNamespace(object("Listener", "tls", fmt.Sprintf("port: %d, protocol: HTTPS, securityModel: XFP, hostBinding: {namespace: {from: ALL}}", p[2]))),
		inPlatformNamespace(object("Module", "ambassador", "config: {cluster_request_timeout_ms: 60000, resolver: endpoint}")),
		newTestCA(t).secret("tls", "*.test"), guardSecret(guardKey), service("web", newBackend(t, "web", nil)),
		withTLS("login", ""), withTLS("open", ""), site("lab", "", ""),
		withTLS("only", "kubernetes.io/ingress.allow-http: 'false'"), withTLS("optout", "kubernetes.io/ingress.allow-http: 'true'"),
		route("both", "{name: edge}"), route("named", "{name: edge, sectionName: http}, {name: edge, sectionName: https}"),
		route("ports", fmt.Sprintf("{name: edge, port: %d}, {name: edge, port: %d}", p[1], p[3])),
		policyOn("login", "Ingress/login Ingress/lab Ingress/optout Gateway/edge", "basicAuth: {secretRef: {name: credentials}}"),
	)})
	type target struct {
		port       int
		host, path string
		// status is the response without a redirect, and origin the start of a redirect's location.
		status int
		origin string
	}
	targets := []target{
		{p[0], "login.test", "/", 401, "https://login.test"}, {p[0], "only.test", "/", 200, "https://only.test"},
		{p[0], "open.test", "/", 200, ""}, {p[0], "lab.test", "/", 401, ""}, {p[0], "optout.test", "/", 401, ""},
		{p[1], "a.secure.test", "/both", 401, fmt.Sprint("https://a.secure.test:", p[3])}, {p[1], "other.test", "/both", 401, ""},
		{p[1], "a.secure.test", "/named", 401, ""}, {p[1], "a.secure.test", "/ports", 401, ""},
	}
	testenv.Eventually(t, "the site is served", func() bool {
		a, _ := sendRequest(t, "GET", fmt.Sprintf("http://127.0.0.1:%d/", p[0]), "open.test", nil)
		b, _ := sendRequest(t, "GET", fmt.Sprintf("http://127.0.0.1:%d/named", p[1]), "other.test", nil)
		return a.status == 200 && b.status == 401
	})
	random := rand.New(rand.NewPCG(1, 308))
	var tests []routetest.Test
	for i := range 150 {
		to, claim := pickOne(random, targets...), pickOne(random, "", "", "http", "https", "wss", "HTTPS", "https, https")
		path := to.path + pickOne(random, "", "?q=1")
		request := routetest.Request{URL: fmt.Sprint("http://127.0.0.1:", to.port, path), Headers: map[string]string{"host": to.host}}
		var headers []string
		if claim != "" {
			request.Headers["x-forwarded-proto"] = claim
			headers = []string{"x-forwarded-proto", claim}
		}
		status, location := to.status, ""
		if to.origin != "" && (claim == "" || claim == "http") {
			status, location = http.StatusPermanentRedirect, to.origin+path
		}
		a, err := sendRequest(t, "GET", request.URL, to.host, nil, headers...)
		if err != nil || a.status != status || a.header.Get("Location") != location {
			t.Fatalf("%+v with %q: got %d %v and %v, want %d %s", to, claim, a.status, a.header, err, status, location)
		}
		tests = append(tests, routetest.Test{Name: strconv.Itoa(i), Request: request, Expect: expectationOf(a)})
	}
	if code, out, errs := runCommand(t, "test", "--envoy", "none", g.dir, "--tests", writeTests(t, tests)); code != 0 {
		t.Errorf("exit code %d\n%.3000s\n%s", code, out, errs)
	}
}

func TestAuthBodyLimitSparesOnlyListedClients(t *testing.T) {
	t.Parallel()
	testenv.Integration(t)
	s := guardedSite{t, porttest.Free(t, 2)}
	auth := fmt.Sprintf("externalAuth: {http: {url: 'http://127.0.0.1:%d', timeout: 1m}, requestHeaders: [x-token], maxBodyBytes: 16}", newGuard(t).port)
	// The buffer holds the whole body, which the ext_authz filter then does not count.
	const buffer = "bodyLimit: {maxBytes: 1000, buffer: true}"
	g := start(t, map[string]string{"site.yaml": join(s.listeners(), patientModule, service("web", newBackend(t, "web", nil)),
		routeOfEachKind("listed", "web"), policyOnEachKind("listed", auth, buffer, "skipAuthenticationFrom: [127.0.0.0/8]"),
		routeOfEachKind("checked", "web"), policyOnEachKind("checked", auth, buffer, "skipAuthenticationFrom: [192.0.2.0/24]"),
	)})
	post := func(path string, size int) int {
		url, _ := s.address("HTTPRoute", path)
		r, _ := http.NewRequest("POST", url, io.MultiReader(strings.NewReader(strings.Repeat("x", size)))) // The body is chunked.
		r.Header.Set("x-token", "good")
		r.Close = true
		response, err := http.DefaultClient.Do(r)
		if err != nil {
			return 0
		}
		defer response.Body.Close()
		return response.StatusCode
	}
	testenv.Eventually(t, "a small body passes", func() bool { return post("/checked", 16) == 200 })
	listed := 200
	if g.diagnosticMessage("CH-ENVOY-033", "RoutePolicy/listed") != "" { // before Envoy 1.40
		listed = 413
	}
	if a, b, c := post("/checked", 100), post("/listed", 100), post("/listed", 2000); a != 413 || b != listed || c != 413 {
		t.Errorf("got %d, %d and %d, want 413, %d and 413", a, b, c, listed)
	}
}
