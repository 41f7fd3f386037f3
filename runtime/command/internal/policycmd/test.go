package policycmd

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/open-policy-agent/opa/v1/ast"
	"github.com/spf13/cobra"

	"github.com/chancery-gateway/chancery/policies"
	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/policies/library"
	"github.com/chancery-gateway/chancery/policies/suite"
	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
	"github.com/chancery-gateway/chancery/runtime/command/internal/discover"
	"github.com/chancery-gateway/chancery/runtime/command/internal/heap"
	"github.com/chancery-gateway/chancery/runtime/internal/system/reportformat"
	"github.com/chancery-gateway/chancery/runtime/report"
	"github.com/chancery-gateway/chancery/snapshot"
)

var testFormats = []string{"text", "json", "junit", "tap", "github"}

func testCommand(in *discover.Reader) *cobra.Command {
	sess := in.Session
	var run, format string
	var from []string
	var threshold float64
	var timeout time.Duration
	var own, verbose bool
	c := &cobra.Command{
		Use:   "test PATH...",
		Short: "Run policy tests and report coverage",
		Long: `Runs every test_* rule in the *_test.rego files. They see the Rego files, the data files and the rules of the
Policy objects in PATH, but not a Policy's match or parameters. The output of print appears below its test.
With --from, each object of those manifests is a test too. Its annotations chancery.dev/expect-deny and
chancery.dev/expect-warn list the policies that must fire on it, and no other may.
chancery.dev/expect-mutated holds YAML that the object must contain after all mutations.
Coverage counts rules: a rule is covered if a test_* rule evaluates it, or if it has a result for an object.
The rules in a Policy's rego count only if a test_* rule names or evaluates them.

Exit codes: 0 all passed, 1 a test failed or coverage is below --threshold, 2 usage error or no test ran, 3 a policy is
invalid.`,
		Example: `  chancery policy test guardrails/ --from examples/
  chancery policy test --threshold 90 --format junit guardrails/ > tests.xml
  chancery policy test --run host_owner guardrails/
  chancery policy test --library`,
		Args: func(c *cobra.Command, args []string) error {
			if own {
				return in.SetPaths(from)
			}
			return cmp.Or(cli.NeedPaths(c, args), in.SetPaths(from))
		},
		RunE: func(c *cobra.Command, paths []string) error {
			defer heap.CollectRarely()()
			if !slices.Contains(testFormats, format) {
				return cli.Usage("--format %q must be one of %s", format, strings.Join(testFormats, ", "))
			}
			hasManifests := in.HasInput()
			if len(sess.Input.With) > 0 && !hasManifests {
				return cli.Usage("--with needs --from")
			}
			s := &policies.Supply{Modules: library.Modules()}
			if !own {
				var err error
				if s, err = sess.ReadPolicies(c.Context(), paths); err != nil {
					return err
				}
			}
			noteMisplacedRoutes(c, s)
			admitter := policies.New(policies.Options{Supply: func() *policies.Supply { return s }})
			_, found := admitter.Admit(snapshot.Empty())
			r, err := runPolicyTests(c.Context(), s, suite.Options{Run: run, Timeout: timeout, Loaded: admitter.Set()})
			if err != nil {
				return cli.Usage("running the tests: %w", err)
			}
			if len(r.Findings) > 0 {
				if err := report.Write(sess.Err, "text", r.Findings, report.Options{Colour: cli.WantsColor(sess.Err)}); err != nil {
					return cli.Failure("writing diagnostics: %w", err)
				}
				if err := cli.ExitStatus(r.Findings, false); err != nil {
					return &cli.Status{Code: cli.ExitFailure}
				}
			}
			if hasManifests {
				if err := addManifestTests(c.Context(), in, r, s, run); err != nil {
					return err
				}
			} else if !own {
				// A test that expects no denial also passes if its rule can never fire.
				reportIneffectiveRules(sess.Env, s, found)
			}
			if format != "text" && format != "json" { // these contain the output and the list
				for _, t := range r.Tests {
					fmt.Fprint(sess.Err, prefixLines(t.Package+"."+t.Name+": ", t.Output))
				}
				fmt.Fprint(sess.Err, neverFired(r))
			}
			if err := writeTests(sess.Out, format, r, verbose); err != nil {
				return cli.Failure("writing the response: %w", err)
			}
			if hasManifests && skippedTests(r) == len(r.Tests) {
				return cli.Usage("no test ran: check --from, --run and --allow-unchecked")
			}
			if len(r.Tests) == 0 {
				return cli.Usage("there are no tests: no test_* rule in a *_test.rego file%s", map[bool]string{true: " matches --run", false: ""}[run != ""])
			}
			if skippedTests(r) == len(r.Tests) {
				return cli.Usage("no test ran: each has the prefix todo_")
			}
			if r.Failed() > 0 {
				return &cli.Status{Code: cli.ExitErrors}
			}
			if r.Coverage < threshold {
				return &cli.Status{Code: cli.ExitErrors, Err: fmt.Errorf("coverage %.1f %% is below the threshold of %g %%", r.Coverage, threshold)}
			}
			return nil
		},
	}
	c.Flags().StringSliceVar(&from, "from", nil, "Manifest `paths` whose objects are tests.")
	c.Flags().StringVar(&run, "run", "", "Run only tests whose package.name matches this `regexp`.")
	c.Flags().StringVar(&format, "format", "text", "Output `format`: "+strings.Join(testFormats, ", ")+".")
	c.Flags().Float64Var(&threshold, "threshold", 0, "Minimum rule coverage, in `percent`.")
	c.Flags().DurationVar(&timeout, "timeout", 5*time.Second, "Time limit for each test.")
	c.Flags().BoolVar(&own, "library", false, "Test the built-in policy library.")
	c.Flags().BoolVarP(&verbose, "verbose", "v", false, "Also list tests that pass.")
	return c
}

