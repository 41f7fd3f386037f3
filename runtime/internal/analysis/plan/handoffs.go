package plan

import (
	"cmp"
	"net/http"
	"slices"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/access"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file follows the requests of the matches that an object gains or loses.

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
	// IsPartial means that further requests of the match have another answer.
	IsPartial bool `json:"isPartial,omitempty"`
	// IsUncertain is set if the input lacks the route's listener, or the search could not prove the answer.
	IsUncertain bool `json:"isUncertain,omitempty"`
}

// maxHandoffs bounds the search. A larger change only lists the matches that each object gains and loses.
const maxHandoffs = 2000

// version is one side of a comparison.
type version struct {
	*Describer
	placements []*placement
	// own has the placements whose match, or whose host, the object lacks on the other side.
	own     map[*ir.Route][]*placement
	byRoute map[*ir.Route][]*placement
	byHost  map[string][]*placement
}

func (c *comparer) compareHandoffs(oldPlacements, nowPlacements []*placement, moved map[snapshot.Ref]*movedObject) {
	old := &version{Describer: c.old, placements: oldPlacements, own: map[*ir.Route][]*placement{}}
	now := &version{Describer: c.now, placements: nowPlacements, own: map[*ir.Route][]*placement{}}
	for ref, o := range moved {
		was, is := c.old.object(ref), c.now.object(ref)
		existsOnBothSides := was != nil && is != nil
		if existsOnBothSides && (len(o.old) == 0 || len(o.now) == 0) { // The field "listeners" says that.
			continue
		}
		isEdited := existsOnBothSides && was.Hash != is.Hash
		old.collectOwn(o.old, o.now, isEdited)
		now.collectOwn(o.now, o.old, isEdited)
	}
	if count := len(old.own) + len(now.own); count == 0 || count > maxHandoffs {
		return
	}
	old.index()
	now.index()
	for _, a := range answersTo(now, old) {
		c.recordAddition(a)
	}
	for _, a := range answersTo(old, now) {
		c.recordRemoval(a, now)
	}
}

// collectOwn takes the placements of one object on both sides. A route for all hosts also appears in each new virtual host, so
// hosts count only if the object is edited.
func (v *version) collectOwn(side, other []*placement, isEdited bool) {
	matches, hosts := textSet{}, hostsOf(other).sorted()
	for _, p := range other {
		matches.add(p.match)
	}
	for _, p := range side {
		keepsObject := p.partner != nil && p.partner.object == p.object
		hasHost := slices.ContainsFunc(hosts, func(wide string) bool { return hostname.Covers(wide, p.host) })
		if p.route != nil && !keepsObject && (!matches[p.match] || isEdited && !hasHost) {
			v.own[p.route] = append(v.own[p.route], p)
		}
	}
}

func (v *version) index() {
	v.byRoute = map[*ir.Route][]*placement{}
	v.byHost = map[string][]*placement{}
	for _, p := range v.placements {
		if p.route != nil {
			v.byRoute[p.route] = append(v.byRoute[p.route], p)
			v.byHost[p.host] = append(v.byHost[p.host], p)
		}
	}
}

// onHost returns the placement that gets the requests for a host, or nil.
func onHost(placements []*placement, host string) (best *placement) {
	for _, p := range placements {
		if hostname.Covers(p.host, host) && (best == nil || hostname.Covers(best.host, p.host) && best.host != p.host) {
			best = p
		}
	}
	return best
}

// answer is the other side's response to some requests of a placement.
type answer struct {
	Handoff
	placement *placement
	// other is the user's route that serves them, or nil.
	other *placement
}

