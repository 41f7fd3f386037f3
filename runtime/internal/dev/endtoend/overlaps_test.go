package endtoend

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/simulator"
	"github.com/chancery-gateway/chancery/translators/strength"
)

const (
	toLinks     = "backendRefs: [{name: links, port: 80}]"
	stripPrefix = "filters: [{type: URLRewrite, urlRewrite: {path: {type: ReplacePrefixMatch, replacePrefixMatch: /}}}], " + toWeb
	betaHeader  = "headers: [{name: x-beta, value: '1'}]"
)

func ruleFor(name, match, rest string) string {
	return fmt.Sprintf("{name: %s, matches: [{%s}], %s}", name, match, rest)
}

func onPrefix(path string) string { return "path: {value: '" + path + "'}" }
func onRegex(path string) string  { return "path: {type: RegularExpression, value: '" + path + "'}" }

// siteWithRules serves NAME.test. The rules whose names start with "guarded" get the policy.
func siteWithRules(name, policy string, rules ...string) string {
	var targets []string
	for _, rule := range rules {
		if section, _, _ := strings.Cut(strings.TrimPrefix(rule, "{name: "), ","); strings.HasPrefix(section, "guarded") {
			targets = append(targets, "HTTPRoute/"+name+"/"+section)
		}
	}
	route := v1Object("HTTPRoute", name, "parentRefs: [{name: edge}], hostnames: ["+name+".test], rules: ["+strings.Join(rules, ", ")+"]")
	if len(targets) == 0 {
		return route
	}
	return join(route, policyOn(name, strings.Join(targets, " "), policy))
}

// comparedSite is a running gateway, with the program from which the commands predict its responses.
type comparedSite struct {
	guardedSite
	input   manifests
	program *ir.Program
}

// withBackends completes the objects of siteWithRules.
func (s guardedSite) withBackends(objects []string) string {
	return join(append(objects, s.listeners(), patientModule, guardSecret(guardKey), routesAt("ready", "/ready"),
		service("web", newBackend(s.t, "web", nil)), service("links", newBackend(s.t, "links", nil)))...)
}

func startCompared(t *testing.T, objects ...string) comparedSite {
	s := guardedSite{t, porttest.Free(t, 2)}
	input := s.withBackends(objects)
	start(t, map[string]string{"all.yaml": input})
	s.await("/ready", 200)
	plane := newControlPlane(t, "", nil)
	plane.serve(manifests{"all": input}.load(t))
	return comparedSite{s, manifests{"all": input}, plane.result.Program}
}

// send requests "HOST/PATH" or "HOST/PATH|HEADER=VALUE" on the Gateway, or on the Listener if the host starts with "m-". It returns
// Envoy's response, and fails if the simulator predicts another one.
func (s comparedSite) send(target string) answer {
	s.t.Helper()
	target, header, hasHeader := strings.Cut(target, "|")
	host, path, _ := strings.Cut(target, "/")
	port := s.ports[1]
	if strings.HasPrefix(host, "m-") {
		port = s.ports[0]
	}
	request := simulator.Request{Method: "GET", Scheme: "http", Port: uint32(port), Host: host, Path: "/" + path}
	var headers []string
	if hasHeader {
		name, value, _ := strings.Cut(header, "=")
		headers = []string{name, value}
		request.Headers = []simulator.Header{{Name: name, Value: value}}
	}
	got, err := sendRequest(s.t, "GET", fmt.Sprint("http://127.0.0.1:", port, "/", path), host, nil, headers...)
	predicted := simulator.Simulate(s.program, request).Outcomes[0]
	status := int(predicted.Status)
	if predicted.Kind == simulator.Forwarded {
		status = statusAfterGuards(predicted.Matched, "/"+path)
	}
	if got.header.Get("grpc-status") == "16" { // Envoy's 401 for a gRPC call
		got.status = 401
	}
	if got.status != status {
		s.t.Errorf("%s %s: Envoy responds with %d (%v), but the simulator with %d", target, header, got.status, err, status)
	}
	return got
}

// statusAfterGuards returns the status for a local client without credentials. The simulator leaves guards to its callers.
func statusAfterGuards(r *ir.Route, target string) int {
	path, _, _ := strings.Cut(target, "?")
	rejects := func(f *ir.Feature) bool {
		return f.RestrictedPaths.Covers(path) || (f.Addresses != nil && !f.Addresses.Allow[0].CIDR().Addr().IsLoopback())
	}
	switch {
	case slices.ContainsFunc(r.Features, rejects):
		return 403
	case slices.ContainsFunc(r.Features, strength.AsksEveryClient):
		return 401
	}
	return 200
}

