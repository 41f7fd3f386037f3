package endtoend

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/access"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate"
	"github.com/chancery-gateway/chancery/runtime/internal/settings"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators/ir"
)

const (
	namesP     = "annotations: {chancery.dev/route-policies: p}"
	adminLabel = "labels: {tier: admin}"
	byLabel    = "targetSelectors: [{matchLabels: {tier: admin}}]"

	markedURLs   = "a.test:8080/admin a.test:8080/embedded i.test:8080/admin/i k.test:8080/admin a.test:8081/admin a.test:8083/admin/m"
	unmarkedURLs = "a.test:8080/ i.test:8080/ a.test:8081/ a.test:8083/s/m"
)

// document returns an object with further metadata. The spec is in block style.
func document(apiVersion, kind, id, metadata string, spec ...string) string {
	namespace, name, _ := strings.Cut(id, "/")
	return fmt.Sprintf("apiVersion: %s\nkind: %s\nmetadata:\n  name: %s\n  namespace: %s\n  %s\nspec:\n  %s\n", apiVersion, kind, name, namespace, metadata, strings.Join(spec, "\n  "))
}

func routePolicy(id string, spec ...string) string {
	return document("chancery.dev/v1alpha1", "RoutePolicy", id, anyAudience(strings.Join(spec, "")), spec...)
}

func adminMapping(id, metadata, host string, more ...string) string {
	return document("getambassador.io/v3alpha1", "Mapping", id, metadata, append([]string{"hostname: " + host, "prefix: /admin", "service: web"}, more...)...)
}

func gatewayRoute(kind, name, metadata, listener string, spec ...string) string {
	return document("gateway.networking.k8s.io/v1", kind, "app/"+name, metadata, append(spec, "parentRefs: [{name: edge, sectionName: "+listener+"}]")...)
}

func carrier(metadata, fields string) string {
	const config = `getambassador.io/config: "{apiVersion: getambassador.io/v3alpha1, kind: Mapping, name: embedded, hostname: a.test, prefix: /embedded, service: web%s}"`
	if rest, ok := strings.CutPrefix(metadata, "annotations: {"); ok {
		metadata = "annotations: {" + fmt.Sprintf(config, fields) + ", " + rest
	} else {
		metadata += "\n  annotations: {" + fmt.Sprintf(config, fields) + "}"
	}
	return document("v1", "Service", "app/carrier", metadata, "ports: [{port: 80}]")
}

// markedRoutes serves an open site, and below it a route of each HTTP API that has the metadata.
func markedRoutes(t testing.TB, metadata string) manifests {
	return shop(t).with("auth", "").with("edge", join(
		v1Object("Gateway", "edge", "gatewayClassName: ours, listeners: [{name: http, port: 8081, protocol: HTTP}, {name: grpc, port: 8083, protocol: HTTP}, "+
			"{name: tcp, port: 8084, protocol: TCP}, {name: udp, port: 8085, protocol: UDP}, {name: tls, port: 8086, protocol: TLS, tls: {mode: Passthrough}}]"),
		gatewayRoute("HTTPRoute", "site", "labels: {tier: public}", "http", "rules: [{"+toWeb+"}]"), gatewayRoute("GRPCRoute", "site", "", "grpc", "rules: [{"+toWeb+"}]"))).
		with("Mapping", adminMapping("app/admin", metadata, "a.test")).
		with("Service", carrier(metadata, "")).
		with("Ingress", document("networking.k8s.io/v1", "Ingress", "app/admin", metadata, "ingressClassName: ours",
			"rules: [{host: i.test, http: {paths: ["+toService("/admin/i", "Prefix", "web", "number: 80")+"]}}]")).
		with("Knative", document("networking.internal.knative.dev/v1alpha1", "Ingress", "app/admin", metadata,
			"rules: [{hosts: [k.test], http: {paths: [{path: /admin, timeout: 3s, splits: [{serviceName: web, servicePort: 80}]}]}}]")).
		with("HTTPRoute", gatewayRoute("HTTPRoute", "admin", metadata, "http", "rules: [{matches: [{path: {value: /admin}}], "+toWeb+"}]")).
		with("GRPCRoute", gatewayRoute("GRPCRoute", "admin", metadata, "grpc", "rules: [{matches: [{method: {service: admin}}], "+toWeb+"}]"))
}

