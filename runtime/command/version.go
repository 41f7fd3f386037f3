package command

import (
	"fmt"
	"runtime"
	"runtime/debug"

	"github.com/spf13/cobra"

	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
	"github.com/chancery-gateway/chancery/runtime/internal/proxy/supervisor"
	"github.com/chancery-gateway/chancery/runtime/internal/system/reportformat"
)

// Version is the release. `make build` sets it by -ldflags.
var Version = "0.19.0-dev"

func versionCommand(env *cli.Env) *cobra.Command {
	var format string
	c := &cobra.Command{
		Use:   "version",
		Short: "Show the versions of Chancery and Envoy",
		Example: `  chancery version
  chancery version --format json`,
		Args: cli.ArgRange(0, 0, ""),
		RunE: func(c *cobra.Command, _ []string) error {
			v := struct {
				Chancery string `json:"chancery"`
				Revision string `json:"revision,omitempty"`
				Go       string `json:"go"`
				Platform string `json:"platform"`
				Envoy    string `json:"envoy"`
			}{Chancery: Version, Go: runtime.Version(), Platform: runtime.GOOS + "/" + runtime.GOARCH, Envoy: "none"}
			if info, ok := debug.ReadBuildInfo(); ok {
				for _, s := range info.Settings {
					if s.Key == "vcs.revision" {
						v.Revision = s.Value
					}
				}
			}
			if path, err := supervisor.Find(env.Settings.Envoy); err == nil && path != "" {
				if v.Envoy, err = supervisor.Version(c.Context(), path); err != nil {
					v.Envoy = err.Error()
				} else {
					v.Envoy += " (" + path + ")"
				}
			}
			if format == "json" {
				return reportformat.JSON(env.Out, v)
			}
			fmt.Fprintf(env.Out, "chancery %s %s %s\nenvoy    %s\n", v.Chancery, v.Go, v.Platform, v.Envoy)
			return nil
		},
	}
	cli.TextOrJSON(c, &format)
	return c
}
