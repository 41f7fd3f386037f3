package checkcmd

import (
	"context"
	"slices"
	"time"

	"github.com/chancery-gateway/chancery/policies"
	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
	"github.com/chancery-gateway/chancery/runtime/command/internal/discover"
	"github.com/chancery-gateway/chancery/runtime/command/internal/session"
	"github.com/chancery-gateway/chancery/runtime/internal/input/gap"
	"github.com/chancery-gateway/chancery/runtime/internal/preview"
	"github.com/chancery-gateway/chancery/runtime/internal/preview/baseline"
	"github.com/chancery-gateway/chancery/runtime/internal/system/problem"
	"github.com/chancery-gateway/chancery/runtime/report"
	"github.com/chancery-gateway/chancery/snapshot"
)

// compileBaseline compiles the paths, and removes the diagnostics that --baseline has for the same version of the same object.
func compileBaseline(ctx context.Context, in *discover.Reader, basePolicies []string) (*checkResult, error) {
	sess, paths := in.Session, in.Paths
	if slices.Contains(paths, "-") && slices.Contains(sess.Input.Baseline, "-") {
		return nil, cli.Usage("only one of PATH and --baseline can be standard input")
	}
	t := &session.Timings{Begun: time.Now()}
	if err := sess.LoadPolicies(ctx); err != nil {
		return nil, err
	}
	baseConfig := sess.Config()
	if len(basePolicies) > 0 {
		s, err := sess.ReadOldPolicies(ctx, basePolicies)
		if err != nil {
			return nil, err
		}
		baseConfig.Policies = func() *policies.Supply { return s }
	}
	defer sess.ShareResults()()
	sides, err := sess.ReadRevisions(ctx, sess.Input.Baseline, paths)
	if err != nil {
		return nil, err
	}
	t.Load = time.Since(t.Begun)
	base, err := sess.Preview(ctx, baseConfig, sides[0], nil)
	if err != nil {
		return nil, err
	}
	base.RequireEffect(preview.AllClasses)
	noteUnreachable(base, sess.Input.FromCluster)
	head, err := sess.Preview(ctx, sess.Config(), sides[1], t)
	if err != nil {
		return nil, err
	}
	head.RequireEffect(preview.AllClasses)
	noteUnreachable(head, sess.Input.FromCluster)
	found := baseline.Unexcused(baseline.Revision{Result: base.Result, Paths: sess.Input.Baseline, Written: base.Input.Snapshot},
		baseline.Revision{Result: head.Result, Paths: paths, Written: head.Input.Snapshot})
	note := "the baseline excuses " + report.Count(len(head.Diagnostics)-len(found), "diagnostic")
	if sess.Settings.Policies != "" && len(basePolicies) == 0 {
		note += "; changes to --policies were not checked (pass --baseline-policies)"
	}
	if sess.Settings.Modules != "" {
		note += "; changes to --modules were not checked"
	}
	blocking := session.EmptyInput(base, head)
	isNew := map[problem.FieldKey]bool{}
	for _, d := range found {
		isNew[problem.FieldKeyOf(&d)] = true
	}
	for _, g := range head.Gaps {
		if g.FailsCheck && isNew[problem.FieldKeyOf(&g.Diagnostic)] {
			blocking = append(blocking, g)
		}
	}
	if sess.Input.FailOnGaps {
		blocking = append(blocking, preview.Edited(base, head)...)
	}
	for _, g := range session.EmptyInput(base) { // an empty baseline excuses nothing, but its renderer has failed too
		found = append(found, g.Diagnostic)
	}
	diagnostics := discover.NewDiagnostics()
	diagnostics.All, in.Summary = found, head.Summary
	return &checkResult{diagnostics, []*session.Timings{t}, blocking, note + "\n" + leftOutNote(head.Diagnostics, found)}, nil
}

// leftOutNote returns a line that counts the unchecked parts of the input whose diagnostics are not printed, or "".
func leftOutNote(all, printed []snapshot.Diagnostic) string {
	count := 0
	for _, d := range all {
		unchecked := gap.IsLeftOut(d) || problem.InFamily(d.Code, "KUBE")
		if unchecked && !slices.Contains(printed, d) {
			count++
		}
	}
	if count == 0 {
		return ""
	}
	return "not checked: " + report.Count(count, "unchanged part") + " of the input; a plain \"chancery check\" lists them\n"
}
