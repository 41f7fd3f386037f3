package review

import (
	"cmp"
	"path/filepath"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/access"
	"github.com/chancery-gateway/chancery/runtime/internal/input"
	"github.com/chancery-gateway/chancery/runtime/internal/input/environment"
	"github.com/chancery-gateway/chancery/runtime/internal/input/gap"
	"github.com/chancery-gateway/chancery/runtime/internal/input/gitops"
	"github.com/chancery-gateway/chancery/runtime/internal/preview"
	"github.com/chancery-gateway/chancery/runtime/internal/preview/baseline"
	"github.com/chancery-gateway/chancery/runtime/internal/system/problem"
	"github.com/chancery-gateway/chancery/runtime/report"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/source/files"
)

// This file sorts the diagnostics of the working tree into the report's errors, gaps, warnings and counts.

func (r *reviewer) addGap(g input.Gap) {
	if g.Accepted {
		r.report.AcceptedGaps = append(r.report.AcceptedGaps, g.Diagnostic)
		return
	}
	g.Severity = snapshot.Warning
	// The help of such a gap is for check, which compares nothing.
	if file := g.Position.File; g.Code == files.Unrendered && g.Object.Name == "" && isPackageIndex(file) {
		g.Help = "review the overlay or cluster that deploys it, render it with --render COMMAND, or pass --allow-unchecked " + file
	}
	if file := g.Position.File; filepath.IsAbs(file) {
		g.Help = strings.ReplaceAll(g.Help, file, r.shownPath(file))
	}
	if g.Object.Name == "" && r.Render == "" {
		g.Help = r.helmfileHelp(g.Position.File) + g.Help
	}
	r.report.Gaps = append(r.report.Gaps, g.Diagnostic)
}

func isPackageIndex(file string) bool {
	return filepath.Base(file) == "Chart.yaml" || files.KustomizationFile(filepath.Dir(file)) == file
}

// subject is the object of a diagnostic, or else its file.
type subject struct {
	object snapshot.Ref
	file   string
}

func subjectOf(d snapshot.Diagnostic) subject {
	if d.Object.Name != "" {
		return subject{object: d.Object}
	}
	return subject{file: d.Position.File}
}

// addProblems lists the new errors and warnings, and counts the old ones. Call it after the touched gaps are added.
func (r *reviewer) addProblems(c *preview.Comparison, old, now *preview.Result) {
	isTouched, isGap, isNew := map[subject]bool{}, map[subject]bool{}, map[snapshot.Diagnostic]bool{}
	for _, d := range slices.Concat(r.report.Gaps, r.report.AcceptedGaps) {
		isTouched[subjectOf(d)] = true
	}
	for _, g := range now.Gaps {
		isGap[subjectOf(g.Diagnostic)] = true
	}
	for _, d := range r.newDiagnostics(old, now) {
		isNew[d] = true
	}
	// The text of an old warning can change, as when it lists the routes of a Gateway.
	hadWarning := keysOf(old.Diagnostics)
	var lacking []input.Gap
	for _, d := range now.Diagnostics {
		gap, isLacking := c.GapForError(d)
		isError, at := d.Severity == snapshot.Error && !isLacking, subjectOf(d)
		// The report has one entry for the gap of an object, in place of Chancery's warnings about it.
		belongsToGap := !isError && d.Policy == ""
		isDetached := problem.IsNotAttached(d.Code) && d.Severity == snapshot.Warning && old.Checked(d.Object)
		switch {
		case isNew[d] && isDetached: // Its help can name the Gateway that was meant, so it comes first.
			r.report.Warnings = slices.Insert(r.report.Warnings, 0, d)
		case d.Severity == snapshot.Info, belongsToGap && isTouched[at]:
		case isNew[d] && isLacking && c.AccountsFor(d.Object): // such as a first guard
			gap.Help = ""
			r.report.Warnings = append(r.report.Warnings, gap.Diagnostic)
		case isNew[d] && isLacking:
			lacking = append(lacking, gap)
		case isNew[d] && isError, isModuleFailure(d):
			r.report.Errors = append(r.report.Errors, d)
		case isNew[d] && !hadWarning[keyOf(d)]:
			r.report.Warnings = append(r.report.Warnings, c.WithoutStatus(d))
		case isError:
			r.report.Existing.Errors++
		case isLacking, belongsToGap && isGap[at]:
			isGap[at] = true
		default:
			r.report.Existing.Warnings++
		}
	}
	// A Wasm module's own error names the cause, so it takes precedence over the error about the closed routes.
	causes := slices.DeleteFunc(slices.Clone(lacking), func(g input.Gap) bool { return g.Code.Class == snapshot.Closed })
	for _, g := range append(causes, lacking...) {
		if at := subjectOf(g.Diagnostic); !isTouched[at] {
			isTouched[at] = true
			r.addGap(g)
		}
	}
	for at := range isGap {
		if !isTouched[at] {
			r.report.Existing.Gaps++
		}
	}
}

