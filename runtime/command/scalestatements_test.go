package command

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/shapes"
)

// scenario is a command whose input grows with the number of hosts.
type scenario struct {
	name string
	args func(t *testing.T, hosts int) []string
	exit int
}

// variant returns a check of the shape's manifests, in which the regular expression is replaced.
func variant(name string, shape shapes.Shape, exit int, pattern, replacement string) scenario {
	return scenario{shape.String() + name, func(t *testing.T, hosts int) []string {
		return []string{"check", writeFile(t, "input.yaml", regexp.MustCompile(pattern).ReplaceAllString(shape.Manifests(hosts), replacement))}
	}, exit}
}

const wildcardIngress = `---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: wildcard, namespace: team-0}, spec: {ingressClassName: chancery,
  rules: [{host: "*.example.com", http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: app-0, port: {number: 80}}}}]}}]}}
`

const defaultBackend = `---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: fallback, namespace: team-0},
  spec: {ingressClassName: chancery, defaultBackend: {service: {name: app-0, port: {number: 80}}}}}
`

// largeIngress has many hosts, each with its own path.
func largeIngress(hosts int, version string) string {
	var rules []string
	for i := range hosts {
		const rule = "{host: h%d.example.org, http: {paths: [{path: /%[1]d/%s, pathType: Prefix, backend: {service: {name: app-0, port: {number: 80}}}}]}}"
		rules = append(rules, fmt.Sprintf(rule, i, version))
	}
	return shapes.Shape{API: "ingress", TLS: "clear"}.Manifests(1) + "---\n{apiVersion: networking.k8s.io/v1, kind: Ingress, " +
		"metadata: {name: large, namespace: team-0}, spec: {ingressClassName: chancery, rules: [" + strings.Join(rules, ", ") + "]}}\n"
}

// denying returns a directory with a policy that denies the routes whose names match.
func denying(t *testing.T, names string) string {
	return filepath.Dir(writeFile(t, "names.rego", fmt.Sprintf(`# METADATA
# title: Names
# custom:
#   match: {kinds: [Mapping, Ingress, HTTPRoute]}
package chancery.admission.names

deny contains "denied" if regex.match(%q, input.object.metadata.name)
`, names)))
}