// markedStreams has a route of each API that forwards connections with the metadata, and two without it on shared ports.
func markedStreams(metadata string) string {
	tcpMapping := func(name, metadata, host string) string {
		return document("getambassador.io/v3alpha1", "TCPMapping", "app/"+name, metadata, "port: 8087", "service: web", "host: "+host)
	}
	return join(gatewayRoute("TCPRoute", "db", metadata, "tcp", "rules: [{"+toWeb+"}]"), gatewayRoute("UDPRoute", "db", metadata, "udp", "rules: [{"+toWeb+"}]"),
		gatewayRoute("TLSRoute", "db", metadata, "tls", "hostnames: [db.test]", "rules: [{"+toWeb+"}]"),
		gatewayRoute("TLSRoute", "other", "", "tls", `hostnames: ["*.test"]`, "rules: [{"+toWeb+"}]"),
		object("TLSContext", "streams", "hosts: [a.test, b.test], secret: cert"), tcpMapping("db", metadata, "a.test"), tcpMapping("other", "", "b.test"))
}

// expectStreams checks that the marked streams keep their filter chains, and whether those close their connections.
func (c *controlPlane) expectStreams(p *ir.Program, closed bool) {
	c.t.Helper()
	got := map[string]bool{}
	for _, l := range p.Listeners {
		for _, chain := range l.Chains {
			if chain.TCP != nil {
				got[fmt.Sprint(l.Port, " ", chain.Name)] = access.ClosesConnections(chain)
			}
		}
	}
	want := map[string]bool{"8084 tcp": closed, "8085 udp": closed, "8086 tcp/db.test": closed, "8087 tcp/a.test": closed, "8086 tcp/*.test": false, "8087 tcp/b.test": false}
	if !reflect.DeepEqual(got, want) {
		c.t.Errorf("closed chains: got %v, want %v\n%v", got, want, c.result.Diagnostics)
	}
}

func newKnativePlane(t testing.TB, state string) *controlPlane {
	return newControlPlaneWith(t, state, nil, &settings.Settings{Knative: true, AmbassadorID: "default"})
}

// conditionsOf lists the parents or ancestors of an object with the reasons of their conditions.
func (c *controlPlane) conditionsOf(ref string) string {
	var words []string
	for _, s := range c.result.Statuses {
		for _, p := range s.Parents {
			if s.Object.String() != ref {
				break
			}
			words = append(words, p.Parent.Kind+"/"+p.Parent.Name)
			for _, condition := range p.Conditions {
				words = append(words, condition.Reason)
			}
		}
	}
	return strings.Join(words, " ")
}

func (c *controlPlane) expectConditions(ref, want string) {
	c.t.Helper()
	if got := c.conditionsOf(ref); got != want {
		c.t.Errorf("status of %s: got %q, want %q", ref, got, want)
	}
}

func TestRouteNamesItsPolicies(t *testing.T) {
	state := t.TempDir()
	plane, m := newKnativePlane(t, state), markedRoutes(t, "")
	step := func(want string) {
		t.Helper()
		plane.expectTreatment(plane.serve(m.load(t)), markedURLs, want, unmarkedURLs, "")
	}
	step("")
	m = markedRoutes(t, namesP)
	step("503")
	if n := len(slices.DeleteFunc(slices.Clone(plane.result.Diagnostics), func(d snapshot.Diagnostic) bool {
		return d.Code.ID != "CH-ATTACH-011" || !strings.Contains(d.Message, "RoutePolicy/app/p does not exist")
	})); n != 6 {
		t.Errorf("%d routes report the missing policy, want 6: %v", n, plane.result.Diagnostics)
	}
	plane.expectConditions("HTTPRoute/app/admin", "Gateway/edge Accepted RoutePolicyUnavailable")
	for _, unusable := range []string{routePolicy("other/p", officeOnly), routePolicy("app/p", "ipAllow: [192.0.2.0/33]"), routePolicy("app/p", "ipAlow: [192.0.2.0/24]"),
		routePolicy("app/p", "ipAllow: [192.0.2.0/24", "jwt: {"), routePolicy("app/p", "basicAuth: {secretRef: {name: absent}}")} {
		m = m.with("p", "")
		step("503")
		m = m.with("p", unusable)
		step("503")
	}
	m = m.with("p", routePolicy("app/p", officeOnly))
	step("p.ipAllow")
	plane.expectConditions("HTTPRoute/app/admin", "Gateway/edge Accepted ResolvedRefs")
	plane.expectConditions("RoutePolicy/app/p", "Gateway/edge Accepted Gateway/edge Accepted Mapping/admin Accepted Mapping/embedded Accepted Ingress/admin Accepted Ingress/admin Accepted")

	m = m.with("p", routePolicy("app/p", "ipAllow: [192.0.2.0/33]"))
	step("p.ipAllow")
	if err := plane.Fallback.Save(); err != nil {
		t.Fatal(err)
	}
	plane = newKnativePlane(t, state)
	step("p.ipAllow")
	m = m.with("p", "")
	step("503")
	m = markedRoutes(t, "").with("p", routePolicy("app/p", officeOnly))
	step("")
	plane.expectDiagnostic("CH-ATTACH-013")
	plane.expectConditions("RoutePolicy/app/p", "RoutePolicy/p TargetNotFound")
}

