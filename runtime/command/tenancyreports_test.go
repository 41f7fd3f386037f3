package command

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/access"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/compare"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/coverage"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/inventory"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/simulator"
)

// wildcardTemplates are tenant b's routes that can reach its exceptions. Most of neighborTemplates are not routes.
var wildcardTemplates = []string{
	"Mapping b/<m|k> hostname: '<*|*.test|*.b.test>', prefix: </|/a/|/b/>, service: web",
	"HTTPRoute b/<m|k> $PARENT, <hostnames: ['<*.test|*.b.test>'], |>rules: [{matches: [{path: {value: </|/a|/b>}}], $REFS}]",
	"GRPCRoute b/<m|k> $PARENT, <hostnames: ['*.test'], |>rules: [{$REFS}]",
	"Ingress b/<m|k> ingressClassName: ours, <defaultBackend: $BACKEND|rules: [{<host: '*.test', |>$ROOT}]>",
	"HTTPRoute default/<m|k> $PARENT, hostnames: [<empty.test|x.a.test|x.b.test>], rules: [{matches: [{path: {value: /p}}], $REFS}]",
	"Host default/<m|k> hostname: '<empty.test|x.a.test|*.b.test>', $CLEAR",
}

// randomSite keeps the last few objects from some templates.
type randomSite struct {
	t     *testing.T
	rng   *rand.Rand
	base  *snapshot.Snapshot
	lines [8]string
	added [8]tenantInput
}

// edit replaces one object, and returns the new one with the whole input.
func (s *randomSite) edit(templates []string) (tenantInput, *snapshot.Snapshot) {
	i := s.rng.IntN(len(s.lines))
	s.lines[i] = randomLine(s.rng, templates)
	s.added[i] = decodeTenantInput(s.t, tenantManifests(s.lines[i]))
	input := s.base
	for _, in := range s.added {
		input = in.addTo(input)
	}
	return s.added[i], input
}

func (s *randomSite) String() string { return strings.Join(s.lines[:], "\n") }

func TestRoutesNameNoHostThatTheirTenantHasExcepted(t *testing.T) {
	t.Parallel()
	others := regexp.MustCompile(`(?m)^Tenant /b .*$`).ReplaceAllString(tenantPlatform, "")
	templates := slices.Concat(neighborTemplates, slices.Repeat(wildcardTemplates, 5))
	secrets, wildcardRows := tenantSecrets(t), 0
	for seed := range uint64(testenv.Effort(6, 12, 48)) {
		rng := rand.New(rand.NewPCG(seed, 2))
		wider := randomLine(rng, widerTenants)
		hosts := []string{tenantWildcardHost, tenantWildcardHost + tenantOwnHosts, ""}[seed%3]
		base := decodeTenantInput(t, tenantManifests(others+hosts+wider)+secrets).addTo(snapshot.Empty())
		site, compile := &randomSite{t: t, rng: rng, base: base}, withFallback(t)
		for range testenv.Effort(15, 40, 200) {
			_, input := site.edit(templates)
			result := compile(input)
			for _, row := range inventory.List(inventory.Input{Result: result, Admitter: coverage.AdmitterOf(result)}) {
				tenant := result.Intermediate.Grants.Owner(row.Ref().Namespace).Tenant
				if tenant == nil || row.Backends == nil {
					continue
				}
				if tenant.Name == "b" && row.Host == "*.test" {
					wildcardRows++
				}
				// A tenant can keep a path of an excepted host.
				hasPath := slices.ContainsFunc(tenant.Paths, func(p tenancy.Path) bool { return p.Host == row.Host })
				if tenant.Excepts(tenancy.Path{Host: row.Host}) && !hasPath {
					t.Fatalf("seed %d: %s has a row for %s\n%s\n%s", seed, row.Object, row.Host, wider, site)
				}
			}
		}
	}
	if wildcardRows == 0 {
		t.Error("no route serves the wildcard that has the exceptions")
	}
}

// exampleOf finds the request in a warning.
var exampleOf = regexp.MustCompile(`(GET|POST) (https?://\S+) \(port (\d+)(, SNI "([^"]*)")?`)

