package checkcmd

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
	"github.com/chancery-gateway/chancery/runtime/command/internal/discover"
	"github.com/chancery-gateway/chancery/runtime/command/internal/heap"
	"github.com/chancery-gateway/chancery/runtime/command/internal/session"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/routetest"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
)

func testCommand(in *discover.Reader) *cobra.Command {
	sess := in.Session
	var files []string
	var format string
	var coverage bool
	c := &cobra.Command{
		Use:   "test [PATH...] --tests FILE",
		Short: "Check requests against their expected results",
		Long: `Reads manifests as check does, and predicts the result of each request in the test files: its route, the decisions of
its guards, and its backend. No cluster or Envoy is needed. A test file has this form:

  tests:
  - name: admin needs the office
    request: {url: "https://shop.example.com/admin", clientAddress: 198.51.100.7}
    expect: {status: 403, rejectedBy: addresses}

A request has url, and optionally method, headers, gateway, clientAddress and as.
expect has one or more of route, backend, backends, path, status, location and rejectedBy.

Without PATH, it reads the working directory with --discover. A test then runs in each environment that has its host.

Exit codes: 0 all passed, 1 a test failed, 2 a result cannot be predicted (undecided), a test file is invalid, or there
are no tests.`,
		Example: `  chancery test manifests/ --tests tests/
  chancery test -k overlays/production --tests routes.yaml --coverage
  chancery test manifests/ --tests tests/ --format junit > routes.xml
  chancery explain manifests/ --format test -- https://shop.example.com/cart >> tests/shop.yaml`,
		Args: func(c *cobra.Command, args []string) error {
			switch {
			case len(files) == 0:
				return cli.Usage("test needs --tests FILE; see %q", c.CommandPath()+" --help")
			case !slices.Contains(routetest.Formats, format):
				return cli.Usage("--format %q must be one of %s", format, strings.Join(routetest.Formats, ", "))
			}
			return in.RequirePaths(args)
		},
		RunE: func(c *cobra.Command, paths []string) error {
			tests, err := routetest.Read(files)
			if err != nil {
				return cli.Usage("--tests: %w", err)
			}
			defer heap.CollectRarely()()
			report, err := runTests(c.Context(), in, tests, routetest.Options{Explain: explainCommandLine(c, paths), Coverage: coverage})
			if err != nil {
				return err
			}
			if err := report.Write(sess.Out, format); err != nil {
				return cli.Failure("writing the results: %w", err)
			}
			if format == "junit" || format == "github" {
				fmt.Fprintln(sess.Err, report.Headline())
			}
			return in.End(format, testStatus(report.Summary))
		},
	}
	c.Flags().StringArrayVar(&files, "tests", nil, "Test `file`, or a directory of them. Can be repeated.")
	c.Flags().StringVar(&format, "format", "text", "Output `format`: "+strings.Join(routetest.Formats, ", ")+".")
	c.Flags().BoolVar(&coverage, "coverage", false, "List the route rules that no test reaches.")
	return c
}

// runTests runs each test in the environments that have its host.
func runTests(ctx context.Context, in *discover.Reader, tests []routetest.Test, o routetest.Options) (*routetest.Report, error) {
	report, hasRun := &routetest.Report{}, discover.TestRuns{}
	unchecked, diagnostics := discover.NewDiagnostics(), discover.NewDiagnostics()
	var untested []string
	err := in.Each(ctx, func(p discover.Part) error {
		unchecked.Add(p.Name, session.Unchecked(p.Result)...)
		diagnostics.Add(p.Name, p.Diagnostics...)
		own := o
		if p.Name != "" {
			own.Explain = append(slices.Clip(o.Explain), "--environment="+p.Name)
		}
		selected := hasRun.Select(tests, p.IsLast, p.Result)
		if len(selected) == 0 {
			untested = append(untested, p.Name)
		}
		part, err := routetest.NewPredictor(p.Result.Result, p.Gaps).Run(selected, own)
		if err != nil {
			return cli.Usage("--tests: %w", err)
		}
		report.Add(p.Name, part)
		return nil
	})
	in.PrintDiagnostics(unchecked)
	for _, name := range untested {
		fmt.Fprintf(in.Err, "note: no test ran in the environment %s, which serves none of the tests' hosts\n", name)
	}
	noteErrors(in.Env, &translators.Result{Diagnostics: diagnostics.All})
	report.Summary.Coverage = in.Summary
	return report, err
}

func testStatus(s routetest.Summary) error {
	switch {
	case s.Failed > 0:
		return &cli.Status{Code: cli.ExitErrors}
	case s.Undecided > 0:
		return &cli.Status{Code: cli.ExitUsage}
	}
	return nil
}

// explainCommandLine returns the start of an explain command with the input and the settings of test or review.
func explainCommandLine(test *cobra.Command, paths []string) []string {
	words := slices.Concat([]string{"chancery", "explain"}, paths)
	own := []string{"tests", "format", "coverage", "base", "markdown", "fail-on"}
	if test.Name() == "review" { // It names the rendered input itself.
		own = append(own, "values", "render", "render-timeout")
	}
	test.Flags().Visit(func(f *pflag.Flag) {
		if !f.Changed || slices.Contains(own, f.Name) {
			return
		}
		values := []string{f.Value.String()}
		if list, ok := f.Value.(pflag.SliceValue); ok {
			values = list.GetSlice()
		}
		for _, value := range values {
			words = append(words, "--"+f.Name+"="+snapshot.RedactURLs(value))
		}
	})
	return words
}
