package checkcmd

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
	"github.com/chancery-gateway/chancery/runtime/command/internal/heap"
	"github.com/chancery-gateway/chancery/runtime/command/internal/session"
	"github.com/chancery-gateway/chancery/runtime/internal/load"
	"github.com/chancery-gateway/chancery/runtime/report"
	"github.com/chancery-gateway/chancery/translators"
)

func compileCommand(sess *session.Session) *cobra.Command {
	var dir, emit, format string
	var timed, failOnWarning bool
	c := &cobra.Command{
		Use:   "compile PATH...",
		Short: "Compile manifests to Envoy configuration",
		Long: `Compiles manifests and prints one part of the result, or with -o writes all of it to a directory:

  static.json       one complete Envoy configuration: envoy -c static.json runs it without a control plane
  bootstrap.json    the bootstrap of an Envoy that gets its configuration from Chancery
  ads.json          every resource that Chancery serves, by type
  clustermap.json   each cluster with its endpoints and the objects it came from
  ir.json           the intermediate representation (IR)
  diagnostics.json  diagnostics, by object and field

If an Envoy binary is found, it validates the result first; --envoy none skips this.
static.json and ads.json hold private keys and are readable by their owner only. Diagnostics go to standard error.`,
		Example: `  chancery compile manifests/ > envoy.json && envoy -c envoy.json
  chancery compile -o out manifests/
  chancery compile --emit ir --format yaml gateway.yaml route.yaml
  kubectl get gatewayclasses,gateways,httproutes,services -A -o yaml | chancery compile --emit clustermap -`,
		Args: cli.NeedPaths,
		RunE: func(c *cobra.Command, paths []string) error {
			if !slices.Contains(emitted, emit) {
				return cli.Usage("--emit %q must be one of %s", emit, strings.Join(emitted, ", "))
			}
			if format != "json" && format != "yaml" {
				return cli.Usage("--format %q must be \"json\" or \"yaml\"", format)
			}
			if dir != "" && (c.Flags().Changed("emit") || format != "json") {
				return cli.Usage("-o writes all parts as JSON; omit --emit and --format yaml")
			}
			defer heap.CollectRarely()()
			r, t, err := sess.EvaluatePaths(c.Context(), paths, dir != "" || emit == "static")
			if err != nil {
				return err
			}
			// Release the source objects and the compiler, so that writing reuses their memory.
			r = &translators.Result{Program: r.Program, Resources: r.Resources, Diagnostics: r.Diagnostics}
			begun := time.Now()
			heap.Reclaim()
			o := output{result: r, settings: sess.Settings, static: sess.Static}
			written := sess.Progress.Begin("writing")
			switch {
			case load.EnvoyRejects(r) && emit == "static":
				fmt.Fprintln(sess.Err, "note: nothing is written, because Envoy rejects the configuration")
			case dir != "":
				err = o.writeAll(dir)
			default:
				err = o.write(sess.Out, emit, format)
			}
			written()
			if err != nil {
				return cli.Failure("writing the result: %w", err)
			}
			t.Write = time.Since(begun)
			if err := report.Write(sess.Err, "text", r.Diagnostics, report.Options{Colour: cli.WantsColor(sess.Err)}); err != nil {
				return cli.Failure("writing diagnostics: %w", err)
			}
			if len(r.Diagnostics) > 0 {
				fmt.Fprintln(sess.Err, report.Summary(r.Diagnostics))
			}
			if err := t.Finish(sess.Err, timed); err != nil {
				return cli.Failure("writing timings: %w", err)
			}
			return cli.ExitStatus(r.Diagnostics, failOnWarning)
		},
	}
	c.Flags().StringVarP(&dir, "output", "o", "", "Output `directory` for all parts. It is created if necessary.")
	c.Flags().StringVar(&emit, "emit", "static", "The `part` to print: "+strings.Join(emitted, ", ")+".")
	c.Flags().StringVar(&format, "format", "json", "Output `format`: json or yaml.")
	c.Flags().BoolVar(&timed, "timings", false, "Print stage durations in nanoseconds and object counts to standard error, as one JSON line.")
	c.Flags().BoolVar(&failOnWarning, "fail-on-warning", false, "Exit with 4 if there are warnings.")
	return c
}
