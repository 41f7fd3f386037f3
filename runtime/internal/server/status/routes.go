package status

import (
	"cmp"
	"slices"
	"time"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/serving"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
	"github.com/chancery-gateway/chancery/translators/ir"
)

const (
	// problemDelay is how long a new problem of a route is held back, because the Host or Service that is applied with it may follow.
	problemDelay = time.Second
	// eventRenewal is the interval at which a Warning Event without a condition is repeated. The API server deletes Events after an hour.
	eventRenewal = 45 * time.Minute
	// reasonDuplicate lets Argo CD finish a rename: with PruneLast, it deletes the old route only after the new one is healthy.
	reasonDuplicate = "Duplicate"
)

// compiled returns the compile of the observation.
func (o Observation) compiled() *translators.Result {
	if o.Result != nil {
		return o.Result
	}
	return &translators.Result{Admitted: o.Snapshot, Program: cmp.Or(o.Program, &ir.Program{})} // enough for Tracker.Routed
}

// addProblems records in the outcome of each route which of its requests are not served. The caller holds w.mu.
func (w *Writer) addProblems(o Observation) {
	if o.Result == nil {
		return
	}
	for k := range byKind {
		if !(snapshot.Ref{Kind: k.Kind}).IsRoute() {
			continue
		}
		for object := range o.Snapshot.List(k) {
			out, ours := w.wanted[object.Ref]
			if !ours || out.Foreign {
				continue
			}
			out.problem = w.routes.Problem(object)
			w.inputs.add(object.Ref, w.routes.Reads()...)
			if out.problem.Reason == "" {
				continue
			}
			if out.problem.Duplicate {
				out.problem.Reason = reasonDuplicate
			}
			w.wanted[object.Ref] = out
			if out.Fault == "" && w.stored[object.Ref].problem.Reason != out.problem.Reason {
				w.waiting[object.Ref] = max(w.waiting[object.Ref], problemDelay)
			}
		}
	}
}

// failure returns the reason and message of the outcome's own error, or else of its problem. Both are "" if there is neither.
func (o Outcome) failure() (reason, message string) {
	if o.Fault != "" {
		return programmedReason(o), o.Fault
	}
	return o.problem.Reason, clip(o.problem.Message)
}

// inactive reports whether the object, as it is written, has no effect.
func (o Outcome) inactive() bool { return o.Fault != "" || o.problem.Inactive }

// withProblem adds a route's problem to its conditions at one parent, unless they already report that it is not served there.
func withProblem(conditions []ir.Condition, p serving.Problem) []ir.Condition {
	notServed := func(c ir.Condition) bool { return !c.True && (c.Type == accepted || c.Type == programmed) }
	if p.Reason == "" || slices.ContainsFunc(conditions, notServed) {
		return conditions
	}
	conditions = append(slices.Clip(conditions), ir.Condition{Type: ready, Reason: p.Reason, Message: p.Message})
	if p.Inactive {
		conditions = append(conditions, ir.Condition{Type: programmed, Reason: p.Reason, Message: p.Message})
	}
	return conditions
}

// needsWarning reports whether the outcome has a failure that no false condition shows, so that its Event must last.
func needsWarning(r snapshot.Ref, o Outcome) bool {
	if o.expiredCertificates != "" || o.policyWarnings != "" || o.ownWarnings != "" {
		return true
	}
	if o.isCustom() {
		return !o.custom.hasStatus && customNotice(o).reason != ""
	}
	if r.GroupKind() == ingress.Kind {
		return o.Fault != "" || o.problem.Reason != ""
	}
	return o.missingParents != ""
}

// renewWarnings makes the next round repeat the Events that needsWarning selects.
func (w *Writer) renewWarnings() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for r, stored := range w.stored {
		if needsWarning(r, stored) && stored == w.wanted[r] {
			delete(w.stored, r)
			delete(w.announced, r)
			w.pending[r] = true
		}
	}
}
