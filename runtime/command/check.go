package command

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/chancery-gateway/chancery/runtime/report"
	"github.com/chancery-gateway/chancery/runtime/supervisor"
)

func (a *app) checkCommand() *cobra.Command {
	var format, admission string
	var timed, failOnWarning bool
	c := &cobra.Command{
		Use:   "check PATH...",
		Short: "Validate manifests",
		Long: `Compiles manifests and reports each problem with its file, line, object, field and fix.
If an Envoy binary is found, it validates the result too; --envoy none skips this.
The summary counts the checked routes, and names the classes of other controllers that were skipped.

With the chart, each Gateway has its own Service, so several can use port 80. To check files for such
an installation, pass --gateway-service-template chancery. --cluster reads this setting from the cluster.`,
		Example: `  chancery check manifests/
  chancery check -k overlays/production
  chancery check -k --adopt-gateway-classes envoy .   # a repository for another controller
  chancery check --cluster manifests/                 # merged with the live cluster
  chancery check --format github manifests/           # annotations in a GitHub workflow
  chancery check --format sarif manifests/ > out.sarif
  chancery check --policies guardrails/ manifests/
  chancery check --policies guardrails/ --admission-review review.json
  helm template shop ./chart | chancery check --fail-on-warning -`,
		Args: func(c *cobra.Command, args []string) error {
			if admission != "" || a.input.cluster {
				return nil
			}
			return needPaths(c, args)
		},
		RunE: func(c *cobra.Command, paths []string) error {
			if admission != "" {
				return a.reviewAdmission(c.Context(), admission, paths)
			}
			if !slices.Contains(report.Formats(), format) {
				return usage("--format %q must be one of %s", format, strings.Join(report.Formats(), ", "))
			}
			if _, err := supervisor.Find(a.settings.Envoy); errors.Is(err, supervisor.ErrNotFound) {
				fmt.Fprintln(a.err, "note: Envoy validation is skipped: "+err.Error())
			}
			defer collectRarely()()
			a.asking, a.input.checking = true, true
			r, t, err := a.compilePaths(c.Context(), paths)
			if err != nil {
				return err
			}
			found, options := r.Diagnostics, a.reportOptions(format, paths)
			options.Coverage = a.coverage(r)
			if err := report.Write(a.out, format, found, options); err != nil {
				return failure("writing diagnostics: %w", err)
			}
			if format != "json" && format != "sarif" { // these contain the summary
				fmt.Fprintf(a.err, "%s; %s\n", report.Summary(found), options.Coverage)
			}
			if err := t.finish(a, timed); err != nil {
				return failure("writing timings: %w", err)
			}
			return verdict(found, failOnWarning)
		},
	}
	c.Flags().StringVar(&format, "format", "text", "Output `format`: "+strings.Join(report.Formats(), ", ")+".")
	c.Flags().StringVar(&admission, "admission-review", "", "AdmissionReview `file` (or -) to evaluate as the webhook would. PATH supplies the other objects.")
	c.Flags().BoolVar(&timed, "timings", false, "Print stage durations in nanoseconds and object counts to standard error, as one JSON line.")
	c.Flags().BoolVar(&failOnWarning, "fail-on-warning", false, "Exit with 4 if there are warnings.")
	return c
}
