package command

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/chancery-gateway/chancery/runtime/command/internal/baseline"
	"github.com/chancery-gateway/chancery/runtime/compare"
	"github.com/chancery-gateway/chancery/runtime/internal/access"
	"github.com/chancery-gateway/chancery/runtime/internal/input"
	"github.com/chancery-gateway/chancery/runtime/report"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/files"
)

func (a *app) diffCommand() *cobra.Command {
	var format string
	var widening, allowNewRoutes, failOnWarning bool
	c := &cobra.Command{
		Use:   "diff A B",
		Short: "Compare two inputs and show which connections would drain",
		Long: `Compiles both inputs and prints the differences by object, route and Envoy resource.
It also shows which listeners or filter chains Envoy would drain. Edits of routes, endpoints, clusters and certificates drain nothing.
Like the chart, diff does not route to the diagnostics page, unless --publish-diagnostics or --cluster enables that.

With --access, prints the requests that B lets through more easily than A, each with an example and the responsible edit.
The exit code is then 1 if access widens or may widen, 2 if unrendered input that can affect routing differs, and 0 otherwise.`,
		Example: `  chancery diff manifests/ manifests-new/
  git show main:shop.yaml | chancery diff - shop.yaml
  chancery diff --access --format markdown base/ manifests/
  chancery diff --format json old.yaml new.yaml`,
		Args: func(c *cobra.Command, args []string) error {
			if len(args) == 1 && a.input.cluster {
				return nil
			}
			if len(args) != 2 {
				return usage("diff needs two PATHs, the old and the new input; see %q", c.CommandPath()+" --help")
			}
			if args[0] == "-" && args[1] == "-" {
				return usage("only one of the two inputs can be standard input")
			}
			return nil
		},
		RunE: func(c *cobra.Command, args []string) error {
			if !slices.Contains([]string{"text", "json", "markdown"}, format) {
				return usage(`--format %q must be "text" or "json", or "markdown" for a pull request comment`, format)
			}
			if allowNewRoutes && !widening {
				return usage("--allow-new-routes requires --access")
			}
			a.input.AssumeServices = widening
			if !a.input.cluster && !a.settings.IsSet("publish-diagnostics") {
				a.settings.PublishDiagnostics = false // as in the chart and the install manifest
			}
			defer collectRarely()()
			old, now, err := a.compileRevisions(c.Context(), args)
			if err != nil {
				return err
			}
			// Report the input that the user's permissions hide. It is missing on both sides, but still limits the check of this
			// change.
			hidden := slices.DeleteFunc(input.Unchecked(now.Snapshot), input.IsLeftOut)
			defer func() { _ = report.Write(a.err, "text", hidden, report.Options{Colour: terminal(a.err)}) }()
			last := len(args) - 1
			added, resolved := baseline.Changes(baseline.Revision{Result: old, Paths: args[:last]}, baseline.Revision{Result: now, Paths: args[last:]})
			if widening {
				r := (&access.Comparer{AllowNewRoutes: allowNewRoutes}).Diff(old, now, a.admitter.Load().Tenant)
				r = withGaps(r, old, now, a.coverage(now).SkippedClasses)
				if format != "json" && !failOnWarning { // with the flag, each gap is a reason for the exit code
					r.Unchecked = countUnchangedGaps(r, now.Diagnostics, added)
				}
				added = slices.DeleteFunc(added, func(d snapshot.Diagnostic) bool { return slices.Contains(r.Unchecked, describeGap(d)) })
				defer fmt.Fprint(a.err, diagnosticChanges(added, resolved)) // after the result
				if changed := changedUnrendered(old, now, args); len(changed) > 0 {
					return a.rejectUnrendered(r, changed, format)
				}
				return a.writeAccess(r, format, failOnWarning)
			}
			notes := diagnosticChanges(added, resolved) + leftOutNote(now.Diagnostics, added)
			if coverage := a.coverage(now); coverage.RoutesSkipped > 0 {
				notes += coverage.String() + "\n"
			}
			err = a.writeDiff(compare.Results(old, now), now.Errors(), notes, format)
			if err != nil {
				return failure("writing the response: %w", err)
			}
			return exitStatus(now.Diagnostics, failOnWarning)
		},
	}
	c.Flags().StringVar(&format, "format", "text", "Output `format`: text, json, or markdown for a pull request comment.")
	c.Flags().BoolVar(&widening, "access", false, "Report only changes that widen access.")
	c.Flags().BoolVar(&allowNewRoutes, "allow-new-routes", false, "With --access, list a new route without failing, if it has all the guards of its host's other routes.")
	c.Flags().BoolVar(&failOnWarning, "fail-on-warning", false, "Exit with 4 if B has warnings. With --access, exit with 4 if a part of the input could not be compared.")
	return c
}

func (a *app) writeAccess(r access.Report, format string, failOnGaps bool) (err error) {
	switch format {
	case "json":
		err = writeJSON(a.out, r)
	case "markdown":
		_, err = fmt.Fprint(a.out, r.Markdown())
	default:
		_, err = fmt.Fprint(a.out, r.Text())
	}
	switch {
	case err != nil:
		return failure("writing the response: %w", err)
	case r.Widens:
		return &status{code: exitErrors}
	case failOnGaps && len(r.Unchecked) > 0:
		return &status{code: exitWarning}
	}
	return nil
}

// rejectUnrendered returns the error for unrendered files that differ. A reviewer still gets the changes that could be compared.
func (a *app) rejectUnrendered(r access.Report, changed []string, format string) error {
	if format != "json" {
		r.Widens = true
		r.Changes = append(r.Changes, access.Change{Kind: access.Weakened, Message: "unrendered input differs: " + strings.Join(changed, ", ")})
		_ = a.writeAccess(r, format, false) // the usage error takes precedence
	}
	return usage("--access cannot compare unrendered input that differs and can affect routing (%s): %s; render it with -k, helm template or envsubst, or pass --exclude",
		files.Unrendered.ID, strings.Join(changed, ", "))
}
