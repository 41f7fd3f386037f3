package policies

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/policies/internal/effective"
	"github.com/chancery-gateway/chancery/policies/merge"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file applies merge policies for the kind "Defaults" to RoutePolicies and to routes other than Mappings. A ceiling is a
// value of the platform's Module resource, such as a timeout, with which a merge policy bounds a tenant's own value.

// mergeRevision identifies the merge policies, and the objects that they select and waive.
type mergeRevision struct {
	state        *policyState
	reselections int
}

func (a *Admitter) mergeRevision() mergeRevision { return mergeRevision{a.state, a.reselections} }

// defaultsRevision holds the inputs of BoundRoute other than its arguments.
type defaultsRevision struct {
	selection mergeRevision
	defaults  *defaults
	// objects is set once a merge policy has read other objects.
	objects *snapshot.Snapshot
}

// DefaultsRevision returns a comparable value that changes whenever BoundRoute could give other results. It returns nil if
// there are no merge policies. Call it after Admit.
func (a *Admitter) DefaultsRevision() any {
	if !a.active || len(a.state.mergePolicies) == 0 {
		return nil
	}
	r := defaultsRevision{selection: a.mergeRevision(), defaults: a.defaults}
	if a.defaults.readsIndex {
		r.objects = a.last
	}
	return r
}

// MergeDefaults is BoundRoute for a child that is the route itself.
func (a *Admitter) MergeDefaults(parent, child *snapshot.Object, inherited, own map[string]int64) (map[string]int64, []snapshot.Diagnostic) {
	return a.BoundRoute(child, parent, child, inherited, own)
}

// BoundRoute returns the numbers that merge policies put in place of those of the child, which is the route or one of its RoutePolicies.
// The keys are field paths below a Mapping's spec. A nil parent selects the platform's Module resource, which binds only tenants.
func (a *Admitter) BoundRoute(route, parent, child *snapshot.Object, inherited, own map[string]int64) (map[string]int64, []snapshot.Diagnostic) {
	if parent == nil {
		parent = a.defaults.module
		if parent == nil || a.Tenant(child.Namespace) == "" {
			return nil, nil
		}
		inherited = flattenNumbers(a.defaults.fields)
	}
	// Only the fields that both sides set can conflict.
	inherited, own = sharedKeys(inherited, own), sharedKeys(own, inherited)
	if maps.Equal(inherited, own) {
		return nil, nil
	}
	asked := &claimState{key: defaultsKey(child.Ref)}
	results := a.askDefaults(asked, route, []*objectState{a.numberClaim(parent, inherited), a.numberClaim(child, own)})
	if len(asked.reads) > 0 {
		a.defaults.readsIndex = true
	}
	if len(results) == 0 {
		return nil, nil
	}
	m := a.decideMerge(results, child, func(results []mergeResult) *claimState {
		plan := planDefaults(results)
		m := &claimState{key: asked.key, numbers: maps.Clone(own), diags: plan.warnings}
		if plan.first != nil {
			m.boundNumbers(*plan.first, parent, child, inherited)
		}
		for _, r := range plan.added {
			m.boundNumbers(r, parent, child, r.namedNumbers(inherited))
		}
		return m
	})
	for i := range m.diags {
		m.diags[i].Compiled = m.diags[i].Policy != ""
	}
	return m.numbers, append(m.diags, asked.diags...)
}

// ModuleNumbers returns the numbers of the platform's Module resource that can bound the route. Only a tenant's route has any.
func (a *Admitter) ModuleNumbers(route *snapshot.Object) map[string]int64 {
	if a.Tenant(route.Namespace) == "" {
		return nil
	}
	return flattenNumbers(a.defaults.fields)
}

