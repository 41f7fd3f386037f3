package translators_test

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/simulator"
)

const solverPath, solverService = "/.well-known/acme-challenge/t", "cm-acme-http-solver-x"

// guardingPolicies returns the status of a route's direct response, or else the policies from which it has guards.
func guardingPolicies(r *ir.Route) string {
	if r.Direct != nil {
		return fmt.Sprint(r.Direct.Status)
	}
	var names []string
	for _, f := range r.Features {
		if len(f.Origins) > 0 && f.Origins[0].Kind == "RoutePolicy" {
			names = append(names, f.Origins[0].Name)
		}
	}
	return strings.Join(names, " ")
}

func routeOfRule(t *testing.T, r *translators.Result, number int) *ir.Route {
	t.Helper()
	for _, config := range r.Program.RouteConfigs {
		for _, host := range config.VirtualHosts {
			if i := slices.IndexFunc(host.Routes, func(r *ir.Route) bool { return !r.Own && int(r.Rule) == number }); i >= 0 {
				return host.Routes[i]
			}
		}
	}
	t.Fatalf("rule %d has no route: %v", number, r.Diagnostics)
	return nil
}

func TestHeaderCanaryGetsTheGuardsOfItsOriginal(t *testing.T) {
	t.Parallel()
	const (
		header, path = "headers: [{name: x-canary, value: a}]", "path: {value: /admin}"
		next, both   = "{name: next, port: 80}", "{name: web, port: 80}, {name: next, port: 80, weight: 0}"
		list, limit  = "ipAllow: [10.0.0.0/8]", "localRateLimit: {requests: 5, unit: Second}"
		auth         = ", filters: [{type: ExternalAuth, externalAuth: {protocol: HTTP, http: {}, backendRef: {name: web, port: 80}}}]"
	)
	rule := func(match, backends string) string {
		return "matches: [{" + match + "}], backendRefs: [" + backends + "]"
	}
	original, copied := rule(path, both), rule(path+", "+header, next)
	own := func(fields string) string { return policyManifest("own", "HTTPRoute/r, sectionName: copy", fields) }
	for name, c := range map[string]struct{ kind, original, copy, guard, more, want string }{
		"copy":              {want: "p"},
		"no matches":        {original: "backendRefs: [" + both + "]", copy: rule(header, next), want: "p"},
		"written defaults":  {copy: rule("path: {type: PathPrefix, value: /admin/}, "+header, "{group: '', kind: Service, namespace: app, name: next, port: 80}"), want: "p"},
		"further header":    {original: rule(header, both), copy: rule("headers: [{name: b, value: b}, {name: X-Canary, type: Exact, value: a}]", next), want: "p"},
		"one of two paths":  {original: rule("path: {value: /b}}, {"+path, both), want: "p"},
		"gRPC":              {kind: "GRPCRoute", original: rule("method: {service: a}", both), copy: rule("method: {type: Exact, service: a}, "+header, next), want: "p"},
		"copied filter":     {original: original + auth, copy: copied + auth, want: "p"},
		"own rate limit":    {more: own(limit), want: "p own"},
		"unusable guard":    {guard: "apiKey: {secretRef: {name: absent}}", want: "503"},
		"blocked":           {guard: "response: {status: 403}", want: "403"},
		"original's skip":   {guard: "skipGuards: [ipAllow]", more: policyManifest("wide", "Gateway/public", list+", optionalGuards: [ipAllow]"), want: "wide"},
		"route's skip":      {guard: list + ", optionalGuards: [ipAllow]", more: policyManifest("wide", "HTTPRoute/r", "skipGuards: [ipAllow]"), want: "p"},
		"own guard":         {more: own(list), want: "own"},
		"own filter":        {copy: copied + auth},
		"traffic setting":   {guard: "response: {status: 200}"},
		"no split":          {original: rule(path, next), want: "p"},
		"two backends":      {copy: rule(path+", "+header, both), want: "p"},
		"other backend":     {copy: rule(path+", "+header, "{name: third, port: 80}")},
		"other port":        {original: rule(path, "{name: web, port: 80}, {name: next, port: 81, weight: 0}")},
		"other path":        {copy: rule("path: {value: /admin/hook}, "+header, next)},
		"further method":    {copy: rule(path+", method: GET, "+header, next)},
		"further parameter": {copy: rule(path+", queryParams: [{name: a, value: b}], "+header, next)},
		"other gRPC method": {kind: "GRPCRoute", original: rule("method: {service: a}", both), copy: rule("method: {service: b}, "+header, next)},
	} {
		t.Run(name, func(t *testing.T) {
			kind := cmp.Or(c.kind, "HTTPRoute")
			route := func(first string) string {
				return routeOf(kind, "r", "rules: [{name: admin, "+first+"}, {name: copy, "+cmp.Or(c.copy, copied)+"}, {backendRefs: [{name: third, port: 80}], matches: [{headers: [{name: z, value: z}]}, {}]}]")
			}
			policy := policyManifest("p", kind+"/r, sectionName: admin", cmp.Or(c.guard, list))
			st := newScenario(t, gatewayBase+gatewayWith(httpListener, "")+servicesNamed("next", "third")+policy+c.more+route(toWeb))
			_, r := st.edit(route(cmp.Or(c.original, original))) // Only the original changes, so a cached copy would be stale.
			if got := guardingPolicies(routeOfRule(t, r, 2)); got != c.want {
				t.Errorf("the copy has %q, want %q: %v", got, c.want, r.Diagnostics)
			}
			if got := guardingPolicies(routeOfRule(t, r, 3)); got != "" && got != "wide" {
				t.Errorf("an unrelated rule has %q", got)
			}
		})
	}
}

