// Package command implements the command line, with one file per command. Results go to standard output, and diagnostics
// and progress to standard error.
package command

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/chancery-gateway/chancery/policies"
	policy "github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/policies/decision"
	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/policies/supply"
	"github.com/chancery-gateway/chancery/runtime/command/internal/brake"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate"
	"github.com/chancery-gateway/chancery/runtime/modules"
	"github.com/chancery-gateway/chancery/runtime/settings"
	"github.com/chancery-gateway/chancery/runtime/supervisor"
	"github.com/chancery-gateway/chancery/snapshot"
)

var _ evaluate.ModuleHost = (*modules.Modules)(nil)

// The exit codes of every command.
const (
	exitOK      = 0
	exitErrors  = 1 // the input has errors; its valid part was compiled
	exitUsage   = 2 // wrong usage or unreadable input
	exitFailure = 3 // an internal failure of Chancery or one of its engines
	exitWarning = 4 // warnings, with --fail-on-warning
)

// status is an error that carries an exit code. err is nil if the problem has already been printed.
type status struct {
	code int
	err  error
}

func (s *status) Error() string {
	if s.err == nil {
		return fmt.Sprintf("exit status %d", s.code)
	}
	return s.err.Error()
}

func (s *status) Unwrap() error { return s.err }

func usage(format string, args ...any) error {
	return &status{exitUsage, fmt.Errorf(format, args...)}
}

func failure(format string, args ...any) error {
	return &status{exitFailure, fmt.Errorf(format, args...)}
}

// app holds the state that all commands share.
type app struct {
	envoyVersion string // of the target Envoy; "" for the newest
	in           io.Reader
	out, err     io.Writer
	settings     *settings.Settings
	input        inputFlags
	// ownsStderr is set if err is the standard error of the process.
	ownsStderr bool
	// progress is nil unless standard error is a terminal.
	progress *progressLine
	// activePolicies returns the operator's active policies; nil for none. point is the enforcement point.
	activePolicies func() *policies.Supply
	point          policy.Point
	// watcher keeps the revisions of the operator's policies in a running Chancery; nil for none.
	watcher *supply.Watcher
	// brake is nil outside a gateway with --max-withdrawn-percent.
	brake *brake.Brake
	// admitter belongs to the newest compiler.
	admitter atomic.Pointer[policies.Admitter]
	// decisions is the policy decision log; nil if it is disabled.
	decisions *decision.Log
	// modules are the loaded Wasm modules; nil for none.
	modules *modules.Modules
	// fallbacks are shared with other replicas; nil outside a cluster.
	fallbacks *evaluate.Shared
	// validateWithModules makes Wasm modules validate objects before they are compiled.
	validateWithModules bool
}

// multiCallNames are the executable names that select a command, as in BusyBox.
var multiCallNames = []string{"entrypoint", "kubestatus", "apiext", "version"}

// Main runs the command that args name (args[0] is the program's own name) and returns the exit code. SIGINT and SIGTERM end it.
func Main(args []string, in io.Reader, out, errs io.Writer) int {
	ctx, cancel := context.WithCancelCause(context.Background())
	defer cancel(nil)
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	defer signal.Stop(signals)
	go func() {
		switch <-signals {
		case os.Interrupt:
			cancel(supervisor.ErrHurry)
		case syscall.SIGTERM:
			cancel(context.Canceled)
		}
		signal.Stop(signals) // a second signal terminates the process immediately
	}()
	limitGarbage()
	return Run(ctx, args, in, out, errs)
}

// Run is like Main, but does not handle signals. Canceling ctx stops the command.
func Run(ctx context.Context, args []string, in io.Reader, out, errs io.Writer) (code int) {
	defer func() {
		if p := recover(); p != nil {
			fmt.Fprintf(errs, "chancery: internal error: %v\n%s", p, debug.Stack())
			code = exitFailure
		}
	}()
	a := &app{in: in, out: out, err: errs, point: policy.PointCLI, ownsStderr: errs == io.Writer(os.Stderr)}
	root := a.root()
	rest := args[1:]
	if name := filepath.Base(args[0]); slices.Contains(multiCallNames, name) {
		rest = append([]string{name}, rest...)
	}
	root.SetArgs(rest)
	root.SetIn(in)
	root.SetOut(out)
	root.SetErr(errs)
	defer a.input.follow.flush()
	err := a.execute(ctx, root, rest)
	if err == nil {
		return exitOK
	}
	var s *status
	if !errors.As(err, &s) {
		s = &status{exitUsage, err} // cobra's own errors are about usage
	}
	if s.err != nil {
		fmt.Fprintln(a.err, "chancery: "+snapshot.RedactURLs(s.err.Error()))
	}
	return s.code
}

