package brake

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/evaluate"
	"github.com/chancery-gateway/chancery/runtime/internal/settings"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/source/files"
	"github.com/chancery-gateway/chancery/translators/ir"
)

const (
	emissary   = "apiVersion: getambassador.io/v3alpha1, kind: "
	gatewayAPI = "apiVersion: gateway.networking.k8s.io/v1, kind: "
	own        = "apiVersion: chancery.dev/v1alpha1, kind: "
)

func object(kind, name, spec string) string {
	return fmt.Sprintf("{%s, metadata: {name: %s, namespace: edge}, spec: {%s}}\n---\n", kind, name, spec)
}

func load(t *testing.T, text string) *snapshot.Snapshot {
	t.Helper()
	s, err := files.Load([]string{"-"}, strings.NewReader(text))
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func newBrake(percent int) *Brake {
	s := &settings.Settings{Namespace: "edge", HealthPort: 8877, Tenancy: "enforce", MaxWithdrawnPercent: &percent}
	return New(func() evaluate.Config { return evaluate.Config{Settings: s} })
}

// site has 10 routes: 4 Mappings, 2 paths of an Ingress, 2 rules of an HTTPRoute, a TCPMapping and a TCPRoute.
func site() (text string) {
	const backend, paths = "backendRefs: [{name: web, port: 80}]", "pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}"
	for i, name := range []string{"a", "b", "c"} {
		text += object(emissary+"Listener", name, fmt.Sprintf("port: %d, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}", 8080+i))
		text += object(emissary+"Host", name, "hostname: "+name+".test, requestPolicy: {insecure: {action: Route}}")
	}
	return text + object("apiVersion: v1, kind: Service", "web", "ports: [{port: 80}]") +
		object(emissary+"Mapping", "everywhere", `hostname: "*", prefix: /, service: web, bypass_auth: true`) +
		object(emissary+"Mapping", "main", "hostname: a.test, prefix: /app/, service: web") +
		object(emissary+"Mapping", "canary", "hostname: a.test, prefix: /app/, service: canary, weight: 10") +
		object(emissary+"Mapping", "moved", "hostname: b.test, prefix: /old/, service: new.test, host_redirect: true") +
		object(emissary+"TCPMapping", "database", "port: 5432, service: web") +
		"{apiVersion: networking.k8s.io/v1, kind: IngressClass, metadata: {name: c}, spec: {controller: chancery.dev/ingress-controller}}\n---\n" +
		object("apiVersion: networking.k8s.io/v1, kind: Ingress", "shop", "ingressClassName: c, rules: [{host: c.test, http: {paths: [{path: /x, "+paths+"}, {path: /y, "+paths+"}]}}]") +
		"{" + gatewayAPI + "GatewayClass, metadata: {name: c}, spec: {controllerName: chancery.dev/gateway-controller}}\n---\n" +
		object(gatewayAPI+"Gateway", "g", "gatewayClassName: c, listeners: [{name: a, port: 9000, protocol: HTTP}, {name: b, port: 9001, protocol: HTTP}, {name: tcp, port: 9002, protocol: TCP}]") +
		object(gatewayAPI+"HTTPRoute", "api", "parentRefs: [{name: g}], hostnames: [x.test, y.test], rules: [{name: two, matches: [{path: {value: /1}}, {path: {value: /2}}], "+backend+"}, {"+backend+"}]") +
		object(gatewayAPI+"TCPRoute", "queue", "parentRefs: [{name: g, sectionName: tcp}], rules: [{"+backend+"}]")
}

func rule(stage, body, more string) string {
	return object(own+"Policy", "rule", fmt.Sprintf("rego: %q%s", "package chancery."+stage+".rule\n"+body, more))
}

func deny(condition, more string) string {
	return rule("admission", `deny contains "no" if `+condition, more)
}

func TestCount(t *testing.T) {
	named := func(name string) string { return `input.object.metadata.name == "` + name + `"` }
	closing := func(target string) string {
		return object(own+"RoutePolicy", "p", "targetRefs: [{"+target+"}], basicAuth: {secretRef: {name: absent}}")
	}
	const all = "canary main everywhere moved database shop shop api api queue"
	for _, c := range []struct{ name, added, stopped string }{
		{"no change", "", ""},
		{"a Mapping under every host and listener", deny(named("everywhere"), ""), "everywhere"},
		{"a canary", deny(named("canary"), ""), "canary"},
		{"a redirect of the user", deny(named("moved"), ""), "moved"},
		{"each path of an Ingress", deny(named("shop"), ""), "shop shop"},
		{"each rule of an HTTPRoute", deny(named("api"), ""), "api api"},
		{"a TCPMapping", deny(named("database"), ""), "database"},
		{"a TCPRoute", deny(named("queue"), ""), "queue"},
		{"a Gateway", deny(named("g"), ""), "api api queue"},
		{"one of three listeners", deny(`{`+named("a")+`; input.object.kind == "Listener"}`, ""), ""},
		{"one of three hosts", deny(`{`+named("b")+`; input.object.kind == "Host"}`, ""), "moved"},
		{"everything, but not the probes", deny(`regex.match("Mapping|Route|Ingress$", input.object.kind)`, ""), all},
		{"a route policy", rule("route", `deny contains "no" if input.origin.kind == "Ingress"`, ""), "shop shop"},
		{"a warning", deny(named("api"), ", enforcement: warn"), ""},
		{"keepLastGood", deny(named("api"), ", onDeny: keepLastGood"), ""},
		{"report", deny(named("api"), ", onDeny: report"), ""},
		{"keepLastGood in a route policy", rule("route", `deny contains "no" if input.origin.kind == "Ingress"`, ", onDeny: keepLastGood"), ""},
		{"a closed rule", closing("group: gateway.networking.k8s.io, kind: HTTPRoute, name: api, sectionName: two"), "api"},
		{"a closed listener of two", closing("group: gateway.networking.k8s.io, kind: Gateway, name: g, sectionName: a"), "api api"},
		{"a guard", object(own+"RoutePolicy", "p", "targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: g}], ipAllow: [192.0.2.0/24]"), ""},
		{"routes behind a denied guard", object(emissary+"AuthService", "auth", "auth_service: web") + deny(named("auth"), ""), "canary main shop shop api api"},
	} {
		t.Run(c.name, func(t *testing.T) {
			b, s := newBrake(0), load(t, site())
			m, err := b.newEvaluation(b.dryRunConfig(), nil).measure(t.Context(), "", s, func() *snapshot.Snapshot { return load(t, site()+c.added) })
			if err != nil || m.err != nil {
				t.Fatal(err, m.err)
			}
			var names []string
			for _, ref := range m.stopped {
				names = append(names, ref.Name)
			}
			want := strings.Fields(c.stopped)
			slices.Sort(names)
			if slices.Sort(want); m.served != 10 || !slices.Equal(names, want) {
				t.Errorf("stops %v of %d routes, want %v of 10", names, m.served, want)
			}
		})
	}
}

func TestClosedRouteHidesOnlyRoutesThatItCovers(t *testing.T) {
	onHost := []ir.ValueMatch{{Name: ":authority", Kind: ir.ValueExact, Value: "a.test"}}
	for _, c := range []struct {
		closed, open ir.Match
		served       int
	}{
		{ir.Match{PathKind: ir.PathPrefix, Path: "/", Headers: onHost}, ir.Match{PathKind: ir.PathRegex, Path: "/a.*"}, 0},
		{ir.Match{PathKind: ir.PathPrefix, Path: "/a"}, ir.Match{PathKind: ir.PathExact, Path: "/a"}, 0},
		{ir.Match{PathKind: ir.PathPrefix, Path: "/a"}, ir.Match{PathKind: ir.PathPrefix, Path: "/a", IgnoreCase: true}, 1},
	} {
		open := &ir.Route{Match: c.open, Forward: &ir.Forward{}}
		host := &ir.VirtualHost{Domains: []string{"a.test"}, Routes: []*ir.Route{(&ir.Route{Match: c.closed}).Closed(503, true), open}}
		x := &routing{routes: map[*ir.Route]*servedRoute{open: {}}}
		if got := len(x.hostTable(host, x.emitted("")).routes); got != c.served {
			t.Errorf("%+v before %+v: %d routes are served, want %d", c.closed, c.open, got, c.served)
		}
	}
}

func TestLimit(t *testing.T) {
	for _, c := range []struct {
		percent, stopped, served int
		held                     bool
	}{{30, 9, 30, false}, {29, 9, 30, true}, {0, 1, 1000, true}, {0, 0, 1000, false}, {0, 0, 0, false}, {100, 5, 5, false}} {
		m := &measurement{withdrawal: withdrawal{c.served, make([]snapshot.Ref, c.stopped)}, id: "id"}
		if held := newBrake(c.percent).holds(m, snapshot.Empty()); held != c.held {
			t.Errorf("%+v: held is %t", c, held)
		}
	}
}

func TestOnlyThePlatformConfirms(t *testing.T) {
	const mapping, service = emissary + `Mapping, spec: {hostname: "*", prefix: /, service: web}`, "apiVersion: v1, kind: Service, spec: {ports: [{port: 80}]}"
	const namespace = "apiVersion: v1, kind: Namespace"
	for _, c := range []struct {
		kind, metadata, ids string
		want                bool
	}{
		{namespace, "name: edge", "id", true},
		{mapping, "name: m, namespace: edge", "other, id", true},
		{mapping, "name: m, namespace: edge", "id2", false},
		{namespace, "name: shop", "id", false},
		{mapping, "name: m, namespace: shop", "id", false},
		{service, "name: provisioned, namespace: edge", "id", false},
	} {
		s := load(t, fmt.Sprintf("{%s, metadata: {%s, annotations: {%s: %q}}}", c.kind, c.metadata, annotation, c.ids))
		if got := platformConfirms(s, newBrake(0).config().Settings, "id"); got != c.want || len(s.Kinds()) != 1 {
			t.Errorf("%+v: got %t with the kinds %v", c, got, s.Kinds())
		}
	}
}
