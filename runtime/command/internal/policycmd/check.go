package policycmd

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/chancery-gateway/chancery/policies"
	policy "github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
	"github.com/chancery-gateway/chancery/runtime/command/internal/discover"
	"github.com/chancery-gateway/chancery/runtime/command/internal/session"
	"github.com/chancery-gateway/chancery/runtime/internal/input"
	"github.com/chancery-gateway/chancery/runtime/internal/input/gap"
	"github.com/chancery-gateway/chancery/runtime/internal/load"
	"github.com/chancery-gateway/chancery/runtime/internal/preview"
	"github.com/chancery-gateway/chancery/runtime/internal/system/problem"
	"github.com/chancery-gateway/chancery/runtime/report"
	"github.com/chancery-gateway/chancery/snapshot"
)

func checkCommand(in *discover.Reader) *cobra.Command {
	sess := in.Session
	var format string
	var from []string
	var failOnWarning bool
	c := &cobra.Command{
		Use:   "check PATH...",
		Short: "Validate policies and evaluate objects against them",
		Long: `Parses policies, checks them for forbidden built-in functions, and type-checks them against the input schemas.
With --from, --discover or --cluster, also reads objects as check does, and reports the policy results and the input
that was not checked.

Exit codes: 0 success, 1 an object is denied or has an error, 2 usage error, 3 a policy is invalid, 4 warnings with
--fail-on-warning.`,
		Example: `  chancery policy check guardrails/
  chancery policy check guardrails/ --from manifests/ --format sarif`,
		Args: func(c *cobra.Command, args []string) error { return cmp.Or(cli.NeedPaths(c, args), in.SetPaths(from)) },
		RunE: func(c *cobra.Command, paths []string) error {
			if !slices.Contains(report.Formats(), format) {
				return cli.Usage("--format %q must be one of %s", format, strings.Join(report.Formats(), ", "))
			}
			noteOverriddenPolicies(sess, paths)
			if err := readPolicies(c.Context(), sess, paths); err != nil {
				return err
			}
			noteMisplacedRoutes(c, sess.Policies())
			found, ids, evaluated := discover.NewDiagnostics(), map[string]bool{}, 0
			err := in.Each(c.Context(), func(p discover.Part) error {
				found.Add(p.Name, policyDiagnostics(p.Session, p.Result)...)
				for _, loaded := range p.Admitter.Policies() {
					ids[loaded.ID] = true
				}
				evaluated += len(p.Admitter.Verdicts())
				return nil
			})
			if err != nil {
				return err
			}
			options := sess.ReportOptions(format, slices.Concat(paths, in.Paths))
			if in.HasInput() {
				options.Coverage = in.Summary
			}
			if err := found.Write(sess.Out, format, options); err != nil {
				return cli.Failure("writing diagnostics: %w", err)
			}
			summary := fmt.Sprintf("%s; %s, %s evaluated", report.Summary(found.All), report.Count(len(ids), "policy"), report.Count(evaluated, "object"))
			switch {
			case format == "json", format == "sarif": // these contain the summary
			case in.HasInput():
				in.PrintSummary(summary + "; ")
			default:
				fmt.Fprintln(sess.Err, summary)
			}
			return in.End(session.SummaryFormat(format), cli.ExitStatus(found.All, failOnWarning))
		},
	}
	c.Flags().StringSliceVar(&from, "from", nil, "Manifest `paths` with the objects to evaluate.")
	c.Flags().StringVar(&format, "format", "text", "Output `format`: "+strings.Join(report.Formats(), ", ")+".")
	c.Flags().BoolVar(&failOnWarning, "fail-on-warning", false, "Exit with 4 if there are warnings.")
	return c
}

// readPolicies reads policy sources, and calls usePolicies.
func readPolicies(ctx context.Context, sess *session.Session, sources []string) error {
	s, err := sess.ReadPolicies(ctx, sources)
	if err == nil {
		usePolicies(sess, s)
	}
	return err
}

// noteOverriddenPolicies names the sources of --policies that a command does not read, because its arguments replace them.
func noteOverriddenPolicies(sess *session.Session, paths []string) {
	isRead := func(source string) bool {
		return slices.ContainsFunc(paths, func(path string) bool { return absolute(path) == absolute(source) })
	}
	if unread := slices.DeleteFunc(load.List(sess.Settings.Policies), isRead); len(unread) > 0 {
		fmt.Fprintf(sess.Err, "note: the arguments are read as policies, and replace --policies %s; pass manifests with --from\n",
			snapshot.RedactURLs(strings.Join(unread, ",")))
	}
}

