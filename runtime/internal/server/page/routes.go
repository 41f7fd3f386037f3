package page

import (
	"cmp"
	"fmt"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/coverage"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/grid"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/inventory"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/routetable"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/trace"
	"github.com/chancery-gateway/chancery/runtime/internal/system/listset"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// unfoldedRoutes is the length of a list that is short enough for the overview to show it unfolded.
const unfoldedRoutes = 20

// routeList is the part of the routes that is on the page.
type routeList struct {
	listing[host]
	// Selected counts the routes that pass the filters. Public and Unknown divide those that `chancery routes --public` lists.
	Selected, Public, Unknown int
}

// host has the routes of a host name that are on the page.
type host struct {
	Name          string
	Routes        []route
	Failing, Open bool
	// Public and Unknown count as in routeList. More counts the routes that the overview omits.
	Public, Unknown, More int
}

// route is a row of `chancery routes`.
type route struct {
	inventory.Route
	IsPublic bool
	Team     grid.Team
	// Sources has several objects if they split the requests, as Mappings with a weight do.
	Sources []source
	// Targets are the backends of an HTTP route, with their shares. Action describes a redirect or response instead.
	Targets []target
	Action  string
	origins []snapshot.Ref
}

// target is one cluster with its share of the requests.
type target struct {
	Share, Cluster, To string
	counter            string
}

// listRoutes returns the rows of `chancery routes` for the served configuration. It omits the health probes, as that command does.
func (v *view) listRoutes() (all []route) {
	in := inventory.Input{Result: new(*v.Result), Admitter: coverage.AdmitterOf(v.Result), Installed: map[snapshot.Ref]bool{}}
	in.Admitted = cmp.Or(in.Admitted, in.Snapshot)
	in.Diagnostics = v.Findings // The compiler's own lack the errors of removed objects.
	if v.Summary != nil {
		for ref := range v.Summary.states {
			in.Installed[ref] = true
		}
	}
	for _, r := range inventory.List(in) {
		if r.IsProbe() {
			continue
		}
		row := route{Route: r.ForTable(), IsPublic: r.MayBePublic(), origins: []snapshot.Ref{r.Ref()}}
		if compiled := r.Compiled(); compiled != nil {
			others := slices.DeleteFunc(slices.Clone(compiled.Origins), func(o ir.Origin) bool { return !o.IsRoute() })
			row.origins = listset.Union(row.origins, routetable.WrittenOrigins(in.Admitted, others)...)
		}
		all = append(all, row)
	}
	return all
}

// selectRoutes returns the routes that pass the page's filters.
func (v *view) selectRoutes() (selected []route) {
	all := v.listRoutes()
	byHost := v.hostFilter(v.Host, all)
	var bySearch *inventory.HostFilter
	if strings.ContainsAny(v.Query, ".:/") { // A single word, such as a team's name, stays a word.
		bySearch = v.hostFilter(v.Query, all)
	}
	v.searchesHost = bySearch != nil
	for _, r := range all {
		hasAccess := r.IsPublic || !v.OnlyPublic
		if hasAccess && v.tenant.selects(r.origins...) && r.hasHost(v.Host, byHost) && r.matches(v.Query, bySearch) {
			selected = append(selected, r)
		}
	}
	return selected
}

// hasHost reports whether the route serves the host. If that is nil, the text can be a part of a name or a name that "*" serves.
func (r *route) hasHost(text string, host *inventory.HostFilter) bool {
	if host != nil {
		return host.Selects(r.Route)
	}
	return strings.Contains(r.Host, text) || hostname.Covers(r.Host, text)
}

// matches reports whether the route has the words of a search, or serves its host, which may be nil.
func (r *route) matches(search string, host *inventory.HostFilter) bool {
	texts := slices.Concat([]string{r.Path, r.Access, r.Tenant, r.Owner}, r.Backends, r.Guards)
	for _, o := range r.origins {
		texts = append(texts, o.String())
	}
	if host == nil {
		return has(search, append(texts, r.Host)...)
	}
	// An object or a backend can be named like a host. A URL's path does not narrow the list, because /cart/7 can be served by a
	// prefix or a regular expression.
	return host.Selects(r.Route) || has(search, texts...)
}

// hostFilter returns the filter for a URL or a whole host name, and nil for another text.
func (v *view) hostFilter(text string, all []route) *inventory.HostFilter {
	text = strings.ToLower(text)
	host := hostOfURL(text)
	if host == "" && isHost(text, all) {
		host = text
	}
	if host == "" {
		return nil
	}
	return inventory.NewHostFilter(v.Result.Effective(), host)
}

// hostLike matches shop.test and localhost:8080, but also the object name web.v2 and the backend web.shop:80.
var hostLike = regexp.MustCompile(`^[\w-]+(?:\.[\w-]+)*\.?(?::\d+)?$`)

// isHost reports whether a route has a pattern for the text, or no route contains the text. The pattern "*" does not count,
// because it would turn "web.v2" and "example.com" into hosts.
func isHost(text string, all []route) bool {
	if !hostLike.MatchString(text) {
		return false
	}
	name := hostname.WithoutPort(text)
	covers := func(pattern string) bool { return pattern != "*" && hostname.Covers(pattern, name) }
	hasPattern := func(r route) bool { return slices.ContainsFunc(r.Hosts(), covers) }
	hasText := func(r route) bool { return r.matches(text, nil) }
	return slices.ContainsFunc(all, hasPattern) || !slices.ContainsFunc(all, hasText)
}

// withoutScheme matches shop.test/cart and localhost:8080/cart, but neither the object shop/web nor the path /cart.
var withoutScheme = regexp.MustCompile(`^(?:localhost|[^/\s]+[.:][^/\s]+)/\S*$`)

// hostOfURL returns the host of a URL, which can lack its scheme, or "" for another text.
func hostOfURL(text string) string {
	if withoutScheme.MatchString(text) {
		text = "http://" + text
	}
	u, err := url.Parse(text)
	if err != nil {
		return ""
	}
	return strings.ToLower(u.Host)
}

// ExplainLink returns the link that explains the URL or host in the search, or "" for another search.
func (v *view) ExplainLink() string {
	if hostOfURL(v.Query) == "" && !v.searchesHost {
		return ""
	}
	return link(url.Values{"url": {v.Query}, "tenant": {v.Tenant}}) + "#ask"
}

// selectedHosts returns the hosts with their routes that pass the filters. The hosts with a failing route come first.
func (v *view) selectedHosts() (hosts []host) {
	byName := map[string]*host{}
	for _, r := range v.selectRoutes() {
		h := cmp.Or(byName[r.Host], &host{Name: r.Host})
		byName[r.Host] = h
		h.Routes = append(h.Routes, r)
		h.Failing = h.Failing || slices.ContainsFunc(r.origins, v.Summary.isFailing)
		switch {
		case r.WhyUnknown() != "":
			h.Unknown++
		case r.IsPublic:
			h.Public++
		}
	}
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		hosts = append(hosts, *byName[name])
	}
	return moveToEnd(hosts, func(h host) bool { return !h.Failing })
}

