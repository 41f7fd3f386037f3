package kube

import (
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
)

// Kubernetes deletes the kinds of a namespace in no fixed order, so a route can outlast its guard. Snapshots therefore lose all
// objects of a terminating namespace in one step. That needs no history, so a new pod serves the same configuration.
//
// The callers of the methods in this file hold clusterState.mu.

// trackNamespace records whether a Namespace is terminating.
func (cs *clusterState) trackNamespace(name string, terminating bool) {
	if cs.terminating[name] == terminating {
		return
	}
	if terminating {
		cs.terminating[name] = true
	} else {
		delete(cs.terminating, name)
	}
	cs.dirty = append(cs.dirty, cs.definedIn(name)...)
}

// pruneTerminating stops tracking the namespaces that are gone. It waits for their objects, whose watches can lag behind.
func (cs *clusterState) pruneTerminating() {
	for name := range cs.terminating {
		if cs.candidates[namespaceRef(name)] == nil && len(cs.definedIn(name)) == 0 {
			delete(cs.terminating, name)
		}
	}
}

func namespaceRef(name string) snapshot.Ref {
	return snapshot.Ref{Kind: snapshot.KindNamespace.Kind, Name: name}
}

// definedIn returns the objects of a namespace, and those in their annotations.
func (cs *clusterState) definedIn(namespace string) (refs []snapshot.Ref) {
	for ref, candidates := range cs.candidates {
		if slices.ContainsFunc(candidates, func(o *snapshot.Object) bool { return o.Root().Namespace == namespace }) {
			refs = append(refs, ref)
		}
	}
	return refs
}

// leavesWith reports whether an object that is defined in the namespace is affected by its termination. Backends are not, because
// they serve the routes of other namespaces until they stop.
func (cs *clusterState) leavesWith(namespace string, ref snapshot.Ref) bool {
	if !cs.terminating[namespace] {
		return false
	}
	backends := []snapshot.GroupKind{snapshot.KindService, snapshot.KindEndpointSlice, snapshot.KindEndpoints}
	return !slices.Contains(backends, ref.GroupKind())
}

// leavesEarly reports whether snapshots omit an object that still exists.
func (cs *clusterState) leavesEarly(namespace string, ref snapshot.Ref) bool {
	return namespace != cs.ownNamespace && cs.leavesWith(namespace, ref)
}

// leavesLate reports whether snapshots keep a deleted object. The objects of Chancery's own namespace guard the routes of other
// namespaces for as long as its pods drain.
func (cs *clusterState) leavesLate(o *snapshot.Object) bool {
	return o.Root().Namespace == cs.ownNamespace && cs.leavesWith(cs.ownNamespace, o.Ref)
}

// activeCandidate returns the definition of an object that belongs in the snapshot, or nil.
func (cs *clusterState) activeCandidate(ref snapshot.Ref) *snapshot.Object {
	for _, o := range cs.candidates[ref] {
		if !cs.leavesEarly(o.Root().Namespace, ref) {
			return o
		}
	}
	return nil
}

// reportTerminating replaces the diagnostics of omitted objects with one for each namespace. The diagnostic of an unreadable
// route would bring back its last known good version.
func (cs *clusterState) reportTerminating(found []snapshot.Diagnostic) []snapshot.Diagnostic {
	found = slices.DeleteFunc(found, func(d snapshot.Diagnostic) bool { return cs.leavesEarly(d.Object.Namespace, d.Object) })
	for name := range cs.terminating {
		message := "the namespace is terminating, so its routes, listeners and policies count as deleted"
		if name == cs.ownNamespace {
			message = "Chancery's namespace is terminating; its objects stay active until it is gone"
		}
		found = append(found, snapshot.Diagnostic{Severity: snapshot.Info, Code: codeTerminating, Object: namespaceRef(name), Message: message})
	}
	return found
}