func TestOverlapsAndSpellingsDoNotSkipAGuard(t *testing.T) {
	t.Run("newest Envoy", testOverlapsAndSpellings)
	t.Run("oldest Envoy", func(t *testing.T) {
		testenv.Integration(t)
		t.Setenv("CHANCERY_ENVOY", testenv.OldestEnvoy(t))
		testOverlapsAndSpellings(t)
	})
}

func testOverlapsAndSpellings(t *testing.T) {
	admin, root := ruleFor("guarded", onPrefix("/admin"), toWeb), ruleFor("root", onPrefix("/"), toWeb)
	beta, scripts := ruleFor("beta", onPrefix("/admin")+", "+betaHeader, toWeb), ruleFor("scripts", onRegex(`.*\.js`), toWeb)
	shop := ruleFor("shop", onPrefix("/shop"), stripPrefix)
	action := func(name, value string) string {
		return ruleFor(name, "queryParams: [{name: action, value: "+value+"}]", toWeb)
	}
	mapping := func(name, host, fields string) string {
		return object("Mapping", name, "hostname: "+host+", service: web, "+fields)
	}
	objects := []string{
		siteWithRules("a", withKey, admin, root, beta, scripts, shop, ruleFor("public", onPrefix("/admin/public"), toWeb),
			ruleFor("guarded-export", "path: {type: Exact, value: /export}", toWeb), ruleFor("static", onRegex("/admin/static/.*"), toWeb),
			ruleFor("token", onPrefix("/admin")+", headers: [{name: x-token, value: t}]", toWeb),
			ruleFor("elsewhere", onPrefix("/admin")+", headers: [{name: x-links, value: '1'}]", toLinks)),
		siteWithRules("links", withKey, admin, ruleFor("root", onPrefix("/"), toLinks), ruleFor("beta", betaHeader, toWeb)),
		siteWithRules("method", withKey, admin, ruleFor("scripts", onRegex(`.*\.js`)+", method: GET", toWeb)),
		siteWithRules("upper", withKey, admin, root, ruleFor("upper", onPrefix("/Admin"), toWeb)),
		siteWithRules("whole", withKey, ruleFor("guarded", onPrefix("/"), toWeb), scripts, shop),
		siteWithRules("broken", "apiKey: {secretRef: {name: absent}}", admin, beta, scripts, shop, ruleFor("root", onPrefix("/"), toLinks),
			ruleFor("elsewhere", onPrefix("/admin")+", headers: [{name: x-links, value: '1'}]", toLinks)),
		siteWithRules("skip", withKey+"\n  optionalGuards: [apiKey]", admin, beta), policyOn("skips", "HTTPRoute/skip/beta", "skipGuards: [apiKey]"),
		siteWithRules("own", withKey, admin, beta), policyOn("local", "HTTPRoute/own/beta", "ipAllow: [127.0.0.0/8]"),
		siteWithRules("query", withKey, action("view", "view"), action("guarded", "admin"), root),
		siteWithRules("metrics", "restrictedPaths: {prefixes: [/metrics]}", ruleFor("guarded", onPrefix("/"), toWeb), scripts, shop),
		siteWithRules("rpc", withKey, ruleFor("guarded", onPrefix("/"), toWeb)),
		v1Object("GRPCRoute", "rpc", "parentRefs: [{name: edge}], hostnames: [rpc.test], rules: [{"+toWeb+"}]"),
		v1Object("HTTPRoute", "any", "parentRefs: [{name: edge}], rules: [{matches: [{"+onPrefix("/")+", headers: [{name: x-any, value: '1'}]}], "+toWeb+"}]"),
		mapping("m-admin", "m-a.test", "prefix: /admin, rewrite: ''"), mapping("m-shop", "m-a.test", "prefix: /shop"),
		mapping("m-beta", "m-a.test", "prefix: /admin, rewrite: '', headers: {x-beta: '1'}"), mapping("m-other", "m-b.test", "prefix: /shop/"),
		mapping("m-pub", "m-b.test", "prefix: /pub, rewrite: /public/"), policyOn("m-admin", "Mapping/m-admin", withKey),
		mapping("m-group", "m-b.test", `prefix: /files, regex_rewrite: {pattern: '^(/files)(.*)', substitution: '\1/\2'}`),
	}
	want := map[int]string{
		200: `a.test/ a.test/app.js a.test/Administrator a.test/export/a a.test/admin/public/a.js a.test/admin/static/a.js a.test/shop/cart
			a.test/shop/admin/public a.test/shop/administrator a.test/admin|x-token=t a.test/admin|x-links=1 a.test./cart|x-any=1
			links.test/Admin upper.test/Admin whole.test/a.js whole.test/shop/a broken.test/a.js broken.test/shop/a broken.test/Admin
			broken.test/admin|x-links=1 skip.test/admin|x-beta=1 own.test/admin|x-beta=1 query.test/?action=view query.test/?action=admins
			query.test/?xaction=admin metrics.test/a.js metrics.test/shop/a other.test./admin|x-any=1 m-a.test/shop/a m-b.test/shop/admin
			m-b.test/pub/a m-b.test/pub..a`,
		401: `a.test/admin|x-beta=1 a.test/admin/a.js a.test/admin/users;.js a.test/admin/a.JS a.test/ADMIN/a.js a.test//admin/a.js a.test/shop/admin
			a.test/shop/admin?a a.test/shop//Admin/a a.test/shop/export/ a.test/shop/admin/publicity a.test/shop/admin/a?/admin/public
			query.test/?action=admin rpc.test/s/M|content-type=application/grpc m-a.test/admin|x-beta=1 m-a.test/shop/admin m-a.test/shopadmin
			method.test/admin/a.js a.test/ADMIN a.test/aDmin/a?b a.test/export/ links.test/Admin|x-beta=1 upper.test/ADMIN`,
		403: `a.test//ADMIN a.test/export// a.test/Export%2F a.test./admin|x-any=1 A.test.:80//Admin|x-any=1 whole.test./|x-any=1
			links.test//Admin|x-beta=1 links.test//admin query.test/?action=%61dmin query.test/?%61ction=admin
			query.test/?action=x&action=admin query.test/?action=view&action=admin metrics.test/metrics/a.js metrics.test/shop/metrics
			m-a.test/shop../admin m-b.test/pub../admin m-b.test/pub.%2e m-b.test/files../admin`,
		503: "broken.test/admin|x-beta=1 broken.test/admin/a.js broken.test/shop/admin",
	}
	for segments := 1; segments <= 40; segments += 1 + segments/8 {
		name, path := fmt.Sprint("long", segments), ""
		for i := range segments {
			path += fmt.Sprint("/part", i)
		}
		objects = append(objects, siteWithRules(name, withKey, ruleFor("guarded", onPrefix(path), toWeb), root, scripts))
		site := " " + name + ".test"
		want[200] += site + path + "x" + site + "/x" + path
		want[401] += site + path + "/a.js" + site + strings.ToUpper(path) + "?a"
		want[403] += site + strings.ReplaceAll(path, "/", "//")
	}
	s := startCompared(t, objects...)
	for status, targets := range want {
		for target := range strings.FieldsSeq(targets) {
			if got := s.send(target).status; got != status {
				t.Errorf("%s: status %d, want %d", target, got, status)
			}
		}
	}
}

