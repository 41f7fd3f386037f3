package policies

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/policies/merge"
	"github.com/chancery-gateway/chancery/snapshot"
)

// This file selects and combines the merge policies for the kind "Defaults", for every route API.

// askDefaults returns the results of the policies that match a route, and adds their reads and warnings to m. claims are the parent
// and the child, which is the route or one of its RoutePolicies.
func (a *Admitter) askDefaults(m *claimState, route *snapshot.Object, claims []*objectState) (results []mergeResult) {
	parent, child := claims[0].object, claims[1].object
	for _, p := range a.state.mergePolicies {
		match := &p.Spec.Match
		takesBoth := match.TakesKind(parent.GroupKind()) && match.TakesKind(child.GroupKind())
		if parent == a.defaults.module {
			takesBoth = takesBoth && child.IsRoute()
			takesBoth = takesBoth || takesModuleDefaults(match)
		}
		takesKinds := takesBoth || match.TakesKind(route.GroupKind())
		if a.state.isOffForDefaults(p) || !takesKinds || !a.state.selectsAnyKind(*match, route) {
			continue
		}
		if r, hasResult := a.askMerge(p, m, claims, route); hasResult {
			r.boundsOnly = !takesBoth
			results = append(results, r)
			m.diags = append(m.diags, a.state.checkDefaultsFields(p, r.answer)...)
			if r.failure != nil && isCeiling(p) {
				m.diags = append(m.diags, failedCeilingWarning(p, r.failure.Message))
			}
		}
	}
	return results
}

// defaultsPlan is the combination of several results.
type defaultsPlan struct {
	// first, which may be nil, applies whole. The answers of added then apply, which have only numberFields.
	first    *mergeResult
	added    []mergeResult
	warnings []snapshot.Diagnostic
	// namedBy has the first result that names each number.
	namedBy map[string]mergeResult
}

func planDefaults(results []mergeResult) defaultsPlan {
	plan := defaultsPlan{namedBy: map[string]mergeResult{}}
	// An exception only lifts a limit, so it does not put a later policy's rejection in its place.
	isFirstTaken := false
	for _, r := range results {
		switch {
		case r.abstains():
		case len(r.waived) > 0:
			isFirstTaken = isFirstTaken || !r.boundsOnly
		case isFirstTaken || r.boundsOnly:
			plan.add(r)
		default:
			isFirstTaken = true
			plan.first = &r
			plan.reserveNumbers(r)
		}
	}
	return plan
}

func (plan *defaultsPlan) add(r mergeResult) {
	if plan.first != nil && reflect.DeepEqual(plan.first.answer, r.answer) {
		return
	}
	isShutOut := plan.first != nil && plan.first.isFinal()
	losesNumbers := isShutOut && len(r.numbers()) > 0
	losesRest := plan.first != nil && r.decidesMoreThanNumbers()
	if losesNumbers || losesRest {
		plan.warnings = append(plan.warnings, overruledWarning(r, *plan.first, kindDefaults))
	}
	if isShutOut {
		return
	}
	if fields := plan.reserveNumbers(r); len(fields) > 0 {
		r.answer = &resolution{Fields: fields}
		plan.added = append(plan.added, r)
	}
}

// reserveNumbers returns the numbers that the result is the first to name.
func (plan *defaultsPlan) reserveNumbers(r mergeResult) map[string]merge.Strategy {
	fields := r.numbers()
	for _, path := range slices.Sorted(maps.Keys(fields)) {
		earlier, isNamed := plan.namedBy[path]
		if !isNamed {
			plan.namedBy[path] = r
			continue
		}
		if earlier.numbers()[path] != fields[path] && r.failure == nil {
			plan.warnings = append(plan.warnings, overruledWarning(r, earlier, kindDefaults))
		}
		delete(fields, path)
	}
	return fields
}

// isFinal reports whether a first result decides every field.
func (r mergeResult) isFinal() bool {
	return r.failure != nil || r.answer.Winner != "" || r.answer.Default != "" || len(r.answer.Reject) > 0
}

func (r mergeResult) decidesMoreThanNumbers() bool {
	if r.boundsOnly || r.failure != nil {
		return false
	}
	for path, s := range r.answer.Fields {
		if !isBound(s) && !slices.Contains(numberFields, strings.TrimPrefix(path, "spec.")) {
			return true
		}
	}
	hasOwnDefault := r.answer.Default != "" && r.answer.Default != merge.LastWins
	return hasOwnDefault || r.answer.Winner != "" || len(r.answer.Reject) > 0
}

// numbers returns the strategies of the numbers that the result names. None of them rejects a claim.
func (r mergeResult) numbers() map[string]merge.Strategy {
	fields := map[string]merge.Strategy{}
	for _, name := range numberFields {
		var s merge.Strategy
		switch outer, _, _ := strings.Cut(name, "."); {
		case r.failure == nil:
			s = cmp.Or(r.answer.Fields["spec."+name], r.answer.Fields["spec."+outer])
		case isCeiling(r.by.policy): // It may have limited any number. A rule for competing routes can fail on Defaults without harm.
			s = merge.ParentCeiling
		}
		if s == merge.RequireEqual {
			s = merge.FirstWins
		}
		isAllowed := isBound(s) || !r.boundsOnly
		if s != "" && isAllowed {
			fields["spec."+name] = s
		}
	}
	return fields
}

func isBound(s merge.Strategy) bool { return s == merge.ParentCeiling || s == merge.ParentFloor }

// namedNumbers returns those of the numbers that an added result names.
func (r mergeResult) namedNumbers(numbers map[string]int64) map[string]int64 {
	numbers = maps.Clone(numbers)
	maps.DeleteFunc(numbers, func(name string, _ int64) bool { return r.answer.Fields["spec."+name] == "" })
	return numbers
}
