package command

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// offlineSite is never served.
func offlineSite(t testing.TB) site { return newSite(t, 8080, 8443, "https://id.test") }

func TestEachEditNamesItsFieldAndOnlyItsObjects(t *testing.T) {
	t.Parallel()
	s := offlineSite(t)
	old := compile(t, s.file(t))
	const backend = "backendRefs: [{name: web, port: 80}]"
	for _, c := range []struct {
		name, manifest, old, next string
		want                      []string
	}{
		{"timeout", "plain", backend, backend + ", timeouts: {request: 7s}", []string{"route.timeout: 0s -> 7s: HTTPRoute/shop/plain"}},
		{"backend", "plain", "name: web", "name: other", []string{"route.cluster: web.shop:80 -> other.shop:80: HTTPRoute/shop/plain"}},
		{"path", "plain", "/plain", "/moved", []string{"match.pathSeparatedPrefix: /plain -> /moved: HTTPRoute/shop/plain"}},
		{"added route", "fresh", "", route("shop", "fresh"), []string{"action: (unset) -> forwards: HTTPRoute/shop/fresh"}},
		{"removed route", "plain", "", "", []string{"action: forwards -> (unset): route shop/plain-0-0"}},
		{"cluster", "pooled", "100", "50", []string{"route.cluster.circuitBreakers.thresholds[0].maxRequests: 100 -> 50: HTTPRoute/shop/pooled"}},
		{"one of two long address lists", "office", "192.0.2.4/", "192.0.2.5/", []string{"chancery.ranges: (hidden) -> (hidden): HTTPRoute/shop/office"}},
		{"one of two rate limits", "slow", "requests: 10", "requests: 20", []string{
			"chancery.slot/limit.descriptors[1].tokenBucket.maxTokens: 10 -> 20: HTTPRoute/shop/slow",
			"chancery.slot/limit.descriptors[1].tokenBucket.tokensPerFill: 10 -> 20: HTTPRoute/shop/slow",
		}},
		{"guard fails open", "asked", "{http:", "{failOpen: true, http:", []string{"chancery.slot/step0.failureModeAllow: (unset) -> true: HTTPRoute/shop/asked"}},
		{"audience", "token", "[a]", "[b]", []string{"chancery.slot/jwt.providers[*].audiences: (hidden) -> (hidden): HTTPRoute/default/token"}},
		{"log level", "plain", "", routeWith("shop", "plain", "accessLog: {level: 'Off'}"), []string{"metadata[chancery.log]: (unset) -> (hidden): HTTPRoute/shop/plain"}},
		{"missing Secret", "basic", "name: users", "name: absent", []string{
			"action: forwards -> responds with 503: HTTPRoute/shop/basic",
			"action: redirects -> (unset): HTTPRoute/shop/basic",
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			testenv.EqualLines(t, linesOf(diff(t, old, s.edited(t, c.manifest, c.old, c.next).file(t))), c.want...)
		})
	}
}

