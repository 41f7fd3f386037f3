package endtoend

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

func patchOf(kind, rules string) string {
	return fmt.Sprintf(`{apiVersion: chancery.dev/v1alpha1, kind: Translator, metadata: {name: patch, namespace: default},
 spec: {grant: {namespaces: ["*"], writes: [{kind: %s}]}, source: {rego: %q}}}
`, kind, "package chancery.translate.patch\n"+rules)
}

// routePatch is a Translator whose set "selected" has the path of each route r of shop.test that meets the condition.
func routePatch(condition, rules string) string {
	return patchOf(xdsRoutes, `selected contains sprintf("/virtualHosts/%d/routes/%d", [i, j]) if {
	"shop.test" in input.object.virtualHosts[i].domains
	r := input.object.virtualHosts[i].routes[j]
	r.route
	`+condition+`
}
`+rules)
}

const denySelected = `mutate contains {"op": "remove", "path": concat("/", [at, "route"])} if some at in selected
mutate contains {"op": "set", "path": concat("/", [at, "directResponse"]), "value": {"status": 403}} if some at in selected`

// shopRule is a rule with one prefix, in the HTTPRoute that it names.
type shopRule struct{ route, prefix, backend string }

// shopRules returns the HTTPRoutes of shop.test.
func shopRules(rules []shopRule) string {
	var names, documents []string
	byRoute := map[string][]string{}
	for _, r := range rules {
		if byRoute[r.route] == nil {
			names = append(names, r.route)
		}
		byRoute[r.route] = append(byRoute[r.route], fmt.Sprintf("{matches: [{path: {value: %s}}], backendRefs: [{name: %s, port: 80}]}", r.prefix, r.backend))
	}
	for _, name := range names {
		documents = append(documents, routeOnHost(name, "shop.test", strings.Join(byRoute[name], ", ")))
	}
	return join(documents...)
}

func routeOnHost(name, host, rules string) string {
	return fmt.Sprintf(`{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: %s, namespace: shop},
 spec: {parentRefs: [{name: g}], hostnames: [%s], rules: [%s]}}
`, name, host, rules)
}

// repository has files in its directory "in".
type repository struct {
	t   *testing.T
	dir string
}

func committed(t *testing.T, manifests string) repository {
	r := repository{t, t.TempDir()}
	if err := os.Mkdir(filepath.Join(r.dir, "in"), 0o700); err != nil {
		t.Fatal(err)
	}
	r.write("in/site.yaml", manifests)
	commitAll(t, r.dir)
	return r
}

func (r repository) write(name, content string) {
	put(r.t, filepath.Join(r.dir, name), []byte(content))
}

func (r repository) run(line string) (exit int, output string) {
	result, out, errs := runIn(r.t, r.dir, nil, strings.Fields(line)...)
	return result.ExitCode(), out + errs
}

func (r repository) expect(line string, exit int, texts ...string) {
	r.t.Helper()
	got, output := r.run(line)
	if got != exit || slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(output, text) }) {
		r.t.Errorf("%s: exit code %d, want %d and %q:\n%s", line, got, exit, texts, output)
	}
}

var shopPrefixes = []string{"/admin", "/admin/users", "/cart", "/cart/items", "/help", "/api"}

// editedRules swaps two rules, or changes a prefix, or renames a route, or moves a rule to a new route, or adds or deletes a rule.
func editedRules(random *rand.Rand, rules []shopRule, kind int) []shopRule {
	rules = slices.Clone(rules)
	i := random.IntN(len(rules))
	name := fmt.Sprint("route", random.IntN(1000))
	unused := slices.DeleteFunc(slices.Clone(shopPrefixes), func(prefix string) bool {
		return slices.ContainsFunc(rules, func(r shopRule) bool { return r.prefix == prefix })
	})
	switch kind {
	case 0:
		j := (i + 1 + random.IntN(len(rules)-1)) % len(rules)
		rules[i], rules[j] = rules[j], rules[i]
	case 1:
		rules[i].prefix = unused[random.IntN(len(unused))]
	case 2:
		for j := range rules {
			rules[j].route = name
		}
	case 3:
		rules[i].route = name
	case 4:
		rules = slices.Insert(rules, i, shopRule{"web", unused[random.IntN(len(unused))], "web"})
	case 5:
		rules = slices.Delete(rules, i, i+1)
	}
	return rules
}

