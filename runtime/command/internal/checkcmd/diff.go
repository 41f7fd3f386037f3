package checkcmd

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
	"github.com/chancery-gateway/chancery/runtime/command/internal/heap"
	"github.com/chancery-gateway/chancery/runtime/command/internal/session"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/compare"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/plan"
	"github.com/chancery-gateway/chancery/runtime/internal/input/assume"
	"github.com/chancery-gateway/chancery/runtime/internal/input/gap"
	"github.com/chancery-gateway/chancery/runtime/internal/preview"
	"github.com/chancery-gateway/chancery/runtime/internal/preview/baseline"
	"github.com/chancery-gateway/chancery/runtime/internal/system/problem"
	"github.com/chancery-gateway/chancery/runtime/internal/system/redact"
	"github.com/chancery-gateway/chancery/runtime/internal/system/reportformat"
	"github.com/chancery-gateway/chancery/runtime/report"
	"github.com/chancery-gateway/chancery/snapshot"
)

func diffCommand(sess *session.Session) *cobra.Command {
	var format, runningFile string
	var widening, allowNewRoutes, failOnWarning bool
	c := &cobra.Command{
		Use:   "diff A B",
		Short: "Compare two inputs and show which connections would drain",
		Long: `Compiles both inputs and prints the differences by object, setting, route and Envoy resource.
Each changed setting has its old value, its new value and its source. Values that can be credentials are hidden.
It also shows which listeners or filter chains Envoy would drain. Edits of routes, endpoints, clusters and certificates
drain nothing.

With --access, prints the requests that B lets through more easily than A, each with an example and the responsible
edit.
The exit code is then 1 if access widens or may widen, 2 if the edit depends on input that could not be checked, and 0
otherwise.
--allow-unchecked accepts such input.

With --running FILE, shows what an upgrade to this binary changes. It compares Envoy's /config_dump, or an earlier
release's
"compile --emit ads", with the configuration that PATH... or --cluster compiles to. The exit code is 2 if FILE is
incomplete.
FILE contains credentials, so pipe it instead of saving it.`,
		Example: `  chancery diff manifests/ manifests-new/
  git show main:shop.yaml | chancery diff - shop.yaml
  chancery diff --access --format markdown base/ manifests/
  chancery diff --format json old.yaml new.yaml
  curl -s localhost:8001/config_dump | chancery diff --running - --cluster`,
		Args: func(c *cobra.Command, args []string) error {
			if c.Flags().Changed("running") {
				return checkRunningArgs(sess, runningFile, args)
			}
			if len(args) == 1 && sess.Input.FromCluster {
				return nil
			}
			if len(args) != 2 {
				return cli.Usage("diff needs two PATHs, the old and the new input; see %q", c.CommandPath()+" --help")
			}
			if args[0] == "-" && args[1] == "-" {
				return cli.Usage("only one of the two inputs can be standard input")
			}
			return nil
		},
		RunE: func(c *cobra.Command, args []string) error {
			if !slices.Contains([]string{"text", "json", "markdown"}, format) {
				return cli.Usage(`--format %q must be "text" or "json", or "markdown" for a pull request comment`, format)
			}
			if allowNewRoutes && !widening {
				return cli.Usage("--allow-new-routes requires --access")
			}
			if runningFile != "" && widening {
				return cli.Usage("--access cannot be combined with --running, because a dump has no source objects")
			}
			if runningFile != "" {
				return diffRunning(c.Context(), sess, runningFile, args, format, failOnWarning)
			}
			sess.Input.AssumeSecrets, sess.Input.KeepDeletions = widening, !widening
			defer heap.CollectRarely()()
			defer sess.ShareResults()()
			old, now, err := sess.PreviewRevisions(c.Context(), args)
			if err != nil {
				return err
			}
			last := len(args) - 1
			added, resolved := baseline.Changes(baseline.Revision{Result: old.Result, Paths: args[:last]}, baseline.Revision{Result: now.Result, Paths: args[last:]})
			gaps, err := compareSides(old, now, widening)
			if err != nil {
				return err
			}
			if len(gaps.Touched)+now.Errors() == 0 && readNoObject(old) && readNoObject(now) && mayBeDifferentFiles(args) {
				return cli.Usage("nothing was compared, because neither %s nor %s has a Kubernetes object; diff needs manifests", args[0], args[last])
			}
			preview.HideURLCredentials(added, resolved)
			end := session.Ending{Summary: gaps.Summary, Format: format, Gaps: session.EmptyInput(old, now)}
			if widening {
				changes := gaps.Diff(allowNewRoutes)
				r := gaps.Access(changes, added, format != "json" && !failOnWarning) // with the flag, each line is a reason for the exit code
				preview.HideTokens(r.Changes)
				preview.HideTokens(r.NewRoutes)
				end.Gaps = append(end.Gaps, gaps.Touched...)
				err = writeAccess(sess.Env, r, format, failOnWarning)
				errs, changed := redact.Fields(sess.Err, [][]snapshot.Diagnostic{r.Diagnostics, resolved})
				fmt.Fprint(errs, reportformat.Wrap(diagnosticChanges(changed[0], changed[1])))
				limitsResult := now.Summary.RoutesChecked == 0 || len(now.Summary.StandIns) > 0
				if limitsResult && format != "json" {
					_ = writeWrapped(sess.Err, now.Summary.String()+"\n") // standard error
				}
			} else {
				notes := diagnosticChanges(added, resolved) + leftOutNote(now.Diagnostics, added)
				if line := now.OtherClusters(); line != "" {
					notes += line + "\n"
				}
				if now.Summary.RoutesSkipped > 0 {
					notes += now.Summary.String() + "\n"
				}
				differences := compare.Results(old.Result, now.Result)
				differences.Settings = plan.Without(differences.Settings, now.Input.Unrendered)
				plan.NameTeams(differences.Settings, now.Admitter.Tenant)
				if err := writeDiff(sess.Env, differences, gaps, now.Errors(), notes, format); err != nil {
					return cli.Failure("writing the response: %w", err)
				}
				err = cli.ExitStatus(now.Diagnostics, failOnWarning)
			}
			// Report the input that the user's permissions hide. It is missing on both sides, but still limits the check of this
			// change.
			hidden := slices.DeleteFunc(assume.Unchecked(now.Snapshot), gap.IsLeftOut)
			_ = report.Write(sess.Err, "text", hidden, report.Options{Colour: cli.WantsColor(sess.Err)}) // standard error
			return sess.FinishWith(end, err)
		},
	}
	c.Flags().StringVar(&format, "format", "text", "Output `format`: text, json, or markdown for a pull request comment.")
	c.Flags().StringVar(&runningFile, "running", "", "Compare the input with the `file` that Envoy's /config_dump or \"compile --emit ads\" wrote. - is standard input.")
	c.Flags().BoolVar(&widening, "access", false, "Report only changes that widen access.")
	c.Flags().BoolVar(&allowNewRoutes, "allow-new-routes", false, "With --access, list a new route without failing, if it has all the guards of its host's other routes.")
	c.Flags().BoolVar(&failOnWarning, "fail-on-warning", false, "Exit with 4 if B has warnings. With --access, exit with 4 if a part of the input could not be compared.")
	return c
}

