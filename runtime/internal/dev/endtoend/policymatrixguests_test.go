package endtoend

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/wasm/abi"
	"github.com/chancery-gateway/chancery/wasm/wasmtest"
)

const pageKind = "Page.example.com"

// value converts YAML to JSON. The guests' output is written as text, so that it does not depend on the compiler's Go types.
func value(t *testing.T, text string) json.RawMessage {
	t.Helper()
	out, err := yaml.YAMLToJSON([]byte(text))
	must(t, err)
	return out
}

// lowerGuest adds one item for Page shop/x.
func lowerGuest(kind string, item json.RawMessage) *wasmtest.Guest {
	m := wasmtest.Manifest()
	m.Phases, m.Reads, m.Writes = []abi.Phase{abi.Lower}, []string{pageKind}, []abi.Scope{{Kind: kind, Operations: []abi.Op{abi.Add}}}
	return new(wasmtest.Replying(m, wasmtest.Reply{Operations: []abi.Operation{{
		Op: abi.Add, Kind: kind, Namespace: "shop", Name: "x", Value: item, Origin: &abi.Origin{Kind: pageKind, Namespace: "shop", Name: "x"}, Reason: "the page's route",
	}}}))
}

func addObject(t *testing.T, r traits) *wasmtest.Guest {
	return lowerGuest("Mapping.getambassador.io", value(t, doc(emissaryV3, "Mapping", r.id(), r.mapping())))
}

// addFragment adds a route to the clusters that p has for the platform's Mappings.
func addFragment(t *testing.T, p *ir.Program, r traits) *wasmtest.Guest {
	cluster := func(mapping string, weight int) string {
		return fmt.Sprintf("{cluster: %q, weight: %d}", forwards(p, mapping)[0].Clusters[0].Cluster, weight)
	}
	clusters := opt(cluster("stable", 100-r.weight)+", ", r.weight) + cluster("backend", r.weight)
	return lowerGuest("ir/RouteFragment", value(t, fmt.Sprintf(
		"{name: x, hostname: %q, route: {match: {pathKind: %s, path: %q}, requestHeaders: %s, filters: %s, forward: {clusters: [%s], timeoutMillis: %d, retry: %s}}}",
		r.host, r.irPathKind(), r.irPath(), r.irHeaders(), r.irFilters(), clusters, cmp.Or(r.timeout, 3000), r.irRetry())))
}

func (r traits) irPathKind() string { return cmp.Or(opt("regex", r.regex), "prefix") }
func (r traits) irPath() string     { return cmp.Or(r.regex, "/a/") }
func (r traits) irHeaders() string  { return "{" + opt("add: [{name: %s, value: v}]", r.header) + "}" }
func (r traits) irRetry() string {
	return cmp.Or(opt("{'on': 5xx, numRetries: %d}", r.retries), "null")
}

func (r traits) irFilters() string {
	return "{" + opt(ir.FilterExtAuthz+": {disabled: true}, ", r.bypass) + opt(ir.FilterRateLimit+": {descriptors: [{actions: [{kind: remote_address}]}]}", r.rateLimited) + "}"
}

func (r traits) irAuthority() string {
	if suffix, wildcard := strings.CutPrefix(r.host, "*"); wildcard {
		return "[{name: ':authority', kind: suffix, value: " + suffix + "}]"
	}
	return "[{name: ':authority', kind: exact, value: " + r.host + "}]"
}

// irFields returns the traits as fields of IR nodes, by JSON pointer.
func (r traits) irFields() (route, cluster, chain map[string]string) {
	route = map[string]string{
		"/match/pathKind": r.irPathKind(), "/match/path": fmt.Sprintf("%q", r.irPath()), "/match/headers": r.irAuthority(),
		"/match/fraction": fmt.Sprintf("{numerator: %d, denominator: 100}", r.weight), "/requestHeaders": r.irHeaders(), "/filters": r.irFilters(),
		"/forward/timeoutMillis": fmt.Sprint(r.timeout), "/forward/retry": r.irRetry(),
	}
	cluster = map[string]string{"/host": r.backend + ".shop", "/tls": cmp.Or(opt("{}", r.upstreamTLS), "null")}
	return route, cluster, map[string]string{"/tls/params/minVersion": "'" + r.minTLS + "'"}
}

// patches are the replies of an ir-phase guest.
type patches []wasmtest.Reply

// add patches a node while the request contains the markers. The evaluator compiles again without a denied object, and an
// unconditional patch would then fail.
func (p *patches) add(kind, name string, steps []abi.Step, markers ...string) {
	if len(steps) > 0 {
		*p = append(*p, wasmtest.Reply{
			Markers:    append(markers, fmt.Sprintf(`"kind":%q,"name":%q`, kind, name)),
			Operations: []abi.Operation{{Op: abi.Patch, Kind: kind, Name: name, Patch: steps, Reason: "the test's change"}},
		})
	}
}

func (p *patches) addToHost(c *ir.RouteConfig, v *ir.VirtualHost, steps []abi.Step, markers ...string) {
	p.add("ir/VirtualHost", v.Name, steps, append(markers, `"unit":"virtual host `+c.Name+" "+v.Name+`"`)...)
}

func named(name string) string { return fmt.Sprintf(`"name":%q`, name) }

func (p patches) guest(t *testing.T) *wasmtest.Guest {
	if len(p) == 0 {
		t.Fatal("the Wasm module changes nothing")
	}
	m := wasmtest.Manifest()
	m.Features, m.Reads, m.Writes = []string{"patch"}, []string{"ir/VirtualHost", "ir/Cluster", "ir/Listener"}, nil
	for _, kind := range m.Reads {
		m.Writes = append(m.Writes, abi.Scope{Kind: kind, Operations: []abi.Op{abi.Patch}})
	}
	return new(wasmtest.Replying(m, p...))
}

// changeIR patches the fields in which the traits differ. p is the program without the Wasm module.
func changeIR(t *testing.T, p *ir.Program, before, after traits) *wasmtest.Guest {
	steps := func(at string, before, after map[string]string) (out []abi.Step) {
		for _, field := range slices.Sorted(maps.Keys(after)) {
			if before[field] != after[field] {
				out = append(out, abi.Step{Op: abi.Add, Path: at + field, Value: value(t, after[field])})
			}
		}
		return out
	}
	oldRoute, oldCluster, oldChain := before.irFields()
	route, cluster, chain := after.irFields()
	out := patches{}
	for _, c := range p.RouteConfigs {
		for _, v := range c.VirtualHosts {
			for i, r := range v.Routes {
				if from(r.Origins, "x") {
					out.addToHost(c, v, steps(fmt.Sprint("/routes/", i), oldRoute, route), named(r.Name))
				}
			}
		}
	}
	for _, c := range p.Clusters {
		if from(c.Origins, "x") {
			out.add("ir/Cluster", c.Name, steps("", oldCluster, cluster))
		}
	}
	for _, l := range p.Listeners {
		for i, c := range l.Chains {
			if c.TLS != nil && slices.Contains(c.Match.ServerNames, before.host) {
				out.add("ir/Listener", l.Name, steps(fmt.Sprint("/chains/", i), oldChain, chain), named(c.Name))
			}
		}
	}
	return out.guest(t)
}