func TestReviewFailsWheneverARequestEscapesAPatch(t *testing.T) {
	t.Parallel()
	base := []shopRule{{"web", "/admin", "web"}, {"web", "/cart/items", "web"}, {"web", "/", "web"}}
	for name, translator := range map[string]string{
		"by name":     routePatch(`r.name == "shop/web-0-0"`, denySelected),
		"by match":    routePatch(`r.match.pathSeparatedPrefix == "/admin"`, denySelected),
		"by position": routePatch(`j == min({k | input.object.virtualHosts[i].routes[k].route})`, denySelected),
		"by an inserted route": routePatch(`r.name == "shop/web-0-0"`,
			`mutate contains {"op": "insert", "path": at, "value": [{"match": {"prefix": "/admin"}, "directResponse": {"status": 403}}]} if some at in selected`),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			port := porttest.Free(t, 1)[0]
			fixed := join(shopGateway(port), shopService("web", newBackend(t, "web", nil).port, "http"), translator)
			g := start(t, map[string]string{"site.yaml": join(fixed, shopRules(base))})
			get := func(host, path string) answer {
				a, _ := sendRequest(t, http.MethodGet, fmt.Sprintf("http://127.0.0.1:%d%s", port, path), host, nil)
				return a
			}
			version := 0
			statusesWith := func(rules []shopRule) (statuses []int) {
				version++
				// The marker is in the same route configuration, but on another host.
				marker := routeOnHost("marker", "marker.test", fmt.Sprintf("{filters: [{type: RequestRedirect, requestRedirect: {hostname: v%d.test}}]}", version))
				g.write("site.yaml", join(fixed, shopRules(rules), marker))
				testenv.Eventually(t, "the edit", func() bool {
					return strings.Contains(get("marker.test", "/").header.Get("Location"), "v"+strconv.Itoa(version)+".test")
				})
				for _, path := range append([]string{"/"}, shopPrefixes...) {
					statuses = append(statuses, get("shop.test", path).status)
				}
				return statuses
			}
			before := statusesWith(base)
			if !slices.Contains(before, http.StatusForbidden) || !slices.Contains(before, http.StatusOK) {
				t.Fatalf("the base has the statuses %v", before)
			}

			repo := committed(t, join(fixed, shopRules(base)))
			random := rand.New(rand.NewPCG(1, 2))
			escapes := 0
			for step := range 18 {
				rules := editedRules(random, base, step%6)
				if step >= 12 {
					rules = editedRules(random, rules, random.IntN(6))
				}
				after := statusesWith(rules)
				hasEscaped := false
				for i := range before {
					hasEscaped = hasEscaped || before[i] == http.StatusForbidden && after[i] == http.StatusOK
				}
				if !hasEscaped {
					continue
				}
				escapes++
				repo.write("in/site.yaml", join(fixed, shopRules(rules)))
				if exit, output := repo.run("review in --base HEAD"); exit != 1 || !strings.Contains(output, "translator default/patch") {
					t.Errorf("with %v, the statuses %v become %v, and the review exits with %d:\n%s", rules, before, after, exit, output)
				}
			}
			if escapes < 2 {
				t.Errorf("only %d edits let a request escape", escapes)
			}
		})
	}
}

func TestNewRouteCannotEscapeOrGainAPatch(t *testing.T) {
	t.Parallel()
	const forward = "{backendRefs: [{name: web, port: 80}]}"
	set := func(path, value string) string {
		return `mutate contains {"op": "set", "path": concat("/", [at, "` + path + `"]), "value": ` + value + `} if some at in selected`
	}
	newPath := shopRules([]shopRule{{"public", "/admin", "web"}})
	for name, c := range map[string]struct{ translator, added string }{
		"it gains a rewrite":       {routePatch(`startswith(r.name, "shop/public-")`, set("route/prefixRewrite", `"/internal"`)), newPath},
		"it keeps a forged header": {routePatch(`startswith(r.name, "shop/web-")`, set("requestHeadersToRemove/-", `"x-user"`)), newPath},
		"its host is more specific": {patchOf(xdsRoutes, `mutate contains {"op": "set", "path": "/virtualHosts/-", "value": {"name": "internal",
			"domains": ["*.internal.b.test"], "routes": [{"match": {"prefix": "/"}, "directResponse": {"status": 403}}]}}`), routeOnHost("new", "a.internal.b.test", forward)},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			site := func(more ...string) string {
				return join(append(more, shopGateway(8080), shopService("web", 9, "http"), shopRules([]shopRule{{"web", "/a", "web"}}), routeOnHost("all", "'*.b.test'", forward))...)
			}
			control := committed(t, site())
			control.write("in/site.yaml", site(c.added))
			control.expect("review in --base HEAD", 0, "Passed")
			repo := committed(t, site(c.translator))
			repo.write("in/site.yaml", site(c.translator, c.added))
			repo.expect("review in --base HEAD", 1, "translator default/patch patches")
		})
	}
}

func TestDiffListsTheListenerThatAPatchMoves(t *testing.T) {
	t.Parallel()
	site := join(shopGateway(8080), shopService("web", 9, "http"), shopRules([]shopRule{{"web", "/", "web"}}))
	mover := patchOf(xdsListener, `mutate contains {"op": "set", "path": "/address/socketAddress/portValue", "value": 8081}`)
	repo := committed(t, site)
	repo.write("moved.yaml", join(site, mover))
	repo.expect("diff in moved.yaml", 0, "8080 -> 8081", "a patch of translator default/patch changes")
}

