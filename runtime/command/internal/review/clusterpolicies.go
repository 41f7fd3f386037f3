package review

import (
	"cmp"
	"maps"
	"slices"

	"github.com/chancery-gateway/chancery/runtime/command/internal/session"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/compare"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/rulediff"
	"github.com/chancery-gateway/chancery/runtime/internal/input"
	"github.com/chancery-gateway/chancery/runtime/internal/input/clusterpolicy"
	"github.com/chancery-gateway/chancery/snapshot"
)

// addClusterPolicies adds the decisions of the change's ValidatingAdmissionPolicies, and lists their edits.
func (r *reviewer) addClusterPolicies(old, now *input.Revision) {
	before, after := clusterpolicy.Load(old), clusterpolicy.Load(now)
	if before.IsEmpty() && after.IsEmpty() {
		return
	}
	result := after.Review(before, session.Writes(now, after.Manifests()), r.sess.Input.AllowUnchecked)
	var warnings []snapshot.Diagnostic
	for _, d := range result.Diagnostics {
		switch d.Severity {
		case snapshot.Error:
			r.report.Errors = append(r.report.Errors, d)
		case snapshot.Warning:
			warnings = append(warnings, d)
		default:
			r.report.UncheckedPolicies = append(r.report.UncheckedPolicies, d)
		}
	}
	r.report.Warnings = append(warnings, r.report.Warnings...) // The report lists only the first few.

	edits := map[string]string{}
	for name := range result.Waived { // A binding, parameter or Namespace can loosen an unchanged policy.
		edits[name] = compare.Changed
	}
	for _, c := range changesBetween(hashesOf(before.Objects()), hashesOf(after.Objects())) {
		edits[c.Name] = c.Change
	}
	for _, name := range slices.Sorted(maps.Keys(edits)) {
		change := rulediff.Change{Change: edits[name], Name: name, Waived: slices.Compact(result.Waived[name])}
		change.Position = cmp.Or(after.Objects()[name], &snapshot.Object{}).Source.Position
		if len(change.Waived) > 0 {
			change.NeedsApproval = []string{"with the base's policy, bindings, parameters and Namespaces, it denies an object of this change"}
		}
		r.report.Rules = append(r.report.Rules, change)
	}
}

func hashesOf(objects map[string]*snapshot.Object) map[string]string {
	hashes := map[string]string{}
	for name, o := range objects {
		hashes[name] = o.Hash.String()
	}
	return hashes
}

// uncheckedPolicies returns the items of Report.UncheckedPolicies.
func (r *Report) uncheckedPolicies() []item {
	return itemsOf(r.UncheckedPolicies, func(d snapshot.Diagnostic) item { return item{text: d.Message, position: d.Position} })
}