func TestHeaderCanaryReplacesOnlyTheBorrowedRateLimit(t *testing.T) {
	t.Parallel()
	const (
		list, paths      = "ipAllow: [10.0.0.0/8]", "restrictedPaths: {prefixes: [/metrics]}"
		local, global    = "localRateLimit: {requests: 5, unit: Second}", "globalRateLimit: {descriptors: [{entries: [{key: k, value: v}]}]}"
		original, copied = "HTTPRoute/r, sectionName: admin", "HTTPRoute/r, sectionName: copy"
		alsoOn           = original + "}, {group: gateway.networking.k8s.io, "
	)
	site := gatewayBase + gatewayWith(httpListener, "") + servicesNamed("next") +
		"---\n{apiVersion: getambassador.io/v3alpha1, kind: RateLimitService, metadata: {name: r}, spec: {service: limits, protocol_version: v3}}\n" +
		routeOf("HTTPRoute", "r", "rules: [{name: admin, backendRefs: [{name: web, port: 80}, {name: next, port: 80, weight: 0}]}, "+
			"{name: copy, matches: [{headers: [{name: x-canary, value: a}]}], backendRefs: [{name: next, port: 80}]}]")
	for name, c := range map[string]struct{ target, borrowed, own, ownTarget, want string }{
		"local for local":     {borrowed: local, own: local, want: "own.localRateLimit of own"},
		"local for global":    {borrowed: global, own: local, want: "own.localRateLimit of own"},
		"global for local":    {borrowed: local, own: global, want: "globalRateLimit of own"},
		"access guard stays":  {borrowed: local + ", " + list, own: local, want: "p.ipAllow own.localRateLimit of p own"},
		"restriction stays":   {borrowed: local + ", " + paths, own: local, want: "p.restrictedPaths own.localRateLimit of p own"},
		"403 stays":           {borrowed: local + ", response: {status: 403}", own: local, want: "403"},
		"closed stays":        {borrowed: local + ", apiKey: {secretRef: {name: absent}}", own: local, want: "503"},
		"no own limit":        {borrowed: local, own: paths, want: "p.localRateLimit own.restrictedPaths of p own"},
		"own access guard":    {borrowed: local + ", " + list, own: list, want: "own.ipAllow of own"},
		"limit of the route":  {borrowed: local, own: local, ownTarget: "HTTPRoute/r", want: "own.localRateLimit p.localRateLimit of own p"},
		"also on the route":   {target: alsoOn + "kind: HTTPRoute, name: r", borrowed: local, own: local, want: "p.localRateLimit own.localRateLimit of p own"},
		"also on the Gateway": {target: alsoOn + "kind: Gateway, name: public", borrowed: local, own: local, want: "p.localRateLimit own.localRateLimit of p own"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			st := newScenario(t, site+policyManifest("p", cmp.Or(c.target, original), c.borrowed)+policyManifest("own", cmp.Or(c.ownTarget, copied), c.own))
			if got := guardsAndPolicies(routeOfRule(t, st.last, 2)); got != c.want {
				t.Errorf("the copy has %q, want %q: %v", got, c.want, st.last.Diagnostics)
			}
			if r := routeOfRule(t, st.last, 1); r.Direct == nil && !strings.Contains(guardsAndPolicies(r), "RateLimit") {
				t.Errorf("the original has %q, want its rate limit", guardsAndPolicies(r))
			}
		})
	}
}

