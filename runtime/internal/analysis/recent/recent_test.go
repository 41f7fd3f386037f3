package recent_test

import (
	"fmt"
	"log/slog"
	"maps"
	"runtime"
	"slices"
	"strings"
	"testing"
	"weak"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/recent"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate/salvage"
	"github.com/chancery-gateway/chancery/runtime/internal/settings"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/source/files"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
	"github.com/chancery-gateway/chancery/translators"
)

// gateway publishes the edits of a site with the Tenants shop and blog, and the namespace wiki without one.
type gateway struct {
	*recent.History
	t         *testing.T
	evaluator evaluate.Evaluator
	objects   *snapshot.Snapshot
	findings  []snapshot.Diagnostic
	modules   map[string]string
	log       strings.Builder
}

func (g *gateway) CompiledRevisions() map[string]string { return maps.Clone(g.modules) }

func route(namespace, gateway, path string) string {
	return objecttest.Manifest("HTTPRoute", namespace+"/web", fmt.Sprintf(
		"parentRefs: [{name: %s, namespace: edge}], hostnames: [%s.test], rules: [{matches: [{path: {value: %s}}], backendRefs: [{name: web, port: 80}]}]", gateway, namespace, path))
}

func service(namespace string) string {
	return objecttest.Manifest("Service", namespace+"/web", "ports: [{port: 80}]")
}

func tenant(name string) string {
	return objecttest.Manifest("Tenant", "/"+name, fmt.Sprintf("owner: o, namespaces: [%s], hosts: [%[1]s.test]", name))
}

func listener(port int) string {
	return objecttest.Manifest("Gateway", "edge/g", fmt.Sprintf(
		"gatewayClassName: c, listeners: [{name: http, port: %d, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}]", port))
}

func onGateway(spec string) string {
	return objecttest.Manifest("RoutePolicy", "edge/all", "targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: g}], "+spec)
}

func start(t *testing.T) *gateway {
	s, err := settings.FromValues(map[string]string{"namespace": "edge"}, "test")
	if err != nil {
		t.Fatal(err)
	}
	config, fallback := evaluate.Config{Settings: s, Point: "compile", Shared: &evaluate.Shared{}}.Fork(nil)
	g := &gateway{t: t, objects: snapshot.Empty(), evaluator: evaluate.Evaluator{Compiler: config.NewCompiler(), Fallback: fallback}}
	g.History = recent.New(recent.Options{PlatformNamespaces: []string{"edge"}, Modules: g, Unreadable: salvage.Unreadable,
		Log: slog.New(slog.NewTextHandler(&g.log, nil))})
	site := []string{objecttest.Manifest("GatewayClass", "/c", "controllerName: chancery.dev/gateway-controller"), listener(8080), tenant("shop"), tenant("blog")}
	for _, namespace := range []string{"shop", "blog", "wiki"} {
		site = append(site, service(namespace), route(namespace, "g", "/"))
	}
	g.publish(site...)
	return g
}

// publish applies manifests in one step, and deletes those that start with "!".
func (g *gateway) publish(manifests ...string) *translators.Result {
	var put []*snapshot.Object
	var remove []snapshot.Ref
	for _, text := range manifests {
		if text, isDeleted := strings.CutPrefix(text, "!"); isDeleted {
			remove = append(remove, objecttest.Decode(g.t, text).Ref)
		} else {
			put = append(put, objecttest.Decode(g.t, text))
		}
	}
	g.objects = g.objects.Derive(put, remove, g.findings)
	r, err := g.evaluator.Evaluate(g.t.Context(), g.objects)
	if err != nil {
		g.t.Fatal(err)
	}
	g.Add(g.objects, r)
	g.List()
	return r
}

// entries returns the list, with one line for each change.
func (g *gateway) entries() (lines []string) {
	for _, c := range g.List().Changes {
		lines = append(lines, strings.Join(append([]string{c.Authors(), c.Title()}, c.Lines(5)...), " | "))
	}
	return lines
}

func (g *gateway) stops() (causes []string) {
	for ref, cause := range g.Routes().StopCauses {
		causes = append(causes, ref.Namespace+" "+cause)
	}
	slices.Sort(causes)
	return causes
}

const (
	allRoutes = "HTTPRoute/blog/web, HTTPRoute/shop/web, HTTPRoute/wiki/web"
	newPath   = "matches.path: PathPrefix / -> PathPrefix /new on 1 route of 1 team; can reject requests: "
)

