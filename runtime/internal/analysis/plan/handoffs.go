package plan

import (
	"cmp"
	"net/http"
	"slices"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/access"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/hostnames"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file follows the requests of the matches that an object gains or loses. It uses these terms:
//
//   - A side is the old or the new program.
//   - A placement is one route on one host of one listener. Its partner is the placement that pairRoutes has chosen for it on the
//     other side.
//   - A placement is unshared if its object lacks its match, or its host, on the other side. It is an addition on the new side, and
//     a removal on the old one.
//   - A counterpart is what the other side does with the requests of an unshared placement: a route serves them, they get 404, or
//     the connection fails.
//   - A Handoff is a counterpart as a report shows it.
//
// Suppose that HTTPRoute web serves / with a timeout of 5m, and that the change adds HTTPRoute export for /export with 7s.
//
//  1. collectUnshared finds the placement of /export, because the old side has no object export.
//  2. counterpartsOf searches the old side for GET /export, and finds the placement of / in web.
//  3. recordAddition records the Handoff "takes path /export from HTTPRoute/shop/web".
//  4. It also compares the two routes, because the same requests pass both: "timeouts.request: 5m -> 7s".
//
// Deleting export again takes the same steps with the sides swapped, and recordRemoval records "leaves path /export to" web.

// HandoffField is the Field of a Change that has a Handoff.
const HandoffField = "servedBy"

// Handoff says what served the requests of a new match, or what serves those of a removed one.
type Handoff struct {
	IsAdded bool `json:"isAdded,omitempty"`
	// Other is the object that serves the requests on the other side. IsOwn replaces it for another rule of the same object.
	Other snapshot.Ref `json:"other,omitzero"`
	IsOwn bool         `json:"isOwn,omitempty"`
	// OtherListener is set if the requests must use that listener to reach the other route.
	OtherListener string `json:"otherListener,omitempty"`
	// Status is the response to a removed match that nothing serves on its listener. IsRefused replaces it if the connection fails.
	Status    uint32 `json:"status,omitempty"`
	IsRefused bool   `json:"isRefused,omitempty"`
	// IsPartial means that further requests of the match have another counterpart.
	IsPartial bool `json:"isPartial,omitempty"`
	// IsUncertain is set if the input lacks the route's listener, or the search could not confirm the counterpart.
	IsUncertain bool `json:"isUncertain,omitempty"`

	// isDefaultListener is set if OtherListener names a Listener resource that Chancery has synthesized.
	isDefaultListener bool
	// isInBrief selects the words for the comment of a pull request.
	isInBrief bool
}

// maxHandoffs bounds the search. A larger change only lists the matches that each object gains and loses.
const maxHandoffs = 2000

// side has the placements of the old or the new program.
type side struct {
	*Describer
	placements []*placement
	// unshared has the additions of the new side, or the removals of the old one.
	unshared map[*ir.Route][]*placement
	// index sets byRoute and byPath, which have all HTTP placements. byPath has their positions, grouped by host.
	byRoute map[*ir.Route][]*placement
	byPath  *ir.PathIndex[string]
}

func (c *comparer) compareHandoffs(oldPlacements, nowPlacements []*placement, moved map[snapshot.Ref]*movedObject) {
	old := &side{Describer: c.old, placements: oldPlacements, unshared: map[*ir.Route][]*placement{}}
	now := &side{Describer: c.now, placements: nowPlacements, unshared: map[*ir.Route][]*placement{}}
	for ref, o := range moved {
		was, is := c.old.object(ref), c.now.object(ref)
		existsOnBothSides := was != nil && is != nil
		if existsOnBothSides && (len(o.old) == 0 || len(o.now) == 0) { // The field "listeners" says that.
			continue
		}
		isEdited := existsOnBothSides && was.Hash != is.Hash
		old.collectUnshared(o.old, o.now, isEdited)
		now.collectUnshared(o.now, o.old, isEdited)
	}
	if count := len(old.unshared) + len(now.unshared); count == 0 || count > maxHandoffs {
		return
	}
	old.index()
	now.index()
	for _, cp := range counterpartsOf(now, old) {
		c.recordAddition(cp)
	}
	for _, cp := range counterpartsOf(old, now) {
		c.recordRemoval(cp, now)
	}
}

// collectUnshared takes the placements of one object on this side and on the other. A route for all hosts also appears in each
// new virtual host, so hosts count only if the object is edited.
func (s *side) collectUnshared(here, there []*placement, isEdited bool) {
	matches := textSet{}
	hosts := hostnames.NewSet(hostsOf(there).sorted())
	for _, p := range there {
		matches.add(p.match)
	}
	for _, p := range here {
		keepsObject := p.partner != nil && p.partner.object == p.object
		lacksHost := isEdited && !hosts.Covers(p.host)
		isUnshared := !matches[p.match] || lacksHost
		if p.route != nil && !keepsObject && isUnshared {
			s.unshared[p.route] = append(s.unshared[p.route], p)
		}
	}
}

func (s *side) index() {
	s.byRoute = map[*ir.Route][]*placement{}
	byHost := map[string][]int{}
	for i, p := range s.placements {
		if p.route != nil {
			s.byRoute[p.route] = append(s.byRoute[p.route], p)
			byHost[p.host] = append(byHost[p.host], i)
		}
	}
	s.byPath = ir.NewPathIndex(byHost, func(i int) string { return s.placements[i].route.Match.CommonPrefix() })
}

// overlapping returns the placements on p's host that may have a path in common with p, in their order.
func (s *side) overlapping(p *placement) (found []*placement) {
	var positions []int
	for part := range s.byPath.Related(p.host, p.route.Match.CommonPrefix()) {
		positions = append(positions, part...)
	}
	slices.Sort(positions)
	for _, i := range positions {
		found = append(found, s.placements[i])
	}
	return found
}

// onHost returns the placement that gets the requests for a host, or nil.
func onHost(placements []*placement, host string) (best *placement) {
	for _, p := range placements {
		if !hostname.Covers(p.host, host) {
			continue
		}
		isMoreSpecific := best != nil && best.host != p.host && hostname.Covers(best.host, p.host)
		if best == nil || isMoreSpecific {
			best = p
		}
	}
	return best
}

// counterpart is the other side's response to some requests of an unshared placement.
type counterpart struct {
	Handoff
	placement *placement
	// other is the user's route that serves them, or nil.
	other *placement
}

// counterpartsOf searches the other side for the requests of the unshared placements of one side.
func counterpartsOf(from, other *side) (counterparts []counterpart) {
	routes := map[*ir.Route]bool{}
	for r := range from.unshared {
		routes[r] = true
	}
	// Each placement maps to the objects that serve its requests. The zero Ref stands for none.
	servingObjects := map[*placement]map[snapshot.Ref]bool{}
	for _, found := range access.Counterparts(from.program, other.program, routes, nil) {
		p := onHost(from.byRoute[found.Route], found.Host)
		// The responses that Chancery generates, such as the redirect to HTTPS, only accompany a route.
		isAccompanying := found.Other != nil && !isUsers(found.Other)
		if !slices.Contains(from.unshared[found.Route], p) || isAccompanying {
			continue
		}
		listener := from.object(first(p.listener.Origins))
		cp := counterpart{placement: p, other: onHost(other.byRoute[found.Other], found.Host)}
		// The real listener can have further routes, which the input lacks.
		mayLackRoute := cp.other == nil && listener != nil && listener.Assumed
		cp.IsUncertain = found.IsUncertain || mayLackRoute
		cp.IsRefused = found.IsRefused
		if servingObjects[p] == nil {
			servingObjects[p] = map[snapshot.Ref]bool{}
		}
		servingObjects[p][cp.otherObject()] = true
		if cp.other == nil {
			cp.other = other.onAnotherListener(p, from.byRoute[found.Route])
			cp.OtherListener = other.listenerOf(cp.other)
			cp.isDefaultListener = cp.other != nil && other.isOnDefaultListener(cp.other)
		}
		cp.Other = other.written(cp.otherObject())
		cp.IsOwn = cp.Other == from.written(p.object)
		if cp.IsOwn {
			cp.Other = snapshot.Ref{}
		}
		counterparts = append(counterparts, cp)
	}
	for i := range counterparts {
		counterparts[i].IsPartial = len(servingObjects[counterparts[i].placement]) > 1
	}
	return counterparts
}

func (cp counterpart) otherObject() snapshot.Ref {
	if cp.other == nil {
		return snapshot.Ref{}
	}
	return cp.other.object
}

// onAnotherListener returns a route that has all requests of p if they go to another listener, or nil. all has the placements of
// p's route. The result has TLS if possible and one of those has it.
func (s *side) onAnotherListener(p *placement, all []*placement) (found *placement) {
	wantsTLS := slices.ContainsFunc(all, func(sibling *placement) bool { return sibling.host == p.host && sibling.chain.TLS != nil })
	for _, other := range s.overlapping(p) {
		if other.listener.Name == p.listener.Name || !access.Contains(withoutHosts(other.route), withoutHosts(p.route)) {
			continue
		}
		if hasTLS := other.chain.TLS != nil; hasTLS == wantsTLS {
			return other
		}
		// Port 8443 also accepts clear text, but a reader would take its name for HTTPS.
		if isClearOnTLSPort := wantsTLS && other.listener.TLSInspector; !isClearOnTLSPort {
			found = cmp.Or(found, other)
		}
	}
	return found
}

// hasNarrowerMatch reports whether a route on p's host and listener has a part of its match, as "/api/v1" has of "/api".
func (s *side) hasNarrowerMatch(p *placement) bool {
	return slices.ContainsFunc(s.overlapping(p), func(other *placement) bool {
		return other.listener.Name == p.listener.Name && access.Contains(withoutHosts(p.route), withoutHosts(other.route))
	})
}

func (d *Describer) listenerOf(p *placement) string {
	if p == nil {
		return ""
	}
	owner := first(p.listener.Origins)
	if owner.Name == "" || p.listener.Service != "" {
		return d.portsOf([]*placement{p}).sorted()[0]
	}
	return owner.String()
}

func (d *Describer) isOnDefaultListener(p *placement) bool {
	owner := first(p.listener.Origins)
	written := d.input(owner)
	return owner.Kind == "Listener" && (written == nil || written.Assumed)
}

func (c *comparer) recordAddition(cp counterpart) {
	p := cp.placement
	// A route on another listener keeps its requests, unless the change removes it there.
	if cp.OtherListener != "" && cp.other.partner != nil && cp.other.partner.object == cp.other.object {
		cp = counterpart{placement: p, Handoff: Handoff{IsPartial: cp.IsPartial}}
	}
	cp.IsAdded = true
	cp.IsRefused = false
	cp.IsUncertain = cp.IsUncertain && cp.other != nil
	c.recordHandoff(cp, false)
	switch {
	case cp.other == nil:
		c.record(p, c.writtenSettings(p))
	case cp.other != p.partner: // Partners are compared already.
		c.record(p, c.handoffDifferences(cp.other, p))
	}
}

func (c *comparer) recordRemoval(cp counterpart, now *side) {
	p := cp.placement
	isUnserved := cp.other == nil || cp.OtherListener != ""
	if isUnserved && !cp.IsRefused {
		cp.Status = http.StatusNotFound
		cp.IsPartial = cp.IsPartial || now.hasNarrowerMatch(p)
	}
	c.recordHandoff(cp, isUnserved && !p.route.Rejects())
	// A new route has the differences in the paragraph about its addition.
	if cp.other != nil && cp.other != p.partner && !slices.Contains(now.unshared[cp.other.route], cp.other) {
		c.record(p, c.handoffDifferences(p, cp.other))
	}
}

func (c *comparer) recordHandoff(cp counterpart, mayReject bool) {
	// Handoffs form no groups of objects, because each names its own matches.
	key := changeKey{field: HandoffField, source: Source{Object: c.subjectOf(cp.placement)}, handoff: cp.Handoff, mayReject: mayReject}
	c.addPlacement(c.group(key, Change{Field: HandoffField, Handoff: cp.Handoff, MayReject: mayReject}), cp.placement)
}

func (c *comparer) record(p *placement, differences []difference) {
	for _, g := range c.groupsOf(differences, false) {
		c.addPlacement(g, p)
	}
}

func (c *comparer) addPlacement(g *changeGroup, p *placement) {
	g.add(c.subjectOf(p), c.matchText(p), p.host)
}

// subjectOf returns the object that a user has written for a placement of either side.
func (c *comparer) subjectOf(p *placement) snapshot.Ref {
	if c.now.object(p.object) == nil {
		return c.old.written(p.object)
	}
	return c.now.written(p.object)
}

// handoffDifferences compares two routes that get the same requests. The handoff stands for their matches.
func (c *comparer) handoffDifferences(old, now *placement) []difference {
	all := slices.DeleteFunc(c.settingDifferences(old.route, now.route), difference.isOfMatch)
	for i := range all {
		all[i].isBetweenObjects = old.object != now.object
	}
	return append(all, c.patchDifferences(old, now)...)
}

// isOfMatch is false for a canary's share, which the text of a handoff lacks.
func (d difference) isOfMatch() bool { return d.effect() == Match }

// writtenSettings returns the settings of a route that takes no request from another, without the defaults.
func (c *comparer) writtenSettings(p *placement) []difference {
	all := differences(nil, c.now.Route(p.route))
	all = slices.DeleteFunc(all, func(d difference) bool { return d.isOfMatch() || !d.now.Source().isWritten() })
	for i := range all {
		all[i].mayReject = false
		all[i].isOfNewRoute = true
	}
	return all
}

// isWritten reports whether a user has chosen the value. A Mapping is also the source of its defaults, but without a field.
func (s Source) isWritten() bool {
	isSetByField := s.Field != "" && s.Object.Name != api.DefaultsName
	return s.By != "" || isSetByField
}