// boundNumbers applies one result to m.numbers.
func (m *claimState) boundNumbers(r mergeResult, parent, child *snapshot.Object, inherited map[string]int64) {
	numbers := inherited // if the policy fails
	var failure *engine.Failure
	if r.answer != nil {
		numbers, failure = mergeNumbers(r.answer, parent, child, inherited, sharedKeys(m.numbers, inherited))
	}
	m.failure = cmp.Or(r.failure, failure)
	for _, path := range slices.Sorted(maps.Keys(numbers)) {
		if numbers[path] == m.numbers[path] {
			continue
		}
		message := describeBound(parent, child, path, numbers[path], m.numbers[path])
		help := "use a value that the merge policy allows"
		if m.failure != nil {
			help = failureHelp(r.by.policy)
			message += fmt.Sprintf(", because merge policy %s failed: %s", r.by.policy.ID, m.failure.Message)
		}
		warning := child.About(snapshot.Warning, CodeBound, "", message, help)
		warning.Detail = path
		m.diags = append(m.diags, r.by.attribute(warning))
		m.numbers[path] = numbers[path]
	}
}

// SetBounded records the diagnostics of BoundRoute that are current, for Verdict. It ignores those of no policy.
func (a *Admitter) SetBounded(diagnostics []snapshot.Diagnostic) {
	a.bounded = sync.OnceValue(func() map[snapshot.Ref][]snapshot.Diagnostic {
		byObject := map[snapshot.Ref][]snapshot.Diagnostic{}
		for _, d := range diagnostics {
			if d.Policy != "" {
				byObject[d.Object] = append(byObject[d.Object], d)
			}
		}
		return byObject
	})
}

// describeBound returns the message for a number of the child that a merge policy replaced.
func describeBound(parent, child *snapshot.Object, path string, bound, own int64) string {
	name := fieldName(child, path)
	unit := ""
	if name != path && strings.HasSuffix(path, "_ms") { // unlike timeout_ms, the name timeouts.request has no unit
		unit = " ms"
	}
	return fmt.Sprintf("%s is %d%s instead of %d%[3]s, as %[5]s sets", name, bound, unit, own, parent.Ref)
}

// hasCeilings reports whether the platform's Module resource can bound the object's fragments. Mappings are bounded during admission.
func (a *Admitter) hasCeilings(ref snapshot.Ref) bool {
	hasDefaults := a.DefaultsRevision() != nil && a.defaults.module != nil
	return hasDefaults && ref.GroupKind() != v3alpha1.KindMapping && a.Tenant(ref.Namespace) != ""
}

// forwardsForObject reports whether the fragment forwards requests as a source object specifies, and not for Chancery itself.
func forwardsForObject(f *ir.RouteFragment) bool {
	hasSource := f.Origin != nil && f.Origin.Raw != nil
	return hasSource && f.Route.Forward != nil && !f.Route.Own
}

// applyCeilings returns an object's fragments with the timeouts and retries that merge policies allow.
func (a *Admitter) applyCeilings(c *routeClaims, ref snapshot.Ref, f *ir.Fragments) *ir.Fragments {
	delete(c.bounded, ref)
	if f == nil || !a.hasCeilings(ref) {
		return f
	}
	const timeout, retries = "timeout_ms", "retry_policy.num_retries"
	// A rule has one fragment for each match, host and listener, so equal numbers are merged once.
	type decision struct {
		numbers  map[string]int64
		warnings []snapshot.Diagnostic
	}
	decisions := map[[2]int64]decision{} // by timeout and number of retries
	out := *f
	out.Routes = slices.Clone(f.Routes)
	for i, fragment := range f.Routes {
		if !forwardsForObject(fragment) {
			continue
		}
		forward := *fragment.Route.Forward
		own := map[string]int64{timeout: forward.TimeoutMillis}
		key := [2]int64{forward.TimeoutMillis, -1}
		if forward.Retry != nil {
			key[1] = int64(*cmp.Or(forward.Retry.NumRetries, new(uint32(1)))) // Envoy's default
			own[retries] = key[1]
		}
		d, known := decisions[key]
		if !known {
			d.numbers, d.warnings = a.MergeDefaults(nil, fragment.Origin, nil, own)
			decisions[key] = d
		}
		if len(d.warnings) == 0 {
			continue
		}
		for _, w := range d.warnings {
			field := "retries.attempts"
			if w.Detail == timeout {
				field = timeout
			}
			if w.Detail != "" { // The others are about a Policy or its failure.
				w.Path = effective.SourceField(fragment, field)
			}
			if !slices.Contains(c.bounded[ref], w) {
				c.bounded[ref] = append(c.bounded[ref], w)
			}
		}
		if n, ok := d.numbers[timeout]; ok {
			forward.TimeoutMillis = n
		}
		if n, ok := d.numbers[retries]; ok && forward.Retry != nil {
			forward.Retry = new(*forward.Retry)
			forward.Retry.NumRetries = new(uint32(n))
		}
		// The compiler caches the originals, so only copies are changed.
		out.Routes[i] = new(*fragment)
		out.Routes[i].Route = new(*fragment.Route)
		out.Routes[i].Route.Forward = &forward
	}
	if c.bounded[ref] == nil {
		return f
	}
	c.rewritten[ref] = &out
	return &out
}

