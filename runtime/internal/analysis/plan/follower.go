package plan

import (
	"fmt"
	"net/http"
	"slices"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/access"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/xdswrites"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/strength"
)

// Follower compares the successive results of a gateway. It searches for no request and skips unchanged objects, so a gateway can
// afford it after each edit.
type Follower struct {
	last   *translators.Result
	routes routeIndex
	// publicObjects counts the objects that have a public route for each host.
	publicObjects map[string]int
	unserved      unservedRoutes
}

// Step is the difference between two results.
type Step struct {
	// Settings and Guards are those of the routes that both results have. Settings have no Source.
	Settings []Change
	Guards   []GuardChange
	// PublicHosts has the hosts that had no public route before, with the objects of their public routes.
	PublicHosts map[string][]snapshot.Ref
}

// Follow starts with a gateway's first result.
func Follow(first *translators.Result) *Follower {
	f := &Follower{last: first, routes: routeIndex{}, publicObjects: map[string]int{}, unserved: unservedRoutes{}}
	placements := placementsOf(first.Program, nil)
	f.routes.update(nil, placements)
	f.countPublicHosts(nil, placements)
	return f
}

// Next compares a result with the previous one. Only withShared compares the settings of listeners and the patches of translators,
// which visits all of them. exists reports whether the input has an object, also if that is invalid or denied.
func (f *Follower) Next(r *translators.Result, withShared bool, exists func(snapshot.Ref) bool) Step {
	c := newComparer(f.last, r)
	f.last = r
	c.oldRoutes = f.routes
	c.onlyRoutes = !withShared
	if c.onlyRoutes {
		none := func() *xdswrites.Index { return nil }
		c.old.patches = none
		c.now.patches = none
	}
	settings := c.compare()
	f.routes.update(c.oldPlacements, c.placements)
	guards := f.compareGuards(c)
	f.unserved.update(c, exists)
	hosts := f.countPublicHosts(c.oldPlacements, c.placements)
	for _, objects := range hosts {
		for i, object := range objects {
			objects[i] = c.now.written(object)
		}
	}
	return Step{Settings: settings, Guards: guards, PublicHosts: hosts}
}

// countPublicHosts takes all placements of some objects, and returns the hosts that have become public.
func (f *Follower) countPublicHosts(old, now []*placement) map[string][]snapshot.Ref {
	hosts := publicHosts(now)
	for host, objects := range hosts {
		if f.publicObjects[host] > 0 {
			delete(hosts, host)
		}
		f.publicObjects[host] += len(objects)
	}
	for host, objects := range publicHosts(old) {
		f.publicObjects[host] -= len(objects)
		if f.publicObjects[host] == 0 {
			delete(f.publicObjects, host)
		}
	}
	return hosts
}

func publicHosts(placements []*placement) map[string][]snapshot.Ref {
	byObject := map[snapshot.Ref][]*placement{}
	for _, p := range placements {
		if p.isPublic() {
			byObject[p.object] = append(byObject[p.object], p)
		}
	}
	objects := map[string][]snapshot.Ref{}
	for object, public := range byObject {
		hosts := hostsOf(public).sorted()
		if hosts == nil { // A TCP route has no host name.
			hosts = []string{fmt.Sprint("*:", public[0].listener.Port)}
		}
		for _, host := range hosts {
			objects[host] = append(objects[host], object)
		}
	}
	return objects
}

// isPublic reports whether a stranger can get content. A certificate's renewal does not publish its host.
func (p *placement) isPublic() bool {
	if r := p.route; r != nil {
		hasFixedContent := r.Direct != nil && r.Direct.Status < http.StatusMultipleChoices
		hasContent := r.Forward != nil || hasFixedContent
		if !hasContent || r.IsChallenge() {
			return false
		}
	}
	return !p.rejectsAll() && strength.MayAdmitStrangers(p.guards())
}

func (p *placement) rejectsAll() bool {
	if p.route == nil {
		return access.ClosesConnections(p.chain)
	}
	return p.route.Rejects() || p.isPreempted
}

func (r *servedRoute) guards() ir.Guards { return ir.GuardsOf(r.chain, r.route) }

// paths returns the match of the route, or an empty one for a TCP filter chain.
func (r *servedRoute) paths() *ir.Match {
	if r.route == nil {
		return &ir.Match{}
	}
	return &r.route.Match
}

// closesInFront reports whether the evaluator has put the route before an open one, to close some or all of its requests.
func closesInFront(r *ir.Route) bool { return r.Role == ir.RoleRejection && r.Direct.Replaces != nil }

// preempts reports whether such a route takes all requests of r for a host of its virtual host.
func preempts(closing, r *ir.Route, host string, domains []string) bool {
	m := closing.Match
	m.Headers = slices.DeleteFunc(slices.Clone(m.Headers), func(h ir.ValueMatch) bool { return h.Name == ir.HostHeader })
	return m.Covers(&r.Match) && slices.Contains(closing.Match.HostsOn(domains), host)
}
