package checkcmd

import (
	"errors"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
	"github.com/chancery-gateway/chancery/runtime/command/internal/heap"
	"github.com/chancery-gateway/chancery/runtime/command/internal/review"
	"github.com/chancery-gateway/chancery/runtime/command/internal/session"
	"github.com/chancery-gateway/chancery/runtime/internal/system/redact"
	"github.com/chancery-gateway/chancery/runtime/internal/system/reportformat"
	"github.com/chancery-gateway/chancery/snapshot"
)

// reviewFlags are the flags that only review has.
type reviewFlags struct {
	review.Options
	format, markdown string
}

func reviewCommand(sess *session.Session) *cobra.Command {
	var f reviewFlags
	c := &cobra.Command{
		Use:   "review --base REF [PATH...]",
		Short: "Review a pull request for wider access and new errors",
		Long: `Compares the working tree with the merge base of REF and HEAD. It reports access that widens, new errors and denials,
failed route tests, edits of gateways and load balancers that it cannot compare, changed rules and changed routes.
For each setting of a route that changes, it prints the old value, the new value and the source.

PATH defaults to the working directory. Its clusters, overlays and charts are rendered, and each environment is
compared.

chancery.yaml, --policies and --modules come from the tip of REF, so that a change cannot relax its own review.
Unless they are set, review follows Flux and Argo CD, assumes the chart's installation, adopts the classes of other
gateways, and loads their Wasm modules from the directory "modules" beside the executable.

Exit codes: 1 access widens, a policy, exception or Tenant may loosen, there is a new error, or a test fails;
otherwise 2 if an edit is not compared, a test is undecided, or missing input hides all routes.`,
		Example: `  chancery review --base origin/main
  chancery review --base origin/main --render 'helmfile template'
  chancery review --base HEAD manifests/               # the changes that are not committed
  chancery review --base origin/main --policies guardrails/ --tests tests/ manifests/
  chancery review --base origin/main --fail-on none --format github --markdown comment.md manifests/`,
		Args: f.validate,
		// This replaces the root command's loading of the working tree's settings.
		PersistentPreRun: func(*cobra.Command, []string) {},
		RunE: func(c *cobra.Command, paths []string) error {
			defer heap.CollectRarely()()
			if len(paths) == 0 {
				paths = []string{"."}
			}
			f.Paths, f.Explain = paths, explainCommandLine(c, nil)
			r, err := review.Run(c, sess, f.Options)
			if err != nil {
				_, message := redact.Fields(sess.Out, snapshot.RedactURLs(err.Error()))
				if status, ok := errors.AsType[*cli.Status](err); ok {
					status.Err = errors.New(reportformat.WithoutCommands(status.Error()))
				}
				return errors.Join(err, f.writeComment(review.ErrorMarkdown(message)))
			}
			return f.finish(sess.Env, r)
		},
	}
	c.Flags().StringVar(&f.Base, "base", "", "The git `ref` that the change will be merged into, such as origin/main.")
	c.Flags().StringArrayVar(&f.Tests, "tests", nil, "Route test `file`, or a directory of them. Can be repeated.")
	f.AddFlags(c)
	c.Flags().StringVar(&f.format, "format", "text", "Output `format`: "+strings.Join(review.Formats, ", ")+".")
	c.Flags().StringVar(&f.markdown, "markdown", "", "Also write the pull request comment to this `file`.")
	c.Flags().StringSliceVar(&f.FailOn, "fail-on", review.Checks, "The `checks` that decide the exit code, or none.")
	return sess.AddPreviewFlags(c)
}

func (f *reviewFlags) validate(c *cobra.Command, _ []string) error {
	isUnknown := func(check string) bool { return !slices.Contains(review.Checks, check) }
	// An empty list is more likely an unset shell variable than a choice.
	selectsChecks := len(f.FailOn) > 0 && !slices.ContainsFunc(f.FailOn, isUnknown)
	switch {
	case f.Base == "":
		return cli.Usage("review needs --base REF, such as --base origin/main; see %q", c.CommandPath()+" --help")
	case !slices.Contains(review.Formats, f.format):
		return cli.Usage("--format %q must be one of %s", f.format, strings.Join(review.Formats, ", "))
	case !selectsChecks && !slices.Equal(f.FailOn, []string{"none"}):
		return cli.Usage("--fail-on %q must be none, or a list of %s", strings.Join(f.FailOn, ","), strings.Join(review.Checks, ", "))
	}
	return f.ValidateFlags(c)
}

// finish prints the report, and returns its exit code as an error.
func (f *reviewFlags) finish(env *cli.Env, r *review.Report) error {
	if err := r.Write(env.Out, f.format); err != nil {
		return cli.Failure("writing the report: %w", err)
	}
	if f.markdown != "" {
		_, redacted := redact.Fields(env.Out, r)
		if err := f.writeComment(redacted.Markdown()); err != nil {
			return err
		}
	}
	if code := r.ExitCode(); code != cli.ExitOK {
		return &cli.Status{Code: code}
	}
	return nil
}

func (f *reviewFlags) writeComment(text string) error {
	if f.markdown == "" {
		return nil
	}
	if err := os.WriteFile(f.markdown, []byte(text), 0o644); err != nil {
		return cli.Usage("--markdown: %w", err)
	}
	return nil
}