func TestPreviousRouteDoesNotReplaceOneWithPolicies(t *testing.T) {
	const mappingURL = "a.test:8080/admin"
	for name, c := range map[string]struct{ id, document, url string }{
		"invalid":            {"Mapping", adminMapping("app/admin", namesP, "a.test", "regex_rewrite: {pattern: '(', substitution: x}"), mappingURL},
		"rejected by Envoy":  {"Mapping", adminMapping("app/admin", namesP, "a.test", `add_request_headers: {x: {value: "`+rejectedByEnvoy+`"}}`), mappingURL},
		"unreadable":         {"Mapping", adminMapping("app/admin", namesP, "a.test", "timeout_ms: soon"), mappingURL},
		"list as annotation": {"Mapping", adminMapping("app/admin", "annotations: {chancery.dev/route-policies: [p]}", "a.test"), mappingURL},
		"syntax error":       {"Mapping", adminMapping("app/admin", `annotations: {chancery.dev/route-policies: "p}`, "a.test"), mappingURL},
		"embedded":           {"Service", carrier(namesP, ", timeout_ms: soon"), "a.test:8080/embedded"},
		"unreadable Service": {"Service", strings.Replace(carrier(namesP, ""), "port: 80", "port: http", 1), "a.test:8080/embedded"},
		"HTTPRoute":          {"HTTPRoute", gatewayRoute("HTTPRoute", "admin", namesP, "http", "rules: [{matches: [{path: {value: /admin}}], backendRefs: web}]"), "a.test:8081/admin"},
	} {
		for _, policy := range []string{"", routePolicy("app/p", officeOnly)} {
			t.Run(name, func(t *testing.T) {
				plane, m := newKnativePlane(t, ""), markedRoutes(t, "").with("p", policy)
				plane.serve(m.load(t))
				p := plane.serve(m.with(c.id, c.document).load(t))
				if got := treatment(t, p, c.url); got != "503" && got != "p.ipAllow" {
					t.Errorf("the route is served with %q\n%v", got, plane.result.Diagnostics)
				}
				plane.expectTreatment(p, unmarkedURLs, "")
			})
		}
	}
}

func TestStreamRoutesAndPolicies(t *testing.T) {
	plane := newKnativePlane(t, "")
	for i, c := range []struct {
		metadata, policy, diagnostic string
		closed                       bool
	}{
		{"", "", "", false},
		{namesP, "", "CH-ATTACH-011 metadata.annotations.chancery.dev/route-policies", true},
		{namesP, routePolicy("app/p", "retry: {}"), "CH-ATTACH-012 metadata.annotations.chancery.dev/route-policies", false},
		{namesP, routePolicy("app/p", "externalAuth: {http: {url: 'http://web'}}"), "CH-ATTACH-012 metadata.annotations.chancery.dev/route-policies", true},
		{adminLabel, routePolicy("app/p", byLabel, "externalAuth: {http: {url: 'http://web'}}"), "CH-ATTACH-012", true},
		{adminLabel, routePolicy("app/p", byLabel, "retry: {}", "localRateLimit: {requests: 100, unit: Second}"), "", false},
		{adminLabel, routePolicy("app/p", "targetSelectors: [{kinds: [HTTPRoute, Mapping]}]", officeOnly), "", false},
	} {
		t.Log("step", i)
		plane.expectStreams(plane.serve(markedRoutes(t, "").with("streams", markedStreams(c.metadata)).with("p", c.policy).load(t)), c.closed)
		plane.expectDiagnostic(c.diagnostic)
	}
	// The previous version is open. Without its chain, the wildcard route would get the connections.
	broken := strings.Replace(markedStreams(namesP), "hostnames: [db.test]\n  rules: [{"+toWeb, "hostnames: [db.test]\n  rules: [{backendRefs: web", 1)
	p := plane.serve(markedRoutes(t, "").with("streams", broken).load(t))
	l := p.Listeners[slices.IndexFunc(p.Listeners, func(l *ir.Listener) bool { return l.Port == 8086 })]
	for _, chain := range l.Chains {
		if len(l.Chains) != 2 || access.ClosesConnections(chain) != slices.Contains(chain.Match.ServerNames, "db.test") {
			t.Errorf("chain %s of %d after a broken edit\n%v", chain.Name, len(l.Chains), plane.result.Diagnostics)
		}
	}
}

