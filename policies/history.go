package policies

import (
	"slices"
	"time"

	"github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/snapshot"
)

// History records the versions that another process admitted. It lets a new process keep the same last known good versions.
// Hashes are formatted by snapshot.Hash.String.
type History struct {
	// Admitted holds the hash, after mutation, of each denied object's last admitted version.
	Admitted map[snapshot.Ref]string
	// Accepted holds the last valid version of each invalid Policy, Tenant and PolicyException, by the hash of the invalid one.
	Accepted map[string]*snapshot.Object
}

// Admitted is the immutable outcome of one Admit, from which later calls take previous versions.
type Admitted struct {
	// Objects holds each admitted object after mutation and before merging, and the last valid version of each Policy, Tenant
	// and PolicyException. It may lack the other kinds that are not Judged.
	Objects *snapshot.Snapshot
	// Kept maps each denied or invalid object to the previous version that replaces it in Objects.
	Kept map[*snapshot.Object]*snapshot.Object
}

// Admitted returns the outcome of the last Admit. It is safe for concurrent use.
func (a *Admitter) Admitted() *Admitted { return a.admitted.Load() }

// recordAdmitted updates Admitted. before is the state of the previous Admit, or nil if there were no policies.
func (a *Admitter) recordAdmitted(decided []*objectState, deleted []snapshot.Ref, before *policyState) {
	objects, ps := a.Admitted().Objects, a.state
	reloaded := before != ps
	if len(decided)+len(deleted) == 0 && !reloaded {
		return
	}
	put := make([]*snapshot.Object, 0, len(decided))
	remove := slices.Clone(deleted)
	if before == nil {
		objects = snapshot.Empty()
	}
	kept := make(map[*snapshot.Object]*snapshot.Object, len(a.kept))
	for _, e := range a.kept {
		kept[e.object] = e.admitted
	}
	for _, e := range decided {
		if e.admitted == nil || e.withdrawn {
			remove = append(remove, e.object.Ref)
		} else {
			put = append(put, e.admitted)
		}
	}
	for _, o := range ps.policyObjects {
		valid := ps.accepted.get(o)
		if valid != nil && valid.Ref == o.Ref && valid.Hash != o.Hash {
			kept[o] = valid
		}
		if valid != nil && reloaded {
			put = append(put, valid)
		}
	}
	if reloaded { // put has the policy objects that still exist
		for _, kind := range [...]snapshot.GroupKind{api.KindPolicy, api.KindTenant, api.KindException} {
			for o := range objects.List(kind) {
				remove = append(remove, o.Ref)
			}
		}
	}
	objects = objects.Derive(put, remove, nil)
	objects.Forget()
	a.admitted.Store(&Admitted{objects, kept})
}

func (a *Admitter) currentHistory() *History {
	if a.options.History == nil {
		return nil
	}
	return a.options.History()
}

// lastAdmitted returns the last admitted version of the object, or nil. A recreated object has none.
func (a *Admitter) lastAdmitted(o *snapshot.Object) (previous *snapshot.Object) {
	if a.options.Previous != nil {
		previous = a.options.Previous(o)
	} else {
		previous = a.Admitted().Objects.Get(o.GroupKind(), o.Namespace, o.Name)
	}
	if previous == nil || previous.Withheld || isRecreated(previous, o) {
		return nil
	}
	return previous
}

// isRecreated reports whether two objects of one name have different UIDs. Objects from files usually have none.
func isRecreated(previous, o *snapshot.Object) bool {
	return previous.UID != "" && o.UID != "" && previous.UID != o.UID
}