// execute runs the command. On a terminal, it shows progress for every command that ends by itself.
func (a *app) execute(ctx context.Context, root *cobra.Command, args []string) error {
	if interactive(a.err) {
		if c, _, err := root.Find(args); err == nil && !slices.Contains(servers, c.Name()) {
			defer a.showProgress()()
			root.SetOut(a.out)
			root.SetErr(a.err)
		}
	}
	return root.ExecuteContext(ctx)
}

const long = `Chancery is a control plane for Envoy.

It compiles Kubernetes routing objects to Envoy configuration, applies Rego policies and
Wasm modules, validates the result, and serves it over xDS.

PATH is a file, a directory (searched recursively for .yaml, .yml and .json), or - for
standard input. Settings come from flags, CHANCERY_* and AMBASSADOR_* environment
variables, and chancery.yaml; "chancery settings" shows them all.

Exit codes: 0 success, 1 the input has errors, 2 usage error or unreadable input,
3 internal failure, 4 warnings with --fail-on-warning.`

func (a *app) root() *cobra.Command {
	root := &cobra.Command{
		Use:   "chancery",
		Short: "A control plane for Envoy",
		Long:  long,
		Example: `  chancery demo                        # try tenants, a policy and a Wasm module
  chancery check manifests/            # report problems with file and line
  chancery test manifests/ --tests t/  # check requests against their expected results
  chancery compile -o out manifests/   # write the Envoy configuration
  chancery serve manifests/            # watch, serve xDS, run Envoy
  chancery explain manifests/ -- GET http://example.com/shop/`,
		SilenceErrors:     true,
		SilenceUsage:      true,
		Args:              noCommand,
		RunE:              func(c *cobra.Command, _ []string) error { return c.Help() },
		PersistentPreRunE: a.load,
	}
	root.SuggestionsMinimumDistance = 2
	settings.AddFlags(root.PersistentFlags())
	root.SetUsageTemplate(usageTemplate(root.UsageTemplate()))
	root.SetFlagErrorFunc(func(c *cobra.Command, err error) error {
		return usage("%w; see %q", err, c.CommandPath()+" --help")
	})
	root.AddCommand(a.withFileFlags(a.compileCommand()), a.withPreviewFlags(a.checkCommand()), a.withExcludeFlag(a.serveCommand()),
		a.withPreviewFlags(a.explainCommand()), a.withPreviewFlags(a.testCommand()), a.withPreviewFlags(a.diffCommand()),
		a.statusCommand(), a.settingsCommand(), a.versionCommand(), a.demoCommand(), a.codesCommand(), a.policyCommand(), a.moduleCommand(), a.entrypointCommand(), a.proxyCommand(), a.kubestatusCommand(), a.apiextCommand())
	return root
}

func noCommand(c *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	hint := ""
	if near := c.SuggestionsFor(args[0]); len(near) > 0 {
		hint = fmt.Sprintf(", did you mean %q", strings.Join(near, `" or "`))
	}
	return usage("unknown command %q%s; see %q", args[0], hint, c.CommandPath()+" --help")
}

// argRange validates the number of positional arguments. description names them in the error.
func argRange(minArgs, maxArgs int, description string) cobra.PositionalArgs {
	return func(c *cobra.Command, args []string) error {
		switch {
		case len(args) < minArgs:
			return usage("%s needs %s; see %q", c.Name(), description, c.CommandPath()+" --help")
		case len(args) > maxArgs && maxArgs == 0:
			return usage("%s takes no arguments, not %q; see %q", c.Name(), args[0], c.CommandPath()+" --help")
		case len(args) > maxArgs:
			return usage("%s takes %s; unexpected argument %q; see %q", c.Name(), description, args[maxArgs], c.CommandPath()+" --help")
		}
		return nil
	}
}

// load reads the settings before every command.
func (a *app) load(c *cobra.Command, _ []string) error {
	s, err := settings.Load(c.Flags())
	if err != nil {
		return &status{exitUsage, err}
	}
	a.settings = s
	return nil
}

// needPaths is cobra's check of positional arguments for commands that take PATH...
func needPaths(c *cobra.Command, args []string) error {
	if len(args) == 0 {
		return usage("%s needs at least one PATH: a file, a directory, or - for standard input; see %q", c.Name(), c.CommandPath()+" --help")
	}
	return nil
}

// exitStatus returns an error with the exit code for the diagnostics, or nil for success.
func exitStatus(ds []snapshot.Diagnostic, failOnWarning bool) error {
	code := exitOK
	if slices.ContainsFunc(ds, engine.Faulty) {
		return &status{code: exitFailure}
	}
	for _, d := range ds {
		switch {
		case d.Severity == snapshot.Error:
			return &status{code: exitErrors}
		case d.Severity == snapshot.Warning && failOnWarning:
			code = exitWarning
		}
	}
	if code == exitOK {
		return nil
	}
	return &status{code: code}
}