func scenarios() (all []scenario) {
	for _, shape := range shapes.All() {
		all = append(all, variant("", shape, 0, "^", ""))
	}
	ingress, mapping := shapes.Shape{API: "ingress", TLS: "clear"}, shapes.Shape{API: "mapping", TLS: "wildcard"}
	listenerSets := shapes.Shape{API: "httproute", TLS: "own", Tenants: true}
	const oddHosts = `^app-\d*[13579](-|$)`
	filterPolicies := variant(" with a FilterPolicy each", mapping, 1, `(?m)^.*"kind":"Mapping","metadata":(\{.*?\}).*"hostname":("[^"]*").*"prefix":"/p0.*$`,
		"$0\n---\n"+`{"apiVersion":"getambassador.io/v3alpha1","kind":"FilterPolicy","metadata":$1,"spec":{"rules":[{"host":$2,"path":"/p0*","filters":[{"name":"f"}]}]}}`)
	return append(all,
		variant("", listenerSets, 0, "^", ""),
		variant(" with invalid routes", listenerSets, 1, `"/p1"`, "1"),
		variant(" with one Tenant", listenerSets, 0, `(?m)^.*"kind":"Tenant".*"name":"team-[1-9].*$`, ""),
		variant(" with an AuthService each", listenerSets, 1, `(?m)^.*"kind":"ListenerSet","metadata":(\{.*?\}).*$`,
			"$0\n---\n"+`{"apiVersion":"getambassador.io/v3alpha1","kind":"AuthService","metadata":$1,"spec":{"auth_service":"auth"}}`),
		variant(" with wildcard hosts", shapes.Shape{API: "ingress", TLS: "own"}, 0, `"(app-\d+\.example)`, `"*.$1`),
		variant(" with wildcard hosts", shapes.Shape{API: "mapping", TLS: "own", Tenants: true}, 0, `"(app-\d+\.example)`, `"*.$1`),
		variant(" with a RoutePolicy each", ingress, 0, `(?m)^.*"kind":"Ingress","metadata":(\{.*?"name":("[^"]*")\}).*$`,
			"$0\n---\n"+`{"apiVersion":"chancery.dev/v1alpha1","kind":"RoutePolicy","metadata":$1,`+
				`"spec":{"targetRefs":[{"group":"networking.k8s.io","kind":"Ingress","name":$2}],"ipDeny":["192.0.2.0/24"]}}`),
		filterPolicies,
		scenario{"denial among FilterPolicies", func(t *testing.T, hosts int) []string {
			return append(filterPolicies.args(t, hosts), "--policies", denying(t, "^app-3-p1$"))
		}, 1},
		variant(" with a SecurityPolicy each", shapes.Shape{API: "httproute", TLS: "clear"}, 1, `(?m)^.*"kind":"HTTPRoute","metadata":(\{.*?\}).*$`,
			"$0\n---\n"+`{"apiVersion":"gateway.envoyproxy.io/v1alpha1","kind":"SecurityPolicy","metadata":$1,`+
				`"spec":{"targetSelectors":[{"kind":"HTTPRoute"}],"basicAuth":{}}}`),
		scenario{"denial under a wildcard Ingress", func(t *testing.T, hosts int) []string {
			return []string{"check", writeFile(t, "input.yaml", ingress.Manifests(hosts)+wildcardIngress), "--policies", denying(t, "^app-3$")}
		}, 1},
		scenario{"policy diff under a wildcard Ingress", func(t *testing.T, hosts int) []string {
			return []string{"policy", "diff", denying(t, "^none$"), denying(t, "^app-3$"), "--from", writeFile(t, "input.yaml", ingress.Manifests(hosts)+wildcardIngress)}
		}, 1},
		scenario{"denial of half the Mappings", func(t *testing.T, hosts int) []string {
			return []string{"check", writeFile(t, "input.yaml", mapping.Manifests(hosts)), "--policies", denying(t, oddHosts)}
		}, 1},
		scenario{"denial of half the Ingresses with certificates", func(t *testing.T, hosts int) []string {
			return []string{"check", writeFile(t, "input.yaml", shapes.Shape{API: "ingress", TLS: "own"}.Manifests(hosts)), "--policies", denying(t, oddHosts)}
		}, 1},
		scenario{"denial of half the Ingresses next to a default backend", func(t *testing.T, hosts int) []string {
			return []string{"check", writeFile(t, "input.yaml", ingress.Manifests(hosts)+defaultBackend), "--policies", denying(t, oddHosts)}
		}, 1},
		scenario{"access diff of moved paths", func(t *testing.T, hosts int) []string {
			before := mapping.Manifests(hosts)
			return []string{"diff", "--access", writeFile(t, "a.yaml", before), writeFile(t, "b.yaml", strings.ReplaceAll(before, `"prefix":"/p`, `"prefix":"/q`))}
		}, 1},
		scenario{"diff of the renamed paths of one Ingress", func(t *testing.T, hosts int) []string {
			return []string{"diff", writeFile(t, "a.yaml", largeIngress(hosts, "v1")), writeFile(t, "b.yaml", largeIngress(hosts, "v2"))}
		}, 0},
		scenario{"access diff of the renamed paths of one Ingress", func(t *testing.T, hosts int) []string {
			return []string{"diff", "--access", "--allow-new-routes", writeFile(t, "a.yaml", largeIngress(hosts, "v1")), writeFile(t, "b.yaml", largeIngress(hosts, "v2"))}
		}, 0},
		scenario{"a failed test for each host", func(t *testing.T, hosts int) []string {
			tests := "tests:\n"
			for i := range hosts {
				tests += fmt.Sprintf("- {request: {url: 'http://%s/missing'}, expect: {path: /missing}}\n", shapes.Hostname(i))
			}
			return []string{"test", writeFile(t, "input.yaml", shapes.Shape{API: "httproute", TLS: "clear"}.Manifests(hosts)), "--tests", writeFile(t, "tests.yaml", tests)}
		}, 1},
		scenario{"access diff of rewrites to one Service", func(t *testing.T, hosts int) []string {
			service := regexp.MustCompile(`"service":"[^"]*"`)
			with := func(rewrite string) string {
				return service.ReplaceAllString(mapping.Manifests(hosts), `"service":"web.example.com","rewrite":"`+rewrite+`"`)
			}
			return []string{"diff", "--access", "--allow-new-routes", writeFile(t, "a.yaml", with("/a")), writeFile(t, "b.yaml", with("/"))}
		}, 1},
	)
}

