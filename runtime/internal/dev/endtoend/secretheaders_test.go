package endtoend

import (
	"encoding/base64"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

const authorizationFromSecret = "requestHeaders: {fromSecret: [{name: authorization, secretRef: {name: token}}]}"

func headerSecret(value string) string {
	return fmt.Sprintf("{apiVersion: v1, kind: Secret, metadata: {name: token, namespace: app}, stringData: {header-value: %q}}\n", value)
}

func TestHeaderFromSecretOnEnvoy(t *testing.T) { onBothEnvoys(t, testHeaderFromSecret) }

func testHeaderFromSecret(t *testing.T, args ...string) {
	const first, second, parent = "Bearer 50%-first-value", "Bearer second-value", "{name: edge}"
	s, provider := newBalancedSite(t), newOIDCProvider(t)
	defer s.finish()
	logged, mirror := newAuthorizationLog(t), newAuthorizationLog(t)
	rule := func(name, service, more string) string {
		return fmt.Sprintf("{name: %s, matches: [{path: {value: /%[1]s}}], backendRefs: [{name: %s, port: 80}], %s}, ", name, service, more)
	}
	s.base = join(s.base, ourClass, guardSecret(guardKey), service("logged", logged.backend), service("mirror", mirror.backend), streamRoutes(t, parent),
		v1Object("Gateway", "edge", fmt.Sprintf("gatewayClassName: ours, listeners: [{name: http, port: %d, protocol: HTTP}, "+
			"{name: https, port: %d, protocol: HTTPS, tls: {certificateRefs: [{name: b}]}}]", porttest.Free(t, 1)[0], s.port)),
		v1Object("HTTPRoute", "web", "parentRefs: [{name: edge}], hostnames: [b.test], rules: ["+
			rule("echo", "a", "")+rule("slow", "slow", "")+rule("password", "a", "")+rule("login", "a", "")+
			rule("retry", "logged", "retry: {codes: [502], attempts: 1}")+
			rule("mirrored", "logged", "filters: [{type: RequestMirror, requestMirror: {backendRef: {name: mirror, port: 80}}}]")+"]"),
		policyOn("password", "HTTPRoute/web/password", "basicAuth: {secretRef: {name: credentials}}"),
		policyOn("login", "HTTPRoute/web/login", oidcField(provider)))
	withValue := func(value string) string {
		return join(headerSecret(value), policyOn("token", "Gateway/edge", authorizationFromSecret))
	}
	s.start(withValue(first+"\r\n"), append(args, "--traffic-attribution")...)
	g := s.gateway
	get := func(path string, headers ...string) answer { return s.get("b.test", "b.test", path, headers...) }
	awaitValue := func(want string) {
		t.Helper()
		testenv.Eventually(t, "the backend gets "+want, func() bool {
			return slices.Equal(get("/echo", "authorization", "client").echo.Header["Authorization"], []string{want})
		})
	}
	awaitValue(first)

	password := "Basic " + base64.StdEncoding.EncodeToString([]byte("ann:password"))
	testenv.Same(t, "the header after a password", get("/password", "authorization", password).echo.Header.Get("Authorization"), first)
	testenv.Same(t, "the status without a password", fmt.Sprint(get("/password").status), "401")
	redirect := get("/login")
	granted, err := sendRequest(t, "GET", redirect.header.Get("Location"), "", nil)
	if err != nil {
		t.Fatal(err)
	}
	_, callback, _ := strings.Cut(granted.header.Get("Location"), ".test")
	session := cookiesOf(get(callback, "Cookie", cookiesOf(redirect)))
	testenv.Same(t, "the header after a login", get("/login", "Cookie", session).echo.Header.Get("Authorization"), first)
	get("/retry")
	testenv.Same(t, "the headers of both tries", strings.Join(logged.of("/retry"), ","), first+","+first)
	get("/mirrored")
	testenv.Eventually(t, "the mirror gets the header", func() bool { return slices.Equal(mirror.of("/mirrored"), []string{first}) })
	streams := openStreams(t, s.url(""), insecureFor("b.test"))
	for _, stream := range streams {
		testenv.Same(t, "the header of the "+stream.kind, stream.authorization, first)
	}

	changes := func(names ...string) (sum int) {
		for _, name := range names {
			sum += g.stat(name)
		}
		return sum
	}
	ofListeners := []string{"listener_manager.listener_modified", "listener_manager.listener_in_place_updated", "listener_manager.listener_removed"}
	ofClusters := []string{"cluster_manager.cluster_added", "cluster_manager.cluster_modified", "cluster_manager.cluster_removed"}
	listeners, clusters := changes(ofListeners...), changes(ofClusters...)
	s.editInFlight("b.test", "b.test", withValue(second))
	awaitValue(second)
	if now := changes(ofClusters...); now != clusters {
		t.Errorf("a rotation changes %d clusters", now-clusters)
	}
	expectOpen(t, "a rotation", streams)
	s.expectWiderThan("", "authorization from Secret app/token")

	_, page := getLocal(t, g.health, "/ambassador/v0/diag/")
	_, pageData := getLocal(t, g.health, "/ambassador/v0/diag/?json=true")
	_, dump := getLocal(t, g.admin, "/config_dump")
	expectNoValue(t, map[string]string{"page": page + pageData, "log": g.log.String() + g.stdout.String(), "config dump": dump}, first, second)

	s.editInFlight("b.test", "b.test", "")
	awaitValue("client")
	expectOpen(t, "the removal", streams)
	s.editInFlight("b.test", "b.test", withValue(first))
	awaitValue(first)
	if now := changes(ofListeners...); now != listeners {
		t.Errorf("the edits change listeners %d times", now-listeners)
	}

	// Before Envoy 1.40, closing the route with the login changes the listener.
	s.editInFlight("b.test", "b.test", policyOn("token", "Gateway/edge", authorizationFromSecret))
	s.await("b.test", "b.test", "/echo", 503)
}

func expectNoValue(t *testing.T, outputs map[string]string, values ...string) {
	t.Helper()
	for name, text := range outputs {
		for _, value := range values {
			_, token, _ := strings.Cut(value, " ")
			encoded := base64.StdEncoding.EncodeToString([]byte(value[:len(value)/3*3]))
			if text == "" || strings.Contains(text, token) || strings.Contains(text, encoded) {
				t.Errorf("the %s is empty, or has the value %q", name, value)
			}
		}
	}
}

func TestHeaderFromSecretStaysInItsNamespace(t *testing.T) {
	onBothEnvoys(t, func(t *testing.T, args ...string) {
		port, ours, theirs := porttest.Free(t, 1)[0], newAuthorizationLog(t), newAuthorizationLog(t)
		mapping := func(name, prefix, more string) string {
			return object("Mapping", name, fmt.Sprintf(`hostname: "*", prefix: %s, rewrite: "", service: web, %s`, prefix, more))
		}
		ofOtherTeam := func(documents ...string) string {
			return strings.ReplaceAll(join(documents...), "namespace: app", "namespace: other")
		}
		g := start(t, map[string]string{"all.yaml": join(clearTextListener(port), patientModule,
			inPlatformNamespace(join(headerSecret("of the platform"), policyOn("all", "Host/all", authorizationFromSecret))),
			service("web", ours.backend), mapping("main", "/main", ""), mapping("plain", "/plain", ""),
			headerSecret("of the team"), policyOn("token", "Mapping/main", authorizationFromSecret),
			ofOtherTeam(service("web", theirs.backend), mapping("canary", "/main", "weight: 50"), mapping("shadow", "/main", "shadow: true"),
				mapping("borrowed", "/borrowed", ""), policyOn("token", "Mapping/borrowed", authorizationFromSecret)),
		)}, args...)
		status := func(path string) int {
			a, _ := sendRequest(t, "GET", fmt.Sprint("http://127.0.0.1:", port, path), "a.test", nil, "authorization", "client")
			return a.status
		}
		testenv.Eventually(t, "each route has a request", func() bool {
			return status("/plain") == 200 && status("/main") == 200 && len(ours.of("/main")) > 0 && len(theirs.of("/main")) > 0
		})
		distinct := func(values []string) string { return strings.Join(slices.Compact(slices.Clone(values)), ",") }
		testenv.Same(t, "the header of the team's route", distinct(ours.of("/main")), "of the team")
		testenv.Same(t, "the header below the platform's policy", distinct(ours.of("/plain")), "client")
		testenv.Same(t, "the header of the other team's canary", distinct(theirs.of("/main")), "client")
		testenv.Same(t, "the status of a route that names the Secret of another namespace", fmt.Sprint(status("/borrowed")), "503")
		for object, want := range map[string]string{"Mapping/shadow": "the mirror is omitted", "RoutePolicy/all": "other namespaces"} {
			if got := g.diagnosticMessage("CH-ATTACH-050", object); !strings.Contains(got, want) {
				t.Errorf("%s has the warning %q, want %q", object, got, want)
			}
		}
	})
}

func TestCommandsShowAHeaderFromASecretWithoutItsValue(t *testing.T) {
	t.Parallel()
	const value, other = "Bearer first-value", "Bearer second-value"
	const rule = `{apiVersion: chancery.dev/v1alpha1, kind: Policy, metadata: {name: show, namespace: default}, spec: {rego: 'package chancery.route.show

  warn contains sprintf("%s %s %s from %s in %v", [input.origin.kind, h.action, h.name, h.secret, input]) if some h in input.route.header_changes'}}
`
	site := manifests{"site": join(guardedSite{ports: []int{8080, 8081}}.listeners(), service("web", &backend{port: 1}), routeOfEachKind("all", "web"))}
	unresolved := site.with("policy", policyOnEachKind("all", authorizationFromSecret))
	with := unresolved.with("secret", headerSecret(value))
	file, without, rotated := with.file(t), site.file(t), with.with("secret", headerSecret(other)).file(t)
	for name, c := range map[string]struct {
		args []string
		code int
		want string
	}{
		"IR":                  {[]string{"compile", "--emit=ir", file}, 0, "secretHeaders"},
		"request":             {[]string{"explain", file, "http://a.test:8081/all"}, 0, "set authorization from Secret app/token"},
		"request as JSON":     {[]string{"explain", "--format=json", file, "http://ingress.test:8080/all"}, 0, "header-value"},
		"object":              {[]string{"explain", file, "--object", "HTTPRoute/app/all"}, 0, "app/token"},
		"routes":              {[]string{"routes", "--format=json", file}, 0, "/all"},
		"guardrail":           {[]string{"check", "--format=json", with.with("rule", rule).file(t)}, 0, "Ingress set authorization from token"},
		"addition":            {[]string{"diff", "--access", without, file}, 1, "may widen"},
		"Secret outside Git":  {[]string{"diff", "--access", without, unresolved.file(t)}, 1, "authorization from Secret app/token"},
		"removal":             {[]string{"diff", "--access", file, without}, 1, "no longer removes or overwrites"},
		"access of rotation":  {[]string{"diff", "--access", file, rotated}, 0, ""},
		"changes of rotation": {[]string{"diff", file, rotated}, 0, "no connection would be drained"},
	} {
		t.Run(name, func(t *testing.T) {
			code, out, errs := runCommand(t, append(c.args, "--envoy=none")...)
			if code != c.code || !strings.Contains(out, c.want) {
				t.Errorf("exit code %d, want %d and %q\n%s%s", code, c.code, c.want, out, errs)
			}
			expectNoValue(t, map[string]string{"output": out + errs}, value, other)
		})
	}
}

func TestBrokenEditDoesNotKeepAHeaderFromASecret(t *testing.T) {
	t.Parallel()
	base := threeAPIs(t).with("secret", headerSecret("value"))
	const typo = "timeouts: {request: soon}"
	for name, c := range map[string]struct{ before, after, want string }{
		"unrelated error":  {authorizationFromSecret, authorizationFromSecret + "\n  " + typo, "token"},
		"removed header":   {authorizationFromSecret, typo, ""},
		"other Secret":     {authorizationFromSecret, strings.Replace(authorizationFromSecret, "token", "absent", 1), "closed"},
		"misspelled field": {"timeouts: {request: 5s}", strings.Replace(authorizationFromSecret, "secretRef", "secret", 1), "closed"},
	} {
		t.Run(name, func(t *testing.T) {
			plane := newControlPlane(t, "", nil)
			plane.serve(base.with("policy", policyOn("p", "Mapping/admin", c.before)).load(t))
			p := plane.serve(base.with("policy", policyOn("p", "Mapping/admin", c.after)).load(t))
			got := ""
			for _, cluster := range p.Clusters {
				for _, h := range cluster.SecretHeaders {
					got = h.SecretRef.Name
				}
			}
			if treatment(t, p, "a.test:8080/admin") == "503" {
				got = "closed"
			}
			if got != c.want {
				t.Errorf("got %q, want %q: %v", got, c.want, plane.result.Diagnostics)
			}
		})
	}
}