// answersTo searches the other side for the own placements of one side.
func answersTo(side, other *version) (answers []answer) {
	routes := map[*ir.Route]bool{}
	for r := range side.own {
		routes[r] = true
	}
	// Each placement maps to the objects that answer. The zero Ref stands for none.
	answering := map[*placement]map[snapshot.Ref]bool{}
	for _, found := range access.Counterparts(side.program, other.program, routes) {
		p := onHost(side.byRoute[found.Route], found.Host)
		// Chancery's own responses, such as the redirect to HTTPS, only accompany a route.
		isAccompanying := found.Other != nil && !isUsers(found.Other)
		if !slices.Contains(side.own[found.Route], p) || isAccompanying {
			continue
		}
		listener := side.object(first(p.listener.Origins))
		a := answer{placement: p, other: onHost(other.byRoute[found.Other], found.Host)}
		a.IsUncertain = found.IsUncertain || listener != nil && listener.Assumed && a.other == nil
		a.IsRefused = found.IsRefused
		if answering[p] == nil {
			answering[p] = map[snapshot.Ref]bool{}
		}
		answering[p][a.otherObject()] = true
		if a.other == nil {
			a.other = other.onAnotherListener(p, side.byRoute[found.Route])
			a.OtherListener = other.listenerOf(a.other)
		}
		a.Other = other.written(a.otherObject())
		if a.IsOwn = a.Other == side.written(p.object); a.IsOwn {
			a.Other = snapshot.Ref{}
		}
		answers = append(answers, a)
	}
	for i := range answers {
		answers[i].IsPartial = len(answering[answers[i].placement]) > 1
	}
	return answers
}

func (a answer) otherObject() snapshot.Ref {
	if a.other == nil {
		return snapshot.Ref{}
	}
	return a.other.object
}

// onAnotherListener returns a route that has all requests of p if they go to another listener, or nil. all has the placements of
// p's route. The result has TLS if possible and one of those has it.
func (v *version) onAnotherListener(p *placement, all []*placement) (found *placement) {
	wantsTLS := slices.ContainsFunc(all, func(own *placement) bool { return own.host == p.host && own.chain.TLS != nil })
	for _, other := range v.byHost[p.host] {
		if other.listener.Name == p.listener.Name || !access.Contains(withoutHosts(other.route), withoutHosts(p.route)) {
			continue
		}
		if hasTLS := other.chain.TLS != nil; hasTLS == wantsTLS {
			return other
		}
		found = cmp.Or(found, other)
	}
	return found
}

// hasNarrowerMatch reports whether a route on p's host and listener has a part of its match, as "/api/v1" has of "/api".
func (v *version) hasNarrowerMatch(p *placement) bool {
	return slices.ContainsFunc(v.byHost[p.host], func(other *placement) bool {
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

func (c *comparer) recordAddition(a answer) {
	p := a.placement
	// A route on another listener keeps its requests, unless the change removes it there.
	if a.OtherListener != "" && a.other.partner != nil && a.other.partner.object == a.other.object {
		a = answer{placement: p, Handoff: Handoff{IsPartial: a.IsPartial}}
	}
	a.IsAdded = true
	a.IsRefused = false
	a.IsUncertain = a.IsUncertain && a.other != nil
	c.recordHandoff(a, false)
	switch {
	case a.other == nil:
		c.record(p, c.ownSettings(p))
	case a.other != p.partner: // Partners are compared already.
		c.record(p, c.handoffDifferences(a.other, p))
	}
}

func (c *comparer) recordRemoval(a answer, now *version) {
	p := a.placement
	isUnserved := a.other == nil || a.OtherListener != ""
	if isUnserved && !a.IsRefused {
		a.Status = http.StatusNotFound
		a.IsPartial = a.IsPartial || now.hasNarrowerMatch(p)
	}
	c.recordHandoff(a, isUnserved && !p.route.Rejects())
	// A new route has the differences in its own paragraph.
	if a.other != nil && a.other != p.partner && !slices.Contains(now.own[a.other.route], a.other) {
		c.record(p, c.handoffDifferences(p, a.other))
	}
}

func (c *comparer) recordHandoff(a answer, mayReject bool) {
	// Handoffs form no groups of objects, because each names its own matches.
	key := changeKey{field: HandoffField, source: Source{Object: c.subjectOf(a.placement)}, handoff: a.Handoff, mayReject: mayReject}
	c.addPlacement(c.group(key, Change{Field: HandoffField, Handoff: a.Handoff, MayReject: mayReject}), a.placement)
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

// ownSettings returns the settings of a route that takes no request from another, without the defaults.
func (c *comparer) ownSettings(p *placement) []difference {
	all := differences(nil, c.now.Route(p.route))
	all = slices.DeleteFunc(all, func(d difference) bool { return d.isOfMatch() || !d.now.Source().isWritten() })
	for i := range all {
		all[i].mayReject = false
	}
	return all
}

// isWritten reports whether a user has chosen the value. A Mapping is also the source of its defaults, but without a field.
func (s Source) isWritten() bool {
	return s.By != "" || s.Field != "" && s.Object.Name != api.DefaultsName
}
