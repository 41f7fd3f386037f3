package command

import (
	"context"
	"slices"
	"time"

	"github.com/chancery-gateway/chancery/policies"
	"github.com/chancery-gateway/chancery/runtime/command/internal/baseline"
	"github.com/chancery-gateway/chancery/runtime/command/internal/preview"
	"github.com/chancery-gateway/chancery/runtime/internal/input"
	"github.com/chancery-gateway/chancery/runtime/report"
	"github.com/chancery-gateway/chancery/snapshot"
)

// compileBaseline compiles the paths, and removes the diagnostics that --baseline has for the same version of the same object.
func (a *app) compileBaseline(ctx context.Context, paths, basePolicies []string) (*checkResult, error) {
	if slices.Contains(paths, "-") && slices.Contains(a.input.Baseline, "-") {
		return nil, usage("only one of PATH and --baseline can be standard input")
	}
	t := &timings{begun: time.Now()}
	if err := a.loadPolicies(ctx); err != nil {
		return nil, err
	}
	baseConfig := a.config()
	if len(basePolicies) > 0 {
		s, err := a.readOldPolicies(ctx, basePolicies)
		if err != nil {
			return nil, err
		}
		baseConfig.Policies = func() *policies.Supply { return s }
	}
	sides, err := a.readRevisions(ctx, a.input.Baseline, paths)
	if err != nil {
		return nil, err
	}
	t.Load = time.Since(t.begun)
	base, err := a.preview(ctx, baseConfig, sides[0], nil)
	if err != nil {
		return nil, err
	}
	noteUnreachable(base)
	head, err := a.preview(ctx, a.config(), sides[1], t)
	if err != nil {
		return nil, err
	}
	noteUnreachable(head)
	found := baseline.Unexcused(baseline.Revision{Result: base.Result, Paths: a.input.Baseline}, baseline.Revision{Result: head.Result, Paths: paths})
	note := "the baseline excuses " + report.Count(len(head.Diagnostics)-len(found), "diagnostic")
	if a.settings.Policies != "" && len(basePolicies) == 0 {
		note += "; changes to --policies were not checked (pass --baseline-policies)"
	}
	if a.settings.Modules != "" {
		note += "; changes to --modules were not checked"
	}
	blocking := emptyInput(base, head)
	if a.input.failOnGaps {
		blocking = append(blocking, preview.Edited(base, head)...)
	}
	for _, g := range emptyInput(base) { // an empty baseline excuses nothing, but its renderer has failed too
		found = append(found, g.Diagnostic)
	}
	return &checkResult{found, head.Summary, t, blocking, note + "\n" + leftOutNote(head.Diagnostics, found)}, nil
}

// leftOutNote returns a line that counts the unchecked parts of the input whose diagnostics are not printed, or "".
func leftOutNote(all, printed []snapshot.Diagnostic) string {
	count := 0
	for _, d := range all {
		unchecked := input.IsLeftOut(d) || inFamily(d, "KUBE")
		if unchecked && !slices.Contains(printed, d) {
			count++
		}
	}
	if count == 0 {
		return ""
	}
	return "not checked: " + report.Count(count, "unchanged part") + " of the input; a plain \"chancery check\" lists them\n"
}
