package compare

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/matchtext"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/plan"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/routetable"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/trace"
	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// routeChange is a change with its new route, or with the old one if it is removed.
type routeChange struct {
	Change
	config  string
	host    *ir.VirtualHost
	route   *ir.Route
	content string
	// isImplied omits the change from the text, because a changed setting or a new or removed host stands for it.
	isImplied bool
}

// routeDiff lists the routes that differ between two programs.
type routeDiff struct {
	old, now   *ir.Program
	settingsOf map[*ir.Route][]*plan.Change
	// contents caches contentOf, because many virtual hosts can share a route.
	contents map[*ir.Route]string
	// inWildcard has the contents of a virtual host that serves new or removed domains.
	inWildcard map[*ir.VirtualHost]map[string]bool
	comparer   ir.RouteComparer
	changes    []routeChange
}

// changedRoutes compares the virtual hosts that have the same route configuration and domains.
func changedRoutes(a, b *ir.Program, settings []plan.Change) []routeChange {
	d := &routeDiff{old: a, now: b, settingsOf: plan.ByRoute(settings), contents: map[*ir.Route]string{}}
	d.inWildcard = map[*ir.VirtualHost]map[string]bool{}
	for oldConfig, config := range ir.Changes(a.RouteConfigs, b.RouteConfigs) {
		name := cmp.Or(config, oldConfig).Name
		old, now := byDomain(oldConfig, nil), byDomain(config, nil)
		for _, v := range hostsOf(config) {
			d.compareHosts(name, withSameDomains(old, v), v, old)
		}
		for _, v := range hostsOf(oldConfig) {
			if withSameDomains(now, v) == nil {
				d.compareHosts(name, v, nil, now)
			}
		}
	}
	slices.SortStableFunc(d.changes, func(a, b routeChange) int { return byName(a.Change, b.Change) })
	return d.changes
}

func hostsOf(rc *ir.RouteConfig) []*ir.VirtualHost { return cmp.Or(rc, &ir.RouteConfig{}).VirtualHosts }

func withSameDomains(hosts map[string]*ir.VirtualHost, v *ir.VirtualHost) *ir.VirtualHost {
	if other := hosts[cmp.Or(v.Domains...)]; other != nil && slices.Equal(other.Domains, v.Domains) {
		return other
	}
	return nil
}

// compareHosts takes two versions of a virtual host. If one is nil, others has the virtual hosts of that side.
func (d *routeDiff) compareHosts(config string, old, now *ir.VirtualHost, others map[string]*ir.VirtualHost) {
	host := cmp.Or(now, old)
	occurrences := map[string]int{}
	for _, p := range plan.PairRoutes(routesOf(old), routesOf(now)) {
		occurrences[p.Match]++
		if isUnchanged := p.Old != nil && p.Now != nil && d.comparer.Equal(p.Old, p.Now); isUnchanged {
			continue // Their content would be equal too, and is slow to build.
		}
		c := routeChange{config: config, host: host, route: cmp.Or(p.Now, p.Old)}
		c.content = d.contentOf(c.route)
		switch {
		case p.Old == nil:
			c.Change.Change = Added
		case p.Now == nil:
			c.Change.Change = Removed
			c.host = old // The new one can belong to another Gateway.
		case d.contentOf(p.Old) != c.content:
			c.Change.Change = Changed
		default:
			continue
		}
		c.Name = config + ": " + strings.Join(host.Domains, ",") + " " + plan.MatchKey(withoutValues(c.route))
		if n := occurrences[p.Match]; n > 1 {
			c.Name += fmt.Sprintf(" (%d)", n)
		}
		c.Before = action(d.old, p.Old)
		c.After = action(d.now, p.Now)
		if c.Change.Change == Changed {
			c.isImplied = c.Before == c.After || d.settingsOf[c.route] != nil
			c.addSettings(d.settingsOf[c.route])
		} else {
			c.isImplied = d.comesWithHost(c.route, cmp.Or(host.Domains...), others)
		}
		d.changes = append(d.changes, c)
	}
}

// comesWithHost reports whether a route only accompanies a domain that the other side lacks: it is a probe or another response of
// Chancery's own, or a wildcard host has the same route there.
func (d *routeDiff) comesWithHost(r *ir.Route, domain string, others map[string]*ir.VirtualHost) bool {
	if others[domain] != nil {
		return false
	}
	wildcard := hostname.Lookup(others, domain)
	if d.inWildcard[wildcard] == nil {
		d.inWildcard[wildcard] = map[string]bool{}
		for _, other := range routesOf(wildcard) {
			d.inWildcard[wildcard][d.contentOf(other)] = true
		}
	}
	isChancerys := r.Own && len(r.Origins) == 0
	return isChancerys || r.IsBuiltIn() || d.inWildcard[wildcard][d.contentOf(r)]
}

// contentOf returns a route as JSON, without its name and origins.
func (d *routeDiff) contentOf(r *ir.Route) string {
	if d.contents[r] == "" {
		unnamed := *r
		unnamed.Name = ""
		d.contents[r] = plan.ComparableJSON(&unnamed)
	}
	return d.contents[r]
}

func (c *Change) addSettings(settings []*plan.Change) {
	for _, setting := range settings {
		if setting.Before != "" {
			c.Before += ", " + setting.Field + " " + setting.Before
		}
		if setting.After != "" {
			c.After += ", " + setting.Field + " " + setting.After
		}
	}
}

// withoutValues returns a route with only the match, and hides the values that it tests.
func withoutValues(r *ir.Route) *ir.Route { return &ir.Route{Match: matchtext.HideValues(r.Match)} }

// summarize describes a route's action, with its share of the traffic if it has one.
func summarize(r *ir.Route) string {
	text := trace.Action(r)
	if f := r.Match.Fraction; f != nil {
		text = fmt.Sprintf("%g %% ", float64(f.Numerator)*100/float64(f.Denominator)) + text
	}
	return text
}

// action is summarize with the names of backends in place of those of clusters. It returns "" for nil.
func action(p *ir.Program, r *ir.Route) string {
	if r == nil {
		return ""
	}
	route := *r
	if route.Forward != nil {
		route.Forward = &ir.Forward{Clusters: slices.Clone(route.Forward.Clusters)}
		for i, backend := range route.Forward.Clusters {
			if cluster := ir.Find(p.Clusters, backend.Cluster); cluster != nil {
				route.Forward.Clusters[i].Cluster = routetable.BackendName(cluster)
			}
		}
	}
	if route.Redirect != nil { // The query of its path can have a token.
		route.Redirect = new(*route.Redirect)
		route.Redirect.Path, _, _ = strings.Cut(route.Redirect.Path, "?")
	}
	return summarize(&route)
}
