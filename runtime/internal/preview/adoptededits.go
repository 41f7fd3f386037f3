package preview

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/access"
	"github.com/chancery-gateway/chancery/runtime/internal/input"
	"github.com/chancery-gateway/chancery/runtime/internal/input/classify"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
)

// This file finds the edits that can widen access on another gateway, although they do not in Chancery's program.

// gapsFor returns a gap for each object that has a reason.
func (c *Comparison) gapsFor(reasons map[snapshot.Ref]string) (gaps []input.Gap) {
	for _, ref := range sortedRefs(reasons) {
		o := cmp.Or(c.now.get(ref), c.old.get(ref))
		gaps = append(gaps, c.now.gapOf(o, o.About(snapshot.Warning, codeUnserved, "", reasons[ref], "review the edit, and pass --allow-unchecked "+ref.String())))
	}
	return gaps
}

func sortedRefs[V any](m map[snapshot.Ref]V) []snapshot.Ref {
	return slices.SortedFunc(maps.Keys(m), snapshot.Ref.Compare)
}

// uncheckedMoves returns the guarded routes that leave an adopted class for one that is not checked.
func (c *Comparison) uncheckedMoves() []input.Gap {
	reasons := map[snapshot.Ref]string{}
	for ref, isChecked := range c.now.coverage.checked {
		was, is := c.old.get(ref), c.now.get(ref)
		if isChecked || is == nil || !c.old.coverage.isAdopted(was) || len(c.now.coverage.classesOf(is)) == 0 {
			continue
		}
		isGuarded := len(c.old.written().policiesOf(was)) > 0 || slices.ContainsFunc(classify.Edits(nil, was), classify.Edit.IsGuard)
		for route := range c.old.written().compiled[ref] {
			isGuarded = isGuarded || len(route.Policies) > 0
		}
		if isGuarded {
			reasons[ref] = "it moves to a class that is not checked, whose controller may ignore its guards"
		}
	}
	return c.gapsFor(reasons)
}

// fallthroughs returns the partial routes that may take the requests of a removed route, and the removed ones whose requests a route may take.
func (c *Comparison) fallthroughs() []input.Gap {
	if len(c.partial) == 0 {
		return nil
	}
	reasons, hasRemovals := map[snapshot.Ref]string{}, map[string]bool{}
	for _, r := range c.removals() {
		hasRemovals[r.Object] = true
	}
	for _, gone := range sortedRefs(c.old.coverage.checked) {
		was := c.old.get(gone)
		if was == nil || !hasRemovals[gone.String()] {
			continue
		}
		for _, route := range c.now.written().sharingHosts(hostsOf(was)...) {
			ref := route.Ref
			switch isCompared := !c.partial[gone] && !c.partial[ref]; {
			case isCompared || ref == gone || !c.mayTakeRequests(route, was):
			case c.partial[ref]:
				reasons[ref] = "it may receive the requests that " + gone.String() + " no longer does"
			default:
				reasons[gone] = ref.String() + " may receive the requests that it no longer does"
			}
		}
	}
	return c.gapsFor(reasons)
}

// mayTakeRequests reports whether a route of the new side may receive requests of a route of the old side on a shared host.
func (c *Comparison) mayTakeRequests(route, gone *snapshot.Object) bool {
	sharesClass := slices.ContainsFunc(c.now.coverage.classesOf(route), func(class string) bool { return slices.Contains(c.old.coverage.classesOf(gone), class) })
	mayShareClass := sharesClass || c.parentless[route.Ref] || c.parentless[gone.Ref]
	if route.Kind != gone.Kind || !mayShareClass {
		return false
	}
	hasSameHosts := slices.Equal(hostsOf(route), hostsOf(gone))
	for _, taking := range c.now.pathsOf(route.Ref) {
		for _, lost := range c.old.pathsOf(gone.Ref) {
			// On the same host, /api has had its requests already, but *.example.com/api has not.
			isLonger := strings.HasPrefix(taking, lost) && !hasSameHosts
			if strings.HasPrefix(lost, taking) || isLonger {
				return true
			}
		}
	}
	return false
}

