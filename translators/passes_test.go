package translators_test

import (
	"fmt"
	"os"
	"reflect"
	"regexp"
	"slices"
	"testing"

	"github.com/chancery-gateway/chancery/policies"
	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/internal/pass/attach"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/simulator/simtest"
)

var _ attach.Merger = (*policies.Admitter)(nil)

// enforcingCompiler enforces Tenants, and denies routes with a timeout above 30 seconds.
func enforcingCompiler(x translators.Extender) *translators.Compiler {
	const rule = "package chancery.route.slow\n\ndeny contains \"too slow\" if input.route.timeout_ms > 30000\n"
	supply := &policies.Supply{Digest: "slow", Modules: []engine.Module{{File: "slow.rego", Text: []byte(rule)}}}
	a := policies.New(policies.Options{Point: "compile", Namespaces: []string{"platform"}, Tenancy: tenancy.Enforce, Supply: func() *policies.Supply { return supply }})
	return translators.New(translators.Options{FrontEnds: frontEnds(), Admitter: a, Grants: a.Grants, Extender: x})
}

func TestArchitecturePageListsThePasses(t *testing.T) {
	page, err := os.ReadFile("../runtime/ARCHITECTURE.md")
	if err != nil {
		t.Fatal(err)
	}
	var all, previewed []string
	for _, row := range regexp.MustCompile("(?m)^\\| `([a-z-]+)` \\|.*\\| (yes|no) \\|$").FindAllStringSubmatch(string(page), -1) {
		if all = append(all, row[1]); row[2] == "yes" {
			previewed = append(previewed, row[1])
		}
	}
	c := enforcingCompiler(nil)
	if !slices.Equal(all, c.Passes()) {
		t.Errorf("the page lists %v, but the compiler runs %v", all, c.Passes())
	}
	if got := c.Preview(nil).Passes(); !slices.Equal(previewed, got) {
		t.Errorf("the page lists %v for a preview, but it runs %v", previewed, got)
	}
}

func TestTimingsAddUpToTheTotal(t *testing.T) {
	got := enforcingCompiler(nil).Compile(load(t, "in.yaml", allPassesInput())).Timings
	if got.Admit+got.Lower+got.Link+got.Endpoints+got.Emit != got.Total || got.Guardrails > got.Emit {
		t.Errorf("%+v", got)
	}
}

// routeAdder is an extension that adds a route, which the policy of enforcingCompiler denies, to each virtual host.
type routeAdder struct {
	translators.Extension
	tables ir.Rewriter[struct{}]
}

func (a *routeAdder) Begin() translators.Extension { return a }
func (a *routeAdder) Fresh() bool                  { return true }
func (a *routeAdder) ReadsResources(string) bool   { return false }
func (a *routeAdder) End() [][]translators.Written { return nil }

func (a *routeAdder) Lower(*snapshot.Snapshot, func(snapshot.GroupKind) bool) translators.Lowered {
	return translators.Lowered{}
}

func (a *routeAdder) Emit(_ *snapshot.Snapshot, set ir.ResourceSet) (ir.ResourceSet, []snapshot.Diagnostic) {
	return set, nil
}

func (a *routeAdder) Link(_ *snapshot.Snapshot, p *ir.Program) (*ir.Program, []snapshot.Diagnostic) {
	return a.tables.Routes(p, func(t *ir.RouteTable[struct{}]) {
		i := slices.IndexFunc(t.Routes, func(r *ir.Route) bool { return r.Match.Path == "/" && r.Forward != nil })
		if t.Changed && i >= 0 {
			slow := &ir.Forward{Clusters: t.Routes[i].Forward.Clusters, TimeoutMillis: 60_000}
			added := &ir.Route{Name: "added", Match: ir.Match{PathKind: ir.PathPrefix, Path: "/added"}, Forward: slow, Origins: t.Host.Origins}
			t.Routes = slices.Concat([]*ir.Route{added}, t.Routes)
		}
	}), nil
}

func tenantMapping(tenant, name, spec string) string {
	return fmt.Sprintf("---\n{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: %s, namespace: %s}, spec: {hostname: %[2]s.test, %s}}\n", name, tenant, spec)
}