// newDiagnostics returns the diagnostics that the old side lacks. A denial is also new if its object changes, because the edit can
// make the violation worse, and the admission webhook would reject it. The errors of a broken policy are always new.
func (r *reviewer) newDiagnostics(old, now *preview.Result) []snapshot.Diagnostic {
	prefix := r.repository.Prefix
	roots := []string{filepath.Join(r.base.Dir, prefix), filepath.Join(r.tip.Dir, prefix), "."}
	base := baseline.Revision{Result: old.Result, Paths: roots, Written: old.Input.Snapshot}
	head := baseline.Revision{Result: now.Result, Paths: roots, Written: now.Input.Snapshot}
	added, _ := baseline.Changes(base, head)
	if !slices.ContainsFunc(now.Diagnostics, isPolicyError) {
		return added
	}
	denials := slices.DeleteFunc(baseline.Unexcused(base, head), func(d snapshot.Diagnostic) bool { return !isPolicyError(d) })
	return append(slices.DeleteFunc(added, isPolicyError), denials...)
}

// isModuleFailure reports whether a whole Wasm module cannot be loaded or has crashed. It has not checked the change, so the same
// error in the base is no excuse.
func isModuleFailure(d snapshot.Diagnostic) bool {
	return d.Severity == snapshot.Error && d.Object.Name == "" && d.Missing == 0 && problem.InFamily(d.Code, "EXTEND")
}

func isPolicyError(d snapshot.Diagnostic) bool {
	isDenial := d.Severity == snapshot.Error && d.Policy != ""
	return isDenial || engine.Faulty(d)
}

// problemKey identifies a diagnostic apart from its text and line.
type problemKey struct {
	subject
	code          *snapshot.Code
	field, policy string
}

func keyOf(d snapshot.Diagnostic) problemKey {
	return problemKey{subjectOf(d), d.Code, d.Path, d.Policy}
}

func keysOf(ds []snapshot.Diagnostic) map[problemKey]bool {
	keys := map[problemKey]bool{}
	for _, d := range ds {
		keys[keyOf(d)] = true
	}
	return keys
}

// dropGapsOfErrors removes the gaps that only repeat a listed error, such as an unreadable route.
func (r *reviewer) dropGapsOfErrors() {
	isError := keysOf(r.report.Errors)
	r.report.Gaps = slices.DeleteFunc(r.report.Gaps, func(d snapshot.Diagnostic) bool { return isError[keyOf(d)] })
}

// dropRepetitions lists each edit either as a widening or as a gap. It never drops the only entry that fails the review.
func (r *reviewer) dropRepetitions(c *preview.Comparison, unrendered map[snapshot.Ref]bool) {
	out := &r.report
	failsOnGaps, failsOnAccess := slices.Contains(r.FailOn, "gaps"), slices.Contains(r.FailOn, "access")
	if gapsSuffice := failsOnGaps || !failsOnAccess; gapsSuffice && len(out.Gaps) > 0 {
		// The base may have had such a route all along.
		isUnknown := func(change access.Change) bool { return unrendered[cmp.Or(change.Route...)] }
		out.Access.Changes, out.Access.NewRoutes = slices.DeleteFunc(out.Access.Changes, isUnknown), slices.DeleteFunc(out.Access.NewRoutes, isUnknown)
		out.Access.Widens = len(out.Access.Changes) > 0
	}
	if failsOnAccess || !failsOnGaps {
		out.Gaps = slices.DeleteFunc(out.Gaps, func(d snapshot.Diagnostic) bool {
			return slices.ContainsFunc(out.Access.Changes, func(change access.Change) bool { return c.Repeats(d, change) })
		})
	}
}

// keepEdits reduces the report for a values file that no environment deploys to its widenings and uncompared edits.
func (r *reviewer) keepEdits(file *environment.ValuesFile) {
	out := &r.report
	r.dropGapsOfErrors()
	out.Gaps = slices.DeleteFunc(out.Gaps, func(d snapshot.Diagnostic) bool {
		if file.IsDefaults { // They are rarely complete, and the environments have the chart's other gaps.
			return !file.IsEdited || d.Code != gap.Uncompared
		}
		return !file.IsEdited && d.Code == gitops.NotFollowed
	})
	// A Policy object or a failed Wasm module can hide a widening.
	out.Errors = slices.DeleteFunc(out.Errors, func(d snapshot.Diagnostic) bool { return !isPolicyError(d) && !isModuleFailure(d) })
	out.Warnings, out.Existing = nil, Counts{}
	if len(out.Gaps) == 0 {
		out.BrokenCharts = nil
		out.Summary = &report.Coverage{Complete: true, RoutesChecked: out.Summary.RoutesChecked}
	}
}
