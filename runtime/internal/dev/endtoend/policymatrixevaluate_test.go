package endtoend

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	policy "github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate"
	"github.com/chancery-gateway/chancery/runtime/internal/modules"
	"github.com/chancery-gateway/chancery/runtime/internal/server/demo"
	"github.com/chancery-gateway/chancery/runtime/internal/settings"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/source/files"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/simulator"
	"github.com/chancery-gateway/chancery/wasm/wasmtest"
)

// fixture is an installation that serves every route API.
type fixture struct {
	settings *settings.Settings
	paths    []string
}

func newFixture(t *testing.T) fixture {
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	settings.AddFlags(flags)
	// Enforced tenancy would reject the inputs of host_owner and tenant_limits before the policies do.
	must(t, flags.Parse([]string{"--namespace=platform", "--knative-support", "--tenancy=warn", "--cluster-domain=cluster.local"}))
	s, err := settings.Load(flags)
	must(t, err)
	dir := t.TempDir()
	for _, namespace := range []string{"platform", "shop"} {
		must(t, demo.WriteCertificate(filepath.Join(dir, namespace), namespace, "cert", []string{"shop.test"}))
	}
	return fixture{s, []string{"../../../../testdata/platform.yaml", dir, "-"}}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// evaluate returns the configuration that a new gateway serves. guest may be nil.
func (f fixture) evaluate(t *testing.T, manifests string, guest *wasmtest.Guest) *translators.Result {
	t.Helper()
	s, err := files.Load(f.paths, strings.NewReader(manifests))
	must(t, err)
	config := evaluate.Config{Settings: f.settings, Point: policy.PointCLI}
	if guest != nil {
		dir := t.TempDir()
		must(t, os.WriteFile(filepath.Join(dir, "guest.wasm"), guest.Bytes(), 0o600))
		m, err := modules.New(modules.Options{Folder: dir, Once: true, Ask: true})
		must(t, err)
		defer m.Close()
		m.Take(s)
		must(t, m.Settle(t.Context()))
		config.Extender = m
	}
	r, err := evaluate.NewOffline(t.Context(), config, "").Evaluate(t.Context(), s, false)
	must(t, err)
	return r
}

// route evaluates a route in a form under a policy. In the form ir-change, the manifests have the traits of source, and only
// the Wasm module gives the route those of r.
func (f fixture) route(t *testing.T, policy, form string, r, source traits) *translators.Result {
	t.Helper()
	if r, source = r.withDefaults(), source.withDefaults(); form != "ir-change" {
		source = r
	}
	manifests := source.manifests(form)
	var guest *wasmtest.Guest
	switch form {
	case "module-object":
		guest = addObject(t, r)
	case "module-fragment":
		guest = addFragment(t, f.evaluate(t, manifests, nil).Program, r)
	case "ir-change":
		guest = changeIR(t, f.evaluate(t, manifests, nil).Program, source, r)
	}
	return f.evaluate(t, policy+manifests, guest)
}

// shopPolicy returns a Policy for the namespace shop. match has further conditions.
func shopPolicy(fields, match string) string {
	return doc(chanceryV1, "Policy", "platform/p", "match: {namespaces: [shop]"+opt(", %s", match)+"}, "+fields)
}

func from(origins []ir.Origin, name string) bool {
	return slices.ContainsFunc(origins, func(o ir.Origin) bool { return o.Name == name && o.Kind != "Host" })
}

// forwards returns the forwarding actions of an object's HTTP routes.
func forwards(p *ir.Program, name string) (out []*ir.Forward) {
	for _, c := range p.RouteConfigs {
		for _, v := range c.VirtualHosts {
			for _, r := range v.Routes {
				if r.Forward != nil && from(r.Origins, name) {
					out = append(out, r.Forward)
				}
			}
		}
	}
	return out
}

// served reports whether route x sends traffic to a backend.
func served(p *ir.Program) bool {
	var targets []ir.WeightedCluster
	for _, f := range forwards(p, "x") {
		targets = append(targets, f.Clusters...)
	}
	for _, l := range p.Listeners {
		for _, c := range l.Chains {
			if c.TCP != nil && from(c.Origins, "x") {
				targets = append(targets, c.TCP.Clusters...)
			}
		}
	}
	return slices.ContainsFunc(p.Clusters, func(c *ir.Cluster) bool {
		return (c.Host != "" || strings.HasPrefix(c.EndpointSet, "k8s/")) && slices.ContainsFunc(targets, func(to ir.WeightedCluster) bool { return to.Cluster == c.Name })
	})
}

func simulate(t *testing.T, p *ir.Program, url string) simulator.Trace {
	request, err := simulator.ParseRequest("GET", url, nil)
	must(t, err)
	request.Host = "shop.test"
	return simulator.Simulate(p, request)
}

// reaches reports whether a request is forwarded to a backend.
func reaches(t *testing.T, p *ir.Program, url string) bool {
	return slices.ContainsFunc(simulate(t, p, url).Outcomes, func(o simulator.Outcome) bool { return len(o.Clusters) > 0 })
}

func allowsOldTLS(p *ir.Program) bool {
	return slices.ContainsFunc(p.Listeners, func(l *ir.Listener) bool {
		return slices.ContainsFunc(l.Chains, func(c *ir.FilterChain) bool { return c.TLS != nil && c.TLS.Params.MinVersion == "1.0" })
	})
}

// decisions lists the errors and mutations as "code Kind/namespace/name field", without duplicates.
func decisions(r *translators.Result) string {
	var out []string
	for _, d := range r.Diagnostics {
		if d.Severity == snapshot.Error || d.Code.ID == mutated {
			out = append(out, strings.TrimSpace(fmt.Sprint(d.Code.ID, " ", d.Object, " ", d.Path)))
		}
	}
	slices.Sort(out)
	return strings.Join(slices.Compact(out), "; ")
}

func diagnostics(r *translators.Result) (out string) {
	for _, d := range r.Diagnostics {
		out += d.String() + "\n"
	}
	return out
}
