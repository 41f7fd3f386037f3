package recent

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/plan"
	"github.com/chancery-gateway/chancery/runtime/report"
	"github.com/chancery-gateway/chancery/snapshot"
)

// lostGuardsPeriod lets a new leader write the Event for an edit that was made during its election.
const lostGuardsPeriod = 10 * time.Minute

// withoutAllowList qualifies the word "public", which means that a route needs no credentials, as in `chancery routes`.
const withoutAllowList = " without an IP allowlist"

// LostGuards is the content of the Event for an object whose edit has removed or weakened guards.
type LostGuards struct {
	Time time.Time
	// Object is the version after the edit, or the last one of a deleted object.
	Object *snapshot.Object
	// Message names only the routes of the object's team.
	Message string
}

// LostGuards returns those of the last minutes.
func (h *History) LostGuards() []LostGuards {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.recordPending()
	return slices.Clone(h.currentLostGuards())
}

func (h *History) currentLostGuards() []LostGuards {
	h.lostGuards = slices.DeleteFunc(h.lostGuards, func(l LostGuards) bool { return time.Since(l.Time) > lostGuardsPeriod })
	return h.lostGuards
}

// routesByText groups routes by an effect or a host.
type routesByText map[string][]snapshot.Ref

// effectOf returns a text such as "lost guard jwt, now public".
func (c *comparison) effectOf(g plan.GuardChange) string {
	text := g.Change + " guard " + g.Guard
	if g.BecomesPublic {
		text += ", now public"
		if g.WasAllowList {
			text += withoutAllowList
		}
	}
	// The edit that lets a denied route return is not the one that has removed its guard.
	switch {
	case g.Source == snapshot.Ref{}, c.isEdited[g.Source]:
		return text
	case c.existsNow(g.Source):
		return text + " (it came from " + g.Source.String() + ")"
	}
	return text + " (it came from the deleted " + g.Source.String() + ")"
}

func (r routesByText) add(text string, route snapshot.Ref) { r[text] = append(r[text], route) }

func (r routesByText) routes(text string) []snapshot.Ref {
	return slices.Compact(slices.SortedFunc(slices.Values(r[text]), snapshot.Ref.Compare))
}

// guards lists the lost and weakened guards first.
func (c *comparison) guards() (lines Excerpt) {
	for _, change := range []string{plan.LostGuard, plan.WeakenedGuard, plan.ChangedGuard, plan.NewGuard} {
		if change == plan.ChangedGuard && len(c.edits) == 0 {
			continue // The gateway has fetched an issuer's keys or URLs.
		}
		effects, names := routesByText{}, map[string]string{}
		for _, g := range c.step.Guards {
			if g.Change == change {
				text := c.effectOf(g)
				effects.add(text, g.Route)
				names[text] = g.Guard
			}
		}
		for _, text := range slices.Sorted(maps.Keys(effects)) {
			routes := c.routes(effects.routes(text)).First
			lines.add(Item{Text: text, Guard: names[text], Routes: routes, Widens: plan.GuardChange{Change: change}.Widens()})
		}
	}
	return lines
}

func (c *comparison) publicHosts() (hosts Excerpt) {
	for _, host := range slices.Sorted(maps.Keys(c.step.PublicHosts)) {
		hosts.add(Item{Text: host, Routes: c.routes(routesByText(c.step.PublicHosts).routes(host)).First})
	}
	return hosts
}

func (c *comparison) lostGuards() (all []LostGuards) {
	byObject := map[*snapshot.Object]routesByText{}
	for _, g := range c.step.Guards {
		if !g.Widens() {
			continue
		}
		o := c.object(c.causeOf(g))
		if o == nil { // A translator can write a route without an object.
			continue
		}
		if c.isForeign(g.Source, o.Ref) {
			g.Source = snapshot.Ref{}
		}
		if byObject[o] == nil {
			byObject[o] = routesByText{}
		}
		byObject[o].add(c.effectOf(g), g.Route)
	}
	for o, effects := range byObject {
		var lines []string
		for _, text := range slices.Sorted(maps.Keys(effects)) {
			lines = append(lines, text+": "+c.namesFor(o.Ref, effects.routes(text)))
		}
		all = append(all, LostGuards{Time: c.now.at, Object: o, Message: strings.Join(lines, "; ")})
	}
	return all
}

// causeOf returns the edited object that has removed a guard. If that is unknown, it returns the route.
func (c *comparison) causeOf(g plan.GuardChange) snapshot.Ref {
	if i := slices.IndexFunc(g.Causes, func(ref snapshot.Ref) bool { return c.isEdited[ref] }); i >= 0 {
		return g.Causes[i]
	}
	// A guard does not record a Policy that has added it, or the label by which a selector has found the route.
	if len(c.edits) == 1 && c.object(c.edits[0].object) != nil {
		return c.edits[0].object
	}
	return g.Route
}

// object returns the object that users see in the cluster, or nil.
func (c *comparison) object(ref snapshot.Ref) *snapshot.Object {
	for _, input := range []*snapshot.Snapshot{c.now.input, c.old.input} {
		if o := input.Get(ref.GroupKind(), ref.Namespace, ref.Name); o != nil {
			return o.Root()
		}
	}
	return c.old.result.Intermediate.Deleted[ref]
}

// isForeign reports whether the Event of an object must not name another one. The Event of a cluster-scoped object is in the
// namespace "default", whose readers are unknown.
func (c *comparison) isForeign(other, object snapshot.Ref) bool {
	return object.Namespace == "" || c.teamOf(other.Namespace) != c.teamOf(object.Namespace)
}

// namesFor names the routes of an object's team, and counts the others.
func (c *comparison) namesFor(object snapshot.Ref, routes []snapshot.Ref) string {
	own := slices.DeleteFunc(slices.Clone(routes), func(route snapshot.Ref) bool { return c.isForeign(route, object) })
	others := report.Count(len(routes)-len(own), "route") + " of other teams"
	switch len(own) {
	case 0:
		return others
	case len(routes):
		return c.routes(own).String()
	}
	return fmt.Sprintf("%s, and %s", c.routes(own), others)
}
