package checkcmd

import (
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
	"github.com/chancery-gateway/chancery/runtime/command/internal/discover"
	"github.com/chancery-gateway/chancery/runtime/command/internal/heap"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/accesslog"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/routetest"
)

// replayFlags are the flags that only replay has.
type replayFlags struct {
	logs         []string
	base, format string
	coverage     bool
	// nginxFormat is compiled from nginxFormatText. It is nil without that flag.
	nginxFormatText string
	nginxFormat     *accesslog.NginxFormat
}

func replayCommand(in *discover.Reader) *cobra.Command {
	var f replayFlags
	in.NeedsOne = true
	c := &cobra.Command{
		Use:   "replay [PATH...] --log FILE",
		Short: "Show which logged requests a change would break",
		Long: `Reads manifests as check does, and predicts the result of each request in an access log. It reports the requests that
would fail, be rejected, be rerouted or be newly allowed, grouped by cause. It sends no request.

The log is one of Chancery's, Emissary's or ingress-nginx's. A custom format of ingress-nginx needs --nginx-log-format.
With --base, the command compares with the commit that wrote the log, and also finds new authentication or a changed
rewrite.

Exit codes: 0 no line changes, 1 a line changes, 2 no line is decided, most served lines are not, a served request
needs the host that the log lacks, or a log cannot be read.`,
		Example: `  chancery replay manifests/ --log access.log --base origin/main
  kubectl logs -n chancery deployment/chancery | chancery replay --cluster --log -
  chancery replay manifests/ --policies guardrails/ --log monday.log.gz --log tuesday.log.gz --format markdown`,
		Args: func(c *cobra.Command, paths []string) error {
			if err := f.validate(c, slices.Concat(paths, in.Input.With)); err != nil {
				return err
			}
			return in.RequirePaths(paths)
		},
		RunE: func(c *cobra.Command, _ []string) error { return f.run(c.Context(), in) },
	}
	c.Flags().StringArrayVar(&f.logs, "log", nil, "Access log `file`, which can be compressed with gzip, or - for standard input. Can be repeated.")
	c.Flags().StringVar(&f.base, "base", "", "The git `ref` of the manifests, policies and translators that served the logged requests.")
	c.Flags().StringVar(&f.format, "format", "text", "Output `format`: "+strings.Join(routetest.ReplayFormats, ", ")+".")
	c.Flags().StringVar(&f.nginxFormatText, "nginx-log-format", "", "The `text` of log-format-upstream in the ConfigMap of ingress-nginx, if it is not the default.")
	c.Flags().BoolVar(&f.coverage, "coverage", false, "List the route rules that no logged request reaches.")
	return c
}

func (f *replayFlags) validate(c *cobra.Command, manifests []string) error {
	pipesManifests := slices.Contains(manifests, "-")
	switch {
	case len(f.logs) == 0:
		return cli.Usage("replay needs --log FILE; see %q", c.CommandPath()+" --help")
	case !slices.Contains(routetest.ReplayFormats, f.format):
		return cli.Usage("--format %q must be one of %s", f.format, strings.Join(routetest.ReplayFormats, ", "))
	case c.Flags().Changed("base") && f.base == "": // more likely an unset shell variable than a choice
		return cli.Usage("--base needs a git ref, such as origin/main")
	case pipesManifests && slices.Contains(f.logs, "-"):
		return cli.Usage("only one of the manifests and --log can be standard input")
	case pipesManifests && f.base != "":
		return cli.Usage("--base cannot read standard input; pass the command that prints the manifests with --discover --render")
	}
	for _, name := range f.logs {
		if _, err := os.Stat(name); err != nil && name != "-" {
			return cli.Usage("--log %s: no such file; pass an access log, or - for standard input", name)
		}
	}
	if f.nginxFormatText == "" { // as kubectl prints it for a ConfigMap without that entry
		return nil
	}
	format, err := accesslog.NewNginxFormat(f.nginxFormatText)
	if err != nil {
		return cli.Usage("--nginx-log-format: %w", err)
	}
	f.nginxFormat = format
	return nil
}

func (f *replayFlags) run(ctx context.Context, in *discover.Reader) (err error) {
	var base *discover.Commit
	if f.base != "" {
		if base, err = in.CheckOut(ctx, f.base); err != nil {
			return err
		}
		defer base.Remove()
	}
	replay, err := f.newReplay(ctx, in, base)
	if err != nil {
		return err
	}
	for _, name := range f.logs {
		if err := f.replayLog(ctx, in.Env, name, replay); ctx.Err() != nil {
			return cli.Failure("interrupted")
		} else if err != nil {
			return cli.Usage("--log %s: %w", name, err)
		}
	}
	report := replay.Report()
	report.Input = in.Summary
	if base != nil {
		report.Notes = append(report.Notes, base.Notes...)
		report.Relabel(base.Labels())
	}
	if err := report.Write(in.Out, f.format); err != nil {
		return cli.Failure("writing the report: %w", err)
	}
	return in.End(f.format, replayStatus(report))
}

// newReplay evaluates the input, and the base unless that is nil.
func (f *replayFlags) newReplay(ctx context.Context, in *discover.Reader, base *discover.Commit) (*routetest.Replay, error) {
	defer heap.CollectRarely()()
	var now, old *routetest.Side
	err := in.Each(ctx, func(p discover.Part) error {
		p.Session.ReportUnchecked(p.Result)
		noteErrors(in.Env, p.Result.Result)
		now = sideOf(p)
		return nil
	})
	if err == nil && base != nil {
		err = base.Each(ctx, func(p discover.Part) error {
			old = sideOf(p)
			return nil
		})
	}
	if err != nil {
		return nil, err
	}
	return routetest.NewReplay(now, old, f.coverage), nil
}

func sideOf(p discover.Part) *routetest.Side {
	return routetest.NewSide(p.Result.Result, p.Gaps, p.MissingSecrets())
}

func (f *replayFlags) replayLog(ctx context.Context, env *cli.Env, name string, replay *routetest.Replay) error {
	var log io.Reader = env.In
	if name != "-" {
		file, err := os.Open(name)
		if err != nil {
			return err
		}
		defer file.Close()
		log = file
	}
	const linesPerUpdate = 1000
	step, lines := "replaying "+cli.Printable(name), 0
	defer env.Progress.Begin(step)()
	return accesslog.Read(log, f.nginxFormat, func(l accesslog.Line, unreadable error) error {
		if unreadable != nil {
			replay.AddUnreadable(name, l.Number, unreadable)
		} else {
			replay.Add(l)
		}
		lines++
		if lines%linesPerUpdate == 0 {
			env.Progress.Rename(fmt.Sprintf("%s (%d lines)", step, lines))
		}
		return ctx.Err()
	})
}

func replayStatus(r *routetest.ReplayReport) error {
	switch {
	case r.Summary.Changed > 0:
		return &cli.Status{Code: cli.ExitErrors}
	case r.Summary.Same == 0, r.NeedsHost, r.Served.IsIncomplete():
		return &cli.Status{Code: cli.ExitUsage}
	}
	return nil
}
