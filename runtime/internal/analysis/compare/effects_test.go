package compare

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

var (
	mine   = snapshot.Ref{Kind: "Mapping", Name: "mine"}
	theirs = snapshot.Ref{Kind: "Mapping", Name: "theirs"}
	ours   = snapshot.Ref{Kind: "Host", Name: "ours"}
	their  = snapshot.Ref{Kind: "Host", Name: "their"}
)

func prefix(path, cluster string, origins ...ir.Origin) *ir.Route {
	return &ir.Route{Match: ir.Match{PathKind: ir.PathPrefix, Path: path}, Origins: origins,
		Forward: &ir.Forward{Clusters: []ir.WeightedCluster{{Cluster: cluster}}}}
}

// programWithHosts returns a program with one listener and one route configuration, which has a virtual host for each
// domain.
func programWithHosts(hosts map[string][]ir.Origin, routes ...*ir.Route) *ir.Program {
	rc := &ir.RouteConfig{Name: "r"}
	l := &ir.Listener{Name: "l", Port: 443}
	for d, o := range hosts {
		rc.VirtualHosts = append(rc.VirtualHosts, &ir.VirtualHost{Name: d, Domains: []string{d}, Routes: routes, Origins: o})
		http := &ir.HTTPChain{RouteConfig: rc.Name, Settings: &ir.HTTPSettings{UseRemoteAddress: true}}
		c := &ir.FilterChain{Name: d, TLS: &ir.DownstreamTLS{Certificates: []string{d}}, HTTP: http, Origins: o}
		if d != "*" {
			c.Match.ServerNames = []string{d}
		}
		l.Chains = append(l.Chains, c)
	}
	return &ir.Program{Listeners: []*ir.Listener{l}, RouteConfigs: []*ir.RouteConfig{rc}}
}

func TestEffects(t *testing.T) {
	any := func(o ...ir.Origin) map[string][]ir.Origin { return map[string][]ir.Origin{"*": o} }
	a := prefix("/a/", "a", theirs)
	const example = "; for example, GET https://any-name.invalid/a/ (port 443)"
	for _, c := range []struct {
		name   string
		was    *ir.Program
		is     *ir.Program
		about  snapshot.Ref
		counts string
		want   string
	}{
		{"a route is taken over", programWithHosts(any(), a), programWithHosts(any(), prefix("/a/", "b", mine)), mine, "0 1 0", "takes over prefix /a/ on * from Mapping/theirs" + example},
		{"a route is shared", programWithHosts(any(), a), programWithHosts(any(), prefix("/a/", "b", theirs, mine)), mine, "0 1 0", "shares prefix /a/ on *: forward to b instead of forward to a, with Mapping/theirs" + example},
		{"a route of others changes", programWithHosts(any(), a), programWithHosts(any(), prefix("/a/", "b", theirs)), ours, "0 1 0", "changes prefix /a/ on *: forward to b instead of forward to a, of Mapping/theirs" + example},
		{"a route of others ends", programWithHosts(any(), a), programWithHosts(any()), ours, "0 0 1", ""},
		{"a route of its own ends", programWithHosts(any(), prefix("/a/", "a", mine)), programWithHosts(any()), mine, "0 0 1", ""},
		{"the same routes again", programWithHosts(any(), a), programWithHosts(any(), prefix("/a/", "a", theirs)), mine, "0 0 0", ""},
		{"a host under a wildcard", programWithHosts(map[string][]ir.Origin{"*.example.com": {their}}, a),
			programWithHosts(map[string][]ir.Origin{"*.example.com": {their}, "a.example.com": {ours}}, a), ours, "0 0 0", "takes over host a.example.com from Host/their"},
		{"a host under a prefix wildcard", programWithHosts(map[string][]ir.Origin{"a.*": {their}}, a),
			programWithHosts(map[string][]ir.Origin{"a.*": {their}, "a.example.com": {ours}}, a), ours, "0 0 0", "takes over host a.example.com from Host/their"},
		{"a host that is given up", programWithHosts(map[string][]ir.Origin{"*": {their}, "a.example.com": {ours}}, a), programWithHosts(map[string][]ir.Origin{"*": {their}}, a), ours, "0 0 0",
			"loses host a.example.com to Host/their\ndrains connections of l, chain a.example.com because the filter chain is removed"},
	} {
		t.Run(c.name, func(t *testing.T) {
			e := Of(c.was, c.is, c.about)
			if counts := fmt.Sprint(e.Added, e.Changed, e.Removed); counts != c.counts {
				t.Errorf("counts %s, want %s", counts, c.counts)
			}
			if summary := strings.Join(e.Sentences, "\n"); summary != c.want {
				t.Errorf("got %q, want %q", summary, c.want)
			}
		})
	}
}

