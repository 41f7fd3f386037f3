package recent_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/recent"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
)

const apiKey = "apiKey: {secretRef: {name: keys}}"

func keys(namespace string) string {
	return fmt.Sprintf("{apiVersion: v1, kind: Secret, metadata: {name: keys, namespace: %s}, stringData: {api-keys: 'ann:a-long-enough-key-1'}}", namespace)
}

func onShop(name, spec string) string {
	return objecttest.Manifest("RoutePolicy", "shop/"+name, "targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web}], "+spec)
}

// access returns the guards and public hosts of the changes after the first ones, the oldest first.
func (g *gateway) access(skipped int) string {
	var lines []string
	changes := g.List().Changes
	for _, c := range slices.Backward(changes[:len(changes)-skipped]) {
		lines = append(lines, recent.Change{Guards: c.Guards, PublicHosts: c.PublicHosts}.Lines(5)...)
	}
	return strings.Join(lines, " | ")
}

func (g *gateway) events() string {
	var lines []string
	for _, lost := range g.LostGuards() {
		lines = append(lines, lost.Object.Ref.String()+" "+lost.Message)
	}
	slices.Sort(lines)
	return strings.Join(lines, " | ")
}

func TestChangeHasItsGuardsAndPublicHosts(t *testing.T) {
	t.Parallel()
	login := []string{keys("shop"), onShop("login", apiKey)}
	const lostLogin = "lost guard apiKey, now public: HTTPRoute/shop/web"
	const opened = lostLogin + " | new public hosts without an IP allowlist: shop.test"
	lostEarlier := func(state string) string {
		return "lost guard apiKey, now public (it came from " + state + "RoutePolicy/shop/login): HTTPRoute/shop/web"
	}
	returned := func(state string) string {
		return lostEarlier(state) + " | new public hosts without an IP allowlist: shop.test"
	}
	closingOld := objecttest.Manifest("Policy", "edge/paths", `match: {namespaces: [shop]}, `+
		`rego: "package chancery.route.paths\ndeny contains \"reserved\" if input.route.match.path == \"/\""`)
	const openedList = "weakened guard ipAllow, now public without an IP allowlist: HTTPRoute/shop/web"
	misdirected := strings.Replace(login[1], "name: web", "name: wbe", 1)
	closingPolicy := objecttest.Manifest("Policy", "edge/none", denyShop)
	mapping := func(spec string) string {
		return objecttest.Manifest("Mapping", "wiki/m", "hostname: m.test, prefix: /, service: web"+spec)
	}
	emissary := []string{mapping(""),
		objecttest.Manifest("Listener", "edge/l", "port: 8081, protocol: HTTP, securityModel: INSECURE, hostBinding: {namespace: {from: ALL}}"),
		objecttest.Manifest("Host", "edge/h", "hostname: '*', requestPolicy: {insecure: {action: Route}}")}
	auth := objecttest.Manifest("AuthService", "edge/auth", "auth_service: auth.test")
	cert, key := testenv.Certificate{Names: []string{"m.test"}}.Issue()
	tls := fmt.Sprintf("{apiVersion: v1, kind: Secret, metadata: {name: tls, namespace: edge}, stringData: {tls.crt: %q, tls.key: %q}}", cert, key)
	tlsHost := func(spec string) string {
		return objecttest.Manifest("Host", "edge/h", "hostname: m.test, tlsSecret: {name: tls}"+spec)
	}
	tlsListener := objecttest.Manifest("Listener", "edge/l", "port: 8443, protocol: HTTPS, securityModel: SECURE, hostBinding: {namespace: {from: ALL}}")
	other := func(spec string) string {
		return objecttest.Manifest("HTTPRoute", "wiki/other", "parentRefs: [{name: g, namespace: edge}], "+spec+
			"rules: [{matches: [{path: {value: /other}}], backendRefs: [{name: web, port: 80}]}]")
	}
	onWiki := objecttest.Manifest("RoutePolicy", "wiki/login", "targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web}], "+apiKey)
	const lostWiki = "lost guard apiKey, now public: HTTPRoute/wiki/web"
	movedWiki := strings.Replace(route("wiki", "g", "/"), "wiki.test", "new.test", 1)
	openGateway := strings.Replace(listener(8082), "name: g,", "name: open,", 1)
	for name, c := range map[string]struct {
		before         []string
		steps          [][]string
		access, events string
	}{
		"a deleted login": {login, [][]string{{"!" + login[1]}}, opened, "RoutePolicy/shop/login " + lostLogin},
		"its Secret is deleted first": {login, [][]string{{"!" + login[0]}, {"!" + login[1]}},
			opened, "RoutePolicy/shop/login " + lostLogin},
		"its Secret returns": {login, [][]string{{"!" + login[0]}, {login[0]}}, "", ""},
		"another team edits too": {login, [][]string{{"!" + login[1], route("blog", "g", "/new")}},
			opened, "RoutePolicy/shop/login " + lostLogin},
		"a login moves to another policy": {login, [][]string{{"!" + login[1], onShop("other", apiKey)}}, "", ""},
		"a login is skipped for some": {login, [][]string{{onShop("login", apiKey+", skipAuthenticationFrom: [10.0.0.0/8]")}},
			"weakened guard apiKey: HTTPRoute/shop/web", "RoutePolicy/shop/login weakened guard apiKey: HTTPRoute/shop/web"},
		"a typo in the target": {login, [][]string{{misdirected}}, "", ""},
		"a typo in the target, and then no policy": {login, [][]string{{misdirected}, {"!" + misdirected}},
			opened, "RoutePolicy/shop/login " + lostLogin},
		"a typo in the target is corrected": {login, [][]string{{misdirected}, login}, "", ""},
		"a login is deleted while its route is denied": {login, [][]string{{closingPolicy}, {"!" + login[1]}, {"!" + closingPolicy}},
			returned("the deleted "), "Policy/edge/none lost guard apiKey, now public: 1 route of other teams"},
		"a login is deleted before its route is fixed": {append([]string{closingOld, route("shop", "g", "/new")}, login...),
			[][]string{{route("shop", "g", "/")}, {"!" + login[1]}, {route("shop", "g", "/new")}},
			returned("the deleted "), "HTTPRoute/shop/web " + lostEarlier("the deleted ")},
		"a login is edited while its route is denied": {login,
			[][]string{{closingPolicy}, {onShop("login", "timeouts: {request: 5s}")}, {"!" + closingPolicy}},
			returned(""), "Policy/edge/none lost guard apiKey, now public: 1 route of other teams"},
		"a denied route returns with its login": {login, [][]string{{closingPolicy}, {"!" + closingPolicy}}, "", ""},
		"a rotated key":                         {login, [][]string{{strings.Replace(login[0], "key-1", "key-2", 1)}}, "", ""},
		"an allowlist for everyone": {[]string{onShop("ip", "ipAllow: [10.0.0.0/8]")}, [][]string{{onShop("ip", "ipAllow: [0.0.0.0/0]")}},
			openedList + " | new public hosts without an IP allowlist: shop.test", "RoutePolicy/shop/ip " + openedList},
		"a stricter allowlist": {[]string{onShop("ip", "ipAllow: [10.0.0.0/8]")}, [][]string{{onShop("ip", "ipAllow: [10.0.0.0/9]")}},
			"changed guard ipAllow: HTTPRoute/shop/web", ""},
		"a shorter deny list": {[]string{onShop("ip", "ipDeny: [10.0.0.1, 10.0.0.2]")}, [][]string{{onShop("ip", "ipDeny: [10.0.0.1]")}},
			"changed guard ipDeny: HTTPRoute/shop/web", ""},
		"a higher rate limit": {[]string{onShop("limit", "localRateLimit: {requests: 1, unit: Second}")},
			[][]string{{onShop("limit", "localRateLimit: {requests: 2, unit: Second}")}}, "changed guard localRateLimit: HTTPRoute/shop/web", ""},
		"a login becomes optional": {login, [][]string{{onShop("login", apiKey+", skipAuthenticationFrom: [0.0.0.0/0]")}},
			lostLogin + " | new guard apiKey (optional): HTTPRoute/shop/web | new public hosts without an IP allowlist: shop.test", "RoutePolicy/shop/login " + lostLogin},
		"a login becomes required": {[]string{login[0], onShop("login", apiKey+", skipAuthenticationFrom: [10.0.0.0/8]")}, [][]string{login},
			"changed guard apiKey: HTTPRoute/shop/web", ""},
		"a route's new name escapes its policy": {login,
			[][]string{{"!" + route("shop", "g", "/"), strings.Replace(route("shop", "g", "/"), "name: web", "name: new", 1)}, {"!" + login[1]}},
			"lost guard apiKey, now public: HTTPRoute/shop/new | new public hosts without an IP allowlist: shop.test",
			"RoutePolicy/shop/login lost guard apiKey, now public: HTTPRoute/shop/new"},
		"a login is deleted with a new host": {[]string{keys("wiki"), onWiki}, [][]string{{"!" + onWiki, movedWiki}},
			lostWiki + " | new public hosts without an IP allowlist: new.test", "RoutePolicy/wiki/login " + lostWiki},
		"a login is deleted with a new host and path": {[]string{keys("wiki"), onWiki},
			[][]string{{"!" + onWiki, strings.Replace(movedWiki, "value: /", "value: /new", 1)}},
			lostWiki + " | new public hosts without an IP allowlist: new.test", "RoutePolicy/wiki/login " + lostWiki},
		"a route leaves a guarded Gateway": {[]string{keys("edge"), onGateway(apiKey), openGateway}, [][]string{{route("shop", "open", "/")}},
			opened, "HTTPRoute/shop/web " + lostLogin},
		"a route joins an open Gateway too": {[]string{keys("edge"), onGateway(apiKey), openGateway},
			[][]string{{strings.Replace(route("shop", "g", "/"), "parentRefs: [", "parentRefs: [{name: open, namespace: edge}, ", 1)}},
			opened, "HTTPRoute/shop/web " + lostLogin},
		"a guarded route gets a further host": {[]string{keys("wiki"), onWiki},
			[][]string{{strings.Replace(route("wiki", "g", "/"), "wiki.test", "wiki.test, new.test", 1)}}, "", ""},
		"a guarded route's path": {[]string{login[0], onShop("login", apiKey+", localRateLimit: {requests: 5, unit: Second}")},
			[][]string{{route("shop", "g", "/new")}}, "", ""},
		"one of two address lists": {[]string{onShop("ip", "ipAllow: [10.0.0.0/8], ipDeny: [10.0.0.1]")}, [][]string{{onShop("ip", "ipDeny: [10.0.0.1]")}},
			"lost guard ipAllow, now public without an IP allowlist: HTTPRoute/shop/web | new public hosts without an IP allowlist: shop.test",
			"RoutePolicy/shop/ip lost guard ipAllow, now public without an IP allowlist: HTTPRoute/shop/web"},
		"a longer address list": {[]string{onShop("ip", "ipAllow: [10.0.0.0/8]")}, [][]string{{onShop("ip", "ipAllow: [10.0.0.0/8, 192.0.2.1]")}},
			"weakened guard ipAllow: HTTPRoute/shop/web", "RoutePolicy/shop/ip weakened guard ipAllow: HTTPRoute/shop/web"},
		"the platform's policy names no team's route": {[]string{onGateway("ipDeny: [10.0.0.1]")}, [][]string{{"!" + onGateway("ipDeny: [10.0.0.1]")}},
			"lost guard ipDeny: " + allRoutes, "RoutePolicy/edge/all lost guard ipDeny: 3 routes of other teams"},
		"a deleted AuthService": {append([]string{auth}, emissary...), [][]string{{"!" + auth}},
			"lost guard authService, now public: " + allRoutes + ", Mapping/wiki/m | new public hosts without an IP allowlist: blog.test, m.test, shop.test, wiki.test",
			"AuthService/edge/auth lost guard authService, now public: 4 routes of other teams"},
		"bypass_auth": {append([]string{auth}, emissary...), [][]string{{mapping(", bypass_auth: true")}},
			"lost guard authService, now public: Mapping/wiki/m | new public hosts without an IP allowlist: m.test",
			"Mapping/wiki/m lost guard authService, now public: Mapping/wiki/m"},
		"a client certificate": {[]string{mapping(""), tls, tlsListener, tlsHost(", tls: {ca_secret: tls, cert_required: true}")}, [][]string{{tlsHost("")}},
			"lost guard clientCertificate, now public: Mapping/wiki/m | new public hosts without an IP allowlist: m.test",
			"Host/edge/h lost guard clientCertificate, now public: 1 route of other teams"},
		"a further route of a public host": {nil, [][]string{{other("hostnames: [wiki.test], ")}}, "", ""},
		"a public route of a guarded host": {[]string{keys("wiki"), onWiki}, [][]string{{other("hostnames: [wiki.test], ")}}, "new public hosts without an IP allowlist: wiki.test", ""},
		"a route for all hosts":            {[]string{keys("wiki"), onWiki}, [][]string{{other("")}}, "new public hosts without an IP allowlist: *", ""},
		"a host that returns": {nil, [][]string{{"!" + route("wiki", "g", "/")}, {route("wiki", "g", "/")}},
			"new public hosts without an IP allowlist: wiki.test", ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			g := start(t)
			g.publish(c.before...)
			earlier := len(g.entries())
			for _, edits := range c.steps {
				g.publish(edits...)
			}
			testenv.Equal(t, "the record", g.access(earlier), c.access)
			testenv.Equal(t, "the Events", g.events(), c.events)
			testenv.Equal(t, "widens", slices.ContainsFunc(g.List().Changes, recent.Change.Widens), c.events != "")
		})
	}
}

