package layout

import (
	"fmt"
	"slices"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// withUnreportedRoutes puts routes first that must not become the example of a diagnostic.
func withUnreportedRoutes(routes []*ir.Route) []*ir.Route {
	probe := edited(route("/probe"), func(r *ir.Route) { r.Role = ir.RoleProbe })
	return slices.Concat([]*ir.Route{httpsRedirect("/"), probe}, routes)
}

func describeDiagnostics(diagnostics []snapshot.Diagnostic, text func(snapshot.Diagnostic) string) (lines []string) {
	for _, d := range diagnostics {
		lines = append(lines, d.Object.Name+": "+text(d))
	}
	return lines
}

func TestCopiesAreReportedIfTheyAreMostOfALargeProgram(t *testing.T) {
	t.Parallel()
	shared := withUnreportedRoutes(numbered("/all", 638))
	hosts := func(count int, more ...*ir.VirtualHost) *ir.Program {
		list := []*ir.VirtualHost{virtualHost("a.test", route("/own"))}
		for i := range count {
			list = append(list, virtualHost(fmt.Sprintf("h%03d.test", i), shared...))
		}
		return programOf(config("c", append(list, more...)...))
	}
	// Each of these routes is in too few hosts to count as a copy.
	rare := virtualHost("z.test", slices.Repeat(numbered("/rare", 700), 60)...)
	var copies Copies
	for _, step := range []struct {
		name    string
		program *ir.Program
		want    []string
	}{
		{"too few hosts", hosts(63), nil},
		{"many hosts", hosts(64), []string{"/all0: 640 routes for many hosts, such as this object's, each have about 64 copies"}},
		{"one more host", hosts(65), []string{"/all0: 640 routes for many hosts, such as this object's, each have about 65 copies"}},
		{"mostly other routes", hosts(64, rare), nil},
		{"too few hosts again", hosts(2), nil},
	} {
		got := describeDiagnostics(copies.Check(step.program), func(d snapshot.Diagnostic) string { return d.Message })
		if !slices.Equal(got, step.want) {
			t.Errorf("%s: got %q, want %q", step.name, got, step.want)
		}
	}
}

func TestSmallProgramsAreNotHashed(t *testing.T) {
	t.Parallel()
	runRows(t, map[string][]*ir.VirtualHost{
		"few routes":     hostsWith(manyCopies, 0, minRoutes),
		"few long hosts": {virtualHost("a.test", slices.Repeat([]*ir.Route{route("/")}, reportedCopies+1)...)},
	}, func(t *testing.T, hosts []*ir.VirtualHost) {
		var copies Copies
		testenv.Equal(t, "result", len(copies.Check(programOfHosts(hosts))), 0)
		testenv.Equal(t, "result", copies.uses.total, 0)
	})
}

// addCertificates adds a listener whose certificates each have the routes, after a certificate without routes.
func addCertificates(p *ir.Program, listener string, count int, routes []*ir.Route) *ir.Program {
	l := &ir.Listener{Name: listener}
	for i := range count + 1 {
		name := fmt.Sprintf("%s%04d", listener, i)
		c := certificateConfig(name)
		if i > 0 {
			c = certificateConfig(name, slices.Concat([]*ir.Route{route("/" + name)}, routes)...)
		}
		l.Chains = append(l.Chains, tlsChain(name+".test", name, ir.DownstreamTLS{}))
		p.RouteConfigs = append(p.RouteConfigs, c)
	}
	p.Listeners = append(p.Listeners, l)
	return p
}

func TestSharingIsRecommendedForTheListenerWithMostCopies(t *testing.T) {
	t.Parallel()
	large := addCertificates(programOf(), "a", 128, withUnreportedRoutes(numbered("/a", 180)))
	both := addCertificates(new(*large), "b", 64, numbered("/b", 330))
	const help = "/a0: set --shared-route-configs=2 or CHANCERY_SHARED_ROUTE_CONFIGS=2; that drains the HTTPS connections once"
	var l Layout
	for _, step := range []struct {
		name    string
		program *ir.Program
		want    []string
	}{
		{"two listeners", both, []string{help}},
		{"most certificates are removed", addCertificates(programOf(), "a", 20, numbered("/a", 180)), nil},
		{"they are added again", large, []string{help}},
	} {
		l.Apply(step.program)
		got := describeDiagnostics(l.RecommendSharing(), func(d snapshot.Diagnostic) string { return d.Help })
		if !slices.Equal(got, step.want) {
			t.Errorf("%s: got %q, want %q", step.name, got, step.want)
		}
	}
}

func TestProbesAndADefaultBackendAreNoReasonToShare(t *testing.T) {
	t.Parallel()
	for routes, want := range map[int]int{defaultRoutes: 0, defaultRoutes + 1: maxShards} {
		uses := routeUses{total: 30_000, copies: 30_000, frequent: routes}
		e := copyEstimate{routes: uses.total, counting: true, linked: uses, shareable: uses}
		testenv.Equal(t, "result", e.shardCount(), want)
	}
}

func TestFewCopiesInALargeProgramAreNotReported(t *testing.T) {
	t.Parallel()
	shared := numbered("/all", 400)
	hosts := []*ir.VirtualHost{virtualHost("a.test", slices.Repeat(numbered("/rare", 250), 60)...)}
	for i := range manyCopies {
		hosts = append(hosts, virtualHost(fmt.Sprintf("h%03d.test", i), shared...))
	}
	testenv.Equal(t, "result", new(Copies).Check(programOfHosts(hosts)), nil)
}