// randomOverlaps returns hosts whose guarded /admin overlaps other rules, and 40 targets of send for each host.
func randomOverlaps(hosts int) (objects, targets []string) {
	open := []string{
		ruleFor("root", onPrefix("/"), toWeb), ruleFor("links", onPrefix("/"), toLinks), ruleFor("wide-beta", betaHeader, toWeb),
		ruleFor("beta", onPrefix("/admin")+", "+betaHeader, toWeb), ruleFor("scripts", onRegex(`.*\.js`), toWeb),
		ruleFor("letters", onRegex(`(?i)/[a-z/]+`), toWeb), ruleFor("shop", onPrefix("/shop"), stripPrefix),
		ruleFor("shop-beta", onPrefix("/shop")+", "+betaHeader, stripPrefix), ruleFor("public", onPrefix("/admin/public"), toWeb),
	}
	random := rand.New(rand.NewPCG(1, 2))
	pick := func(words ...string) string { return words[random.IntN(len(words))] }
	for i := range hosts {
		rules := slices.DeleteFunc(slices.Clone(open), func(string) bool { return random.IntN(2) == 0 })
		rules = append(rules, ruleFor("guarded", onPrefix("/admin"), toWeb))
		random.Shuffle(len(rules), func(a, b int) { rules[a], rules[b] = rules[b], rules[a] })
		objects = append(objects, siteWithRules(fmt.Sprint("r", i), pick(withKey, officeOnly), rules...))
	}
	for range 40 * hosts {
		target := fmt.Sprint("r", random.IntN(hosts), ".test", pick("", "", "", "."), pick("", "", "/shop", "/x"), pick("/", "/", "//", "/;a/"),
			pick("admin", "admin", "ADMIN", "admins"), pick("", "/", "/a", "/a.js", ";.js", "%2Fa", "/public/a.js"), pick("", "?a=/admin/public"), pick("", "|x-beta=1"))
		targets = append(targets, target)
	}
	anyHost := v1Object("HTTPRoute", "any", "parentRefs: [{name: edge}], rules: ["+ruleFor("any", betaHeader, toWeb)+"]")
	return append(objects, anyHost), targets
}