func TestChangeHasItsAuthorAndEffects(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		edits []string
		entry string
		stops []string
	}{
		"a team's path":      {[]string{route("shop", "g", "/new")}, "shop | ~ HTTPRoute/shop/web | " + newPath + "HTTPRoute/shop/web", nil},
		"a team's Service":   {[]string{"!" + service("shop")}, "shop | - Service/shop/web | stops HTTPRoute/shop/web", []string{"shop team"}},
		"a team's typo":      {[]string{route("shop", "typo", "/")}, "shop | ~ HTTPRoute/shop/web | stops HTTPRoute/shop/web", []string{"shop team"}},
		"a deleted route":    {[]string{"!" + route("shop", "g", "/")}, "shop | - HTTPRoute/shop/web | stops HTTPRoute/shop/web", nil},
		"a team sans Tenant": {[]string{"!" + service("wiki")}, "namespace wiki | - Service/wiki/web | stops HTTPRoute/wiki/web", []string{"wiki platform"}},
		"two teams": {[]string{"!" + service("shop"), route("blog", "g", "/new")},
			"blog and shop | ~ HTTPRoute/blog/web, - Service/shop/web | stops HTTPRoute/shop/web | " + newPath + "HTTPRoute/blog/web", []string{"shop platform"}},
		"a new team": {[]string{"{apiVersion: v1, kind: Namespace, metadata: {name: mail}}", service("mail"), route("mail", "g", "/")},
			"namespace mail | + HTTPRoute/mail/web, + Service/mail/web | new public hosts without an IP allowlist: mail.test | starts HTTPRoute/mail/web", nil},
		"an address list": {[]string{onGateway("ipAllow: [192.0.2.0/24]")},
			"platform | + RoutePolicy/edge/all | new guard ipAllow: " + allRoutes + " | ipAllow: (unset) -> 192.0.2.0/24 on 3 routes of 3 teams; can reject requests: " + allRoutes, nil},
		"a credential": {[]string{onGateway("requestHeaders: {set: {x-key: open-sesame}}")},
			"platform | + RoutePolicy/edge/all | requestHeaders.set.x-key: (unset) -> (hidden) on 3 routes of 3 teams: " + allRoutes, nil},
		"a Policy, whose victim is not edited": {[]string{objecttest.Manifest("Policy", "edge/names", denyShop)},
			"platform | + Policy/edge/names | stops HTTPRoute/shop/web | listeners: port 8080 -> (unset) on 1 route of 1 team; can reject requests: HTTPRoute/shop/web", []string{"shop platform"}},
		"a Service's target port": {[]string{objecttest.Manifest("Service", "shop/web", "ports: [{port: 80, targetPort: 9}]")}, "shop | ~ Service/shop/web", nil},
		"a Service's selector":    {[]string{objecttest.Manifest("Service", "shop/web", "ports: [{port: 80}], selector: {app: v2}")}, "shop | ~ Service/shop/web", nil},
		"a Service's other field": {[]string{objecttest.Manifest("Service", "shop/web", "ports: [{port: 80}], sessionAffinity: None")}, "", nil},
		"an unused Service":       {[]string{service("mail")}, "", nil},
		"endpoints": {[]string{"{apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, metadata: {name: web, namespace: shop, labels: {kubernetes.io/service-name: web}}," +
			" addressType: IPv4, ports: [{port: 80}], endpoints: [{addresses: [192.0.2.1]}]}"}, "", nil},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			g := start(t)
			g.publish(c.edits...)
			if got := strings.Join(g.entries(), "\n"); got != c.entry {
				t.Errorf("got  %s\nwant %s", got, c.entry)
			}
			if got := g.stops(); !slices.Equal(got, c.stops) {
				t.Errorf("the stops are %q, want %q", got, c.stops)
			}
			if lines := strings.Count(g.log.String(), "\n"); lines != len(g.entries()) {
				t.Errorf("the log has %d lines: %s", lines, &g.log)
			}
		})
	}
}

func TestOnlyTheEditOfAUsedServiceIsListed(t *testing.T) {
	t.Parallel()
	selecting := func(name, app string) string {
		return objecttest.Manifest("Service", name, "ports: [{port: 80}], selector: {app: "+app+"}")
	}
	g := start(t)
	g.publish(selecting("shop/web", "v1"), selecting("shop/unused", "v1"))
	before := len(g.entries())
	g.publish(selecting("shop/unused", "v2"))
	g.publish(selecting("shop/web", "v2"))
	if got := g.entries(); len(got) != before+1 || got[0] != "shop | ~ Service/shop/web" {
		t.Errorf("got %q", got)
	}
}

func TestLostHostsAreListedOnceAndOnlyForTheirTenant(t *testing.T) {
	t.Parallel()
	certificate := func(names ...string) string {
		cert, key := testenv.Certificate{Names: names}.Issue()
		return fmt.Sprintf("{apiVersion: v1, kind: Secret, metadata: {name: tls, namespace: edge}, stringData: {tls.crt: %q, tls.key: %q}}", cert, key)
	}
	g := start(t)
	g.publish(certificate("shop.test", "blog.test"), strings.Replace(listener(8443), "protocol: HTTP,", "protocol: HTTPS, tls: {certificateRefs: [{name: tls}]},", 1))
	g.publish(certificate("other.test"))
	if got := g.entries()[0]; !strings.HasPrefix(got, "platform | ~ Secret/edge/tls | the certificate no longer names blog.test, shop.test | ") {
		t.Errorf("got %q", got)
	}
	if got := g.List().ForTenant("shop").Changes[0].LostHosts.String(); got != "shop.test" {
		t.Errorf("the tenant sees %q", got)
	}
	g.publish(route("shop", "g", "/new"))
	if got := g.entries()[0]; got != "shop | ~ HTTPRoute/shop/web | "+newPath+"HTTPRoute/shop/web" || len(g.LostHosts()) != 2 {
		t.Errorf("the next change is %q, with the losses %v", got, g.LostHosts())
	}
}

