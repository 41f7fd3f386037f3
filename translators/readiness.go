package translators

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file derives the conditions that depend on other objects' statuses, so that a Gateway, ListenerSet or route that
// serves nothing does not report that it is served.

const (
	conditionAccepted       = "Accepted"
	conditionProgrammed     = "Programmed"
	reasonListenersNotValid = "ListenersNotValid"
)

// failure returns the message of a false condition of the given type, or "".
func failure(conditions []ir.Condition, kind string) string {
	for _, c := range conditions {
		if c.Type == kind && !c.True {
			return cmp.Or(c.Message, c.Reason)
		}
	}
	return ""
}

// replaceTrue returns a copy in which c replaces the true condition of its type.
func replaceTrue(conditions []ir.Condition, c ir.Condition) []ir.Condition {
	out := slices.Clone(conditions)
	for i := range out {
		if out[i].Type == c.Type && out[i].True {
			out[i] = c
		}
	}
	return out
}

// summarize updates the conditions of a Gateway or ListenerSet from the final state of its listeners.
func (t *statusTracker) summarize(s *ir.Status) {
	var rejected []string
	var unavailable, programmed bool
	for _, l := range s.Listeners {
		unavailable = unavailable || t.rejectedListeners[listenerRef{s.Object, l.Name}] != ""
		programmed = programmed || failure(l.Conditions, conditionProgrammed) == ""
		if failure(l.Conditions, conditionAccepted) != "" {
			rejected = append(rejected, l.Name)
		}
	}
	s.ListenerSets = 0
	for ref := range t.listenerSets[s.Object] {
		set := t.withListenerState(t.translated[ref])
		programmed = programmed || failure(set.Conditions, conditionProgrammed) == ""
		if failure(set.Conditions, conditionAccepted) == "" {
			s.ListenerSets++
		}
	}
	if unavailable {
		s.Conditions = replaceTrue(s.Conditions, ir.Condition{Type: conditionAccepted, True: programmed || len(rejected) < len(s.Listeners),
			Reason: reasonListenersNotValid, Message: "not accepted: " + strings.Join(rejected, ", ")})
	}
	if !programmed {
		reason := "Invalid"
		if s.Gateway != (snapshot.Ref{}) {
			reason = reasonListenersNotValid
		}
		for _, l := range s.Listeners {
			if i := slices.IndexFunc(l.Conditions, isPending); i >= 0 {
				s.Conditions = replaceTrue(s.Conditions, l.Conditions[i])
			}
		}
		s.Conditions = replaceTrue(s.Conditions, ir.Condition{Type: conditionProgrammed, Reason: reason, Message: "no listener is programmed"})
	}
}

// trackListenerSet records which Gateway a ListenerSet is attached to.
func (t *statusTracker) trackListenerSet(old, now *ir.Status) {
	if old != nil && old.Gateway != (snapshot.Ref{}) {
		t.dirty[old.Gateway] = struct{}{}
		if delete(t.listenerSets[old.Gateway], old.Object); len(t.listenerSets[old.Gateway]) == 0 {
			delete(t.listenerSets, old.Gateway)
		}
	}
	if now != nil && now.Gateway != (snapshot.Ref{}) {
		t.dirty[now.Gateway] = struct{}{}
		if t.listenerSets[now.Gateway] == nil {
			t.listenerSets[now.Gateway] = map[snapshot.Ref]bool{}
		}
		t.listenerSets[now.Gateway][now.Object] = true
	}
}

// markDependents marks the routes and the Gateway of each parent whose listeners may have changed.
func (t *statusTracker) markDependents() {
	if len(t.changedParents) == 0 {
		return
	}
	for ref := range t.changedParents {
		if s := t.translated[ref]; s != nil && s.Gateway != (snapshot.Ref{}) {
			t.dirty[s.Gateway] = struct{}{}
		}
	}
	for l, routes := range t.attached {
		if t.changedParents[l.parent] {
			maps.Copy(t.dirty, routes)
		}
	}
	clear(t.changedParents)
}

// listenerFailure returns why a listener is not programmed, or "".
func (t *statusTracker) listenerFailure(l listenerRef) string {
	parent := t.translated[l.parent]
	if parent == nil {
		return ""
	}
	for i := range parent.Listeners {
		if parent.Listeners[i].Name == l.name {
			return cmp.Or(t.rejectedListeners[l], failure(parent.Listeners[i].Conditions, conditionProgrammed))
		}
	}
	return failure(parent.Conditions, conditionProgrammed)
}

func isPending(c ir.Condition) bool { return c.Reason == "Pending" }

// awaitsService reports whether a listener is waiting for its port in the Gateway's Service, as every new listener does.
func (t *statusTracker) awaitsService(l listenerRef) bool {
	parent := t.translated[l.parent]
	gateway := cmp.Or(t.translated[parent.Gateway], parent)
	return gateway.Service != nil && slices.ContainsFunc(parent.Listeners, func(s ir.ListenerStatus) bool {
		return s.Name == l.name && slices.ContainsFunc(s.Conditions, isPending)
	})
}

// withProgrammed adds Programmed=False at each parent where an attached route receives no traffic. Accepted stays true,
// because Gateway API counts a route as attached whatever the state of the listener.
func (t *statusTracker) withProgrammed(s *ir.Status) *ir.Status {
	if s == nil {
		return nil
	}
	for i, p := range s.Parents {
		var reason, message string
		served := slices.ContainsFunc(p.Attached, func(name string) bool {
			l := listenerRef{p.Parent.Ref(), name}
			if cause := t.listenerFailure(l); cause != "" {
				reason, message = "NoReadyListeners", "listener "+name+" is not programmed: "+cause
				if t.awaitsService(l) {
					reason = "Pending"
				}
				return false
			}
			refusal := t.shadowed[attachmentRef{s.Object, l}]
			reason, message = "Shadowed", refusal.Why
			if refusal.Closed {
				reason = "Closed"
			}
			return message == ""
		})
		if !served && message != "" {
			n := *s
			n.Parents = slices.Clone(s.Parents)
			n.Parents[i].Conditions = append(slices.Clip(p.Conditions), ir.Condition{Type: conditionProgrammed, Reason: reason, Message: message})
			s = &n
		}
	}
	return s
}
