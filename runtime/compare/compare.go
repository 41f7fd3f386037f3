// Package compare reports the differences between two compile results: the changed objects, settings, routes and Envoy
// resources, and the connections that Envoy would drain.
package compare

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/matchtext"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/plan"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/routetable"
	"github.com/chancery-gateway/chancery/runtime/internal/system/reportformat"
	"github.com/chancery-gateway/chancery/runtime/trace"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// The kinds of changes.
const (
	Added   = "added"
	Removed = "removed"
	Changed = "changed"
)

// Change is one object, route or resource that differs.
type Change struct {
	Change string `json:"change"`
	Name   string `json:"name"`
	// Before and After describe a route's old and new behavior. They are empty for objects and resources.
	Before string `json:"before,omitempty"`
	After  string `json:"after,omitempty"`
}

// Drain is a set of connections that Envoy would drain.
type Drain struct {
	Listener string `json:"listener"`
	// Chain is "" when the whole listener drains.
	Chain  string `json:"chain,omitempty"`
	Reason string `json:"reason"`
}

// Report lists the differences between two results. Every list is sorted.
type Report struct {
	Objects   []Change `json:"objects"`
	Routes    []Change `json:"routes"`
	Resources []Change `json:"resources"`
	Drains    []Drain  `json:"drains"`
	// Settings are the effective settings that change on routes and listeners. Only their JSON form is stable.
	Settings []plan.Change `json:"settings"`

	// old and now let Write group the routes by their source objects.
	old, now routeTable
	// keys has the key in those tables for each of Routes. Unlike a name, it has the values of headers.
	keys []string
	// settingsOf has the Settings of each new route.
	settingsOf map[*ir.Route][]*plan.Change
}

// Results compares two results.
func Results(a, b *translators.Result) *Report {
	r := &Report{Settings: plan.Compare(a, b), old: routesByMatch(a.Program), now: routesByMatch(b.Program)}
	r.settingsOf = plan.ByRoute(r.Settings)
	r.Objects = diff(objectHashes(a.Snapshot), objectHashes(b.Snapshot))
	r.Routes = diff(r.old.contents, r.now.contents)
	for i := range r.Routes {
		r.keys = append(r.keys, r.Routes[i].Name)
		r.describe(&r.Routes[i])
	}
	r.Resources = diff(resourceVersions(a.Resources), resourceVersions(b.Resources))
	r.Drains = exported(plan.DrainsWithPatches(a, b))
	return r
}

// Empty reports whether nothing differs.
func (r *Report) Empty() bool {
	return len(r.Objects)+len(r.Settings)+len(r.Routes)+len(r.Resources)+len(r.Drains) == 0
}

// diff compares two maps from name to content.
func diff(a, b map[string]string) []Change {
	out := []Change{}
	for name, before := range a {
		after, ok := b[name]
		switch {
		case !ok:
			out = append(out, Change{Change: Removed, Name: name})
		case after != before:
			out = append(out, Change{Change: Changed, Name: name})
		}
	}
	for name := range b {
		if _, ok := a[name]; !ok {
			out = append(out, Change{Change: Added, Name: name})
		}
	}
	slices.SortFunc(out, byName)
	return out
}

func objectHashes(s *snapshot.Snapshot) map[string]string {
	all := map[string]string{}
	for _, k := range s.Kinds() {
		for o := range s.List(k) {
			all[k.String()+"/"+strings.TrimPrefix(o.Ref.String(), o.Kind+"/")] = o.Hash.String()
		}
	}
	return all
}

// routeTable holds the routes of a program by key, and its virtual hosts by route configuration and domain.
type routeTable struct {
	program *ir.Program
	// contents has each route as JSON.
	contents map[string]string
	places   map[string]routePlace
	hosts    map[string]map[string]*ir.VirtualHost
}

// routePlace is one occurrence of a route.
type routePlace struct {
	config string
	host   *ir.VirtualHost
	route  *ir.Route
}

func (p routePlace) key() string {
	return p.config + ": " + strings.Join(p.host.Domains, ",") + " " + matchKey(p.route)
}

// withoutValues hides the values that the route's match tests.
func (p routePlace) withoutValues() routePlace {
	p.route = &ir.Route{Match: matchtext.HideValues(p.route.Match)}
	return p
}