// allPassesInput gives the hosts red.test and blue.test routes that each pass changes.
func allPassesInput() string {
	input := `
{apiVersion: getambassador.io/v3alpha1, kind: Listener, metadata: {name: http, namespace: platform}, spec: {port: 8080, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: everywhere, namespace: unassigned}, spec: {hostname: '*', prefix: /everywhere/, service: web}}
`
	for _, tenant := range []string{"red", "blue"} {
		input += fmt.Sprintf(`---
{apiVersion: chancery.dev/v1alpha1, kind: Tenant, metadata: {name: %[1]s}, spec: {owner: %[1]s, namespaces: [%[1]s], hosts: [%[1]s.test]}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: %[1]s}, spec: {clusterIP: None, selector: {app: web}, ports: [{port: 80}]}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Host, metadata: {name: main, namespace: %[1]s}, spec: {hostname: %[1]s.test, requestPolicy: {insecure: {action: Route}}}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: host, namespace: %[1]s}, spec: {targetRefs: [{group: getambassador.io, kind: Host, name: main}], ipAllow: [10.0.0.0/8]}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: invalid, namespace: %[1]s}, spec: {targetRefs: [{group: getambassador.io, kind: Mapping, name: closed}], ipAllow: [nowhere]}}
`, tenant) + tenantMapping(tenant, "root", "prefix: /, service: web") + tenantMapping(tenant, "closed", "prefix: /closed/, service: web") +
			tenantMapping(tenant, "denied", "prefix: /denied/, service: web, timeout_ms: 60000")
	}
	return input
}

func TestUnchangedVirtualHostKeepsItsPointerThroughEveryPass(t *testing.T) {
	c := enforcingCompiler(&routeAdder{})
	var red, blue []*ir.VirtualHost // by pass
	var passes []string
	c.AfterEachPass(func(pass string, p *ir.Program) {
		find := func(name string) *ir.VirtualHost {
			hosts := p.RouteConfigs[0].VirtualHosts
			return hosts[slices.IndexFunc(hosts, func(v *ir.VirtualHost) bool { return v.Name == name })]
		}
		passes, red, blue = append(passes, pass), append(red, find("red.test")), append(blue, find("blue.test"))
	})
	s := load(t, "in.yaml", allPassesInput())
	r := c.Compile(s)
	var rewriting []string
	for i := 1; i < len(passes); i++ {
		if red[i] != red[i-1] {
			rewriting = append(rewriting, passes[i])
		}
	}
	want := []string{"attach-policies", "wasm-ir", "guard-wasm-routes", "confine-program", "guardrails", "fail-closed", "reject-ambiguous"}
	if !slices.Equal(rewriting, want) {
		t.Fatalf("the passes %v change the virtual host, want %v; diagnostics: %v", rewriting, want, r.Diagnostics)
	}
	for _, edit := range []string{
		tenantMapping("blue", "root", "prefix: /, service: web, timeout_ms: 1000"),
		tenantMapping("blue", "new", "prefix: /new/, service: web, timeout_ms: 60000"),
		"{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: host, namespace: blue}, spec: {targetRefs: [{group: getambassador.io, kind: Host, name: main}], ipAllow: [10.1.0.0/16]}}",
	} {
		lastRed, lastBlue := red, blue
		passes, red, blue = nil, nil, nil
		objects, _ := parse(t, "edit.yaml", edit)
		s = s.Derive(objects, nil, nil)
		c.Compile(s)
		for i, pass := range passes {
			if red[i] != lastRed[i] {
				t.Fatalf("pass %s copies red.test after this edit: %s", pass, edit)
			}
		}
		if end := len(passes) - 1; blue[end] == lastBlue[end] {
			t.Fatalf("this edit does not change blue.test: %s", edit)
		}
	}
}

// The remaining tests cover the rules of order that golden cases cannot, because those have no Wasm modules or discovery documents.

// shopRoute returns an HTTPRoute for shop.test with one match.
func shopRoute(name, match, service string) string {
	return routeOf("HTTPRoute", name, fmt.Sprintf("hostnames: [shop.test], rules: [{matches: [{%s}], backendRefs: [{name: %s, port: 80}]}]", match, service))
}

// policyOfRoute returns a RoutePolicy with the name of its HTTPRoute.
func policyOfRoute(name, settings string) string {
	return fmt.Sprintf(`
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: %[1]s, namespace: app},
 spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: %[1]s}], %[2]s}}
---
`, name, settings)
}

const (
	adminMatch    = "path: {value: /admin}"
	betaMatch     = adminMatch + ", headers: [{name: x-beta, value: '1'}]"
	discoveredJWT = "jwt: {providers: [{issuer: 'https://id.test/', audiences: [shop], claimsToHeaders: [{claim: sub, header: x-user}]}]}"
)

// compileWithDocument compiles routes on port 80. An empty document is one that has not been fetched.
func compileWithDocument(t *testing.T, document, routes string) *ir.Program {
	t.Helper()
	return discoveringCompiler(&document).Compile(load(t, "in.yaml", gatewayBase+gatewayNamed("public", port80)+routes)).Program
}

