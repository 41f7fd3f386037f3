package checkcmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
	"github.com/chancery-gateway/chancery/runtime/command/internal/discover"
	"github.com/chancery-gateway/chancery/runtime/command/internal/heap"
	"github.com/chancery-gateway/chancery/runtime/command/internal/session"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/serving"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate"
	"github.com/chancery-gateway/chancery/runtime/internal/input"
	"github.com/chancery-gateway/chancery/runtime/internal/preview"
	"github.com/chancery-gateway/chancery/runtime/internal/proxy/supervisor"
	"github.com/chancery-gateway/chancery/runtime/report"
	"github.com/chancery-gateway/chancery/snapshot"
)

func checkCommand(in *discover.Reader) *cobra.Command {
	sess := in.Session
	var format, admission string
	var basePolicies []string
	var timed, failOnWarning bool
	c := &cobra.Command{
		Use:   "check [PATH...]",
		Short: "Validate manifests",
		Long: `Compiles manifests and reports each problem with its file, line, object, field and fix.
Without PATH, it checks the working directory with --discover, and exits with 2 if a part could not be checked.
If an Envoy binary is found, it validates the result too; --envoy none skips this.
The summary counts the checked routes, and names the classes of other controllers that were skipped.
If a part of the input could not be checked, it gets a warning, and the last line starts with INCOMPLETE.
It also exits with 2 if a route that moves to Chancery loses another gateway's protection.

It assumes that each Gateway has its own Service, as with the chart, so several can use port 80. For "chancery serve"
or another installation, pass --gateway-service-template= instead. --cluster reads this setting from the cluster.`,
		Example: `  chancery check                                      # all charts, overlays and clusters of a repository
  chancery check manifests/
  chancery check -k overlays/production
  chancery check -k --adopt-gateway-classes envoy .   # a repository for another controller
  chancery check --follow clusters/production         # a Flux or Argo CD repository
  chancery check --cluster manifests/                 # merged with the live cluster
  chancery check --format github manifests/           # annotations in a GitHub workflow
  chancery check --format sarif manifests/ > out.sarif
  chancery check --policies guardrails/ manifests/
  chancery check --baseline base/manifests manifests/  # only the problems of a pull request
  chancery check --policies guardrails/ --admission-review review.json
  chancery check --with ../platform --var DOMAIN=example.com manifests/
  helm template shop ./chart | chancery check --default-namespace shop --fail-on-warning -`,
		Args: func(_ *cobra.Command, paths []string) error {
			if admission != "" {
				return in.SetPaths(paths)
			}
			return in.RequirePaths(paths)
		},
		RunE: func(c *cobra.Command, paths []string) error {
			if admission != "" {
				return reviewAdmission(c.Context(), sess, admission, paths)
			}
			if !slices.Contains(report.Formats(), format) {
				return cli.Usage("--format %q must be one of %s", format, strings.Join(report.Formats(), ", "))
			}
			if _, err := supervisor.Find(sess.Settings.Envoy); errors.Is(err, supervisor.ErrNotFound) {
				fmt.Fprintln(sess.Err, "note: Envoy validation is skipped: "+err.Error())
			}
			defer heap.CollectRarely()()
			sess.Input.Checking, sess.Input.AssumeSecrets = true, true
			r, err := check(c.Context(), in, basePolicies)
			if err != nil {
				return err
			}
			found, options := r.diagnostics.All, sess.ReportOptions(format, in.Paths)
			options.Coverage = in.Summary
			if err := r.diagnostics.Write(sess.Out, format, options); err != nil {
				return cli.Failure("writing diagnostics: %w", err)
			}
			if format != "json" && format != "sarif" { // these contain the summary
				in.PrintSummary(report.Summary(found) + "; ")
			}
			fmt.Fprint(sess.Err, r.baselineSummary)
			for _, t := range r.timings {
				if err := t.Finish(sess.Err, timed); err != nil {
					return cli.Failure("writing timings: %w", err)
				}
			}
			return sess.FinishWith(session.Ending{Summary: in.Summary, Format: session.SummaryFormat(format), Gaps: r.blocking}, cli.ExitStatus(found, failOnWarning))
		},
	}
	c.Flags().StringVar(&format, "format", "text", "Output `format`: "+strings.Join(report.Formats(), ", ")+".")
	c.Flags().StringVar(&admission, "admission-review", "", "AdmissionReview `file` (or -) to evaluate as the webhook would. PATH supplies the other objects.")
	c.Flags().BoolVar(&timed, "timings", false, "Print stage durations in nanoseconds and object counts to standard error, as one JSON line.")
	c.Flags().BoolVar(&failOnWarning, "fail-on-warning", false, "Exit with 4 if there are warnings.")
	c.Flags().StringSliceVar(&sess.Input.Baseline, "baseline", nil, "Manifest `paths` of the base revision. Its diagnostics are omitted for objects that have not changed.")
	c.Flags().StringSliceVar(&basePolicies, "baseline-policies", nil, "Policy `sources` of the base revision, so that a new rule reports its existing violations.")
	c.MarkFlagsMutuallyExclusive("baseline", "admission-review")
	return c
}

// checkResult is the output of check.
type checkResult struct {
	diagnostics *discover.Diagnostics
	// timings has an entry for each environment.
	timings []*session.Timings
	// blocking are the gaps that make the command exit with 2.
	blocking []input.Gap
	// baselineSummary holds whole lines, and is empty without --baseline.
	baselineSummary string
}

func check(ctx context.Context, in *discover.Reader, basePolicies []string) (*checkResult, error) {
	in.ChecksClassless = true
	if !in.Discovers && !in.Input.FromCluster { // Otherwise, the discovery or the installation supplies the setting.
		if err := in.Settings.Inherit(map[string]string{"gateway-service-template": "chancery"}, "check"); err != nil {
			return nil, cli.Usage("%w", err)
		}
	}
	if len(in.Input.Baseline) > 0 {
		return compileBaseline(ctx, in, basePolicies)
	}
	if len(basePolicies) > 0 {
		return nil, cli.Usage("--baseline-policies requires --baseline")
	}
	r := &checkResult{diagnostics: discover.NewDiagnostics()}
	err := in.Each(ctx, func(p discover.Part) error {
		p.RequireEffect(p.ByUser)
		noteUnreachable(p.Result, in.Input.FromCluster)
		r.diagnostics.Add(p.Name, p.Diagnostics...)
		r.timings = append(r.timings, p.Timings)
		return nil
	})
	r.blocking = in.Blocking(in.Input.FailOnGaps)
	return r, err
}

// noteUnreachable adds the notes on routes that receive no requests, or reach no pod of a cluster. The server reports those
// in each route's status and Events instead.
func noteUnreachable(r *preview.Result, fromCluster bool) {
	explainer := serving.NewExplainer(r.Result)
	notes := explainer.Unreachable(func(o *snapshot.Object) bool { return r.Checked(o.Ref) })
	if fromCluster {
		notes = append(notes, explainer.MissingPodPorts()...)
	}
	if len(notes) > 0 {
		evaluate.Locate(notes, r.Snapshot)
		r.Diagnostics = snapshot.SortDiagnostics(slices.Concat(r.Diagnostics, notes))
	}
}