// guardsAndPolicies returns the status of a route's direct response, or else its guards and the policies that it lists.
func guardsAndPolicies(r *ir.Route) string {
	if r.Direct != nil {
		return fmt.Sprint(r.Direct.Status)
	}
	var words []string
	for _, f := range r.Features {
		words = append(words, f.Origins[0].Name+strings.TrimPrefix(f.At, "spec"))
	}
	if r.Filters[ir.FilterRateLimit] != nil {
		words = append(words, "globalRateLimit")
	}
	words = append(words, "of")
	for _, policy := range r.Policies {
		words = append(words, policy.Name)
	}
	return strings.Join(words, " ")
}

func TestSolverPathGetsNoStandby(t *testing.T) {
	t.Parallel()
	path := func(path, service string) string {
		return fmt.Sprintf("{path: %s, pathType: Exact, backend: {service: {name: %s, port: {number: 80}}}},", path, service)
	}
	st := newScenario(t, ingressBase+servicesNamed(solverService, "spare")+
		manifestOf("Ingress", "web", "ingressClassName: chancery, rules: [{host: a.test, http: {paths: ["+path(solverPath, solverService)+path("/admin", "web")+"]}}]")+
		policyManifest("p", "Ingress/web", "ipAllow: [10.0.0.0/8], backend: {connectTimeout: 7s, standby: {name: spare, port: 80}}"))
	for name, c := range map[string]struct {
		path       string
		hasStandby bool
	}{"solver": {solverPath, false}, "other path": {"/admin", true}} {
		t.Run(name, func(t *testing.T) {
			route := simulator.Simulate(st.last.Program, simulator.Request{Method: "GET", Scheme: "http", Host: "a.test", Path: c.path, Port: 8080}).Outcomes[0].Matched
			cluster := ir.Find(st.last.Program.Clusters, route.Forward.Clusters[0].Cluster)
			if _, standby := cluster.SplitStandby(); (standby != nil) != c.hasStandby || cluster.ConnectTimeoutMillis != 7000 {
				t.Errorf("the cluster is %+v, want a standby: %t", cluster, c.hasStandby)
			}
		})
	}
}

