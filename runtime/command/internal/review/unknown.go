package review

import (
	"cmp"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/access"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/plan"
	"github.com/chancery-gateway/chancery/runtime/internal/input"
	"github.com/chancery-gateway/chancery/runtime/internal/preview"
	"github.com/chancery-gateway/chancery/runtime/internal/system/problem"
	"github.com/chancery-gateway/chancery/snapshot"
)

// This file finds the objects whose state the comment must not give as a fact: those in another repository or an unreadable file.

// missingParent is a Gateway or ListenerSet that a route names, and that the input lacks. Code is that of the route's gap.
type missingParent struct{ Route, Parent, Code string }

func missingParents(gaps []input.Gap) (all []missingParent) {
	for _, g := range gaps {
		if problem.IsNotAttached(g.Code) && g.Detail != "" {
			all = append(all, missingParent{Route: g.Object.String(), Parent: g.Detail, Code: g.Code.ID})
		}
	}
	return all
}

// unreadableObjects returns the objects that seem removed, but whose file has a new error such as a missing bracket.
func (r *reviewer) unreadableObjects(old, now *snapshot.Snapshot) (refs []snapshot.Ref) {
	isUnreadable := map[string]bool{}
	for _, d := range r.report.Errors {
		if d.Code.Class == snapshot.Unreadable && d.Position.File != "" {
			isUnreadable[r.shownPath(d.Position.File)] = true
		}
	}
	if len(isUnreadable) == 0 {
		return nil
	}
	for _, kind := range old.Kinds() {
		for o := range old.List(kind) {
			if now.Get(kind, o.Namespace, o.Name) == nil && isUnreadable[r.shownPath(o.Source.Position.File)] {
				refs = append(refs, o.Ref)
			}
		}
	}
	return refs
}

// withoutFalseRemovals returns a copy in which no unreadable object is removed, and a line for each such route.
func (r *Report) withoutFalseRemovals() (*Report, []item) {
	isUnreadable := map[snapshot.Ref]bool{}
	for _, ref := range r.Unreadable {
		isUnreadable[ref] = true
	}
	out := *r
	out.Settings = plan.Without(cloneEach(r.Settings, func(c *plan.Change) { c.Routes = slices.Clone(c.Routes) }), isUnreadable)
	out.LostHosts = slices.DeleteFunc(slices.Clone(r.LostHosts), func(h plan.LostHost) bool { return isUnreadable[h.Route.Object] })
	out.Access.Changes = cloneEach(r.Access.Changes, func(c *access.Change) {
		c.Edits = cloneEach(c.Edits, func(e *access.Edit) {
			if isUnreadable[e.Object] {
				e.Change = "unreadable"
			}
		})
	})
	out.Environments = cloneEach(r.Environments, func(e *Environment) {
		if e.Report != nil {
			e.Report, _ = e.Report.withoutFalseRemovals() // r has the routes of all environments.
		}
	})
	var items []item
	out.Routes = slices.DeleteFunc(slices.Clone(r.Routes), func(c preview.RouteChange) bool { return isUnreadable[cmp.Or(c.Source, c.Object)] })
	for _, c := range r.Routes {
		if route := cmp.Or(c.Source, c.Object); isUnreadable[route] {
			text := route.String() + ": its file has an error, so it is unknown whether it still serves " + cmp.Or(strings.Join(c.Hosts, ", "), "requests")
			items = append(items, item{text: text, names: c.Hosts})
		}
	}
	return &out, union(nil, items)
}

// cloneEach returns a copy of a list, with an edit of each element.
func cloneEach[T any](list []T, edit func(*T)) []T {
	list = slices.Clone(list)
	for i := range list {
		edit(&list[i])
	}
	return list
}