func TestLargerEditsIncludeTheirLines(t *testing.T) {
	t.Parallel()
	s := offlineSite(t)
	old := compile(t, s.file(t))
	swapped := s.edited(t, "frame", "x-a, value: s3cretMatch}], queryParams: [{name: k, value: s3cretQuery", "FIRST").
		edited(t, "frame", `x-b, value: "on"}], queryParams: [{name: k, value: "on"`, "x-a, value: s3cretMatch}], queryParams: [{name: k, value: s3cretQuery").
		edited(t, "frame", "FIRST", `x-b, value: "on"}], queryParams: [{name: k, value: "on"`)
	for _, c := range []struct {
		name string
		site site
		want []string
	}{
		{"order", swapped, []string{"order: (earlier) -> (later): HTTPRoute/shop/headers"}},
		{"removed guard", s.edited(t, "basic", "", route("shop", "basic")), []string{"chancery.slot/step0: BasicAuth -> (unset): HTTPRoute/shop/basic"}},
		{"new session", s.edited(t, "login", "oidc: {", "oidc: {scopes: [email], "), []string{"cookieNames.bearerToken: (hidden) -> (hidden): HTTPRoute/default/login"}},
		{"access log", s.edited(t, "frame", "routeLevels: true", "routeLevels: false"), []string{"\naccessLog[", "Gateway/default/public", "drains gateway-0.0.0.0-8080"}},
		{"port", s.edited(t, "frame", "8443", "9443"), []string{"listener[8443]: (set) -> (unset)", "listener[9443]: (unset) -> (set)", "drains gateway-0.0.0.0-8443"}},
		{"server name", s.edited(t, "frame", `"*.example.com"`, "shop.example.com"), []string{"filterChains[*.example.com]: (set) -> (unset)"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			got := "\n" + strings.Join(linesOf(diff(t, old, c.site.file(t))), "\n")
			for _, want := range c.want {
				if !strings.Contains(got, want) {
					t.Errorf("want %q in%s", want, got)
				}
			}
		})
	}
}

func TestUnreadInputIsNotEqual(t *testing.T) {
	t.Parallel()
	s := offlineSite(t)
	old := compile(t, s.file(t))
	for name, text := range map[string]string{
		"syntax error": strings.TrimSuffix(route("shop", "new"), "}"),
		"wrong type":   strings.Replace(route("shop", "new"), "port: 80", "port: [80]", 1),
		"unrendered release": `{apiVersion: helm.toolkit.fluxcd.io/v2, kind: HelmRelease, metadata: {name: a, namespace: shop},
 spec: {values: {ingress: {enabled: true, hosts: [{host: a.test}]}}}}`,
	} {
		s["unread"] = text
		_, out, _ := runWithoutEnvoy(t, old, "diff", "--running", "-", "--format", "markdown", s.file(t))
		if !strings.HasPrefix(out, "**Routing may change: a part of the input") || !strings.Contains(out, "! not read: ") {
			t.Errorf("%s: got\n%s", name, out)
		}
	}
}

func TestTextGroupsEqualChangesAndNamesErrors(t *testing.T) {
	t.Parallel()
	s := offlineSite(t)
	next := s.edited(t, "basic", "name: users", "name: absent")
	for _, name := range []string{"plain", "pooled", "office", "token"} {
		next = next.edited(t, name, "backendRefs:", "timeouts: {request: 7s}, backendRefs:")
	}
	code, out, _ := runWithoutEnvoy(t, compile(t, s.file(t)), "diff", "--running", "-", next.file(t))
	testenv.Same(t, "exit code", code, 1)
	testenv.Same(t, "output", out, `This version changes 5 routes of 2 teams.
  ~ forwards -> responds with 503                  HTTPRoute/shop/basic
      error in RoutePolicy/shop/basic: the Secret shop/absent was not found
  ~ removed route: redirects, for some requests    HTTPRoute/shop/basic
      error in RoutePolicy/shop/basic: the Secret shop/absent was not found
  ~ route.timeout: 0s -> 7s                        HTTPRoute/default/token, HTTPRoute/shop/office, HTTPRoute/shop/plain and 1 more
Not compared: Secrets, fetched keys, discovered URLs, endpoints, the bootstrap, and Envoy itself.
`)
}

func TestNoFormatPrintsACredential(t *testing.T) {
	t.Parallel()
	s := offlineSite(t)
	rotated := site{}
	for name, text := range s {
		rotated[name] = strings.ReplaceAll(text, "s3cret", "s3cretNew")
	}
	old := compile(t, s.file(t))
	for _, next := range []site{rotated, {"frame": s["frame"]}} {
		for _, format := range []string{"text", "json", "markdown"} {
			_, out, errs := runWithoutEnvoy(t, old, "diff", "--running", "-", "--format", format, next.file(t))
			for _, name := range []string{"basic", "keyed", "asked", "fixed"} {
				if format == "json" && !strings.Contains(out, "shop/"+name) {
					t.Errorf("%s has no change:\n%s", name, out)
				}
			}
			if strings.Contains(out+errs, "s3cret") || strings.Contains(out+errs, "czNjcmV0") { // the same in base64
				t.Errorf("%s has a credential:\n%s%s", format, out, errs)
			}
		}
	}
}

