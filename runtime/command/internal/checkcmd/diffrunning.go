package checkcmd

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"

	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
	"github.com/chancery-gateway/chancery/runtime/command/internal/heap"
	"github.com/chancery-gateway/chancery/runtime/command/internal/session"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/plan"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/running"
	"github.com/chancery-gateway/chancery/runtime/internal/input"
	"github.com/chancery-gateway/chancery/runtime/internal/input/assume"
	"github.com/chancery-gateway/chancery/runtime/internal/preview"
	"github.com/chancery-gateway/chancery/runtime/internal/system/problem"
	"github.com/chancery-gateway/chancery/runtime/internal/system/redact"
	"github.com/chancery-gateway/chancery/runtime/internal/system/reportformat"
	"github.com/chancery-gateway/chancery/runtime/report"
	"github.com/chancery-gateway/chancery/snapshot"
)

// checkRunningArgs validates the arguments of diff --running.
func checkRunningArgs(sess *session.Session, file string, paths []string) error {
	switch {
	case file == "":
		return cli.Usage(`--running needs a file with Envoy's /config_dump, or "-" for standard input`)
	case len(paths) == 0 && !sess.Input.FromCluster:
		return cli.Usage("diff --running needs the objects to compile; pass PATH... or --cluster")
	case file == "-" && slices.Contains(slices.Concat(paths, sess.Input.With), "-"):
		return cli.Usage("only one of --running and the manifests can be standard input")
	}
	return nil
}

// diffRunning compares a configuration that an Envoy runs with the one that the paths or the cluster compile to.
func diffRunning(ctx context.Context, sess *session.Session, file string, paths []string, format string, failOnWarning bool) error {
	defer heap.CollectRarely()()
	old, err := readRunning(sess.Env, file)
	if err != nil {
		return err
	}
	sess.TargetEnvoy(ctx, old.EnvoyVersion)
	// The running side got no assumed Services or listeners, so an assumption would be a false difference.
	sess.Input.Assume = false
	sess.Input.SeparateAdopted = false
	in, _, err := sess.LoadPaths(ctx, paths)
	if err != nil {
		return err
	}
	result, _, err := sess.Evaluate(ctx, sess.Config(), in.Snapshot, false)
	if err != nil {
		return err
	}
	r, err := running.Compare(old, result, sess.Admitter().Tenant)
	if err != nil {
		return cli.Failure("%w", err)
	}
	r.Unread = unreadInput(in)
	if err := writeRunning(sess.Env, r, format); err != nil {
		return cli.Failure("writing the response: %w", err)
	}
	// An error, or input that was not read, can be the cause of a difference.
	causes := slices.DeleteFunc(slices.Clone(result.Diagnostics), func(d snapshot.Diagnostic) bool {
		isReason := failOnWarning && d.Severity == snapshot.Warning
		return d.Severity != snapshot.Error && !isReason
	})
	causes = snapshot.SortDiagnostics(slices.Concat(causes, problem.NotIn(causes, assume.Unchecked(result.Snapshot))))
	preview.HideURLCredentials(causes)
	_ = report.Write(sess.Err, "text", causes, report.Options{Colour: cli.WantsColor(sess.Err)}) // standard error
	return cli.ExitStatus(result.Diagnostics, failOnWarning)
}

// unreadInput describes each part of the input whose routes are missing from the comparison.
func unreadInput(in *input.Revision) (lines []string) {
	isNote := func(d snapshot.Diagnostic) bool { return d.Severity == snapshot.Info }
	causes := slices.DeleteFunc(assume.Unchecked(in.Snapshot), isNote)
	for _, d := range in.Findings() {
		if d.Severity == snapshot.Error {
			causes = append(causes, d)
		}
	}
	for _, g := range in.Gaps {
		causes = append(causes, g.Diagnostic)
	}
	preview.HideURLCredentials(causes)
	isListed := map[string]bool{}
	for _, d := range causes {
		if name := cmp.Or(d.Position.String(), d.Object.String(), d.Code.ID); !isListed[name] {
			lines = append(lines, name+": "+d.Message)
			isListed[name] = true
		}
	}
	return lines
}

func readRunning(env *cli.Env, file string) (*running.Config, error) {
	in := env.In
	name := "standard input"
	if file != "-" {
		f, err := os.Open(file)
		if err != nil {
			return nil, cli.Usage("--running: %w", err)
		}
		defer f.Close()
		in = f
		name = file
	}
	config, err := running.Read(in)
	if err != nil {
		return nil, cli.Usage("--running: cannot use %s: %w", name, err)
	}
	return config, nil
}

func writeRunning(env *cli.Env, r *running.Report, format string) (err error) {
	out, shown := redact.Fields(env.Out, r)
	details := reportformat.WithoutCommands(shown.Details())
	switch format {
	case "json":
		err = reportformat.JSON(env.Out, r)
	case "markdown":
		_, err = fmt.Fprintf(out, "**%s**\n%s", shown.Headline(), codeBlock(details))
	default:
		hasColor := cli.WantsColor(env.Out)
		_, err = fmt.Fprintf(out, "%s\n%s", reportformat.Bold.Paint(shown.Headline(), hasColor), plan.PaintChanges(details, hasColor))
	}
	return err
}
