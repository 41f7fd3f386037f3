package plan

import (
	"maps"
	"reflect"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// comparer is the state of one call to Compare. It describes only the routes and listeners that can differ.
type comparer struct {
	old, now *Describer
	routes   *ir.RouteComparer
	// changedSecrets and changedClusters have the names that both programs have with different content.
	changedSecrets, changedClusters textSet

	// followsRequests is set for a review, and unset for a Follower. onlyRoutes omits the settings of listeners.
	followsRequests, onlyRoutes bool
	// patchesOfHosts caches the differences between two virtual hosts.
	patchesOfHosts map[[2]hostKey][]difference

	// oldRoutes is set for a Follower.
	oldRoutes routeIndex
	// oldPlacements and placements are all those of the objects that can differ.
	oldPlacements, placements []*placement

	groups      []*changeGroup
	groupsByKey map[changeKey]*changeGroup
}

func newComparer(old, now *translators.Result) *comparer {
	c := &comparer{old: New(old), now: New(now), changedSecrets: textSet{}, changedClusters: textSet{}, groupsByKey: map[changeKey]*changeGroup{},
		patchesOfHosts: map[[2]hostKey][]difference{}, routes: new(ir.RouteComparer)}
	for before, secret := range ir.Changes(c.old.program.Secrets, c.now.program.Secrets) {
		if before != nil && secret != nil && !reflect.DeepEqual(before, secret) {
			c.changedSecrets.add(secret.Name)
		}
	}
	for before, cluster := range ir.Changes(c.old.program.Clusters, c.now.program.Clusters) {
		if before != nil && cluster != nil && !before.HasSameSettings(cluster) {
			c.changedClusters.add(cluster.Name)
		}
	}
	if len(c.changedSecrets) == 0 {
		return c
	}
	for _, cluster := range c.now.program.Clusters {
		if c.usesChangedSecret(cluster) && c.old.cluster(cluster.Name) != nil {
			c.changedClusters.add(cluster.Name)
		}
	}
	return c
}

func (c *comparer) usesChangedSecret(now *ir.Cluster) bool {
	if tls := now.TLS; tls != nil && (c.changedSecrets[tls.Certificate] || c.changedSecrets[tls.Validation]) {
		return true
	}
	hasChangedValue := func(h ir.HeaderValue) bool { return c.changedSecrets[h.SecretRef.ID()] }
	return slices.ContainsFunc(now.SecretHeaders, hasChangedValue)
}

func (c *comparer) hasChangedParts() bool { return len(c.changedSecrets)+len(c.changedClusters) > 0 }

// usesChangedPart reports whether a route refers to one of the changed clusters or Secrets.
func (c *comparer) usesChangedPart(r *ir.Route) bool {
	if !c.hasChangedParts() {
		return false
	}
	var clusters []string
	if r.Forward != nil {
		for _, backend := range r.Forward.Clusters {
			clusters = append(clusters, backend.Cluster)
		}
		for _, mirror := range r.Forward.Mirrors {
			clusters = append(clusters, mirror.Cluster)
		}
	}
	for _, f := range r.Features {
		traits := f.Traits()
		for _, service := range traits.Services {
			clusters = append(clusters, service.Cluster)
		}
		if slices.ContainsFunc(traits.Secrets, func(s *ir.SecretRef) bool { return c.changedSecrets[s.ID()] }) {
			return true
		}
	}
	return slices.ContainsFunc(clusters, func(name string) bool { return c.changedClusters[name] })
}

func (c *comparer) compareRoutes() {
	objects := c.objectsToCompare()
	oldPlacements, placements := placementsOf(c.old.program, objects), placementsOf(c.now.program, objects)
	c.oldPlacements = oldPlacements
	c.placements = placements
	moved := pairRoutes(oldPlacements, placements)
	if c.followsRequests {
		c.compareHandoffs(oldPlacements, placements, moved)
	}
	for _, ref := range slices.SortedFunc(maps.Keys(moved), snapshot.Ref.Compare) {
		c.compareReach(ref, moved[ref])
	}
	c.compareReservedHosts()
	groupsOfPair := map[[2]*servedRoute][]*changeGroup{}
	for _, p := range placements {
		if p.partner == nil {
			continue
		}
		key := [2]*servedRoute{p.partner.servedRoute, p.servedRoute}
		groups, isKnown := groupsOfPair[key]
		if !isKnown {
			groups = c.groupsOf(c.routeDifferences(p.partner, p, moved[p.partner.object]), false)
			groupsOfPair[key] = groups
		}
		for _, g := range slices.Concat(groups, c.groupsOf(c.patchDifferences(p.partner, p), false)) {
			g.add(c.now.written(p.object), c.matchText(p), p.host)
			g.compiled[p.route] = true
		}
	}
}

// routeDifferences compares two partners. moved is the object of the old one; it is not nil if their matches differ.
func (c *comparer) routeDifferences(old, now *placement, moved *movedObject) []difference {
	if old.route == nil { // Partners have the same kind, because only a TCP filter chain has no match.
		isSameChain := old.object == now.object && reflect.DeepEqual(old.chain, now.chain)
		if isSameChain && !c.hasChangedParts() && !c.hasPatches() {
			return nil
		}
		return differences(c.old.Stream(old.listener, old.chain), c.now.Stream(now.listener, now.chain))
	}
	// The weights 5 and 5 give the second route the same fraction as 7 and 3.
	hasSameShare := reflect.DeepEqual(c.old.share(old.route.Match.Fraction), c.now.share(now.route.Match.Fraction))
	if hasSameShare && c.routes.Equal(old.route, now.route) && !c.usesChangedPart(now.route) {
		return nil
	}
	all := c.settingDifferences(old.route, now.route)
	losesMatch := old.match != now.match && !moved.serves(old) && !old.route.Rejects()
	for i, d := range all {
		all[i].isBetweenObjects = old.object != now.object
		if d.effect() == Match {
			all[i].mayReject = losesMatch
		}
	}
	return all
}

// settingDifferences leaves it to the caller whether another match can reject requests.
func (c *comparer) settingDifferences(old, now *ir.Route) []difference {
	before, after := c.old.Route(old), c.now.Route(now)
	// A setting names its backend only if the backends differ in it. Both sides must agree on that.
	if perBackend := fieldsPerBackend(before, after); len(perBackend) > 0 {
		before = c.old.route(old, perBackend)
		after = c.now.route(now, perBackend)
	}
	all := differences(before, after)
	all = slices.DeleteFunc(all, func(d difference) bool { return d.followsFromAction(old, now) })
	all = c.withoutCompilerDefaults(all, old, now)
	for i, d := range all {
		switch {
		case old.Rejects():
			all[i].mayReject = false
		case now.Rejects() && d.field() == "response.status":
			all[i].mayReject = true
		}
	}
	return all
}

// followsFromAction reports whether a setting only comes or goes with the route's kind of action. A redirect has no default timeout,
// and a closed route would seem to lose its guards.
func (d difference) followsFromAction(old, now *ir.Route) bool {
	setting, routeWithout := d.old, now
	if d.old == nil {
		setting, routeWithout = d.now, old
	}
	switch {
	case d.old != nil && d.now != nil, d.effect() == Match:
		return false
	case isClosed(routeWithout):
		return true
	}
	return routeWithout.Forward == nil && setting.Source() == Source{}
}

// compareListeners compares the filter chains that both programs have.
func (c *comparer) compareListeners() {
	for _, l := range c.now.program.Listeners {
		oldListener := ir.Find(c.old.program.Listeners, l.Name)
		if oldListener == nil {
			continue
		}
		oldChains := chainsByName(oldListener)
		withoutChains := *oldListener
		withoutChains.Chains = l.Chains
		mayDiffer := c.hasChangedParts() || c.hasPatches() || !reflect.DeepEqual(&withoutChains, l)
		for _, chain := range l.Chains {
			oldChain := oldChains[chain.Name]
			isUnchanged := !mayDiffer && reflect.DeepEqual(oldChain, chain)
			if oldChain == nil || isUnchanged {
				continue
			}
			for _, g := range c.groupsOf(differences(c.old.Listener(oldListener, oldChain), c.now.Listener(l, chain)), true) {
				g.add(c.now.written(ownerOf(l, chain)), "", chain.Match.ServerNames...)
			}
		}
	}
}

// ownerOf returns the object of a filter chain's settings. A port's clear-text chain serves all of its hosts, whereas a TLS chain
// belongs to one Host or Gateway.
func ownerOf(l *ir.Listener, chain *ir.FilterChain) snapshot.Ref {
	if chain.TLS != nil && len(chain.Origins) > 0 {
		return chain.Origins[0]
	}
	return first(l.Origins)
}
