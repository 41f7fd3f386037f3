package page

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/matchtext"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/routetable"
	"github.com/chancery-gateway/chancery/runtime/internal/system/listset"
	"github.com/chancery-gateway/chancery/runtime/trace"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// unfoldedRoutes is the length of a list that is short enough to show its healthy hosts too.
const unfoldedRoutes = 20

// host is a host on all its ports, or the part of it that is on the page.
type host struct {
	*routetable.Host
	Sources someLinks
	// Own are the routes that Chancery adds, such as redirects to HTTPS.
	Routes, Own   []route
	Failing, Open bool
	// More counts the routes that the overview omits.
	More int
}

type route struct {
	// Position counts from 1 within the host. Ports is nil if the route is on all ports of the host.
	Position int
	Ports    []routetable.Port
	// Hosts is nil unless the route matches only some of the host's names.
	Hosts  []string
	Match  string
	Guards []string
	// Targets are where it forwards to; Action is what it does else.
	Targets []target
	Action  string
	Sources []source
}

// target is one cluster with its share of the requests.
type target struct {
	Share, Cluster, To string
	counter            string
}

// place is a row of a host. A host without routes has one place with the position 0.
type place struct {
	host     *routetable.Host
	position int
	failing  bool
}

// isFailing reports whether a route has a problem. Chancery's own 403 rejects only the form of a request, such as another spelling
// of a guarded path, so a healthy host has such routes too.
func (v *view) isFailing(r *ir.Route) bool {
	isClosed := r.Blocking() == ir.FailedClosed && !rejectsForm(r)
	return isClosed || slices.ContainsFunc(r.Origins, v.Summary.isFailing)
}

func rejectsForm(r *ir.Route) bool {
	return r.Direct != nil && slices.Contains([]ir.Reason{ir.ReasonAmbiguous, ir.ReasonClearText, ir.ReasonClientCA}, r.Direct.Reason)
}

// places returns the rows that pass the page's filters. The hosts with a failing route come first.
func (v *view) places(hosts []*routetable.Host, objects *snapshot.Snapshot) []place {
	tenant := v.tenant
	isFailing := func(row routetable.Row) bool {
		isOfWholeHost := row.Route.Own || len(row.Route.Origins) == 0
		return v.isFailing(row.Route) && (isOfWholeHost || tenant.selects(row.Route.Origins...))
	}
	kept := map[bool][]place{}
	for _, h := range hosts {
		if !slices.ContainsFunc(h.Domains, func(d string) bool { return strings.Contains(d, v.Host) }) {
			continue
		}
		failing := slices.ContainsFunc(h.Rows, isFailing)
		if len(h.Rows) == 0 && tenant.selects(h.Origins...) && has(v.Query, append(names(h.Origins), h.Domains...)...) {
			kept[failing] = append(kept[failing], place{host: h})
		}
		for i, row := range h.Rows {
			matches := v.Query == "" || has(v.Query, append(texts(row.Route, objects), h.Domains...)...)
			if matches && tenant.selects(row.Route.Origins...) {
				kept[failing] = append(kept[failing], place{h, i + 1, failing})
			}
		}
	}
	return append(kept[true], kept[false]...)
}

// findRoutes returns the routes that pass the filters, in the order in which Envoy tries them, under their hosts. A page counts
// routes, and the overview counts hosts.
func (v *view) findRoutes() listing[host] {
	objects := cmp.Or(v.Result.Admitted, snapshot.Empty())
	kept := v.places(routetable.Hosts(v.Result.Program, rowKey(v.clusters)), objects)
	if v.isPaged("routes") {
		page := cut(v, "routes", kept)
		hosts := listing[host]{pager: page.pager}
		for _, places := range byHost(page.Rows) {
			h := v.host(places, objects)
			h.Open = h.Failing || v.Query+v.Host != "" || len(kept) <= unfoldedRoutes
			hosts.Rows = append(hosts.Rows, h)
		}
		return hosts
	}
	first := cut(v, "routes", byHost(kept))
	hosts := listing[host]{pager: first.pager}
	for _, places := range first.Rows {
		h := v.host(head(places, unfoldedRoutes), objects)
		h.More = max(0, len(places)-unfoldedRoutes)
		h.Open = len(kept) <= unfoldedRoutes
		hosts.Rows = append(hosts.Rows, h)
	}
	return hosts
}

