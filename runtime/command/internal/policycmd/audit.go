package policycmd

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	policy "github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/runtime/command/internal/audit"
	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
	"github.com/chancery-gateway/chancery/runtime/command/internal/discover"
	"github.com/chancery-gateway/chancery/runtime/command/internal/heap"
	"github.com/chancery-gateway/chancery/runtime/command/internal/session"
	"github.com/chancery-gateway/chancery/runtime/internal/load"
	"github.com/chancery-gateway/chancery/snapshot"
)

func auditCommand(in *discover.Reader) *cobra.Command {
	sess := in.Session
	var format string
	var from []string
	formats := strings.Join(audit.Formats, ", ")
	c := &cobra.Command{
		Use:   "audit [POLICIES...] [--from PATH]",
		Short: "Report which objects comply with which policies",
		Long: `Reports one result for each policy and each object that it matches: pass, fail, waived or skipped.
The report has totals by policy and tenant, and marks the exceptions that are unused or expire within 30 days.
POLICIES defaults to --policies. The Policy objects of the input apply too.
Without --from or --cluster, it audits the working directory with --discover, and needs a policy.
Each part of the input that could not be checked has a skipped row. --allow-unchecked accepts such parts.

Exit codes: 0 success, 1 an object is denied or has an error, 2 input that was not checked or a usage error, 3 a policy
is invalid.`,
		Example: `  chancery policy audit guardrails/
  chancery policy audit guardrails/ --from manifests/
  chancery policy audit guardrails/ --cluster --format html > audit.html`,
		Args: func(*cobra.Command, []string) error { return in.RequirePaths(from) },
		RunE: func(c *cobra.Command, paths []string) error {
			defer heap.CollectRarely()()
			if !slices.Contains(audit.Formats, format) {
				return cli.Usage("--format %q must be one of %s", format, formats)
			}
			if format == "text" {
				sess.WrapLines()
			}
			if len(paths) == 0 {
				paths = load.List(sess.Settings.Policies)
			}
			noteOverriddenPolicies(sess, paths)
			sess.Point = policy.PointAudit
			if err := readPolicies(c.Context(), sess, paths); err != nil {
				return err
			}
			return runAudit(c.Context(), in, format, paths, noteMisplacedRoutes(c, sess.Policies()))
		},
	}
	c.Flags().StringSliceVar(&from, "from", nil, "Manifest `paths` with the objects to evaluate.")
	c.Flags().StringVar(&format, "format", "text", "Output `format`: "+formats+".")
	return c
}

func runAudit(ctx context.Context, in *discover.Reader, format string, sources []string, hasMisplacedRoutes bool) error {
	builder := audit.NewBuilder(time.Now())
	var found []snapshot.Diagnostic
	policyCount := 0
	err := in.Each(ctx, func(p discover.Part) error {
		p.RequireRoutes()
		if in.Discovers {
			p.RequireEvaluation()
		}
		all := policyDiagnostics(p.Session, p.Result)
		decisions := slices.DeleteFunc(slices.Clone(all), func(d snapshot.Diagnostic) bool { return !isDecision(d) })
		builder.Add(p, slices.DeleteFunc(slices.Clone(all), isDecision), decisions)
		found, policyCount = append(found, all...), policyCount+len(p.Admitter.Policies())
		return nil
	})
	if err != nil {
		return err
	}
	// An invalid policy is not loaded either, but the report has its error.
	if in.Discovers && policyCount == 0 && !slices.ContainsFunc(found, engine.Faulty) {
		return cli.Usage("there is no policy to audit; pass a file or directory with Policy objects or Rego, as in: chancery policy audit guardrails/")
	}
	r := builder.Report(in.Summary)
	// If other routes were checked, those among the policies are test data, and the policies only match no object.
	sawNothing := len(r.Results) == 0 && in.Summary.RoutesChecked == 0
	if hasMisplacedRoutes && sawNothing && !slices.ContainsFunc(found, engine.Faulty) {
		return cli.Usage("no object was audited, because the arguments are read as policies; pass manifests with --from, as in: " +
			"chancery policy audit guardrails/ --from manifests/")
	}
	if err := r.Write(in.Out, format, in.ReportOptions(format, slices.Concat(sources, in.Paths))); err != nil {
		return cli.Failure("writing the report: %w", err)
	}
	if format == "text" {
		builder.DropListedGaps()
	}
	if format != "json" && format != "html" { // these contain the gaps
		in.PrintDiagnostics(builder.Diagnostics)
		in.PrintSummary("")
	}
	return in.FinishWith(session.Ending{Summary: in.Summary, Format: format, Gaps: in.Blocking(true)}, cli.ExitStatus(found, false))
}