// routesByMatch returns the routes keyed by route configuration, domains and match. If a match occurs more than once in a
// virtual host, the later keys are numbered.
func routesByMatch(p *ir.Program) routeTable {
	all := routeTable{p, map[string]string{}, map[string]routePlace{}, map[string]map[string]*ir.VirtualHost{}}
	for _, rc := range p.RouteConfigs {
		all.hosts[rc.Name] = byDomain(rc, nil)
		for _, v := range rc.VirtualHosts {
			for _, r := range v.Routes {
				place := routePlace{rc.Name, v, r}
				base := place.key()
				name := base
				for n := 2; all.contents[name] != ""; n++ {
					name = numbered(base, n)
				}
				all.contents[name], all.places[name] = contentOf(r), place
			}
		}
	}
	return all
}

func numbered(key string, n int) string { return fmt.Sprintf("%s (%d)", key, n) }

func contentOf(r *ir.Route) string {
	c := *r
	c.Name = ""
	return plan.ComparableJSON(&c)
}

// summarize describes a route's action, with its share of the traffic if it has one.
func summarize(r *ir.Route) string {
	text := trace.Action(r)
	if f := r.Match.Fraction; f != nil {
		text = fmt.Sprintf("%g %% ", float64(f.Numerator)*100/float64(f.Denominator)) + text
	}
	return text
}

// action is summarize with the names of backends in place of those of clusters. It returns "" for a key that the table lacks.
func (t routeTable) action(key string) string {
	place, exists := t.places[key]
	if !exists {
		return ""
	}
	route := *place.route
	if route.Forward != nil {
		route.Forward = &ir.Forward{Clusters: slices.Clone(route.Forward.Clusters)}
		for i, backend := range route.Forward.Clusters {
			if cluster := ir.Find(t.program.Clusters, backend.Cluster); cluster != nil {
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

// describe sets Before and After for a route, and replaces its key with a name that has no credentials.
func (r *Report) describe(c *Change) {
	key := c.Name
	c.Before = r.old.action(key)
	c.After = r.now.action(key)
	place := r.now.places[key]
	if c.Change == Removed {
		place = r.old.places[key]
	}
	number := strings.TrimPrefix(key, place.key())
	c.Name = place.withoutValues().key() + number
	if c.Change != Changed {
		return
	}
	for _, setting := range r.settingsOf[place.route] {
		if setting.Before != "" {
			c.Before += ", " + setting.Field + " " + setting.Before
		}
		if setting.After != "" {
			c.After += ", " + setting.Field + " " + setting.After
		}
	}
}

func resourceVersions(set ir.ResourceSet) map[string]string {
	all := map[string]string{}
	for url, rs := range set {
		for _, r := range rs {
			all[url[strings.LastIndexByte(url, '.')+1:]+" "+r.Name] = r.Version
		}
	}
	return all
}

func exported(drains []plan.Drain) []Drain {
	all := []Drain{}
	for _, d := range drains {
		all = append(all, Drain(d))
	}
	return all
}

// isSlot reports whether a resource is an ECDS filter, which repeats the guards of a route configuration.
func isSlot(c Change) bool { return strings.HasPrefix(c.Name, "TypedExtensionConfig chancery.slot/") }

// Write writes the report as abbreviated text, with one entry for the routes of each object, and without the slots of route guards.
func (r *Report) Write(w io.Writer) error {
	var b strings.Builder
	writeNames(&b, "objects", r.Objects, 20)
	writeSettings(&b, r.Settings)
	r.writeRoutes(&b)
	writeCounts(&b, "Envoy resources", slices.DeleteFunc(slices.Clone(r.Resources), isSlot))
	if len(r.Drains) > 0 {
		b.WriteString("connections that would be drained\n")
		for _, d := range r.Drains {
			reportformat.Linef(&b, "  ! %s: %s", plan.Drain(d).Place(), d.Reason)
		}
	} else if !r.Empty() {
		b.WriteString("no connection would be drained\n")
	}
	if r.Empty() {
		b.WriteString("no difference\n")
	}
	_, err := io.WriteString(w, b.String())
	return err
}
