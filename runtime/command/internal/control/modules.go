package control

import (
	"encoding/json"
	"fmt"
	"io"
	"net/url"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
	"github.com/chancery-gateway/chancery/runtime/internal/modules"
	"github.com/chancery-gateway/chancery/wasm"
)

// ModuleActionCommand returns a subcommand of `chancery module` that posts the action of the same name.
func ModuleActionCommand(env *cli.Env, name, short string) *cobra.Command {
	return &cobra.Command{
		Use:     name + " NAME",
		Short:   short,
		Long:    short + " on this machine (see --health-port).\n\"chancery status\" lists the names.",
		Example: "  chancery module " + name + " team-header",
		Args: func(c *cobra.Command, args []string) error {
			if len(args) != 1 {
				return cli.Usage("%s takes the name of one translator; \"chancery status\" lists them", c.CommandPath())
			}
			return nil
		},
		RunE: func(c *cobra.Command, args []string) error {
			text, err := postAction(c.Context(), env, "modules/"+name, url.Values{"name": {args[0]}})
			if err != nil {
				return err
			}
			var report modules.Report
			if err := json.Unmarshal(text, &report); err != nil {
				return cli.Failure("the server on port %d is not Chancery", env.Settings.HealthPort)
			}
			return writeModules(env.Out, []modules.Report{report})
		},
	}
}

// writeModules prints the state of Wasm modules as text.
func writeModules(out io.Writer, all []modules.Report) error {
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	for _, r := range all {
		fmt.Fprintf(w, "translator %s", r.Name)
		if r.Live != nil {
			fmt.Fprintf(w, " %s, digest %s, phases %s, live for %s", r.Live.Version, digestText(r.Live.Digest), strings.Join(r.Live.Phases, " "), ago(r.Live.Since))
			if r.Live.Guard == string(wasm.GuardInterpreter) {
				fmt.Fprint(w, ", in the interpreter")
			}
		} else {
			fmt.Fprint(w, ": no version is live")
		}
		fmt.Fprintln(w)
		if r.Stopped != "" {
			fmt.Fprintf(w, "  warning: %s\n", r.Stopped)
		}
		if r.Error != "" {
			fmt.Fprintf(w, "  configuration: %s\n", r.Error)
		}
		if c := r.Candidate; c != nil && c.Reason != "" {
			outcome := "rejected"
			if c.Confirmation != "" {
				outcome = "held"
			}
			fmt.Fprintf(w, "  %s: %s %s: %s\n", outcome, c.Version, digestText(c.Digest), c.Reason)
			if c.RetryAt != nil {
				fmt.Fprintf(w, "  retrying in %s\n", time.Until(*c.RetryAt).Round(time.Second))
			}
		} else if c != nil && c.Stage != "promoted" {
			fmt.Fprintf(w, "  loading: %s %s\n", c.Version, digestText(c.Digest))
		}
		if r.Breaker != "" && r.Breaker != "closed" {
			fmt.Fprintf(w, "  suspended after failures (%s)\n", r.Breaker)
		}
		for _, p := range r.Previous {
			fmt.Fprintf(w, "  can roll back to %s %s\n", p.Version, digestText(p.Digest))
		}
		if r.ChangedItems != nil {
			fmt.Fprintf(w, "  changed items: %d\n", *r.ChangedItems)
		}
		n := r.Counts
		fmt.Fprintf(w, "  units: %d called, %d cached, %d kept, %d skipped, %d blocked; fuel %d, time %s, %d pages\n", n.Calls, n.Remembered, n.Kept, n.Skipped, n.Blocked, n.Fuel, n.Time.Round(time.Microsecond), n.Pages)
		for _, l := range r.Log {
			fmt.Fprintf(w, "  log: %s\n", l)
		}
	}
	return w.Flush()
}

func digestText(d string) string { return short(strings.TrimPrefix(d, "sha256:")) }