var teams = join(
	"{apiVersion: v1, kind: Namespace, metadata: {name: t, labels: {zone: internal}}}\n", tenantRoute,
	"{apiVersion: chancery.dev/v1alpha1, kind: Tenant, metadata: {name: u}, spec: {owner: u, namespaces: [u], hosts: [u.test]}}\n", adminMapping("u/admin", adminLabel, "u.test"))

const (
	tenantT, tenantU = "t.test:8080/admin", "u.test:8080/admin"
	internalZone     = "targetSelectors: [{namespaceSelector: {matchLabels: {zone: internal}}}]"
)

var selections = []struct {
	name, metadata, documents, diagnostic string
	want                                  []string
}{
	{"two names", `annotations: {chancery.dev/route-policies: "p, q,"}`, join(routePolicy("app/p", officeOnly, "timeouts: {request: 5s}"), routePolicy("app/q", officeOnly, "timeouts: {request: 7s}")),
		"CH-ATTACH-004 metadata.annotations.chancery.dev/route-policies", []string{markedURLs, "q.ipAllow p.ipAllow 5000ms"}},
	{"one of two names", `annotations: {chancery.dev/route-policies: "p,q"}`, routePolicy("app/p", officeOnly), "", []string{markedURLs, "503"}},
	{"no name", `annotations: {chancery.dev/route-policies: ""}`, "", "", []string{markedURLs, "503"}},
	{"name, reference and selector", namesP + "\n  " + adminLabel, routePolicy("app/p", targetRefs("Mapping/admin"), byLabel, officeOnly), "", []string{markedURLs, "p.ipAllow"}},
	{"misspelled key", "annotations: {chancery.dev/route-policy: p}", routePolicy("app/p", officeOnly),
		"CH-ATTACH-014 metadata.annotations.chancery.dev/route-policy", []string{markedURLs, "p.ipAllow"}},
	{"label in place of the annotation", "labels: {chancery.dev/route-policies: p}", "", "CH-ATTACH-014 metadata.labels.chancery.dev/route-policies", []string{markedURLs, "503"}},
	{"annotation on a Host", "", document("getambassador.io/v3alpha1", "Host", "app/z", namesP, "hostname: z.test"),
		"CH-ATTACH-011 metadata.annotations.chancery.dev/route-policies", []string{markedURLs, ""}},
	{"policy of another tenant", "", join(adminMapping("u/named", namesP, "u.test", "method: GET"), routePolicy("t/p", officeOnly)), "", []string{tenantU, "503", tenantT, ""}},
	{"labels", adminLabel, routePolicy("app/p", byLabel, officeOnly), "", []string{markedURLs, "p.ipAllow", tenantU, ""}},
	{"expressions and kinds", adminLabel, routePolicy("app/p", officeOnly,
		"targetSelectors: [{kinds: [HTTPRoute], matchExpressions: [{key: tier, operator: NotIn, values: [public]}]}, {kinds: [Ingress.networking.k8s.io]}]"), "",
		[]string{"a.test:8081/admin i.test:8080/admin/i", "p.ipAllow", "a.test:8080/admin k.test:8080/admin a.test:8083/admin/m", ""}},
	{"name overrides selector", namesP + "\n  " + adminLabel, join(routePolicy("app/a", byLabel, officeOnly, "optionalGuards: [ipAllow]", "timeouts: {request: 5s}", "retry: {}"),
		routePolicy("app/p", "skipGuards: [ipAllow]", "timeouts: {request: 7s}")), "", []string{markedURLs, "7000ms retry"}},
	{"canary", adminLabel, join(routePolicy("app/p", byLabel, officeOnly, "retry: {}"), adminMapping("app/canary", "", "a.test", "weight: 10")), "",
		[]string{"a.test:8080/admin", "p.ipAllow retry | p.ipAllow retry"}},
	{"namespaces", adminLabel, routePolicy("app/p", internalZone, officeOnly), "", []string{tenantT, "p.ipAllow", tenantU + " " + markedURLs, ""}},
	{"namespace by name", "", routePolicy("app/p", "targetSelectors: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: u}}}]", officeOnly), "",
		[]string{tenantU, "p.ipAllow", tenantT, ""}},
	{"tenants", adminLabel, routePolicy("app/p", "targetSelectors: [{tenants: [u, v]}]", officeOnly), "CH-ATTACH-013 spec.targetSelectors[0].tenants[1]",
		[]string{tenantU, "p.ipAllow", tenantT + " " + markedURLs, ""}},
	{"tenant overrides only settings", "", join(routePolicy("app/p", "targetSelectors: [{tenants: [t, u]}]", officeOnly, "timeouts: {request: 5s}"),
		routePolicy("u/own", "targetSelectors: [{}]", "skipGuards: [ipAllow]", "timeouts: {request: 7s}")), "CH-ATTACH-007 spec.skipGuards[0]",
		[]string{tenantU, "p.ipAllow 7000ms", tenantT, "p.ipAllow 5000ms"}},
	{"ACME challenge", "", join(routePolicy("app/p", internalZone, officeOnly),
		inNamespace("t", object("Mapping", "acme", `hostname: t.test, prefix: /.well-known/acme-challenge/, rewrite: "", service: web`))), "", []string{"t.test:8080/.well-known/acme-challenge/x", ""}},
	{"unreadable policy lists namespaces", "", routePolicy("app/p", "targetSelectors: [{namespaces: [t]}]", officeOnly), "", []string{tenantT, "503", tenantU + " " + markedURLs, ""}},
	{"invalid namespace of a Tenant", "", "{apiVersion: chancery.dev/v1alpha1, kind: Tenant, metadata: {name: v}, spec: {owner: v, namespaces: [v, V]}}\n",
		"CH-POLICY-002 spec.namespaces[1]", []string{tenantT + " " + tenantU, ""}},
	{"tenant selects namespaces", adminLabel, routePolicy("u/p", "targetSelectors: [{namespaceSelector: {}}]", officeOnly), "CH-ATTACH-001 spec.targetSelectors[0].namespaceSelector",
		[]string{tenantU, "p.ipAllow", tenantT + " " + markedURLs, ""}},
	{"unreadable policy selects tenants", adminLabel, routePolicy("u/p", "targetSelectors: [{tenants: [t]}]", "ipAllow: 1"), "", []string{tenantT + " " + tenantU + " " + markedURLs, ""}},
	{"server outside the grant", adminLabel, routePolicy("u/p", byLabel, "jwt: {providers: [{remoteJwks: {url: 'http://web.app/keys'}}]}"), "", []string{tenantU, "503", markedURLs, ""}},
	{"broken selector without guards", "labels: {auth: 'true'}", routePolicy("app/p", "targetSelectors: [{matchLabels: {auth: true}}]", "retry: {}"), "", []string{markedURLs, ""}},
}

