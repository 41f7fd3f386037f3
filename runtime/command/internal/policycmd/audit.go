package policycmd

import (
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	policy "github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/runtime/command/internal/audit"
	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
	"github.com/chancery-gateway/chancery/runtime/command/internal/session"
	"github.com/chancery-gateway/chancery/runtime/internal/load"
	"github.com/chancery-gateway/chancery/snapshot"
)

func auditCommand(sess *session.Session) *cobra.Command {
	var format string
	var from []string
	formats := strings.Join(audit.Formats, ", ")
	c := &cobra.Command{
		Use:   "audit [POLICIES...] --from PATH",
		Short: "Report which objects comply with which policies",
		Long: `Reports one result for each policy and each object that it matches: pass, fail, waived or skipped.
The report has totals by policy and tenant, and marks the exceptions that are unused or expire within 30 days.
POLICIES defaults to --policies. The Policy objects of the input apply too.
Each part of the input that could not be checked is a gap, and has a skipped row. --allow-unchecked accepts gaps.

Exit codes: 0 success, 1 an object is denied or unreadable, 2 a gap or a usage error, 3 a policy is invalid.`,
		Example: `  chancery policy audit guardrails/ --from manifests/
  chancery policy audit guardrails/ --cluster --format html > audit.html`,
		RunE: func(c *cobra.Command, paths []string) error {
			if len(from) == 0 && !sess.Input.FromCluster {
				return cli.Usage("audit needs --from or --cluster; see %q", c.CommandPath()+" --help")
			}
			if !slices.Contains(audit.Formats, format) {
				return cli.Usage("--format %q must be one of %s", format, formats)
			}
			if len(paths) == 0 {
				paths = load.List(sess.Settings.Policies)
			}
			sess.Point = policy.PointAudit
			r, err := previewPolicies(c.Context(), sess, paths, from)
			if err != nil {
				return err
			}
			r.RequireRoutes()
			gaps := previewGaps(sess, r)
			options := sess.ReportOptions(format, slices.Concat(paths, from))
			in := audit.Input{Admitter: r.Admitter, Decision: r.Decision, Gaps: r.Gaps, Diagnostics: gaps, Summary: r.Summary}
			result := audit.New(in, time.Now())
			decisions := slices.DeleteFunc(policyDiagnostics(sess, r), func(d snapshot.Diagnostic) bool { return !isDecision(d) })
			otherErrors := result.AddErrors(decisions)
			if err := result.Write(sess.Out, format, options); err != nil {
				return cli.Failure("writing the report: %w", err)
			}
			if format != "json" && format != "html" { // these contain the gaps
				reportGaps(sess.Env, slices.Concat(gaps, otherErrors), r.Summary)
			}
			return sess.FinishWith(session.Ending{Summary: r.Summary, Format: format, Gaps: r.Gaps}, cli.ExitStatus(policyDiagnostics(sess, r), false))
		},
	}
	c.Flags().StringSliceVar(&from, "from", nil, "Manifest `paths` with the objects to evaluate.")
	c.Flags().StringVar(&format, "format", "text", "Output `format`: "+formats+".")
	return c
}