func TestExpiredExceptionIsRecordedWithItsEffects(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		exception := func(name string, duration time.Duration) string {
			return fmt.Sprintf(`{apiVersion: chancery.dev/v1alpha1, kind: PolicyException, metadata: {name: %[1]s, namespace: edge},
 spec: {policy: names, target: {kind: HTTPRoute, namespace: %[1]s, name: web}, owner: o, reason: r, expires: %q}}`,
				name, time.Now().Add(duration).UTC().Format(time.RFC3339))
		}
		const denyAll = `match: {namespaces: [shop, blog]}, rego: "package chancery.route.names\ndeny contains \"reserved\" if true"`
		g := start(t)
		g.publish(objecttest.Manifest("Policy", "edge/names", denyAll), exception("shop", time.Hour), exception("blog", 3*time.Hour))
		for _, team := range []string{"shop", "blog"} {
			time.Sleep(2 * time.Hour)
			g.publish()
			want := fmt.Sprintf("platform | ~ PolicyException/edge/%[1]s (expired) | stops HTTPRoute/%[1]s/web", team)
			if got := g.entries()[0]; !strings.HasPrefix(got, want) {
				t.Errorf("got %q, want %q", got, want)
			}
		}
	})
}

func TestLogNamesTwentyRoutesAndJSONAll(t *testing.T) {
	t.Parallel()
	g := start(t)
	for i := range 30 {
		g.publish(service(fmt.Sprint("team", i)), route(fmt.Sprint("team", i), "g", "/"))
	}
	g.log.Reset()
	g.publish(onGateway("timeouts: {request: 5s, idle: 9s}"))
	testenv.Equal(t, "routes in the log", strings.Count(g.log.String(), "HTTPRoute/"), 20)
	if !strings.Contains(g.log.String(), " and 13 more | ") || !strings.Contains(g.log.String(), ": the same routes") {
		t.Errorf("the log has %s", &g.log)
	}
	text, err := json.Marshal(g.List().Changes[0])
	if err != nil {
		t.Fatal(err)
	}
	testenv.Equal(t, "routes in JSON", strings.Count(string(text), "HTTPRoute/"), 33)
	testenv.Equal(t, "the tenant's view", strings.Join(g.List().ForTenant("shop").Changes[0].Lines(5), " | "),
		"timeouts.request: 0s (no limit) -> 5s; can reject requests: HTTPRoute/shop/web | timeouts.idle: (unset) -> 9s; can reject requests: the same routes")
}