// absolute lets a path of chancery.yaml equal the same path on the command line.
func absolute(path string) string {
	if full, err := filepath.Abs(path); err == nil {
		return full
	}
	return path
}

// noteMisplacedRoutes names --from if a command got manifests in place of policies. With other input, they are probably test data.
func noteMisplacedRoutes(c *cobra.Command, s *policies.Supply) (found bool) {
	found = s.HasRoutes && !slices.ContainsFunc([]string{"from", "cluster", "discover"}, c.Flags().Changed)
	if found {
		c.PrintErrln("note: the routes among the policies are not evaluated; pass manifests with --from")
	}
	return found
}

// usePolicies prepares a session to evaluate policies on objects of any kind.
func usePolicies(sess *session.Session, s *policies.Supply) {
	sess.UsePolicies(s) // its Tenants decide whether --cluster reads Pods
	sess.Input.KeepUnused, sess.Input.AssumeSecrets = true, true
	sess.Settings.Envoy = "none"
	if sess.Input.FromCluster {
		// Like any local file, a Policy of the sources replaces its applied version.
		for _, o := range s.Objects {
			sess.Input.Replaced = append(sess.Input.Replaced, o.Ref)
		}
	}
}

// readAllKinds reads the objects for a policy command. Policies can match any kind, so all are kept.
func readAllKinds(ctx context.Context, sess *session.Session, from []string) (*input.Revision, error) {
	sess.Input.KeepUnused, sess.Input.AssumeSecrets = true, true
	return sess.Read(ctx, from)
}

// policyDiagnostics returns the diagnostics of the newest result that concern policies and tenancy, or input that they did not see.
func policyDiagnostics(sess *session.Session, r *preview.Result) []snapshot.Diagnostic {
	limitsPolicies := map[snapshot.Diagnostic]bool{}
	for _, g := range r.Gaps {
		g.Digest = ""
		limitsPolicies[g.Diagnostic] = g.Severity == snapshot.Warning
	}
	for _, errs := range r.RouteErrors() {
		for _, d := range errs {
			d.Digest = ""
			limitsPolicies[d] = true
		}
	}
	// An audit and a test have a result for each gap, but policy check would pass a route whose error is a gap.
	needsGapErrors := sess.Point != policy.PointAudit
	return slices.DeleteFunc(slices.Clone(r.Diagnostics), func(d snapshot.Diagnostic) bool {
		d.Digest = ""
		ofSource := slices.ContainsFunc(sess.Policies().Findings, func(own snapshot.Diagnostic) bool { return own.Code == d.Code && own.Message == d.Message })
		ofPolicy := d.Policy != "" || problem.InFamily(d.Code, "POLICY", "TENANT")
		isGapError := needsGapErrors && r.IsGapError(d)
		return !isGapError && !ofSource && !ofPolicy && !limitsPolicies[d] && !hidesFromPolicies(sess, r, d)
	})
}

// previewGaps returns the policyDiagnostics that are not decisions on objects.
func previewGaps(sess *session.Session, r *preview.Result) []snapshot.Diagnostic {
	return slices.DeleteFunc(policyDiagnostics(sess, r), isDecision)
}

func isDecision(d snapshot.Diagnostic) bool {
	return d.Policy != "" && d.Object.Name != "" && !gap.IsLeftOut(d)
}

// hidesFromPolicies reports whether a diagnostic can explain why a policy was not evaluated on a part of the input.
func hidesFromPolicies(sess *session.Session, r *preview.Result, d snapshot.Diagnostic) bool {
	if d.Severity == snapshot.Info {
		return gap.IsLeftOut(d) || d.Code == gap.Releases
	}
	if d.Code.Class == snapshot.Unreadable || problem.InFamily(d.Code, "FILE", "KUBE", "EXTEND") {
		return true
	}
	o := cmp.Or(r.Snapshot.Get(d.Object.GroupKind(), d.Object.Namespace, d.Object.Name), &snapshot.Object{Ref: d.Object})
	synthesized := d.Position.File == "" && o.UID == ""
	return !synthesized && len(sess.Admitter().Skipped(o)) > 0
}

// reportGaps prints the input that a policy command did not check, and the summary of check.
func reportGaps(env *cli.Env, gaps []snapshot.Diagnostic, coverage *report.Coverage) {
	_ = report.Write(env.Err, "text", gaps, report.Options{Colour: cli.WantsColor(env.Err)}) // standard error
	fmt.Fprintln(env.Err, coverage)
}