// keptVersion returns the previous version that replaces a denied object, or nil. The current platform policies mutate that
// version, and can remove it.
func (a *Admitter) keptVersion(e *objectState, now time.Time) *snapshot.Object {
	if !e.keepsPrevious() {
		return nil
	}
	if a.history != nil && a.history.Admitted[e.object.Ref] == e.mutated.Hash.String() {
		return e.mutated // another process admitted this very version
	}
	previous := a.lastAdmitted(e.object)
	switch {
	case previous == nil:
		return nil
	case previous.Hash == e.mutated.Hash:
		return e.mutated
	}
	sel := a.state.selectPlatformOnly(previous)
	p := e.previous
	if !p.isEvaluationOf(previous, sel) {
		p = &objectState{object: previous, selection: sel}
		e.previous = p
		a.evaluate(p)
		a.recordReads(e, p.reads)
	}
	v := a.state.enforce(p, now)
	mustRemove := v.denied && !v.keepPrevious
	if mustRemove && !describesCluster(previous) {
		return nil
	}
	return p.mutated
}

// isEvaluationOf reports whether e, which may be nil, holds the results of the selected policies for a version. The version may
// be e's own mutated object, because that is the one that was admitted.
func (e *objectState) isEvaluationOf(version *snapshot.Object, sel *policySelection) bool {
	if e == nil || e.selection.key != sel.key {
		return false
	}
	return e.object.Hash == version.Hash || e.mutated.Hash == version.Hash
}

// selectPlatformOnly returns the usable platform policies that match the object.
func (ps *policyState) selectPlatformOnly(o *snapshot.Object) *policySelection {
	all := ps.selectForObject(o)
	key := "platform|" + all.key
	if ps.selections[key] == nil {
		ps.selections[key] = &policySelection{platform: all.platform, owner: all.owner, key: key}
		if other := all.byOtherLabels; other != nil {
			ps.selections[key].byOtherLabels = &policySelection{platform: other.platform}
		}
	}
	return ps.selections[key]
}

// get returns the last valid version of a policy object of the snapshot, or nil.
func (a acceptedObjects) get(o *snapshot.Object) *snapshot.Object {
	key := objectKey{namespace: o.Namespace, name: o.Name}
	switch kind, _ := api.Intended(o.GroupKind()); {
	case kind == api.KindPolicy && a.policies[key] != nil:
		return a.policies[key].Object
	case kind == api.KindTenant && a.tenants[key] != nil:
		return a.tenants[key].Object
	case kind == api.KindException && a.exceptions[key] != nil:
		return a.exceptions[key].Object
	}
	return nil
}

// restoreAccepted adds the versions that other processes accepted to the previous versions of the snapshot's policy objects.
func (l *objectLoader) restoreAccepted(current *api.World) {
	ps := l.into
	for _, p := range slices.Concat(current.Policies, current.InvalidPolicies) {
		ps.policyObjects = append(ps.policyObjects, p.Object)
	}
	for _, t := range current.Tenants {
		ps.policyObjects = append(ps.policyObjects, t.Object)
	}
	for _, e := range slices.Concat(current.Exceptions, current.InvalidExceptions) {
		ps.policyObjects = append(ps.policyObjects, e.Object)
	}
	var restored []*snapshot.Object
	for _, o := range ps.policyObjects {
		if previous := l.storedVersion(o); previous != nil {
			restored = append(restored, previous)
		}
	}
	read := api.Read(snapshotWith(restored))
	for _, p := range read.Policies {
		l.previous.policies[l.key(p.Object)] = p
	}
	for _, t := range read.Tenants {
		if t.Invalid == nil {
			l.previous.tenants[l.key(t.Object)] = t
		}
	}
	for _, e := range read.Exceptions {
		l.previous.exceptions[l.key(e.Object)] = e
	}
}

// storedVersion returns another replica's last valid version of a policy object, or else that of an earlier process.
func (l *objectLoader) storedVersion(o *snapshot.Object) *snapshot.Object {
	if l.history != nil {
		if shared := l.history.Accepted[o.Hash.String()]; shared != nil && shared.Ref == o.Ref {
			return shared
		}
	}
	if l.previous.get(o) != nil {
		return nil // this process has a valid version of its own
	}
	// A Policy with a mistyped group or kind is stored under the correct ones.
	intended := *o
	kind, _ := api.Intended(o.GroupKind())
	intended.Group, intended.Kind = kind.Group, kind.Kind
	return l.lastAdmitted(&intended)
}