func TestNewHostEndsOnlyRoutesThatItCovers(t *testing.T) {
	shop := prefix("/", "a", theirs)
	shop.Match.Headers = []ir.ValueMatch{{Name: ":authority", Kind: ir.ValueExact, Value: "shop.test"}}
	wildcard := map[string][]ir.Origin{"*": {{Kind: "Host", Name: "default-host"}}}
	for domain, want := range map[string]int{"tls.test": 0, "*.other.test": 0, "tls.*": 0, "shop.test": 1, "*.test": 1, "shop.*": 1} {
		after := programWithHosts(wildcard, shop)
		config := after.RouteConfigs[0]
		config.VirtualHosts = append(config.VirtualHosts, &ir.VirtualHost{Domains: []string{domain}, Origins: []ir.Origin{ours}})
		if e := Of(programWithHosts(wildcard, shop), after, ours); e.Removed != want {
			t.Errorf("%s: got %d removed routes, want %d", domain, e.Removed, want)
		}
	}
}

func TestWrittenRoutesCountOnce(t *testing.T) {
	variant := func(path, name string) *ir.Route {
		r := prefix(path, "a", theirs)
		r.Name = name
		return r
	}
	probe := variant("/ready", "probe")
	probe.Own = true
	hosts := map[string][]ir.Origin{"a.test": {ours}, "b.test": {ours}}
	before := programWithHosts(hosts, variant("/a/", "a"), variant("/a", "a+1"), variant("/b/", "b"), variant("/c/", "c"), probe)
	after := programWithHosts(hosts, variant("/b/", "b"), variant("/b", "b+1"), variant("/c/", "c"), variant("/d/", "d"))
	e := Of(before, after, theirs)
	if got := fmt.Sprint(e.WrittenAdded, e.WrittenChanged, e.WrittenRemoved); got != "1 1 1" {
		t.Errorf("got %s added, changed and removed routes, want one of each", got)
	}
}

func TestEffectsOnManyObjectsAreSummarized(t *testing.T) {
	var routes, changed []*ir.Route
	for i := range 5000 {
		path, object := fmt.Sprintf("/%d/", i), snapshot.Ref{Kind: "Mapping", Name: fmt.Sprint(i)}
		routes = append(routes, prefix(path, "a", object))
		changed = append(changed, prefix(path, "b", object))
	}
	host := map[string][]ir.Origin{"*": {ours}}
	e := Of(programWithHosts(host, routes...), programWithHosts(host, changed...), ours)
	isSummary := func(s string) bool {
		return strings.Contains(s, "(and 4999 more) of Mapping/0, ") && strings.Contains(s, " and 4997 more;")
	}
	if e.Changed != 5000 || !slices.ContainsFunc(e.Sentences, isSummary) {
		t.Errorf("%d changed, %q", e.Changed, e.Sentences)
	}
}

func TestShadowingNeedsEveryRequest(t *testing.T) {
	host := map[string][]ir.Origin{"*": {ours}}
	for _, c := range []struct {
		first, second ir.Match
		shadows       bool
	}{
		{ir.Match{PathKind: ir.PathSegments, Path: "/"}, ir.Match{PathKind: ir.PathRegex, Path: "/a.*"}, true},
		{ir.Match{PathKind: ir.PathPrefix, Path: "/a/"}, ir.Match{PathKind: ir.PathSegments, Path: "/a/"}, false},
		{ir.Match{PathKind: ir.PathRegex, Path: `/\w`, IgnoreCase: true}, ir.Match{PathKind: ir.PathRegex, Path: `/\W`}, false},
	} {
		first, second := prefix("", "a", mine), prefix("", "b", theirs)
		first.Match, second.Match = c.first, c.second
		if got := Of(programWithHosts(host, second), programWithHosts(host, first, second), mine).Sentences; (len(got) > 0) != c.shadows {
			t.Errorf("%+v before %+v: %q", c.first, c.second, got)
		}
	}
}
