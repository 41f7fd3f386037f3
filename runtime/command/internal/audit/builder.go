package audit

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/runtime/command/internal/discover"
	"github.com/chancery-gateway/chancery/runtime/internal/input"
	"github.com/chancery-gateway/chancery/runtime/internal/input/assume"
	"github.com/chancery-gateway/chancery/runtime/internal/input/plain"
	"github.com/chancery-gateway/chancery/runtime/report"
	"github.com/chancery-gateway/chancery/snapshot"
)

// Builder collects the audits of the environments.
type Builder struct {
	// Diagnostics are those that no result shows.
	Diagnostics *discover.Diagnostics

	report  Report
	results discover.Findings[result]
	// variants has the results of all environments by their resultKey.
	variants   map[string][]result
	exceptions []*api.Exception
	objects    []snapshot.Ref
	// emptyMatches has the notes about the policies that match nothing, and matching the IDs of those that do in some environment.
	emptyMatches map[string]snapshot.Diagnostic
	matching     map[string]bool
}

// NewBuilder starts an audit.
func NewBuilder(now time.Time) *Builder {
	return &Builder{Diagnostics: discover.NewDiagnostics(), results: discover.Findings[result]{Key: resultKey}, variants: map[string][]result{},
		emptyMatches: map[string]snapshot.Diagnostic{}, matching: map[string]bool{},
		report: Report{Version: 1, Time: now.UTC().Truncate(time.Second),
			Total: newTotals(), Policies: map[string]totals{}, Tenants: map[string]totals{}, Results: []result{}, Exceptions: []exception{}}}
}

// resultKey lets environments share a result although their hosts differ, as they usually do.
func resultKey(r result) string {
	r.Host, r.Path, r.Environments = "", "", nil
	return plain.Digest(r)
}

// Add audits an environment, given its diagnostics about the input and those of policy decisions.
func (b *Builder) Add(p discover.Part, aboutInput, decisions []snapshot.Diagnostic) {
	for _, loaded := range p.Admitter.Policies() {
		b.report.Policies[loaded.ID] = newTotals()
	}
	results, verdicts := resultsOf(p.Result, aboutInput)
	for _, v := range verdicts {
		b.objects = append(b.objects, v.Object.Ref)
	}
	b.results.Add(p.Name, results...)
	for _, one := range results {
		key := resultKey(one)
		b.variants[key] = append(b.variants[key], one)
	}
	b.addEmptyMatches(p, results)
	isMember := assume.IsTenantView(p.Snapshot)
	for _, x := range p.Admitter.Exceptions() {
		// A member cannot read the target of another team's exception, which would appear to be unused.
		if !isMember || p.Admitter.Tenant(x.Spec.Target.Namespace) != "" {
			b.exceptions = append(b.exceptions, x)
		}
	}
	b.Diagnostics.Add(p.Name, aboutInput...)
	shown := map[[2]string]bool{}
	for _, one := range results {
		shown[[2]string{one.Policy, one.Object}] = len(one.diagnostics) > 0
	}
	for _, d := range decisions {
		if d.Severity == snapshot.Error && !shown[[2]string{d.Policy, d.Object.String()}] {
			b.Diagnostics.Add(p.Name, d)
		}
	}
}

// addEmptyMatches records which policies match nothing in an environment with these results.
func (b *Builder) addEmptyMatches(p discover.Part, results []result) {
	for _, one := range results {
		b.matching[one.Policy] = true
	}
	unused := slices.DeleteFunc(slices.Clone(p.Admitter.Policies()), func(x *engine.Policy) bool { return b.matching[x.ID] })
	notes := p.Admitter.EmptyMatches(unused...)
	maps.Copy(b.emptyMatches, notes)
	for _, x := range unused {
		_, isEmpty := notes[x.ID]
		b.matching[x.ID] = !isEmpty
	}
}

// Report ends the audit.
func (b *Builder) Report(summary *report.Coverage) *Report {
	for _, id := range slices.Sorted(maps.Keys(b.emptyMatches)) {
		if !b.matching[id] {
			b.Diagnostics.Add("", b.emptyMatches[id])
		}
	}
	r := &b.report
	r.Summary, r.Diagnostics = summary, b.Diagnostics.JSON()
	for _, one := range b.results.All {
		one.Environments = b.results.Environments(one)
		for _, other := range b.variants[resultKey(one)][1:] {
			one.Host, one.Path = joinLists(one.Host, other.Host), joinLists(one.Path, other.Path)
		}
		r.add(one)
	}
	slices.SortStableFunc(r.Results, func(x, y result) int { return compareUrgency(x.Result, y.Result) })
	for _, x := range b.exceptions {
		target := snapshot.Ref{Kind: x.Spec.Target.Kind, Namespace: x.Spec.Target.Namespace, Name: x.Spec.Target.Name}
		row := exception{Name: x.Object.Ref.String(), Policy: x.Spec.Policy, Target: target.String(), Owner: x.Spec.Owner, Reason: x.Spec.Reason,
			Expires: x.Spec.Expires, Scope: x.Spec.Target.Scope(), State: r.stateOf(x), TargetMissing: !slices.ContainsFunc(b.objects, x.Spec.Target.Is)}
		if !slices.Contains(r.Exceptions, row) {
			r.Exceptions = append(r.Exceptions, row)
		}
	}
	return r
}

// DropListedGaps removes the warnings from Diagnostics that a skipped result repeats.
func (b *Builder) DropListedGaps() {
	listed := map[[2]string]bool{}
	for _, one := range b.results.All {
		listed[[2]string{one.Object, one.Message}] = true
	}
	b.Diagnostics.All = slices.DeleteFunc(b.Diagnostics.All, func(d snapshot.Diagnostic) bool {
		d.Help = cmp.Or(d.Help, d.Code.Cure)
		key := [2]string{cmp.Or(d.Object.String(), d.Position.File), whyNotChecked(input.Gap{Diagnostic: d})}
		return d.Severity != snapshot.Error && listed[key]
	})
}

// add counts a result. That of a gap can have no policy.
func (r *Report) add(one result) {
	if r.Tenants[one.Tenant] == nil {
		r.Tenants[one.Tenant] = newTotals()
	}
	r.Total[one.Result]++
	if one.Policy != "" {
		r.Policies[one.Policy][one.Result]++
	}
	r.Tenants[one.Tenant][one.Result]++
	r.Results = append(r.Results, one)
}