func TestSolverPathSkipsOnlyTheGuardsOfItsIngress(t *testing.T) {
	t.Parallel()
	const settings = "timeouts: {request: 7s}, requestHeaders: {set: {a: b}}"
	for name, c := range map[string]struct{ pathType, policies, others string }{
		"exact path":     {"Exact", "p", "p"},
		"older release":  {"ImplementationSpecific", "p", "p"},
		"missing policy": {"Exact", "absent", "503"},
	} {
		t.Run(name, func(t *testing.T) {
			rule := func(host, path, service string) string {
				return fmt.Sprintf("{host: %s, http: {paths: [{path: %s, pathType: %s, backend: {service: {name: %s, port: {number: 80}}}}]}},", host, path, c.pathType, service)
			}
			withBackend := func(service string) string {
				return manifestOf("Ingress", "web, annotations: {chancery.dev/route-policies: "+c.policies+"}", "ingressClassName: chancery, rules: ["+
					rule("a.test", "/admin", solverService)+rule("a.test", solverPath, service)+rule("b.test", solverPath, "web")+"]")
			}
			st := newScenario(t, ingressBase+servicesNamed(solverService)+withBackend(solverService)+policyManifest("p", "Ingress/web", "ipAllow: [10.0.0.0/8], "+settings))
			expect := func(host, path, want string) *ir.Route {
				t.Helper()
				route := simulator.Simulate(st.last.Program, simulator.Request{Method: "GET", Scheme: "http", Host: host, Path: path, Port: 8080}).Outcomes[0].Matched
				if got := guardingPolicies(route); got != want {
					t.Fatalf("%s%s has %q, want %q", host, path, got, want)
				}
				return route
			}
			if r := expect("a.test", solverPath, ""); r.Forward.TimeoutMillis != 7000 || len(r.RequestHeaders.Add) != 1 || len(r.Policies) > 0 {
				t.Errorf("the solver's route is %+v with %+v", r, r.Forward)
			}
			expect("a.test", "/admin", c.others)
			expect("b.test", solverPath, c.others)
			st.edit(withBackend("web"))
			expect("a.test", solverPath, c.others)
		})
	}
}

func TestLimitsOmitSolversAndMeshRoutes(t *testing.T) {
	t.Parallel()
	const library = "---\n{apiVersion: chancery.dev/v1alpha1, kind: Policy, metadata: {name: limits, namespace: platform}, spec: {library: tenant_limits}}\n"
	const mesh = "parentRefs: [{group: '', kind: Service, name: web}]"
	const route = "parentRefs: [{name: g}], rules: [{matches: [{path: {type: Exact, value: " + solverPath + "}}], backendRefs: [{name: " + solverService + ", port: 80}]}]"
	ingress := ingressRule("c", "shop.example.com", solverPath, solverService)
	for name, c := range map[string]struct{ kind, spec, from, to string }{
		"other path":            {"HTTPRoute", route, solverPath, "/"},
		"other backend":         {"HTTPRoute", route, solverService, "web"},
		"pattern":               {"HTTPRoute", route, "Exact", "RegularExpression"},
		"further rule":          {"HTTPRoute", route, "rules: [", "rules: [{},"},
		"filter":                {"HTTPRoute", route, "matches", "filters: [{type: URLRewrite, urlRewrite: {hostname: a.test}}], matches"},
		"Ingress path":          {"Ingress", ingress, solverPath, "/"},
		"default backend":       {"Ingress", ingress, "rules", "defaultBackend: {service: {name: web, port: {number: 80}}}, rules"},
		"mesh route on Gateway": {"GRPCRoute", mesh, "[", "[{name: g},"},
	} {
		for code, policy := range map[string]string{"CH-TENANT-007": "", "CH-POLICY-040": library} {
			t.Run(name+" "+code, func(t *testing.T) {
				ordinary := strings.Replace(c.spec, c.from, c.to, 1)
				compiler := tenantCompiler(tenancy.Strict)
				s := load(t, "in.yaml", tenantBase()+tenantNamed("shop", "limits: {"+c.kind+": 1}")+policy+resource(c.kind, "shop/main", ordinary))
				put := func(manifests, want string) {
					t.Helper()
					objects, _ := parse(t, "in.yaml", manifests)
					s = s.Derive(objects, nil, nil)
					var got string
					for _, d := range compiler.Compile(s).Diagnostics {
						if d.Code.ID == code {
							got += d.Object.Name
						}
					}
					if got != want {
						t.Fatalf("%q is over the limit, want %q", got, want)
					}
				}
				exempt := resource(c.kind, "shop/a", c.spec) // It sorts before the ordinary route.
				for i := range 59 {
					exempt += resource(c.kind, fmt.Sprint("shop/s", i), c.spec)
				}
				put(exempt, "")
				put(resource(c.kind, "shop/s0", ordinary), "s0")
				put(resource(c.kind, "shop/s0", c.spec), "")
				if c.spec == mesh {
					put(resource(c.kind, "shop/z", c.spec), "")
				} else {
					put(resource(c.kind, "shop/z", c.spec), "z")
				}
			})
		}
	}
}