// An API key can look like the hashes that the comparison ignores.
func TestAValueThatLooksLikeAHashIsCompared(t *testing.T) {
	t.Parallel()
	s := offlineSite(t)
	old := compile(t, s.edited(t, "frame", "s3cretKey", strings.Repeat("a1", 12)).file(t))
	r := diff(t, old, s.edited(t, "frame", "s3cretKey", strings.Repeat("b2", 12)).file(t))
	testenv.EqualLines(t, linesOf(r), "chancery.slot/step0.credentials[0].key: (hidden) -> (hidden): HTTPRoute/shop/keyed")
}

// The compiler moves the retry policy and the guards that a host's routes share to the virtual host.
func TestAnotherRouteDoesNotChangeItsNeighbors(t *testing.T) {
	t.Parallel()
	const guard = "basicAuth: {secretRef: {name: users}}"
	frame, _, _ := strings.Cut(offlineSite(t)["frame"], "---\napiVersion: gateway.networking.k8s.io/v1\nkind: HTTPRoute")
	s := site{"frame": frame, "a": routeWith("shop", "a", guard), "b": routeWith("shop", "b", guard)}
	old := compile(t, s.file(t))
	for _, name := range []string{"c", "d", "e"} {
		s[name] = routeWith("shop", name, "retry: {attempts: 4, conditions: [5xx]}")
	}
	testenv.EqualLines(t, linesOf(diff(t, old, s.file(t))), "action: (unset) -> forwards: HTTPRoute/shop/c, HTTPRoute/shop/d, HTTPRoute/shop/e")
}

// Each route that the compiler adds for a guard takes requests that an old route served.
func TestRoutesAddedForAGuardNameTheirObjects(t *testing.T) {
	t.Parallel()
	frame, _, _ := strings.Cut(offlineSite(t)["frame"], "---\napiVersion: gateway.networking.k8s.io/v1\nkind: HTTPRoute")
	const guard = "ipAllow: [192.0.2.0/24]"
	const guarded = "chancery.addresses (ipAllow, ipDeny): (unset) -> RBACPerRoute"
	const rejected = "chancery/ambiguous-request (other spellings of a guarded request): (unset) -> responds with 403"
	const otherCase = guarded + ", for some requests HTTPRoute/shop/admin"
	wide := strings.Replace(route("shop", "wide"), "value: /wide", "value: /", 1)
	for _, c := range []struct {
		name, other string
		want        []string
	}{
		{"regular expression", strings.Replace(route("shop", "js"), "value: /js", `type: RegularExpression, value: '.*\.js'`, 1),
			[]string{guarded + " HTTPRoute/shop/admin", guarded + ", for some requests HTTPRoute/shop/js"}},
		{"wider rule, and a guard that stays", wide + "\n---\n" + routeWith("shop", "aaaaaaaa", guard) + "\n---\n" + routeWith("shop", "z", guard),
			[]string{guarded + " HTTPRoute/shop/admin", otherCase, rejected + " HTTPRoute/shop/admin"}},
		{"route for all hosts", strings.Replace(wide, "hostnames: [shop.example.com],", "", 1),
			[]string{guarded + " HTTPRoute/shop/admin", otherCase, rejected + " HTTPRoute/shop/admin"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			s := site{"frame": frame, "admin": route("shop", "admin"), "other": c.other}
			old := compile(t, s.file(t))
			s["admin"] = routeWith("shop", "admin", guard)
			_, out, _ := runWithoutEnvoy(t, old, "diff", "--running", "-", s.file(t))
			var got []string
			for line := range strings.Lines(out) {
				if change, isChange := strings.CutPrefix(line, "  ~ "); isChange {
					got = append(got, strings.Join(strings.Fields(change), " "))
				}
			}
			testenv.EqualLines(t, got, c.want...)
		})
	}
}

