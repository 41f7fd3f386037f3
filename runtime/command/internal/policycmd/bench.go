package policycmd

import (
	"encoding/json"
	"fmt"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/chancery-gateway/chancery/policies"
	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
	"github.com/chancery-gateway/chancery/runtime/command/internal/session"
	"github.com/chancery-gateway/chancery/runtime/internal/system/reportformat"
	"github.com/chancery-gateway/chancery/runtime/report"
)

// policyBench is the output of `chancery policy bench`.
type policyBench struct {
	Objects  int           `json:"objects"`
	Rounds   int           `json:"rounds"`
	Cold     int64         `json:"coldNanos"` // fastest round, all objects
	Policies []policyCosts `json:"policies"`
}

type policyCosts struct {
	ID string `json:"id"`
	// Nanos is the mean time for one object.
	Nanos       int64 `json:"nanos"`
	Evaluations int64 `json:"evaluations"`
	// Remembered counts the decisions that were read from the cache.
	Remembered int64 `json:"remembered"`
}

func benchCommand(sess *session.Session) *cobra.Command {
	var from []string
	var rounds int
	var save, against string
	var threshold float64
	var format string
	c := &cobra.Command{
		Use:   "bench PATH... --from PATH",
		Short: "Measure policy evaluation time",
		Long: `Evaluates the objects in --from several times with an empty cache. Prints the fastest round and each policy's mean time.
--save writes a baseline. --compare exits with 1 if the fastest round is more than --threshold percent slower than the
baseline.`,
		Example: `  chancery policy bench guardrails/ --from manifests/ --save base.json
  chancery policy bench guardrails/ --from manifests/ --compare base.json --threshold 20`,
		Args: func(c *cobra.Command, args []string) error {
			if len(from) == 0 || rounds < 1 {
				return cli.Usage("bench needs --from, and at least one round; see %q", c.CommandPath()+" --help")
			}
			return cli.NeedPaths(c, args)
		},
		RunE: func(c *cobra.Command, args []string) error {
			var base policyBench
			if against != "" {
				text, err := os.ReadFile(against)
				if err != nil {
					return cli.Usage("--compare: %w", err)
				}
				if err := json.Unmarshal(text, &base); err != nil || base.Cold == 0 {
					return cli.Usage("--compare: %s contains no benchmark results", against)
				}
			}
			s, err := sess.ReadPolicies(c.Context(), args)
			if err != nil {
				return err
			}
			objects, err := readAllKinds(c.Context(), sess, from)
			if err != nil {
				return err
			}
			sess.UsePolicies(s)
			b := policyBench{Rounds: rounds}
			var last *policies.Admitter
			for i := range rounds {
				timings := sess.Config().NewCompiler().Compile(objects.Snapshot).Timings
				last = sess.Admitter()
				if took := (timings.Admit + timings.Guardrails).Nanoseconds(); i == 0 || took < b.Cold {
					b.Cold = took
				}
			}
			b.Objects = len(last.Verdicts())
			for _, p := range last.Policies() {
				n := p.Stats.Evaluations.Load()
				b.Policies = append(b.Policies, policyCosts{ID: p.ID, Evaluations: n, Remembered: p.Stats.Remembered.Load(), Nanos: p.Stats.Nanos.Load() / max(n, 1)})
			}
			if format == "json" {
				err = reportformat.JSON(sess.Out, b)
			} else {
				fmt.Fprintf(sess.Out, "%s in %s (fastest of %s)\n", report.Count(b.Objects, "object"), time.Duration(b.Cold).Round(time.Microsecond), report.Count(rounds, "round"))
				for _, p := range b.Policies {
					fmt.Fprintf(sess.Out, "  %-40s %10s per object, %s, %s\n", p.ID, time.Duration(p.Nanos), report.Count(int(p.Evaluations), "evaluation"), report.Count(int(p.Remembered), "cache hit"))
				}
			}
			if err != nil {
				return cli.Failure("writing the response: %w", err)
			}
			if save != "" {
				text, err := json.MarshalIndent(b, "", "  ")
				if err == nil {
					err = os.WriteFile(save, append(text, '\n'), 0o644)
				}
				if err != nil {
					return cli.Failure("--save: %w", err)
				}
			}
			if against == "" {
				return nil
			}
			slower := 100 * (float64(b.Cold)/float64(base.Cold) - 1)
			fmt.Fprintf(sess.Out, "%+.1f %% against %s\n", slower, against)
			if slower > threshold {
				return &cli.Status{Code: cli.ExitErrors, Err: fmt.Errorf("slower by %.1f %%, more than %g %%", slower, threshold)}
			}
			return nil
		},
	}
	c.Flags().StringSliceVar(&from, "from", nil, "Manifest `paths` with the objects to evaluate.")
	c.Flags().IntVar(&rounds, "rounds", 5, "Number of rounds.")
	c.Flags().StringVar(&save, "save", "", "Baseline `file` to write.")
	c.Flags().StringVar(&against, "compare", "", "Baseline `file` to compare with.")
	c.Flags().Float64Var(&threshold, "threshold", 20, "Allowed slowdown of the fastest round, in `percent`.")
	cli.TextOrJSON(c, &format)
	return c
}