func TestMovedListenerDrains(t *testing.T) {
	t.Parallel()
	g := start(t)
	g.publish(listener(8081))
	if got := g.entries(); len(got) != 1 || !strings.Contains(got[0], "| drains listener ") {
		t.Errorf("got %q", got)
	}
}

func TestStopKeepsItsCauseUntilTheRouteIsServed(t *testing.T) {
	t.Parallel()
	g := start(t)
	g.publish("!" + service("shop"))
	g.publish(onGateway("timeouts: {request: 5s}"))
	if got := g.stops(); !slices.Equal(got, []string{"shop team"}) {
		t.Errorf("after another change, the stops are %q", got)
	}
	g.publish(service("shop"))
	if got := g.entries()[0]; g.stops() != nil || got != "shop | + Service/shop/web | new public hosts without an IP allowlist: shop.test | starts HTTPRoute/shop/web" {
		t.Errorf("the stops are %q after %q", g.stops(), got)
	}
}

func TestServedRoutesAfterEachEditAreThoseOfANewProcess(t *testing.T) {
	t.Parallel()
	g := start(t)
	invalid := objecttest.Manifest("Mapping", "wiki/web", "hostname: '*', prefix: '/(', prefix_regex: true, service: web")
	for _, edit := range []string{
		route("mail", "g", "/"), service("mail"), route("mail", "typo", "/"), "!" + route("mail", "g", "/"),
		"!" + route("shop", "g", "/"), route("shop", "g", "/"), invalid, "!" + invalid, "!" + service("blog"), listener(8081),
	} {
		r := g.publish(edit)
		fresh := recent.New(recent.Options{})
		fresh.Add(g.objects, r)
		if got, want := g.Routes().Served, fresh.Routes().Served; !maps.Equal(got, want) {
			t.Errorf("after %s: got %v, want %v", edit, got, want)
		}
	}
}

func TestTranslatorThatGoesLiveWithATeamsEditPages(t *testing.T) {
	t.Parallel()
	g := start(t)
	g.modules = map[string]string{"edge/tls": "1", "greeter": "1"}
	g.publish("!" + service("shop"))
	const want = "platform and shop | + Translator/edge/tls, + translator greeter, - Service/shop/web | stops HTTPRoute/shop/web"
	if got := g.entries()[0]; !strings.HasPrefix(got, want) || !slices.Equal(g.stops(), []string{"shop platform"}) {
		t.Errorf("got %q with the stops %q", got, g.stops())
	}
}

func TestTeamsCannotPushOutThePlatformsChange(t *testing.T) {
	t.Parallel()
	g := start(t)
	old := weak.Make(g.publish(onGateway("timeouts: {request: 5s}")))
	for i := range 60 {
		g.publish(route("shop", "g", fmt.Sprint("/", i)))
	}
	var text strings.Builder
	if err := g.List().Write(&text); err != nil {
		t.Fatal(err)
	}
	if len(g.entries()) != 51 || strings.Count(text.String(), "~ HTTPRoute/shop/web") != 9 || !strings.Contains(text.String(), "platform  + RoutePolicy/edge/all\n      timeouts.request") {
		t.Errorf("%d changes are kept, and these are printed:\n%s", len(g.entries()), &text)
	}
	runtime.GC()
	if old.Value() != nil {
		t.Error("the list keeps an old result in memory")
	}
	runtime.KeepAlive(g)
}

const denyShop = `rego: "package chancery.route.names\ndeny contains \"reserved\" if \"shop.test\" in input.route.hosts"`

func TestUnreadableManifestIsAnEditOfItsTeam(t *testing.T) {
	t.Parallel()
	g := start(t)
	const text = "apiVersion: chancery.dev/v1alpha1\nkind: RoutePolicy\nmetadata: {name: office, namespace: shop}\nspec:\n" +
		"  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web}]\n  ipAllow: [10.0.0.0/8\n"
	broken, err := files.Load([]string{"-"}, strings.NewReader(text))
	if err != nil {
		t.Fatal(err)
	}
	findings := broken.Findings()
	findings[0].Position.File = "shop.yaml"
	g.findings = findings
	g.publish()
	const want = "shop | + RoutePolicy/shop/office (shop.yaml: did not find expected ',' or ']') | stops HTTPRoute/shop/web"
	if got := g.entries(); !slices.Equal(got, []string{want}) || !slices.Equal(g.stops(), []string{"shop team"}) {
		t.Errorf("got %q and the stops %q, want %q", got, g.stops(), want)
	}
	g.publish(route("blog", "g", "/new"))
	g.findings = nil
	g.publish(onShop("office", "ipAllow: [10.0.0.0/8]"))
	if got := g.List().Changes; got[1].Title() != "~ HTTPRoute/blog/web" || got[0].Title() != "+ RoutePolicy/shop/office" {
		t.Errorf("after another team's edit and the fix, got %q", g.entries())
	}
}