// TestNoStatementRunsForAllPairs uses coverage counters, which also find the loops that allocate nothing.
func TestNoStatementRunsForAllPairs(t *testing.T) {
	testenv.Slow(t)
	const small, large = 40, 240
	binary := filepath.Join(t.TempDir(), "chancery")
	covdata := filepath.Join(t.TempDir(), "covdata")
	const unoptimized = "-gcflags=github.com/chancery-gateway/chancery/...=-N -l -dwarf=false" // builds faster, with the same counts
	runProgram(t, "go", "build", "-cover", "-covermode=count", unoptimized, "-ldflags=-w", "-o", binary, "../..")
	runProgram(t, "go", "build", "-o", covdata, "cmd/covdata") // `go tool` would check its sources again for each call
	for _, s := range scenarios() {
		t.Run(s.name, func(t *testing.T) {
			t.Parallel()
			few, many := s.counts(t, binary, covdata, small), s.counts(t, binary, covdata, large)
			for block, n := range many {
				if n > large*large/3 && few[block] > 0 && n > 3*large/small*few[block] && !isOfSmallSort(t, block) {
					t.Errorf("%s runs %d times for %d hosts, and %d times for %d", block, few[block], small, n, large)
				}
			}
		})
	}
}

// isOfSmallSort reports whether a block is a comparison of a sort that has less to do for the small input. Its names are almost in
// order, and each of its hosts gets its own virtual host, whose routes are in order.
func isOfSmallSort(t *testing.T, block string) bool {
	t.Helper()
	const pack = "translators/internal/pass/layout/pack.go"
	_, position, isInPack := strings.Cut(block, pack+":")
	if !isInPack {
		return strings.Contains(block, "/snapshot/ref.go:")
	}
	source, err := os.ReadFile("../../" + pack)
	if err != nil {
		t.Fatal(err)
	}
	before, _, _ := strings.Cut(string(source), "slices.SortStableFunc(own,")
	return strings.HasPrefix(position, fmt.Sprint(strings.Count(before, "\n")+1, "."))
}

// counts returns how often each block of statements runs.
func (s scenario) counts(t *testing.T, binary, covdata string, hosts int) map[string]int {
	dir := t.TempDir()
	cmd := exec.Command(binary, append(s.args(t, hosts), "--envoy", "none", "--state-dir", t.TempDir())...)
	cmd.Env = append(os.Environ(), "GOCOVERDIR="+dir, "GOMAXPROCS=1") // the counters are not atomic
	if out, err := cmd.CombinedOutput(); cmd.ProcessState.ExitCode() != s.exit {
		t.Fatalf("%v, want exit code %d:\n%.2000s", err, s.exit, out)
	}
	profile := filepath.Join(dir, "profile")
	runProgram(t, covdata, "textfmt", "-i", dir, "-o", profile)
	text, err := os.ReadFile(profile)
	if err != nil {
		t.Fatal(err)
	}
	counts := map[string]int{}
	for line := range strings.Lines(string(text)) {
		if fields := strings.Fields(line); len(fields) == 3 && fields[2] != "0" {
			counts[fields[0]], _ = strconv.Atoi(fields[2])
		}
	}
	if len(counts) == 0 {
		t.Fatal("the coverage profile is empty")
	}
	return counts
}

func runProgram(t *testing.T, program string, args ...string) {
	t.Helper()
	if out, err := exec.Command(program, args...).CombinedOutput(); err != nil {
		t.Fatalf("%s %s: %v\n%s", program, args[0], err, out)
	}
}
