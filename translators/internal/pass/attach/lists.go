package attach

import (
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/internal/routecache"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// listKey identifies a slice of routes, which virtual hosts share, with their inherited layers.
type listKey struct {
	routes    routecache.List
	inherited layersKey
}

// attachedList is the result for one listKey.
type attachedList struct {
	key listKey
	// linked is the input and routes the output. attached has the same positions, with nil for a route without policies.
	linked, routes []*ir.Route
	attached       []*attachedRoute
	// diagnostics depend on several routes of the list.
	diagnostics      []snapshot.Diagnostic
	withCookieDomain []*ir.Feature
	// used is set while the current pass refers to the result.
	used bool
}

// attachTable applies the policies to one virtual host. Its state is its list of the last pass, or nil.
func (p *pass) attachTable(t *ir.RouteTable[*attachedList]) {
	routes := t.Host.Routes
	if !slices.ContainsFunc(routes, func(r *ir.Route) bool { return !r.Own || r.Withheld != nil }) {
		t.State, t.Routes = nil, routes
		return
	}
	l := p.attachList(routes, p.inheritedLayers(t.Host), t.State)
	for _, f := range l.withCookieDomain {
		p.result.Diagnostics = append(p.result.Diagnostics, p.checkCookieDomain(f, t.Host)...)
	}
	t.State, t.Routes = l, l.routes
}

func (p *pass) attachList(routes []*ir.Route, inherited []layer, previous *attachedList) *attachedList {
	key := listKey{routecache.ListOf(routes), keyOf(inherited)}
	l := previous
	if l == nil || l.key != key {
		l = p.lists[key]
	}
	switch {
	case l == nil:
		l = p.newList(key, routes, inherited, previous)
		p.lists[key] = l
	case l.used:
		return l
	case len(p.changed) > 0 && slices.ContainsFunc(routes, p.mayHaveOtherLayers):
		*l = *p.newList(key, routes, inherited, l) // Other virtual hosts may refer to l.
	}
	l.used = true
	for _, a := range l.attached {
		if a != nil {
			a.used = true
		}
	}
	p.result.Diagnostics = append(p.result.Diagnostics, l.diagnostics...)
	return l
}

// mayHaveOtherLayers reports whether an unchanged route under unchanged parents can differ from the last pass. A member of a canary
// group also depends on the policies and weights of the other members.
func (p *pass) mayHaveOtherLayers(r *ir.Route) bool {
	return len(r.Split) > 0 || slices.ContainsFunc(r.Origins, func(o ir.Origin) bool { return p.changed[o] })
}

// newList applies the policies to the routes. It reuses the results of the previous list, which may be nil, for unchanged routes.
func (p *pass) newList(key listKey, routes []*ir.Route, inherited []layer, previous *attachedList) *attachedList {
	if previous == nil || previous.key.inherited != key.inherited {
		previous = &attachedList{}
	}
	l := &attachedList{key: key, linked: routes, attached: make([]*attachedRoute, 0, len(routes))}
	old := 0 // the position in previous
	keepUpTo := func(end int) {
		for _, r := range routes[len(l.attached):end] {
			a := previous.attached[old]
			if p.mayHaveOtherLayers(r) {
				a = p.attachRoute(routeKey{r, key.inherited}, inherited)
			}
			l.attached = append(l.attached, a)
			old++
		}
	}
	for change := range ir.DiffRoutes(previous.linked, routes) {
		keepUpTo(change.New)
		if change.Added {
			l.attached = append(l.attached, p.attachRoute(routeKey{change.Route, key.inherited}, inherited))
		} else {
			old++
		}
	}
	keepUpTo(len(routes))

	position := -1
	l.routes = ir.Replace(routes, func(r *ir.Route) *ir.Route {
		position++
		if a := l.attached[position]; a != nil {
			return a.route
		}
		return r
	})
	p.checkLoginPaths(l)
	p.checkGRPCPreflights(l)
	p.checkHashes(l)
	return l
}

// attachRoute returns the result for one route, or nil if no policy applies to it.
func (p *pass) attachRoute(key routeKey, inherited []layer) *attachedRoute {
	if key.route.Withheld != nil {
		return p.attachWithheld(key, inherited)
	}
	layers, ofChallenge := p.allLayers(key.route, inherited), p.challengeSettings(key.route, inherited)
	if len(layers)+len(ofChallenge) == 0 {
		return nil
	}
	a, settings := p.routes[key], p.settingLayers(key.route, layers, inherited)
	if len(ofChallenge) > 0 {
		settings = append(ofChallenge, settings...)
	}
	if a == nil || !slices.Equal(a.allLayers, layers) || !slices.EqualFunc(a.settings, settings, sameLayer) {
		a = p.attach(key.route, layers, settings)
		p.routes[key] = a
		p.result.Attached++
	}
	return a
}

// evictLists removes the lists that this pass has not used.
func (p *pass) evictLists() {
	for key, l := range p.lists {
		if !l.used {
			delete(p.lists, key)
		}
		l.used = false
	}
}
