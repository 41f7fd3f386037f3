package command

import (
	"fmt"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
	"github.com/chancery-gateway/chancery/runtime/internal/settings"
	"github.com/chancery-gateway/chancery/runtime/internal/system/reportformat"
)

func settingsCommand(env *cli.Env) *cobra.Command {
	var format string
	c := &cobra.Command{
		Use:   "settings",
		Short: "Show every setting, its value, and where the value came from",
		Long: `Shows every setting with its effective value and its source: a flag, an environment variable,
chancery.yaml with its line, or the default. The first of these that sets it wins.`,
		Example: `  chancery settings
  CHANCERY_DRAIN_TIME=30s chancery settings
  chancery settings --config prod.yaml --format json`,
		Args: cli.ArgRange(0, 0, ""),
		RunE: func(*cobra.Command, []string) error {
			for _, line := range settings.Unused() {
				fmt.Fprintln(env.Err, "note: "+line)
			}
			origins := env.Settings.Origins()
			if format == "json" {
				return reportformat.JSON(env.Out, map[string]any{"settings": origins})
			}
			w := tabwriter.NewWriter(env.Out, 0, 0, 2, ' ', 0)
			fmt.Fprintln(w, "SETTING\tVALUE\tFROM")
			for _, o := range origins {
				from := o.Source
				if o.Note != "" {
					from += " (" + o.Note + ")"
				}
				value := o.Value
				if value == "" {
					value = `""`
				}
				fmt.Fprintf(w, "%s\t%s\t%s\n", o.Name, value, from)
			}
			return w.Flush()
		},
	}
	cli.TextOrJSON(c, &format)
	return c
}