func TestAnnotationsAndSelectors(t *testing.T) {
	for _, c := range selections {
		t.Run(c.name, func(t *testing.T) {
			plane := newKnativePlane(t, "")
			p := plane.serve(markedRoutes(t, c.metadata).with("teams", teams).with("policies", c.documents).load(t))
			plane.expectTreatment(p, append(c.want, unmarkedURLs, "")...)
			plane.expectDiagnostic(c.diagnostic)
		})
	}
}

func TestLabelEditsTakeEffect(t *testing.T) {
	plane := newKnativePlane(t, "")
	policies := join(routePolicy("app/p", byLabel, officeOnly), routePolicy("app/q", internalZone, officeOnly))
	for _, c := range []struct{ metadata, zone, marked, tenant string }{
		{"", "public", "", ""}, {adminLabel, "public", "p.ipAllow", ""}, {adminLabel, "internal", "p.ipAllow", "q.ipAllow"}, {"labels: {tier: web}", "public", "", ""},
	} {
		m := markedRoutes(t, c.metadata).with("teams", strings.Replace(teams, "internal", c.zone, 1)).with("policies", policies)
		plane.expectTreatment(plane.serve(m.load(t)), markedURLs, c.marked, tenantT, c.tenant, unmarkedURLs, "")
	}
}