func byHost(places []place) (groups [][]place) {
	for i, p := range places {
		if i == 0 || p.host != places[i-1].host {
			groups = append(groups, nil)
		}
		groups[len(groups)-1] = append(groups[len(groups)-1], p)
	}
	return groups
}

// host describes some places of one host.
func (v *view) host(places []place, objects *snapshot.Snapshot) host {
	h := host{Host: places[0].host, Failing: places[0].failing}
	h.Sources = v.someLinks("routes", sources(routetable.WrittenOrigins(objects, h.Origins)))
	for _, p := range places {
		if p.position == 0 {
			continue
		}
		row := h.Rows[p.position-1]
		shown := describe(row.Route, v.clusters)
		shown.Position = p.position
		shown.Match = v.describer.Match(&row.Route.Match)
		if hosts := row.Route.Match.HostsOn(h.Domains); !slices.Equal(hosts, new(ir.Match).HostsOn(h.Domains)) {
			shown.Hosts = listset.Union(nil, hosts...)
		}
		shown.Sources = sources(routetable.WrittenOrigins(objects, row.Route.Origins))
		shown.Guards = guards(slices.Concat(row.Chains...), row.Route)
		if len(row.Ports) < len(h.Ports) {
			shown.Ports = row.Ports
		}
		if isOwn(row.Route) {
			h.Own = append(h.Own, shown)
		} else {
			h.Routes = append(h.Routes, shown)
		}
	}
	return h
}

// rowKey returns the key for routetable.Hosts.
func rowKey(clusters map[string]*ir.Cluster) func(*ir.Route, []*ir.FilterChain) string {
	described := map[*ir.Route]string{} // A route for "*" is part of every host.
	return func(r *ir.Route, chains []*ir.FilterChain) string {
		if described[r] == "" {
			described[r] = fmt.Sprint(describe(r, clusters), r.Origins)
		}
		// Thousands of chains can share a route, so only the rows on the page compare them all.
		names := guards(chains[:min(1, len(chains))], r)
		return described[r] + strings.Join(names, ",")
	}
}

// isOwn reports whether Chancery added the route, and not in place of a user's route.
func isOwn(r *ir.Route) bool {
	isProbe := strings.HasSuffix(r.Name, "_probe_mapping") // An object's name cannot have an underscore.
	isAdded := r.Own || isProbe
	isHarmless := r.Blocking() == ir.NotBlocked || r.Name == ir.AmbiguousRouteName
	return isAdded && isHarmless
}

// texts are what a search looks at, without the cost of putting the route in words.
func texts(r *ir.Route, objects *snapshot.Snapshot) []string {
	all := append(names(routetable.WrittenOrigins(objects, r.Origins)), r.Match.Path)
	if r.Forward != nil {
		for _, c := range r.Forward.Clusters {
			all = append(all, c.Cluster)
		}
	}
	return all
}

func names(origins []ir.Origin) (all []string) {
	for _, o := range origins {
		all = append(all, o.String())
	}
	return all
}

func describe(r *ir.Route, clusters map[string]*ir.Cluster) route {
	out := route{Match: matchtext.ForReading(r.Match)}
	if r.Forward == nil {
		out.Action = trace.Action(r)
		return out
	}
	out.Targets = targets(r.Forward.Clusters, clusters)
	return out
}

func targets(weighted []ir.WeightedCluster, clusters map[string]*ir.Cluster) (all []target) {
	sum := 0.0
	for _, c := range weighted {
		sum += float64(c.Weight)
	}
	for _, c := range weighted {
		cluster := clusters[c.Cluster]
		t := target{Cluster: c.Cluster, To: routetable.BackendName(cluster)}
		if cluster != nil {
			t.counter = cluster.ObservedName()
		}
		if len(weighted) > 1 && sum > 0 {
			t.Share = fmt.Sprintf("%.4g%%", 100*float64(c.Weight)/sum)
		}
		all = append(all, t)
	}
	return all
}