// readNoObject is false for input that has only kinds without an effect on routing, such as Deployments.
func readNoObject(r *preview.Result) bool {
	isSkippedKind := func(d snapshot.Diagnostic) bool { return problem.IsSkippedKind(d.Code) && d.Object.Kind != "" }
	return r.Summary.Objects+len(r.Gaps) == 0 && !slices.ContainsFunc(r.Input.Findings(), isSkippedKind)
}

// mayBeDifferentFiles is false if a path is a directory, or if both are regular files with the same content.
func mayBeDifferentFiles(paths []string) bool {
	var contents []string
	for _, path := range paths {
		info, err := os.Stat(path)
		if err == nil && info.IsDir() {
			return false
		}
		if err != nil || !info.Mode().IsRegular() { // A pipe cannot be read again.
			continue
		}
		if content, err := os.ReadFile(path); err == nil {
			contents = append(contents, string(content))
		}
	}
	return len(contents) < 2 || contents[0] != contents[1]
}

func compareSides(old, now *preview.Result, byAccess bool) (*preview.Comparison, error) {
	if byAccess {
		return preview.CompareAccess(old, now, preview.Scope{})
	}
	return preview.Compare(old, now), nil
}

func accessColor(r preview.AccessReport) reportformat.Color {
	switch {
	case r.Widens:
		return reportformat.Red
	case r.Incomplete:
		return reportformat.Yellow
	}
	return reportformat.Green
}

func writeAccess(env *cli.Env, r preview.AccessReport, format string, failOnWarning bool) (err error) {
	out, shown := redact.Fields(env.Out, r)
	switch format {
	case "json":
		err = reportformat.JSON(env.Out, r)
	case "markdown":
		_, err = fmt.Fprint(out, reportformat.WithoutCommands(shown.Markdown()))
	default:
		headline, details, _ := strings.Cut(reportformat.WithoutCommands(shown.Text()), "\n")
		_, err = fmt.Fprintf(out, "%s\n%s", accessColor(r).Paint(headline, cli.WantsColor(env.Out)), reportformat.Wrap(details))
	}
	switch {
	case err != nil:
		return cli.Failure("writing the response: %w", err)
	case r.Widens:
		return &cli.Status{Code: cli.ExitErrors}
	case failOnWarning && r.HasWarnings:
		return &cli.Status{Code: cli.ExitWarning}
	}
	return nil
}