func TestRandomOverlapsKeepTheGuardAndArePredicted(t *testing.T) {
	t.Parallel()
	hosts := testenv.Effort(8, 40, 200)
	objects, targets := randomOverlaps(hosts)
	s := startCompared(t, objects...)
	reachedOthers := 0
	var observed []observation
	for _, target := range targets {
		got := s.send(target)
		observed = append(observed, observation{target, got})
		if got.status != 200 || got.echo.Backend != "web" {
			continue
		}
		reachedOthers++
		path, _, _ := strings.Cut(got.echo.Path, "?")
		guarded := ir.RestrictedPaths{Prefixes: []string{"/admin"}}
		if guarded.Covers(path) && !strings.HasPrefix(path, "/admin/public") {
			t.Errorf("%s reaches the guarded Service as %s", target, path)
		}
	}
	if reachedOthers < hosts {
		t.Errorf("only %d requests reach the Service", reachedOthers)
	}
	s.compareTest(observed)
	s.compareReplay(observed)
	s.compareExplain(observed[:8])
	s.compareReview()
}

// observation is Envoy's response to a target of send on the Gateway.
type observation struct {
	target string
	answer
}

// request returns the host, the path with its query, and a header as "NAME: VALUE" or "".
func (o observation) request() (host, path, header string) {
	target, header, _ := strings.Cut(o.target, "|")
	host, path, _ = strings.Cut(target, "/")
	return host, "/" + path, strings.Replace(header, "=", ": ", 1)
}

func (s comparedSite) compareTest(observed []observation) {
	tests := "tests:\n"
	for i, o := range observed {
		host, path, header := o.request()
		expect := fmt.Sprint("status: ", o.status)
		if o.status == 200 {
			expect = fmt.Sprintf("backend: '%s.app:80'", o.echo.Backend)
		}
		tests += fmt.Sprintf("- {name: t%d, request: {url: 'http://%s:%d%s', headers: {%s}, clientAddress: 127.0.0.1}, expect: {%s}}\n",
			i, host, s.ports[1], path, strings.Replace(header, "1", "'1'", 1), expect)
	}
	if code, out, errs := runOn(s.t, "test --tests "+tempFile(s.t, "tests.yaml", tests), s.input); code != 0 {
		s.t.Errorf("test disagrees with Envoy:\n%.3000s%s", out, errs)
	}
}

// compareReplay uses a log in which the backend has served every request. A log has no headers and no credentials.
func (s comparedSite) compareReplay(observed []observation) {
	log, rejected := "", 0
	for _, o := range observed {
		host, path, header := o.request()
		if header != "" || o.status != 403 {
			continue
		}
		rejected++
		log += fmt.Sprintf(`{"method":"GET","path":%q,"authority":%q,"response_code":200,"response_flags":"-","upstream_host":"10.0.0.9:80",`+
			`"upstream_cluster":"web_app_80","downstream_local_address":"127.0.0.1:%d","x_forwarded_for":"127.0.0.1"}`+"\n", path, host, s.ports[1])
	}
	_, out, errs := runOn(s.t, "replay --log "+tempFile(s.t, "access.log", log), s.input)
	if !strings.Contains(out+errs, fmt.Sprintf("%d lines: %[1]d changed", rejected)) {
		s.t.Errorf("replay does not report the %d requests that Envoy rejects:\n%.3000s%s", rejected, out, errs)
	}
}

func (s comparedSite) compareExplain(observed []observation) {
	file := tempFile(s.t, "site.yaml", s.input.String())
	for _, o := range observed {
		host, path, header := o.request()
		args := []string{"explain", file, "--namespace", "app", "--client-address", "127.0.0.1"}
		if header != "" {
			args = append(args, "-H", header)
		}
		_, out, errs := runCommand(s.t, append(args, "--", "GET", fmt.Sprintf("http://%s:%d%s", host, s.ports[1], path))...)
		_, verdict, hasVerdict := strings.Cut(out, "verdict: ")
		if !hasVerdict || strings.Contains(verdict, "status 403") != (o.status == 403) {
			s.t.Errorf("%s: Envoy responds with %d, but explain prints\n%s%s", o.target, o.status, out, errs)
		}
	}
}

var weakenedRequest = regexp.MustCompile(`(?m)^weakened: GET http://(\S+) \(port`)

// compareReview removes the allowlists. Envoy must reject each request that the report shows as having lost one.
func (s comparedSite) compareReview() {
	open := manifests{"all": strings.ReplaceAll(s.input["all"], officeOnly, "ipAllow: [0.0.0.0/0]")}
	_, out, errs := runOn(s.t, "diff --access", s.input, open)
	requests := weakenedRequest.FindAllStringSubmatch(out, -1)
	if len(requests) == 0 {
		s.t.Errorf("no request has lost a guard:\n%s%s", out, errs)
	}
	for _, request := range requests {
		if got := s.send(request[1]).status; got != 403 {
			s.t.Errorf("%s has lost an allowlist, but Envoy responds with %d", request[1], got)
		}
	}
}
