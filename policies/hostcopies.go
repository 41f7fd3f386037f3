package policies

import (
	"fmt"
	"slices"
	"time"

	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/snapshot"
)

// This file limits the denial of a wildcard route to the other routes' host names that cause it.

// isViolation reports whether an enforced policy denies, even if it has onDeny: report.
func isViolation(d snapshot.Diagnostic) bool { return d.Code == engine.CodeDenied }

// mayBeDeniedByHost reports whether the route has copies, and violates a policy.
func (e *evaluation) mayBeDeniedByHost(whole objectDecision) bool {
	// A policy that has exceeded its deadline would do so in each step of the search.
	failed := slices.ContainsFunc(whole.diags, func(d snapshot.Diagnostic) bool { return d.Severity == snapshot.Error && !isViolation(d) })
	return e.Copies != nil && !failed && slices.ContainsFunc(whole.diags, isViolation)
}

// hostSearch finds the host names on which a route has violations that it does not have on its own hosts.
type hostSearch struct {
	// decide returns the decision on the route with its own hosts and the given names.
	decide func(names []string) objectDecision
	own    objectDecision

	closed   map[string]bool
	warnings []snapshot.Diagnostic
}

// decideByHost returns the decision on the route at this index, and adds its denied copies to d.closed. whole is the decision for
// all its hosts.
func (a *Admitter) decideByHost(d *routeDecision, index int, whole objectDecision, now time.Time) objectDecision {
	copies := d.evaluations[index].Copies
	ofTenant := a.guardrails.ledger.Answer(d.object.Ref, index) // A tenant's policies have a budget, so they do not run again.
	s := hostSearch{closed: map[string]bool{}, decide: func(names []string) objectDecision {
		var answer engine.Answer
		text, served := copies.JSON(names)
		if served {
			answer = a.evaluateRoute(d.object, d.routes, text)
			a.counts.Routes.Add(1)
			d.reads = append(d.reads, answer.Reads...)
		}
		answer = a.state.withoutUnchecked(&d.evaluations[index], withTenantAnswer(answer, ofTenant))
		return a.state.enforceRoute(d.object, d.routes, text, answer, now)
	}}
	s.own = s.decide(nil)
	if s.own.denied {
		return s.own
	}
	s.search(copies.Names, whole)

	// The route must pass as it will be served. A rule such as count(input.route.hosts) > 5 denies no single name.
	open := slices.DeleteFunc(slices.Clone(copies.Names), func(name string) bool { return s.closed[name] })
	if whole.denied && s.decide(open).denied {
		return whole
	}
	for _, node := range copies.Nodes {
		if s.closed[node.Host] {
			d.closed = append(d.closed, node)
		}
	}
	ownViolations := slices.DeleteFunc(s.own.diags, func(d snapshot.Diagnostic) bool { return !isViolation(d) })
	explained := slices.Concat(ownViolations, s.warnings)
	others := slices.DeleteFunc(whole.diags, func(d snapshot.Diagnostic) bool {
		isOnlyReportedHere := d.KeepServing && !hasViolationOfRule(explained, d)
		return isViolation(d) && !isOnlyReportedHere
	})
	return objectDecision{diags: slices.Concat(explained, others)}
}

// hasViolationOfRule ignores the messages, which can list the hosts.
func hasViolationOfRule(diags []snapshot.Diagnostic, d snapshot.Diagnostic) bool {
	return slices.ContainsFunc(diags, func(x snapshot.Diagnostic) bool { return isViolation(x) && x.Policy == d.Policy && x.Rule == d.Rule })
}

// isCaused reports whether a diagnostic is a denial or violation that the route does not have on its own hosts.
func (s *hostSearch) isCaused(d snapshot.Diagnostic) bool {
	if isViolation(d) {
		return !hasViolationOfRule(s.own.diags, d)
	}
	return d.Severity == snapshot.Error && !d.KeepServing
}

// search records the names that cause violations. v is the decision for all these names.
func (s *hostSearch) search(names []string, v objectDecision) {
	if len(names) == 0 || !slices.ContainsFunc(v.diags, s.isCaused) {
		return
	}
	if len(names) == 1 {
		s.record(names[0], v)
		return
	}
	const parts = 16 // The cost grows with the names, and halving would evaluate each of them twice.
	for part := range slices.Chunk(names, (len(names)+parts-1)/parts) {
		s.search(part, s.decide(part))
	}
}

// record turns the errors on one name into warnings, because neither the route nor its neighbor is rejected for them.
func (s *hostSearch) record(name string, v objectDecision) {
	s.closed[name] = v.denied
	for _, d := range v.diags {
		if !s.isCaused(d) {
			continue
		}
		effect := "responds with 503"
		if d.KeepServing {
			effect = "violates the policy"
		}
		d.Severity = snapshot.Warning
		d.Message = fmt.Sprintf("on %s, which another route names, this route %s: %s", name, effect, d.Message)
		s.warnings = append(s.warnings, d)
	}
}
