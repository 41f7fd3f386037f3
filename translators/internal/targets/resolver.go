// Package targets finds the routes that name a RoutePolicy in an annotation, and those that a policy's selectors match. It turns
// both into ir.Attachments, like the ones that the front end emits for targetRefs, so that later stages see one set of targets.
package targets

import (
	"iter"
	"maps"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Resolver keeps the targets of the last compile. It is not safe for concurrent use.
type Resolver struct {
	// policies has the RoutePolicies that exist or that a route names.
	policies map[snapshot.Ref]*policy
	// selecting lists the policies with selectors by the namespace that they select in. The key "" stands for any namespace.
	selecting map[string][]*policy
	// referenced lists the policies whose targetRefs name a whole object.
	referenced map[snapshot.Ref][]*policy
	// routes has the objects that have the annotation or that a selector matches.
	routes map[snapshot.Ref]*route
	grants *tenancy.Grants
	// ignored has the RoutePolicies that the snapshot lacks because they belong to another installation.
	ignored map[snapshot.Ref]bool
	// closedStreams are the routes whose TCP filter chains close their connections.
	closedStreams map[snapshot.Ref]bool
	rewriter      ir.Rewriter[struct{}]
}

// NewResolver returns a resolver for an empty snapshot.
func NewResolver() *Resolver {
	return &Resolver{policies: map[snapshot.Ref]*policy{}, selecting: map[string][]*policy{}, referenced: map[snapshot.Ref][]*policy{},
		routes: map[snapshot.Ref]*route{}, closedStreams: map[snapshot.Ref]bool{}}
}

// Input is the state of a compile after the front ends have run.
type Input struct {
	// Objects are the admitted objects, and Changes are their changes since the last compile.
	Objects *snapshot.Snapshot
	Changes []snapshot.Change
	// Edits yields the objects that were translated again, and All yields every translated object.
	Edits, All iter.Seq2[snapshot.Ref, *ir.Fragments]
	// Fragments returns the fragments of one object, or nil.
	Fragments func(snapshot.Ref) *ir.Fragments
	// Findings are the diagnostics of the snapshot's source.
	Findings []snapshot.Diagnostic
	// Grants may be nil.
	Grants *tenancy.Grants
}

// Result is the new outcome for a route or a policy.
type Result struct {
	// Change holds a route's attachments, under a reference that no object has. Old and New are equal if they are unchanged.
	ir.Change
	// Diagnostics replace the earlier ones under the same reference.
	Diagnostics []snapshot.Diagnostic
	// Status, if not nil, replaces the one from the object's front end.
	Status *ir.Status
}

func resultRef(object snapshot.Ref) snapshot.Ref {
	object.Group = "chancery.dev/targets/" + object.Group
	return object
}

// Fragments yields the current attachments of each route.
func (r *Resolver) Fragments(yield func(snapshot.Ref, *ir.Fragments) bool) {
	for ref, x := range r.routes {
		if x.fragments != nil && !yield(resultRef(ref), x.fragments) {
			return
		}
	}
}

// update is one run of Update.
type update struct {
	*Resolver
	Input
	staleRoutes, stalePolicies map[snapshot.Ref]bool
}

func (u *update) get(ref snapshot.Ref) *snapshot.Object {
	return u.Objects.Get(ref.GroupKind(), ref.Namespace, ref.Name)
}

// Update resolves the routes and policies that the input affects, and returns their results in a stable order.
func (r *Resolver) Update(in Input) (results []Result) {
	u := &update{r, in, map[snapshot.Ref]bool{}, map[snapshot.Ref]bool{}}
	var changedSelectors []*policy
	for ref, f := range in.Edits {
		if ref.GroupKind() != v1alpha1.KindRoutePolicy {
			u.touch(ref)
		} else if p := u.replacePolicy(ref, f); p.selectors != nil {
			changedSelectors = append(changedSelectors, p)
		}
	}
	if in.Grants != r.grants {
		r.grants = in.Grants
		for _, p := range r.selecting[""] {
			u.markUsers(p)
			changedSelectors = append(changedSelectors, p)
		}
	}
	u.updateIgnored()
	u.findStaleRoutes(changedSelectors)
	for _, ref := range slices.SortedFunc(maps.Keys(u.staleRoutes), snapshot.Ref.Compare) {
		if result, ok := u.resolve(ref); ok {
			results = append(results, result)
		}
	}
	for _, ref := range slices.SortedFunc(maps.Keys(u.stalePolicies), snapshot.Ref.Compare) {
		p := r.policies[ref]
		if results = append(results, u.report(p)); p.fragments == nil && len(p.users) == 0 {
			delete(r.policies, ref)
		}
	}
	return results
}

// codeIgnored is the code of the finding that replaces an object of another installation in the snapshot.
const codeIgnored = "CH-RUN-060"

// updateIgnored replaces Resolver.ignored, and marks the routes that name a policy that entered or left it.
func (u *update) updateIgnored() {
	before, now := u.ignored, map[snapshot.Ref]bool{}
	for i := range u.Findings {
		if d := &u.Findings[i]; d.Object.GroupKind() == v1alpha1.KindRoutePolicy && d.Code.ID == codeIgnored {
			now[d.Object] = true
		}
	}
	u.ignored = now
	for _, refs := range []map[snapshot.Ref]bool{before, now} {
		for ref := range refs {
			if p := u.policies[ref]; p != nil && before[ref] != now[ref] {
				u.markUsers(p)
			}
		}
	}
}

// touch marks a changed object, unless it has no policy and no selector can reach it.
func (u *update) touch(ref snapshot.Ref) {
	if u.routes[ref] != nil || len(u.selecting) > 0 && isRoute(ref) && len(u.selectingPolicies(u.get(ref))) > 0 {
		u.staleRoutes[ref] = true
	}
}

// selectingPolicies returns the policies whose selectors can reach a route. o may be nil.
func (u *update) selectingPolicies(o *snapshot.Object) []*policy {
	if o == nil {
		return nil
	}
	policies := slices.Concat(u.selecting[""], u.selecting[o.Namespace])
	if author := SourceNamespace(o); author != o.Namespace && author != "" {
		policies = append(policies, u.selecting[author]...)
	}
	return policies
}

// findStaleRoutes marks the changed routes, and those that a change of a selector, a Namespace or an embedding object affects.
func (u *update) findStaleRoutes(changedSelectors []*policy) {
	namespaces, parents := map[string]bool{}, map[snapshot.Ref]bool{}
	for _, c := range u.Changes {
		ref := c.Ref()
		if u.touch(ref); u.annotations(c.New) != nil {
			u.staleRoutes[ref] = true
		}
		if ref.GroupKind() == snapshot.KindNamespace && len(u.selecting[""]) > 0 {
			namespaces[ref.Name] = true
		}
		if passesOnPolicies(c.Old) || passesOnPolicies(c.New) {
			parents[ref] = true
		}
	}
	if len(changedSelectors)+len(namespaces)+len(parents) == 0 {
		return
	}
	for ref := range u.All {
		if u.staleRoutes[ref] || !isRoute(ref) {
			continue
		}
		o := u.get(ref)
		if o == nil {
			continue
		}
		c := u.candidate(o)
		selects := func(p *policy) bool { m, _ := p.match(c); return m != matchNone }
		if namespaces[ref.Namespace] || namespaces[o.Root().Namespace] || o.Parent != nil && parents[o.Parent.Ref] || slices.ContainsFunc(changedSelectors, selects) {
			u.staleRoutes[ref] = true
		}
	}
}

// Selection returns the routes that the policy's targetSelectors match, and the indexes of the selectors without a match.
func (r *Resolver) Selection(ref snapshot.Ref) (routes map[snapshot.Ref]bool, unmatched []int) {
	p := r.policies[ref]
	if p == nil || p.fragments == nil {
		return nil, nil
	}
	routes = map[snapshot.Ref]bool{}
	for i := range p.spec().TargetSelectors {
		matches := func(c *candidate) bool { return c != nil && p.selectors[i].match(ref.Namespace, c) != matchNone }
		hasMatch := false
		for route, user := range p.users {
			if user.selected == nil {
				continue
			}
			if matches(user.selected) || matches(user.selected.author) {
				routes[route] = true
				hasMatch = true
			}
		}
		if !hasMatch {
			unmatched = append(unmatched, i)
		}
	}
	return routes, unmatched
}