func TestHistoryOfAPodIsNoDifference(t *testing.T) {
	t.Parallel()
	s := offlineSite(t)
	ads := compile(t, s.file(t))
	routes := regexp.MustCompile(`"routes":\s*\[`)
	closed := `${0}{"name": "` + ir.ClosedCluster + `", "match": {"prefix": "/lost"}, "directResponse": {"status": 503}},`
	r := diff(t, routes.ReplaceAllString(ads, closed), s.file(t))
	testenv.EqualLines(t, linesOf(r))
	testenv.Same(t, "the report names the routes", strings.Contains(r.Details(), "the 503 routes for deleted"), true)
}

func TestProbeIsEqualWhetherOrNotItsHostHasRetries(t *testing.T) {
	t.Parallel()
	const ingress = `{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: %[1]s, annotations: {kubernetes.io/ingress.class: chancery}},
 spec: {rules: [{http: {paths: [{path: /%[1]s, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]}}`
	s := site{
		"class":   "{apiVersion: networking.k8s.io/v1, kind: IngressClass, metadata: {name: chancery}, spec: {controller: chancery.dev/ingress-controller}}",
		"service": "{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {ports: [{port: 80}]}}",
	}
	for _, name := range strings.Fields("a b c d e f g h") {
		s[name] = fmt.Sprintf(ingress, name)
	}
	old := compile(t, "--default-listeners", s.file(t))
	testenv.Same(t, "a probe cancels the retries", regexp.MustCompile(`"retryPolicy":\s*\{\}`).MatchString(old), true)
	s["mapping"] = "{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: m}, spec: {hostname: '*', prefix: /m, service: web}}"
	for _, line := range linesOf(diff(t, old, "--default-listeners", s.file(t))) {
		if strings.Contains(line, "retryPolicy") {
			t.Error(line)
		}
	}
}

// The rejections add the domains "a.test:*" and "a.test." to those of the Mappings.
func TestRejectionsOfOtherHostSpellingsAddNoOtherRoute(t *testing.T) {
	t.Parallel()
	s := site{
		"listener": objecttest.Manifest("Listener", "default/l", "port: 8080, protocol: HTTP, securityModel: INSECURE, hostBinding: {namespace: {from: ALL}}"),
		"host":     objecttest.Manifest("Host", "default/h", "hostname: '*', requestPolicy: {insecure: {action: Route}}"),
		"admin":    objecttest.Manifest("Mapping", "default/admin", "hostname: a.test, prefix: /admin/, rewrite: '', service: web"),
		"wide":     objecttest.Manifest("Mapping", "default/wide", "hostname: a.test, prefix: /, service: web"),
	}
	old := compile(t, s.file(t))
	s["guard"] = objecttest.Manifest("RoutePolicy", "default/p", "targetRefs: [{group: getambassador.io, kind: Mapping, name: admin}], ipAllow: [192.0.2.0/24]")
	isAboutRoutes := func(line string) bool {
		return strings.HasPrefix(line, "action") || strings.HasPrefix(line, "chancery/")
	}
	lines := slices.DeleteFunc(linesOf(diff(t, old, s.file(t))), func(line string) bool { return !isAboutRoutes(line) })
	testenv.EqualLines(t, lines, "chancery/ambiguous-request: (unset) -> responds with 403: Mapping/default/admin")
}

