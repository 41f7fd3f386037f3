// Package audit reports which objects comply with which policies.
package audit

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/chancery-gateway/chancery/policies"
	"github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/runtime/command/internal/discover"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/coverage"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/inventory"
	"github.com/chancery-gateway/chancery/runtime/internal/input"
	"github.com/chancery-gateway/chancery/runtime/internal/preview"
	"github.com/chancery-gateway/chancery/runtime/internal/system/reportformat"
	"github.com/chancery-gateway/chancery/runtime/report"
	"github.com/chancery-gateway/chancery/snapshot"
)

// The outcomes of a policy on an object.
const (
	fail    = "fail"
	skipped = "skipped"
	waived  = "waived"
	pass    = "pass"
)

var outcomeNames = map[coverage.Outcome]string{coverage.Failing: fail, coverage.Undecided: skipped, coverage.Waived: waived, coverage.Passing: pass}

// byUrgency orders the results. If a policy has several outcomes on one object, the first takes precedence.
var byUrgency = []string{fail, skipped, waived, pass}

// expiryNotice is longer than the week in which check warns, because audits are read less often.
const expiryNotice = 30 * 24 * time.Hour

// Report is the result of an audit, in its JSON form.
type Report struct {
	Version int       `json:"version"`
	Time    time.Time `json:"time"`
	Total   totals    `json:"total"`
	// The tenant "" holds the objects without a Tenant.
	Policies   map[string]totals `json:"policies"`
	Tenants    map[string]totals `json:"tenants"`
	Results    []result          `json:"results"`
	Exceptions []exception       `json:"exceptions"`
	// Summary and Diagnostics describe the input, and the parts of it that were not checked.
	Summary     *report.Coverage   `json:"summary"`
	Diagnostics []discover.Finding `json:"diagnostics"`
}

// totals counts results by outcome.
type totals map[string]int

func newTotals() totals { return totals{fail: 0, skipped: 0, waived: 0, pass: 0} }

type result struct {
	Policy      string          `json:"policy"`
	Object      string          `json:"object"`
	Result      string          `json:"result"`
	Tenant      string          `json:"tenant"`
	Owner       string          `json:"owner"`
	Severity    string          `json:"severity"`
	Enforcement api.Enforcement `json:"enforcement"`
	Message     string          `json:"message"`
	Position    string          `json:"position"`
	// Host and Path list those of the routes that have this result.
	Host string `json:"host"`
	Path string `json:"path"`
	File string `json:"file"`
	// These describe the exceptions of a waived result. An exception in a file usually has no creation time.
	Exception string `json:"exception,omitempty"`
	Scope     string `json:"scope,omitempty"`
	Created   string `json:"created,omitempty"`
	Expires   string `json:"expires,omitempty"`
	// Environments are those with this result, if the input has several.
	Environments []string `json:"environments,omitempty"`
	// Namespace and OnDeny are only in the HTML report. They are exported so that they are redacted.
	Namespace string `json:"-"`
	OnDeny    string `json:"-"`

	// source is policies.Verdict.Source.
	ref, source snapshot.Ref
	meta        *engine.Meta
	diagnostics []snapshot.Diagnostic
	// covering has the exceptions that cover one of the violations.
	covering []snapshot.Ref
}

type exception struct {
	Name    string `json:"name"`
	Policy  string `json:"policy"`
	Target  string `json:"target"`
	Owner   string `json:"owner"`
	Reason  string `json:"reason"`
	Expires string `json:"expires"`
	Scope   string `json:"scope,omitempty"`
	// State is "active", "expiring", "expired", "unused" or "not checked".
	State string `json:"state"`
	// TargetMissing is set if the input has no such object.
	TargetMissing bool `json:"targetMissing,omitempty"`
}