func TestEmbeddedRouteIsSelectedInItsAuthorsNamespace(t *testing.T) {
	const url = "a.test:8080/embedded"
	// Only an annotation of the platform can name another namespace.
	newPlane := func() *controlPlane {
		return newControlPlaneWith(t, "", nil, &settings.Settings{Knative: true, AmbassadorID: "default", PolicyNamespaces: "own"})
	}
	plane := newPlane()
	m := markedRoutes(t, "").with("Service", strings.Replace(carrier("", ", namespace: elsewhere"), "namespace: app", "namespace: own", 1))
	for _, c := range []struct{ zone, policy, want string }{
		{"public", routePolicy("app/p", internalZone, officeOnly), ""},
		{"internal", routePolicy("app/p", internalZone, officeOnly), "p.ipAllow"},
		{"public", routePolicy("app/p", internalZone, officeOnly), ""},
		{"public", routePolicy("own/p", "targetSelectors: [{}]", officeOnly), "p.ipAllow"},
	} {
		namespace := "{apiVersion: v1, kind: Namespace, metadata: {name: own, labels: {zone: " + c.zone + "}}}\n"
		s := m.with("own", namespace).with("p", c.policy).load(t)
		plane.expectTreatment(plane.serve(s), url, c.want, unmarkedURLs, "")
		cold := newPlane()
		cold.expectTreatment(cold.serve(s), url, c.want)
	}
}

func TestBrokenSelector(t *testing.T) {
	// A label value that is also the name of an unselected route must not be taken for a target.
	good := routePolicy("app/p", "targetSelectors: [{matchExpressions: [{key: tier, operator: In, values: [admin, site]}]}]", officeOnly)
	base := markedRoutes(t, adminLabel).with("teams", teams)
	for _, c := range []struct {
		selectors string
		// guessable means that the text alone identifies the routes.
		guessable bool
	}{
		{"targetSelectors: [{matchExpressions: [{key: tier, operator: Equals, values: [admin]}]}]", true},
		{"targetSelectors: [{matchExpressions: [{key: tier, operator: In, values: admin}]}]", true},
		{"targetSelectors: [{matchExpressions: [{key: tier, operator: In, value: [admin, site]}]}]", true},
		{"targetSelectors: [{matchLabel: {tier: admin}}]", true},
		{"targetSelectors: [{matchLabels: tier=admin}]", true},
		{"targetSelectors: [{tier: admin}]", true},
		{"targetSelectors: {matchLabels: {tier: admin}}", true},
		{"targetSelector: [{matchLabels: {tier: admin}}]", true},
		{"targetSelectors:\n  - matchLabels:\n    tier: admin", true},
		{"targetSelectors:\n  - matchLabels:\n\ttier: admin", true},
		{"targetSelectors:\n  - matchLabels: {tier: admin", true},
		{"targetSelectors: [{matchLabels: {tier: admin}, kinds: [mapping, Ingresses, HttpRoute, GRPCRoutes]}]", true},
		{"targetSelectors: [{matchExpressions: [{key: tier, operator: In}]}]", false},
		{"targetSelectors: [{matchLabels: {'ti er': admin}}]", false},
		{"targetSelectors: [{matchLabels: 7}]", false},
		{"targetSelectors: []", false},
	} {
		t.Run(c.selectors, func(t *testing.T) {
			check := func(plane *controlPlane, guards string, want ...string) {
				t.Helper()
				p := plane.serve(base.with("p", routePolicy("app/p", c.selectors, guards)).load(t))
				for url := range strings.FieldsSeq(markedURLs) {
					if got := treatment(t, p, url); !slices.Contains(want, got) {
						t.Fatalf("%s with %s: got %q, want one of %q\n%v", url, guards, got, want, plane.result.Diagnostics)
					}
				}
				plane.expectTreatment(p, unmarkedURLs+" "+tenantU, "")
			}
			plane := newKnativePlane(t, "")
			plane.serve(base.with("p", good).load(t))
			check(plane, officeOnly, "p.ipAllow")
			if !plane.reports(evaluate.CodePreviousServed.ID) {
				t.Errorf("the previous version is not reported: %v", plane.result.Diagnostics)
			}
			check(plane, "ipAllow: [192.0.2.1]", "503")
			if c.guessable {
				check(newKnativePlane(t, ""), officeOnly, "p.ipAllow", "503")
			}
		})
	}
}