func TestNewestChangesHaveTheEditThatRestoresAGuard(t *testing.T) {
	t.Parallel()
	g := start(t)
	g.publish(keys("shop"), onShop("login", apiKey))
	g.publish("!" + onShop("login", apiKey))
	g.publish(onShop("limit", "localRateLimit: {requests: 1, unit: Second}"))
	g.publish(onShop("again", apiKey))
	g.publish(onShop("again", "apiKey: {secretRef: {name: keys}, clientHeader: x-client}"))
	g.publish(route("blog", "g", "/new"))
	var titles []string
	for _, c := range g.List().Newest(1) {
		titles = append(titles, c.Title())
	}
	testenv.Equal(t, "the newest changes", titles, []string{"~ HTTPRoute/blog/web", "+ RoutePolicy/shop/again", "- RoutePolicy/shop/login"})
}

func TestChangeNamesThePathsOfATenant(t *testing.T) {
	t.Parallel()
	// The long path has several conditions, and the short one has a single regular expression.
	for grant, want := range map[string]string{
		"hosts: [shop.test], except: [shop.test/a]":               "matches.except: (unset) -> /a on 1 route",
		"hosts: [shop.test], except: [shop.test/music/store/new]": "matches.except: (unset) -> /music/store/new on 1 route",
		"paths: [{host: shop.test, prefix: /store}]":              "matches.within: (unset) -> /store on 1 route",
	} {
		g := start(t)
		g.publish(objecttest.Manifest("Tenant", "/shop", "owner: o, namespaces: [shop], "+grant))
		if got := g.entries()[0]; !strings.Contains(got, want) || strings.Contains(got, "hidden") {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestExceptedHostDoesNotBecomePublicThroughTheWildcard(t *testing.T) {
	t.Parallel()
	g := start(t)
	g.publish("!"+route("blog", "g", "/"), "!"+route("wiki", "g", "/"), strings.Replace(route("shop", "g", "/"), "shop.test", "'*.test'", 1),
		objecttest.Manifest("Tenant", "/shop", "owner: o, namespaces: [shop], hosts: ['*.test'], except: [blog.test]"))
	earlier := len(g.entries())
	g.publish(route("blog", "g", "/posts"), keys("blog"), strings.Replace(onShop("login", apiKey), "shop", "blog", 1))
	testenv.Equal(t, "new changes", len(g.entries()), earlier+1)
	testenv.Equal(t, "the record", g.access(earlier), "")
}