// pathsOf returns the literal prefixes of the paths that a route may forward.
func (s *side) pathsOf(route snapshot.Ref) (prefixes []string) {
	if s.routes()[route] == nil {
		return []string{""}
	}
	for _, r := range s.routes()[route] {
		if r.Redirect == nil && !r.IsForSpellings() {
			// Chancery reads a regular expression in an Ingress as text, unless a Wasm module translates it.
			prefix := r.Match.CommonPrefix()
			prefixes = append(prefixes, strings.TrimRight(prefix[:strings.IndexAny(prefix+"(", "([.*?")], "/"))
		}
	}
	return prefixes
}

// pathsOfOtherClasses returns the Ingresses that publish a path of another class' host in their own class. All classes share Chancery's
// listeners, so the program does not show that /hooks of an internal host becomes external.
func (c *Comparison) pathsOfOtherClasses() []input.Gap {
	if !c.now.coverage.adopts() {
		return nil
	}
	reasons := map[snapshot.Ref]string{}
	for _, change := range c.changes {
		o := change.New
		if o == nil || o.GroupKind() != ingress.Kind || !c.now.Checked(o.Ref) || c.changesClass(change) {
			continue
		}
		for _, host := range hostsOf(o) {
			own, isShared := c.old.pathsInClass(host, ingress.ClassOf(o))
			isNew := func(path string) bool {
				return !slices.ContainsFunc(own, func(old string) bool { return strings.HasPrefix(path+"/", old+"/") })
			}
			if isShared && slices.ContainsFunc(c.now.pathsOf(o.Ref), isNew) {
				reasons[o.Ref] = "it adds a path of " + host + " to its class, and another class serves that host too"
			}
		}
	}
	return c.gapsFor(reasons)
}

// pathsInClass returns the paths of a host in one Ingress class, and whether another class serves that host.
func (s *side) pathsInClass(host, class string) (paths []string, isShared bool) {
	for _, o := range s.written().sharingHosts(host) {
		switch {
		case o.GroupKind() != ingress.Kind || !s.Checked(o.Ref) || !slices.Contains(hostsOf(o), host):
		case ingress.ClassOf(o) == class:
			paths = append(paths, s.pathsOf(o.Ref)...)
		default:
			isShared = true
		}
	}
	return paths, isShared
}

// changesClass reports whether an Ingress moves to another class that is served.
func (c *Comparison) changesClass(change snapshot.Change) bool {
	ref := change.Ref()
	if ref.GroupKind() != ingress.Kind || change.Old == nil || change.New == nil || !c.now.Checked(ref) {
		return false
	}
	from, to := ingress.ClassOf(change.Old), ingress.ClassOf(change.New)
	staysOurs := c.old.Checked(ref) && !c.old.coverage.isAdopted(change.Old) && !c.now.coverage.isAdopted(change.New)
	usesDefault := from == "" || to == ""
	onlyNamesDefault := staysOurs && usesDefault
	return from != to && !onlyNamesDefault
}

// classMoves returns a change for each such Ingress that the comparison of the programs has not reported.
func (c *Comparison) classMoves(reported []access.Change) (moves []access.Change) {
	for _, change := range c.changes {
		ref := change.Ref()
		if !c.changesClass(change) || slices.ContainsFunc(reported, func(x access.Change) bool { return slices.Contains(x.Route, ref) }) {
			continue
		}
		message := fmt.Sprintf("%s moves from class %q to class %q, which other clients may reach", ref, ingress.ClassOf(change.Old), ingress.ClassOf(change.New))
		moves = append(moves, access.Change{Kind: access.Exposed, Route: []snapshot.Ref{ref}, Responsible: []snapshot.Ref{ref}, Message: message})
	}
	return moves
}