func TestRouteWaitsForItsNamespace(t *testing.T) {
	plane := newKnativePlane(t, "")
	m := markedRoutes(t, "").with("p", routePolicy("app/p", internalZone, officeOnly)).with("route", adminMapping("new/admin", "uid: '1'", "new.test"))
	fromCluster := func(m manifests) *snapshot.Snapshot {
		s := m.load(t)
		o := *s.Get(snapshot.GroupKind{Group: snapshot.EmissaryGroup, Kind: "Mapping"}, "new", "admin")
		o.Source = snapshot.Source{}
		return s.Derive(nil, []snapshot.Ref{o.Ref}, nil).Derive([]*snapshot.Object{&o}, nil, nil)
	}
	plane.expectTreatment(plane.serve(fromCluster(m)), "new.test:8080/admin", "503", unmarkedURLs, "")
	plane.expectTreatment(plane.serve(fromCluster(m.with("ns", "{apiVersion: v1, kind: Namespace, metadata: {name: new}}\n"))), "new.test:8080/admin", "")
}

func TestGuardrailsSeeResolvedPolicies(t *testing.T) {
	const rule = `{ input.origin.labels.tier == "admin"; not input.route.auth.required }`
	users := `{apiVersion: v1, kind: Secret, metadata: {name: users, namespace: app}, stringData: {htpasswd: "user:{SHA}W6ph5Mm5Pz8GgiULbPgzG37mj9g="}}` + "\n"
	const login = "basicAuth: {secretRef: {name: users}}"
	for metadata, policy := range map[string]string{adminLabel: routePolicy("app/p", byLabel, login), namesP + "\n  " + adminLabel: routePolicy("app/p", login)} {
		plane, m := newKnativePlane(t, ""), markedRoutes(t, metadata).with("rule", regoPolicy("route", rule, "")).with("users", users)
		for _, c := range []struct{ policy, want string }{{"", "503"}, {policy, "p.basicAuth"}, {"", "503"}} {
			plane.expectTreatment(plane.serve(m.with("p", c.policy).load(t)), markedURLs, c.want, unmarkedURLs, "")
		}
	}
}

func TestResolvedTargetsWarmEqualsCold(t *testing.T) {
	objectsOf := func(m manifests) (all []*snapshot.Object) {
		for _, c := range m.load(t).Changes(snapshot.Empty()) {
			all = append(all, c.New)
		}
		return all
	}
	pool := objectsOf(markedRoutes(t, namesP).with("teams", teams).with("streams", markedStreams(namesP)))
	s := snapshot.Empty().Derive(pool, nil, nil)
	pool = append(pool, objectsOf(markedRoutes(t, adminLabel).with("teams", strings.Replace(teams, "internal", "public", 1)).with("streams", markedStreams(adminLabel)))...)
	for _, c := range selections {
		pool = append(pool, objectsOf(manifests{"": c.documents})...)
	}
	rng, compiler := rand.New(rand.NewPCG(25, 0)), newKnativePlane(t, "").Compiler
	for step := range testenv.Effort(80, 300, 300) {
		o := pool[rng.IntN(len(pool))]
		if rng.IntN(5) == 0 && (o.IsRoute() || o.Group == "chancery.dev" || o.Kind == "Namespace") {
			s = s.Derive(nil, []snapshot.Ref{o.Ref}, nil)
		} else {
			s = s.Derive([]*snapshot.Object{o}, nil, nil)
		}
		warm, cold := compiler.Compile(s), newKnativePlane(t, "").Compiler.Compile(s)
		a, _ := json.Marshal(warm.Program)
		b, _ := json.Marshal(cold.Program)
		if string(a) != string(b) || !slices.Equal(warm.Diagnostics, cold.Diagnostics) || !reflect.DeepEqual(warm.Statuses, cold.Statuses) {
			t.Fatalf("step %d, %s: the results differ\n%v\n%v", step, o.Ref, warm.Diagnostics, cold.Diagnostics)
		}
	}
}