// actionOn returns the routes that a request reaches, without their matches.
func actionOn(t *testing.T, r *translators.Result, example []string) (routes []ir.Route) {
	request, err := simulator.ParseRequest(example[1], example[2], nil)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := fmt.Sscan(example[3], &request.Port); err != nil {
		t.Fatal(err)
	}
	if hasOtherSNI := example[4] != ""; hasOtherSNI {
		request.SNI = example[5]
	}
	for _, o := range simulator.Simulate(r.Program, request).Outcomes {
		if o.Matched != nil {
			route := *o.Matched
			route.Match = ir.Match{Fraction: route.Match.Fraction}
			routes = append(routes, route)
		}
	}
	return routes
}

func TestWarningsNameOnlyRequestsThatChange(t *testing.T) {
	t.Parallel()
	tenants := "Tenant /c owner: c, namespaces: [<c|free>], <hosts: ['<other.test|*.c.test>']|paths: [{host: api.test, prefix: /any}]>"
	templates := append(slices.Clone(sharedAddressTemplates), tenants)
	base := decodeTenantInput(t, tenantManifests(sharedAddress)+tenantSecrets(t)).addTo(snapshot.Empty())
	aboutRequests := regexp.MustCompile(`^(changes|takes over|shadows|loses|shares) .* on `)
	checked := 0
	for seed := range uint64(testenv.Effort(4, 8, 40)) {
		compiler := newTenantCompilerWith(emissary.Options{DefaultListeners: true}, tenancy.Enforce, nil)
		site, before := &randomSite{t: t, rng: rand.New(rand.NewPCG(seed, 3)), base: base}, compiler.Compile(base)
		for range 60 {
			edited, input := site.edit(templates)
			after := compiler.Compile(input)
			lines := compare.Of(before.Program, after.Program, edited.objects[0].Ref).Sentences
			lines = slices.DeleteFunc(lines, func(line string) bool { return !aboutRequests.MatchString(line) })
			removals, _ := access.Removed(before, after, 100, nil)
			for _, removal := range removals {
				if !removal.HasNoEffect {
					lines = append(lines, removal.String())
				}
			}
			for _, line := range lines {
				if !strings.Contains(line, "://") || strings.Contains(line, ":authority") || strings.Contains(line, ":path") {
					t.Errorf("seed %d: want a request and no generated condition in %s\n%s", seed, line, site)
				}
				// The sentences about precedence describe the edited object, whether or not they were true before.
				example := exampleOf.FindStringSubmatch(line)
				if example == nil || strings.HasPrefix(line, "shadows") || strings.HasPrefix(line, "loses") {
					continue
				}
				checked++
				if reflect.DeepEqual(actionOn(t, before, example), actionOn(t, after, example)) {
					t.Errorf("seed %d: the request stays as it is: %s\nafter the edit of %s in\n%s", seed, line, edited.objects[0].Ref, site)
				}
			}
			before = after
		}
	}
	if checked == 0 {
		t.Error("no edit has a warning")
	}
}

func TestExplainNamesTheException(t *testing.T) {
	quiet(t)
	const site = `
GatewayClass /ours controllerName: chancery.dev/gateway-controller
Gateway default/shared gatewayClassName: ours, listeners: [{name: http, port: 7081, protocol: HTTP, $ALL}]
Tenant /a owner: a, namespaces: [a], hosts: [blog.b.test]
Tenant /b owner: b, namespaces: [b], hosts: ['*.b.test'], except: [blog.b.test, www.b.test/store]
Service a/web ports: [{port: 80}]
Service b/web ports: [{port: 80}]
HTTPRoute a/posts $PARENT, hostnames: [blog.b.test], rules: [{matches: [{path: {value: /posts}}], $REFS}]
HTTPRoute b/all $PARENT, hostnames: ['*.b.test'], rules: [{$REFS}]`
	for target, want := range map[string]string{
		"blog.b.test:7081/":       "Tenant b lists blog.b.test in spec.except",
		"www.b.test:7081/store/1": "Tenant b lists www.b.test/store in spec.except",
		"blog.b.test:7081/posts":  "",
		"www.b.test:7081/":        "",
		"other.test:7081/":        "",
	} {
		_, out, errs := call(t, tenantManifests(site), "explain", "--envoy", "none", "-", "--", "http://"+target)
		if !strings.Contains(out, cmp.Or(want, "verdict")) || want == "" && strings.Contains(out, "spec.except") {
			t.Errorf("%s: want %q in\n%s%s", target, want, out, errs)
		}
		if strings.HasPrefix(target, "blog") && strings.Contains(out, "(HTTPRoute/b/all)") {
			t.Errorf("%s: a route that cannot serve the host is suggested:\n%s", target, out)
		}
	}
}