// mergeNumbers applies the decision of a merge policy. If that rejects the child or fails, the parent's numbers apply.
func mergeNumbers(answer *resolution, parent, child *snapshot.Object, inherited, own map[string]int64) (map[string]int64, *engine.Failure) {
	parentID, childID := parent.Ref.String(), child.Ref.String()
	rejects := func(id string) bool {
		return slices.ContainsFunc(answer.Reject, func(r struct{ ID, Msg string }) bool { return r.ID == id })
	}
	otherWins := !answer.joins() && answer.Winner != "" && answer.Winner != childID
	switch {
	case rejects(childID) || otherWins:
		return inherited, nil
	case rejects(parentID) || !answer.joins():
		return own, nil
	}
	claims := []merge.Claim{{ID: parentID, Parent: true, Spec: nestNumbers(inherited)}, {ID: childID, Spec: nestNumbers(own)}}
	spec, _, _, err := merge.Merge(claims, answer.Fields, cmp.Or(answer.Default, merge.LastWins))
	if err != nil {
		return inherited, &engine.Failure{Code: engine.CodeShape, Message: err.Error()}
	}
	return flattenNumbers(spec), nil
}

// numberClaim returns the object with the numbers as its spec.
func (a *Admitter) numberClaim(o *snapshot.Object, numbers map[string]int64) *objectState {
	claim, _ := (&defaults{module: o}).claim(nestNumbers(numbers)) // numbers always encode
	claim.selection.owner = a.Tenant(o.Namespace)
	return claim
}

// sharedKeys returns the entries of the first map whose keys are also in the second.
func sharedKeys(of, with map[string]int64) map[string]int64 {
	out := map[string]int64{}
	for path, n := range of {
		if _, ok := with[path]; ok {
			out[path] = n
		}
	}
	return out
}

// nestNumbers turns paths of one or two keys, such as "retry_policy.num_retries", into a spec.
func nestNumbers(numbers map[string]int64) map[string]any {
	spec := map[string]any{}
	for path, n := range numbers {
		into := spec
		if outer, inner, nested := strings.Cut(path, "."); nested {
			if spec[outer] == nil {
				spec[outer] = map[string]any{}
			}
			into = spec[outer].(map[string]any)
			path = inner
		}
		into[path] = json.Number(strconv.FormatInt(n, 10))
	}
	return spec
}

// flattenNumbers is the inverse of nestNumbers. From a list of circuit breakers, it takes the default priority.
func flattenNumbers(spec map[string]any) map[string]int64 {
	numbers := map[string]int64{}
	var visit func(path string, value any)
	visit = func(path string, value any) {
		switch v := value.(type) {
		case json.Number:
			if n, err := v.Int64(); err == nil && n >= 0 {
				numbers[path[1:]] = n // without the leading dot
			}
		case []any:
			for _, item := range v {
				visit(path, item)
			}
		case map[string]any:
			if v["priority"] == "high" {
				return
			}
			for name, field := range v {
				visit(path+"."+name, field)
			}
		}
	}
	visit("", spec)
	return numbers
}