func TestPatchConcernsOnlyTheRequestsThatPassIt(t *testing.T) {
	t.Parallel()
	follow := routePatch(`r.match.pathSeparatedPrefix == "/cart"`,
		`mutate contains {"op": "set", "path": concat("/", [at, "route/internalRedirectPolicy"]), "value": {"maxInternalRedirects": 3}} if some at in selected`)
	const balancing = `{apiVersion: chancery.dev/v1alpha1, kind: Translator, metadata: {name: balancing, namespace: default},
 spec: {grant: {namespaces: [shop], writes: [{kind: ` + xdsCluster + `}]}, source: {rego: 'package chancery.translate.balancing

   mutate contains {"op": "set", "path": "/lbPolicy", "value": "RANDOM"} if {"kind": "Service", "namespace": "shop", "name": "web"} in input.origins'}}}
`
	rules := []shopRule{{"web", "/cart", "web"}, {"web", "/", "web"}}
	site := func(translator string, rules ...shopRule) string {
		return join(shopGateway(8080), shopService("web", 9, "http"), shopService("api", 9, "http"), balancing, translator, shopRules(rules))
	}
	repo := committed(t, site(follow, rules...))
	for name, path := range map[string]string{"cart.yaml": "/cart", "home.yaml": "/"} {
		repo.write(name, "tests: [{name: a, request: {url: 'http://shop.test:8080"+path+"'}, expect: {route: HTTPRoute/shop/web}}]")
	}
	repo.expect("test in --tests home.yaml", 0, "1 of 1 test passed")
	repo.expect("test in --tests cart.yaml", 2, "translator default/patch patches envoy.route.internalRedirectPolicy")
	repo.expect("explain in --object HTTPRoute/shop/web", 0, "envoy.route.internalRedirectPolicy.maxInternalRedirects", "Translator/default/patch")

	repo.expect("explain in http://shop.test:8080/", 0, "patched: envoy.cluster.lbPolicy: RANDOM, from Translator/default/balancing")

	// Other annotations change no patch.
	misspelled := strings.Replace(follow, "namespace: default}", `namespace: default, annotations: {owner: a, chancery.dev/ignore-in-tests: "ture"}}`, 1)
	repo.write("in/site.yaml", site(misspelled, rules...))
	repo.expect("review in --base HEAD", 0, "Passed")
	repo.expect("check in", 0, `"ture" has no effect`)

	// The patched rule gets another index and name.
	repo.write("in/site.yaml", site(follow, append([]shopRule{{"web", "/help", "web"}}, rules...)...))
	repo.expect("review in --base HEAD", 0, "Passed")

	repo.write("in/site.yaml", site(strings.Replace(follow, ": 3}", ": 4}", 1), rules...))
	repo.expect("review in --base HEAD", 1, "changed: Translator/default/patch", "maxInternalRedirects: 3 -> 4")

	ignored := strings.Replace(follow, "namespace: default}", `namespace: default, annotations: {chancery.dev/ignore-in-tests: "true"}}`, 1)
	repo.write("in/site.yaml", site(ignored, rules...))
	repo.expect("test in --tests cart.yaml", 0, "1 of 1 test passed", "the patches of default/patch change no result")
	repo.expect("review in --base HEAD", 1, "gets the annotation chancery.dev/ignore-in-tests")

	// A team adds paths beside a patched backend.
	repo = committed(t, site("", rules...))
	repo.write("in/site.yaml", site("", append(rules, shopRule{"web", "/help", "web"}, shopRule{"api", "/api/orders", "api"})...))
	repo.expect("review in --base HEAD", 0, "Passed")

	// The annotation hides no escape from a review.
	repo = committed(t, site(ignored, rules...))
	repo.write("in/site.yaml", site(ignored, append(rules, shopRule{"web", "/cart/items", "web"})...))
	repo.expect("review in --base HEAD", 1, "translator default/patch patches envoy.route.internalRedirectPolicy differently")

	for namespace, want := range map[string]int{"shop": 0, "blog": 1} {
		blog := strings.NewReplacer("namespace: shop", "namespace: blog", "{name: g}", "{name: g, namespace: shop}").Replace(routeOnHost("posts", "blog.test",
			"{filters: [{type: RequestRedirect, requestRedirect: {hostname: a.test}}]}"))
		manifests := strings.Replace(site(strings.Replace(follow, `["*"]`, "["+namespace+"]", 1), rules...), "protocol: HTTP}", "protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}", 1)
		repo.write("in/site.yaml", join(manifests, blog))
		if _, output := repo.run("check in"); strings.Count(output, "CH-EXTEND-041") != want {
			t.Errorf("with a grant for %s, want %d warnings:\n%s", namespace, want, output)
		}
	}
}
