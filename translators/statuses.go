package translators

import (
	"cmp"
	"reflect"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/internal/pass/linker"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// statusTracker combines the statuses from the front ends with the linker's rejections and the number of routes on each listener. A
// change recomputes only the affected statuses and copies the list.
type statusTracker struct {
	// translated holds the statuses from the front ends, and final those that list last returned.
	translated, final map[snapshot.Ref]*ir.Status
	// attached holds the routes of each listener.
	attached map[listenerRef]map[snapshot.Ref]struct{}
	// rejectedListeners holds the linker's reasons for not serving a listener that the front end accepted.
	rejectedListeners map[listenerRef]string
	// shadowed holds the reason why an attached route receives no connections, or is closed.
	shadowed map[attachmentRef]linker.RouteRefusal
	// listenerSets are the ListenerSets of each Gateway.
	listenerSets map[snapshot.Ref]map[snapshot.Ref]bool
	// changedParents are the Gateways and ListenerSets whose conditions may have changed since the last list.
	changedParents map[snapshot.Ref]bool
	// dirty holds the objects whose final status must be recomputed.
	dirty map[snapshot.Ref]struct{}
	all   []*ir.Status
}

// listenerRef is one listener of a Gateway or ListenerSet.
type listenerRef struct {
	parent snapshot.Ref
	name   string
}

// attachmentRef is one route on one listener.
type attachmentRef struct {
	route    snapshot.Ref
	listener listenerRef
}

func newStatusTracker() statusTracker {
	return statusTracker{translated: map[snapshot.Ref]*ir.Status{}, final: map[snapshot.Ref]*ir.Status{}, attached: map[listenerRef]map[snapshot.Ref]struct{}{},
		dirty: map[snapshot.Ref]struct{}{}, listenerSets: map[snapshot.Ref]map[snapshot.Ref]bool{}, changedParents: map[snapshot.Ref]bool{}}
}

// put replaces the front end's status for ref. now may be nil.
func (t *statusTracker) put(ref snapshot.Ref, now *ir.Status) {
	old := t.translated[ref]
	if old == nil && now == nil {
		return
	}
	t.dirty[ref] = struct{}{}
	if reflect.DeepEqual(old, now) {
		return
	}
	t.trackListenerSet(old, now)
	if len(cmp.Or(now, old).Conditions) > 0 {
		t.changedParents[ref] = true
	}
	t.setAttached(old, false)
	t.setAttached(now, true)
	if now == nil {
		delete(t.translated, ref)
	} else {
		t.translated[ref] = now
	}
}

// setAttached adds the route to each listener that its status names, or removes it.
func (t *statusTracker) setAttached(route *ir.Status, attached bool) {
	if route == nil {
		return
	}
	for i := range route.Parents {
		p := &route.Parents[i]
		for _, name := range p.Attached {
			l := listenerRef{p.Parent.Ref(), name}
			t.dirty[l.parent] = struct{}{}
			if t.attached[l] == nil {
				t.attached[l] = map[snapshot.Ref]struct{}{}
			}
			if attached {
				t.attached[l][route.Object] = struct{}{}
			} else if delete(t.attached[l], route.Object); len(t.attached[l]) == 0 {
				delete(t.attached, l)
			}
		}
	}
}

// setRejectedListeners records the sections that the linker does not serve.
func (t *statusTracker) setRejectedListeners(all []linker.SectionRefusal) {
	now := make(map[listenerRef]string, len(all))
	for _, r := range all {
		if r.Section.Origin != nil {
			now[listenerRef{r.Section.Origin.Ref, r.Section.Listener}] = r.Why
		}
	}
	for _, side := range []map[listenerRef]string{t.rejectedListeners, now} {
		for l := range side {
			if t.rejectedListeners[l] != now[l] {
				t.dirty[l.parent], t.changedParents[l.parent] = struct{}{}, true
			}
		}
	}
	t.rejectedListeners = now
}

// setShadowedRoutes records the routes that receive no connections on a listener.
func (t *statusTracker) setShadowedRoutes(all []linker.RouteRefusal) {
	for a := range t.shadowed {
		t.dirty[a.route] = struct{}{}
	}
	t.shadowed = map[attachmentRef]linker.RouteRefusal{}
	for _, r := range all {
		if r.Section.Origin != nil {
			t.shadowed[attachmentRef{r.Object.Ref, listenerRef{r.Section.Origin.Ref, r.Section.Listener}}] = r
			t.dirty[r.Object.Ref] = struct{}{}
		}
	}
}

// list returns all statuses, sorted. Unchanged statuses keep their pointers.
func (t *statusTracker) list() []*ir.Status {
	t.markDependents()
	var fresh []*ir.Status
	removed := map[*ir.Status]bool{} // entries of t.all to drop or replace
	for ref := range t.dirty {
		now, prev := t.withListenerState(t.withProgrammed(t.translated[ref])), t.final[ref]
		if now == prev || now != nil && prev != nil && reflect.DeepEqual(now, prev) {
			continue
		}
		removed[prev] = true
		if now == nil {
			delete(t.final, ref)
			continue
		}
		t.final[ref] = now
		fresh = append(fresh, now)
	}
	t.dirty = map[snapshot.Ref]struct{}{} // a cleared map would keep its size, which each later range would pay for
	if len(removed) == 0 {
		return t.all
	}
	outdated := func(s *ir.Status) bool { return removed[s] }
	t.all = replaceSorted(t.all, outdated, fresh, func(a, b *ir.Status) int { return a.Object.Compare(b.Object) })
	return t.all
}

// withListenerState adds the route counts and the linker's rejections to the status of a Gateway or ListenerSet.
func (t *statusTracker) withListenerState(s *ir.Status) *ir.Status {
	if s == nil || len(s.Listeners) == 0 {
		return s
	}
	n := *s
	n.Listeners = slices.Clone(s.Listeners)
	for i := range n.Listeners {
		l := listenerRef{s.Object, n.Listeners[i].Name}
		n.Listeners[i].AttachedRoutes = int32(len(t.attached[l]))
		if message := t.rejectedListeners[l]; message != "" {
			n.Listeners[i].Conditions = portUnavailable(n.Listeners[i].Conditions, message)
		}
	}
	t.summarize(&n)
	return &n
}

// portUnavailable returns the conditions of a listener whose port belongs to another object (Gateway API:
// ListenerReasonPortUnavailable).
func portUnavailable(conditions []ir.Condition, message string) []ir.Condition {
	out := slices.Clone(conditions)
	for i := range out {
		switch c := &out[i]; c.Type {
		case "Accepted":
			*c = ir.Condition{Type: c.Type, Reason: "PortUnavailable", Message: message}
		case "Programmed":
			*c = ir.Condition{Type: c.Type, Reason: "Invalid", Message: message}
		}
	}
	return out
}