func TestDefaultListenersAndUnservedIngressesHaveTheUsersNames(t *testing.T) {
	t.Parallel()
	s := site{
		"class": "{apiVersion: networking.k8s.io/v1, kind: IngressClass, metadata: {name: ours}, spec: {controller: chancery.dev/ingress-controller}}",
	}
	for _, name := range []string{"kept", "other", "dropped"} {
		s[name] = fmt.Sprintf(`{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: %[1]s, namespace: shop}, spec: {ingressClassName: ours,
 rules: [{host: a.test, http: {paths: [{path: /%[1]s, pathType: Exact, backend: {service: {name: web, port: {number: 80}}}}]}}]}}`, name)
	}
	old := compile(t, "--default-listeners", s.file(t))
	s = s.edited(t, "dropped", "ours", "theirs")
	s["defaults"] = `{apiVersion: v1, kind: ConfigMap, metadata: {name: chancery-defaults, namespace: default}, data: {client.yaml: "mergeSlashes: true"}}`
	testenv.EqualLines(t, linesOf(diff(t, old, "--default-listeners", s.file(t))),
		"action: forwards -> (unset): Ingress/shop/dropped",
		"mergeSlashes: (unset) -> true: listener default/default:http, listener default/default:https",
		"drains default/default:http", "drains default/default:https")
}

// Unlike compile, diff reads files as a preview, which must assume nothing here.
func TestGoldenCasesEqualTheirCompiledOutput(t *testing.T) {
	t.Parallel()
	inputs, err := filepath.Glob("../../testdata/cases/*/input.yaml")
	if err != nil || len(inputs) < 200 {
		t.Fatalf("%d cases, %v", len(inputs), err)
	}
	for i := 0; i < len(inputs); i += testenv.Effort(10, 3, 1) {
		dir := filepath.Dir(inputs[i])
		t.Run(filepath.Base(dir), func(t *testing.T) {
			text, err := os.ReadFile(inputs[i])
			if err != nil {
				t.Fatal(err)
			}
			flags, _ := os.ReadFile(filepath.Join(dir, "flags.txt")) // Most cases have none.
			args := append(strings.Fields(string(flags)), site{"case": withCertificates(t, string(text))}.file(t))
			old := compile(t, args...)
			if strings.Contains(old, `"filterChains"`) {
				testenv.EqualLines(t, linesOf(diff(t, old, args...)))
			}
		})
	}
}

// manyRoutes has the routes on one host, a tenth of them with their own rate limit.
func manyRoutes(t testing.TB, n int) site {
	s := site{"frame": offlineSite(t)["frame"]}
	for i := range n {
		name := fmt.Sprint("r", i)
		s[name] = route("shop", name)
		if i%10 == 0 {
			s[name] = routeWith("shop", name, fmt.Sprintf("localRateLimit: {requests: %d, unit: Second}", i+1))
		}
	}
	return s
}

func TestAllocationsGrowWithTheRoutes(t *testing.T) {
	allocations := func(routes int) float64 {
		path := manyRoutes(t, routes).file(t)
		old := compile(t, path)
		return testing.AllocsPerRun(1, func() { diff(t, old, path, "--route-metrics") })
	}
	small := allocations(100)
	large := allocations(1000)
	if large > 12*small {
		t.Errorf("100 routes take %.0f allocations, and 1,000 take %.0f", small, large)
	}
}

// BenchmarkRunning compares diff --running with check. --route-metrics changes every route.
func BenchmarkRunning(b *testing.B) {
	for _, routes := range []int{500, 5000} {
		path := manyRoutes(b, routes).file(b)
		old := compile(b, path)
		for name, args := range map[string][]string{
			"check":      {"check", path},
			"equal":      {"diff", "--running", "-", path},
			"all routes": {"diff", "--running", "-", path, "--route-metrics"},
		} {
			b.Run(fmt.Sprint(routes, "/", name), func(b *testing.B) {
				for b.Loop() {
					if code, _, errs := runWithoutEnvoy(b, old, args...); code > 1 {
						b.Fatal(errs)
					}
				}
			})
		}
	}
}
