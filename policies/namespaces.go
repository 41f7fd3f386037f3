package policies

import (
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/labels"

	"github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/snapshot"
)

// A Namespace that stays with its tenant leaves the policyState in place. Policies read it in three ways: through the index,
// which records its readers, and through input.namespace and match.namespaceSelector, which concern only the objects in it.
//
// A Namespace that joins or leaves a Tenant replaces the policyState, but keeps the index. It also changes input.tenant for the
// objects of that Tenant.

// describesNamespace reports whether a Namespace, which may be nil, supplies labels. An annotation cannot label a namespace.
func describesNamespace(o *snapshot.Object) bool { return o != nil && o.Parent == nil }

// changesTenant reports whether a Namespace enters or leaves the selector of a Tenant.
func (ps *policyState) changesTenant(c snapshot.Change) bool {
	return slices.ContainsFunc(ps.tenantSelectors, func(selector labels.ValidatedSetSelector) bool {
		selects := func(o *snapshot.Object) bool { return describesNamespace(o) && selector.Matches(labels.Set(o.Labels)) }
		return selects(c.Old) != selects(c.New)
	})
}

// digestOfTenants identifies the active Tenants without the namespaces that they select.
func digestOfTenants(all *api.Tenancy) string {
	var b strings.Builder
	for _, t := range all.All() {
		fmt.Fprintln(&b, t.Object.Name, t.Object.Hash, t.Spec.Hosts, t.Spec.Paths, t.Spec.Except)
	}
	return b.String()
}

// moveNamespaces updates an index that a reload has kept. It returns the changed entries, and the namespaces with another input.tenant.
// a.last must still be the previous snapshot. before may be nil.
func (a *Admitter) moveNamespaces(before *policyState) dataChanges {
	if before == nil || a.state.index != before.index {
		return dataChanges{}
	}
	old, now := before.tenancy, a.state.tenancy
	affected, moved := namespaceSet{}, namespaceSet{}
	for _, t := range now.All() {
		had, has := old.Namespaces(t.Object.Name), now.Namespaces(t.Object.Name)
		if slices.Equal(had, has) {
			continue
		}
		for _, name := range slices.Concat(had, has) {
			affected[name], moved[name] = true, old.Name(name) != now.Name(name)
		}
	}
	if len(affected) == 0 {
		return dataChanges{}
	}
	var objects []*snapshot.Object
	for _, kind := range a.last.Kinds() {
		for o := range a.last.List(kind) {
			isMovedNamespace := kind == snapshot.KindNamespace && moved[o.Name]
			if isMovedNamespace || moved.has(o) {
				objects = append(objects, o)
			}
		}
	}
	return dataChanges{keys: a.state.index.Reassign(now, objects), namespaces: affected}
}

// namespaceSet holds the names of changed Namespaces.
type namespaceSet map[string]bool

// has reports whether the object, or the object that embeds it, is in one of the namespaces.
func (names namespaceSet) has(o *snapshot.Object) bool {
	return names[o.Namespace] || names[o.Root().Namespace]
}

// updateNamespaces applies the changes of Namespaces, and returns their names.
func (ps *policyState) updateNamespaces(changes []snapshot.Change) namespaceSet {
	names := namespaceSet{}
	for _, c := range changes {
		ref := c.Ref()
		if ref.GroupKind() != snapshot.KindNamespace {
			continue
		}
		names[ref.Name] = true
		delete(ps.scopeByNamespace, ref.Name)
		delete(ps.labels, ref.Name)
		delete(ps.annotations, ref.Name)
		if describesNamespace(c.New) {
			ps.labels[ref.Name], ps.annotations[ref.Name] = c.New.Labels, c.New.Annotations
		}
	}
	return names
}

// invalidateNamespaces marks the decisions on the objects of the namespaces as stale, and adds the objects to dirty.
func (a *Admitter) invalidateNamespaces(names namespaceSet, dirty map[snapshot.Ref]struct{}) {
	if len(names) == 0 {
		return
	}
	for ref, e := range a.objects {
		hasPrevious := e.previous != nil && names.has(e.previous.object)
		if names.has(e.object) || hasPrevious {
			e.stale, dirty[ref] = true, struct{}{}
		}
	}
	g := a.guardrails
	if g == nil {
		return
	}
	for ref, d := range g.decisions {
		if names.has(d.object) {
			g.stale[ref] = true
		}
	}
	for _, d := range g.denials {
		d.reusable = d.reusable && !names.has(d.object)
	}
}