// reportIneffectiveRules prints the warnings about rules that can never fire, such as one that reads data that no file provides,
// and about parts of the sources that are skipped.
func reportIneffectiveRules(env *cli.Env, s *policies.Supply, all []snapshot.Diagnostic) {
	found := slices.DeleteFunc(slices.Clone(all), func(d snapshot.Diagnostic) bool {
		isSourceWarning := d.Severity == snapshot.Warning && slices.Contains(s.Findings, d)
		return d.Code != engine.CodeNoEffect && d.Code != engine.CodeSkippedData && !isSourceWarning
	})
	_ = report.Write(env.Err, "text", found, report.Options{Colour: cli.WantsColor(env.Err)}) // standard error
}

// runPolicyTests runs the tests with the sources' data files.
func runPolicyTests(ctx context.Context, s *policies.Supply, o suite.Options) (*suite.Report, error) {
	if s.Incomplete != nil { // such as a data file that does not parse
		return &suite.Report{Findings: []snapshot.Diagnostic{*s.Incomplete}}, nil
	}
	if s.Data != nil {
		usable, _ := o.Loaded.UsableData(s.Data) // The admitter has the same warnings.
		data, err := ast.JSON(usable)
		if err != nil {
			return nil, err
		}
		o.Data, _ = data.(map[string]any)
	}
	return suite.Run(ctx, s.Modules, o)
}

// prefixLines formats the output of print, which can contain any text of a manifest.
func prefixLines(prefix, output string) string {
	var b strings.Builder
	for line := range strings.Lines(output) {
		b.WriteString(cli.Printable(prefix+strings.TrimSuffix(line, "\n")) + "\n")
	}
	return b.String()
}

func hasFailed(t suite.Outcome) bool { return t.Result == "fail" || t.Result == "error" }

func skippedTests(r *suite.Report) (n int) {
	for _, t := range r.Tests {
		if t.Result == "skip" {
			n++
		}
	}
	return n
}

// writeTests writes the outcome of a run.
func writeTests(w io.Writer, format string, r *suite.Report, verbose bool) error {
	var b strings.Builder
	switch format {
	case "json":
		return reportformat.JSON(w, r)
	case "junit":
		return junitTests(w, r)
	case "tap":
		var points []reportformat.Point
		for _, t := range r.Tests {
			points = append(points, reportformat.Point{Name: t.Package + "." + t.Name, Failed: hasFailed(t), Skipped: t.Result == "skip"})
		}
		return reportformat.TAP(w, points)
	case "github":
		for _, t := range r.Tests {
			if hasFailed(t) {
				b.WriteString(reportformat.GitHubAnnotation(snapshot.Error, t.Position, t.Package+"."+t.Name, t.Message))
			}
		}
	default:
		for _, t := range r.Tests {
			if t.Result != "pass" || verbose || t.Output != "" {
				fmt.Fprintf(&b, "%s: %s %s.%s", cmp.Or(t.At, "-"), t.Result, t.Package, t.Name)
				if t.Took > 0 { // Manifests are evaluated together.
					fmt.Fprintf(&b, " (%s)", t.Took.Round(10*time.Microsecond))
				}
				if t.Message != "" {
					b.WriteString(": " + t.Message)
				}
				b.WriteString("\n")
			}
			b.WriteString(prefixLines("    ", t.Output))
		}
		for _, rule := range r.Rules {
			if !rule.Covered {
				fmt.Fprintf(&b, "%s: not covered: %s.%s\n", rule.At, rule.Package, rule.Name)
			}
		}
		b.WriteString(neverFired(r))
		skipped := skippedTests(r)
		fmt.Fprintf(&b, "%d of %d tests passed, ", len(r.Tests)-r.Failed()-skipped, len(r.Tests))
		if skipped > 0 {
			fmt.Fprintf(&b, "%d skipped, ", skipped)
		}
		fmt.Fprintf(&b, "%.1f %% of %s covered\n", r.Coverage, report.Count(len(r.Rules), "rule"))
	}
	_, err := io.WriteString(w, b.String())
	return err
}

func junitTests(w io.Writer, r *suite.Report) error {
	var cases []reportformat.Case
	for _, t := range r.Tests {
		one := reportformat.Case{Name: t.Name, Class: t.Package, File: t.Position.File, Line: t.Position.Line, Seconds: t.Took.Seconds()}
		switch t.Result {
		case "fail":
			one.Failure = &reportformat.Problem{Message: t.Message}
		case "error":
			one.Error = &reportformat.Problem{Message: t.Message}
		case "skip":
			one.Skipped = &reportformat.Problem{}
		}
		cases = append(cases, one)
	}
	return reportformat.JUnit(w, "chancery policy test", cases, "")
}