// resultsOf returns the results of an environment, and the decisions behind them. diagnostics are those that are not decisions.
func resultsOf(in *preview.Result, diagnostics []snapshot.Diagnostic) (results []result, decisions []*policies.Verdict) {
	a := in.Admitter
	byID := map[string]*engine.Policy{}
	for _, p := range a.Policies() {
		byID[p.ID] = p
	}
	routes := inventory.ByObject(in.Inventory())
	add := func(one result) {
		one.locate(a.Violations(one.ref, one.Policy), routes[cmp.Or(one.source, one.ref)])
		one.Tenant, one.Owner = a.Tenant(one.ref.Namespace), a.TenantOwner(one.ref.Namespace)
		one.Namespace = one.ref.Namespace
		results = append(results, one)
	}
	decisions, reasons := a.Verdicts(), map[snapshot.Ref]string{}
	for _, d := range diagnostics {
		if d.Object.Name == "" || reasons[d.Object] != "" {
			continue
		}
		reasons[d.Object] = d.Message
		if a.Verdict(d.Object) == nil { // an unreadable object
			decisions = append(decisions, &policies.Verdict{Object: &snapshot.Object{Ref: d.Object, Source: snapshot.Source{Position: d.Position}}})
		}
	}
	gaps := map[snapshot.Ref][]input.Gap{}
	for _, g := range in.Gaps {
		gaps[g.Object] = append(gaps[g.Object], g)
	}
	routeErrors := in.RouteErrors()
	unchecked := a.Unchecked()
	hasSkippedRow := map[snapshot.Ref]bool{}
	for _, v := range decisions {
		for _, id := range slices.Compact(slices.Sorted(slices.Values(slices.Concat(v.Asked, v.Broken, a.Skipped(v.Object))))) {
			one := resultOf(byID[id], in.Decision(v), reasons[v.Object.Ref])
			g, isGap := gapOfPolicy(gaps[one.ref], id)
			isOnlyGap := one.Result == pass || one.Message == "not checked: "+g.Message
			if isGap && isOnlyGap {
				one.Result, one.Message = skipped, whyNotChecked(g)
			}
			if errs := routeErrors[one.ref]; errs != nil && one.Result == pass {
				one.Result, one.Message = skipped, "not checked: "+errs[0].Object.String()+" has an error: "+errs[0].Message
			}
			// An exception can cover one rule of a route and leave the unchecked one out.
			if reason := unchecked[id][one.ref]; reason != "" && compareUrgency(skipped, one.Result) < 0 {
				one.Result = skipped
				one.Message = "not checked: " + reason
			}
			hasSkippedRow[one.ref] = hasSkippedRow[one.ref] || one.Result == skipped
			add(one)
		}
	}
	for _, g := range in.Gaps {
		if !hasSkippedRow[g.Object] {
			add(result{Object: cmp.Or(g.Object.String(), g.Position.File), Result: skipped, Message: whyNotChecked(g),
				Position: g.Position.String(), File: g.Position.File, ref: g.Object})
		}
	}
	return results, decisions
}

// gapOfPolicy returns the first of an object's gaps that concerns a policy. A value that only another policy lacks does not.
func gapOfPolicy(gaps []input.Gap, id string) (input.Gap, bool) {
	for _, g := range gaps {
		if g.Policy == "" || g.Policy == id {
			return g, true
		}
	}
	return input.Gap{}, false
}

func compareUrgency(a, b string) int { return slices.Index(byUrgency, a) - slices.Index(byUrgency, b) }

// resultOf combines a policy's diagnostics about one object. whySkipped may be empty.
func resultOf(p *engine.Policy, v *policies.Verdict, whySkipped string) result {
	r := result{Policy: p.ID, Object: v.Object.Ref.String(), Result: pass, Severity: cmp.Or(p.Meta.Severity, "medium"), Enforcement: p.Spec.Enforcement,
		Position: v.Object.Root().Source.Position.String(), File: v.Object.Root().Source.Position.File,
		OnDeny: cmp.Or(p.Spec.OnDeny, "remove"), ref: v.Object.Ref, source: v.Source, meta: p.Meta}
	var messages []string
	for _, d := range v.Findings {
		outcome := outcomeNames[coverage.OutcomeOf(&d)]
		if d.Policy != p.ID || outcome == pass {
			continue
		}
		if compareUrgency(outcome, r.Result) < 0 {
			r.Result = outcome
		}
		if outcome == waived {
			d.Message += " (" + d.Help + ")"
		}
		if !slices.Contains(messages, d.Message) {
			messages = append(messages, d.Message)
		}
		r.diagnostics = append(r.diagnostics, d)
	}
	r.Message = strings.Join(messages, "; ")
	if r.Result == pass && !slices.Contains(v.Asked, p.ID) {
		r.Result = skipped
		r.Message = "not checked: " + cmp.Or(whySkipped, "this installation compiles no route or host from the object")
	}
	return r
}

func whyNotChecked(g input.Gap) string {
	return "not checked: " + g.Message + " (" + g.Help + ") [" + g.Code.ID + "]"
}

// Text returns the message with the environments.
func (r result) Text() string { return reportformat.WithEnvironments(r.Message, r.Environments) }

// Open returns the results that did not pass.
func (r *Report) Open() []result { return r.Results[:len(r.Results)-r.Total[pass]] }

// Passed returns the other results.
func (r *Report) Passed() []result { return r.Results[len(r.Open()):] }

func (r *Report) stateOf(x *api.Exception) string {
	// An exception for a policy that only warns is in use too: it prepares the policy's enforcement.
	i := slices.IndexFunc(r.Open(), func(one result) bool {
		isTarget := x.Spec.Target.Is(one.ref) || x.Spec.Target.Is(one.source)
		mayCover := x.Spec.Target.Scope() == "" || one.Result == skipped || slices.Contains(one.covering, x.Object.Ref)
		return one.Policy == x.Spec.Policy && isTarget && mayCover
	})
	switch {
	case !r.Time.Before(x.Expiry):
		return "expired"
	case i < 0:
		return "unused"
	case x.Expiry.Sub(r.Time) <= expiryNotice:
		return "expiring"
	case r.Results[i].Result == skipped:
		return "not checked"
	}
	return "active"
}