// findRoutes returns the selected routes under their hosts. A page counts routes, and the overview counts hosts.
func (v *view) findRoutes() (list routeList) {
	hosts := v.selectedHosts()
	for _, h := range hosts {
		list.Selected += len(h.Routes)
		list.Public += h.Public
		list.Unknown += h.Unknown
	}
	if v.isPaged("routes") {
		list.listing = v.pageOfRoutes(hosts)
	} else {
		list.listing = cut(v, "routes", hosts)
		for i := range list.Rows {
			h := &list.Rows[i]
			h.More = max(0, len(h.Routes)-unfoldedRoutes)
			h.Routes = head(h.Routes, unfoldedRoutes)
			h.Open = list.Selected <= unfoldedRoutes
		}
	}
	for _, h := range list.Rows {
		for i := range h.Routes {
			v.describe(&h.Routes[i])
		}
	}
	return list
}

// pageOfRoutes returns the hosts that have routes on the page, with only those routes.
func (v *view) pageOfRoutes(hosts []host) listing[host] {
	var all []route
	byName := map[string]host{}
	for _, h := range hosts {
		all = append(all, h.Routes...)
		byName[h.Name] = h
	}
	page := cut(v, "routes", all)
	list := listing[host]{pager: page.pager}
	for i, r := range page.Rows {
		if i == 0 || r.Host != page.Rows[i-1].Host {
			h := byName[r.Host]
			h.Routes = nil
			h.Open = true
			list.Rows = append(list.Rows, h)
		}
		last := &list.Rows[len(list.Rows)-1]
		last.Routes = append(last.Routes, r)
	}
	return list
}

// describe adds the texts that only the routes on the page need.
func (v *view) describe(r *route) {
	r.Sources = sources(r.origins)
	r.Team = v.tenant.team(r.Ref())
	switch compiled := r.Compiled(); {
	case compiled == nil:
		r.Action = strings.Join(r.Backends, ", ")
	case compiled.Forward == nil:
		r.Action = trace.Action(compiled)
	default:
		r.Targets = targets(compiled.Forward.Clusters, v.clusters)
		r.Action = strings.Join(r.Backends[len(r.Targets):], ", ") // the mirrors
	}
}

// RoutesLink returns the URL of the view of routes, with one filter changed.
func (v *view) RoutesLink(key, value string) string {
	q := v.filters("routes")
	q.Set(key, value)
	return link(q)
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