func TestMissingDocumentClosesTheRuleThatInheritsTheGuard(t *testing.T) {
	t.Parallel()
	p := compileWithDocument(t, "", shopRoute("admin", adminMatch, "web")+policyOfRoute("admin", discoveredJWT)+shopRoute("beta", betaMatch, "web"))
	simtest.Expect(t, p, "GET http://shop.test/admin -H x-beta:1", simtest.Status(503))
}

func TestMissingDocumentKeepsTheRedirectToHTTPS(t *testing.T) {
	t.Parallel()
	redirect := routeOf("HTTPRoute", "redirect", "rules: [{filters: [{type: RequestRedirect, requestRedirect: {scheme: https}}]}]")
	p := compileWithDocument(t, "", redirect+policyOfRoute("redirect", discoveredJWT))
	simtest.Expect(t, p, "GET http://shop.test/cart", simtest.Redirect(302, "https://shop.test/cart"))
}

func TestMissingDocumentDoesNotChangeTheOtherRoutes(t *testing.T) {
	t.Parallel()
	const session = "sessionPersistence: {cookie: pod}"
	root := shopRoute("root", "path: {value: /}", "web") + policyOfRoute("root", discoveredJWT+", "+session)
	for name, other := range map[string]string{
		"removal of the identity header": shopRoute("other", "path: {value: /other}", "web"),
		"name of the session cookie":     shopRoute("other", "path: {value: /other}", "next") + policyOfRoute("other", session),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			featuresOfOther := func(p *ir.Program) []*ir.Feature {
				return ir.Find(p.RouteConfigs[0].VirtualHosts, "shop.test").Routes[0].Features
			}
			served := compileWithDocument(t, documentWithToken("https://id.test/t"), root+other)
			simtest.Expect(t, served, "GET http://shop.test/", simtest.To("web", 100))
			closed := compileWithDocument(t, "", root+other)
			simtest.Expect(t, closed, "GET http://shop.test/", simtest.Status(503))
			got, want := featuresOfOther(closed), featuresOfOther(served)
			if len(want) == 0 || !reflect.DeepEqual(got, want) {
				t.Errorf("/other has %v without the document, and %v with it", got, want)
			}
		})
	}
}

// failedTranslator is an extension that failed to translate an object, so the generated routes only claim their requests.
type failedTranslator struct {
	routeAdder
	source *snapshot.Object
	routes []*snapshot.Object
}

func (f *failedTranslator) Begin() translators.Extension { return f }

func (f *failedTranslator) Lower(*snapshot.Snapshot, func(snapshot.GroupKind) bool) translators.Lowered {
	return translators.Lowered{Objects: f.routes, Untranslated: map[snapshot.Ref]bool{f.source.Ref: true}}
}

func (f *failedTranslator) Link(_ *snapshot.Snapshot, p *ir.Program) (*ir.Program, []snapshot.Diagnostic) {
	return p, nil
}

// compileWithClosedAdmin compiles routes on port 80, together with a generated route for /admin that close-unguarded closes.
func compileWithClosedAdmin(t *testing.T, routes string) *ir.Program {
	t.Helper()
	const source = "{apiVersion: example.com/v1, kind: App, metadata: {name: source, namespace: other}, spec: {}}"
	sources, _ := parse(t, "source.yaml", source)
	generated, _ := parse(t, "generated.yaml", shopRoute("admin", adminMatch, "web"))
	generated[0].Parent = sources[0]
	c := translators.New(translators.Options{FrontEnds: frontEnds(), Extender: &failedTranslator{source: sources[0], routes: generated}})
	p := c.Compile(load(t, "in.yaml", gatewayBase+gatewayNamed("public", port80)+routes).Derive(sources, nil, nil)).Program
	simtest.Expect(t, p, "GET http://shop.test/admin", simtest.Status(503))
	return p
}

func TestClosedGeneratedRoutePassesOnItsGuard(t *testing.T) {
	t.Parallel()
	p := compileWithClosedAdmin(t, policyOfRoute("admin", "ipAllow: [10.0.0.0/8]")+shopRoute("beta", betaMatch, "web"))
	beta := ir.Find(p.RouteConfigs[0].VirtualHosts, "shop.test").Routes[0]
	if beta.Forward == nil || !slices.ContainsFunc(beta.Features, (*ir.Feature).GuardsByAddress) {
		t.Errorf("%s does not forward with the inherited ipAllow: %v", beta.Name, beta.Features)
	}
}

func TestClosedGeneratedRouteKeepsItsEncodedRequests(t *testing.T) {
	t.Parallel()
	p := compileWithClosedAdmin(t, shopRoute("mail", adminMatch+", queryParams: [{name: to, value: a@b}]", "web"))
	simtest.Expect(t, p, "GET http://shop.test/admin?to=a@b", simtest.To("web", 100))
	simtest.Expect(t, p, "GET http://shop.test/admin?to=a%40b", simtest.Status(503))
}
