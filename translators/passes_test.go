package translators_test

import (
	"fmt"
	"os"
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
