package server

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"path/filepath"
	"runtime"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate"
	"github.com/chancery-gateway/chancery/runtime/internal/load"
	"github.com/chancery-gateway/chancery/runtime/internal/modules"
	"github.com/chancery-gateway/chancery/runtime/internal/proxy/supervisor"
	"github.com/chancery-gateway/chancery/runtime/internal/server/gateway"
	"github.com/chancery-gateway/chancery/runtime/internal/server/metrics"
	"github.com/chancery-gateway/chancery/runtime/internal/server/pipeline"
	"github.com/chancery-gateway/chancery/runtime/internal/settings"
	"github.com/chancery-gateway/chancery/snapshot"
)

func (srv *process) serveCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "serve PATH...",
		Short: "Watch manifests, serve xDS, and run an Envoy",
		Long: `Compiles the manifests, serves the result over xDS, and runs an Envoy that uses it. File changes apply automatically.
Diagnostics are printed when they appear and when they are resolved. An invalid object does not affect other objects.

SIGTERM and Ctrl-C wait for in-flight requests; a second Ctrl-C exits immediately.
With --envoy-base-id, SIGHUP hot restarts Envoy from the binary that is currently on disk.

Default ports:
  8877  /metrics, /ambassador/v0/check_alive, check_ready, and on loopback diag/ (add ?json=true for JSON)
  8003  xDS, loopback only
  8001  Envoy's admin interface, loopback only
  8006  Envoy's ready listener, loopback only`,
		Example: `  chancery serve manifests/
  chancery serve --envoy none --ads-address 127.0.0.1:18003 manifests/
  curl localhost:8877/ambassador/v0/check_ready`,
		Args:        cli.NeedPaths,
		Annotations: map[string]string{cli.SettingsHelp: "all"},
		RunE: func(c *cobra.Command, paths []string) error {
			return srv.serve(c.Context(), paths, func(at gateway.Addresses) {
				fmt.Fprintf(srv.Err, "ready: health on %s, xDS on %s\n", at.Health, at.ADS)
			})
		},
	}
}

// serve runs the gateway over the paths until ctx ends.
func (srv *process) serve(ctx context.Context, paths []string, ready func(gateway.Addresses)) error {
	s := srv.Settings
	log := startLog(srv.Env)
	source, err := srv.watchFiles(paths, log)
	if err != nil {
		return &cli.Status{Code: cli.ExitUsage, Err: err}
	}
	dir, err := stateDir(s.StateDir, paths)
	if err != nil {
		return cli.Failure("state directory: %w", err)
	}
	dir, removeTemporary, err := writableStateDir(dir, log)
	if err != nil {
		return err
	}
	defer removeTemporary()
	srv.fallbacks = &evaluate.Shared{}
	o := gateway.Options{Source: source, StateDir: dir, Log: log, Ready: ready, Fallbacks: srv.fallbacks}
	if cli.Interactive(srv.Err) {
		starting := time.AfterFunc(cli.SlowStep, func() {
			fmt.Fprintln(srv.Err, "starting: compiling the manifests and any translators, and waiting for Envoy ...")
		})
		defer starting.Stop()
		o.Ready = func(at gateway.Addresses) {
			starting.Stop()
			ready(at)
		}
	}
	return srv.gateway(ctx, o)
}

// gateway completes the options from the settings, and runs the gateway until ctx ends.
func (srv *process) gateway(ctx context.Context, o gateway.Options) error {
	s, log := srv.Settings, o.Log
	envoy, err := supervisor.Find(s.Envoy)
	if err != nil {
		return &cli.Status{Code: cli.ExitUsage, Err: err}
	}
	if envoy != "" {
		if runtime.GOOS != "linux" {
			return &cli.Status{Code: cli.ExitUsage, Err: errors.New("serving traffic requires Linux; use the container image, or --envoy none to serve xDS only")}
		}
		if srv.envoyVersion, err = supervisor.Version(ctx, envoy); err != nil {
			return cli.Failure("finding Envoy: %w", err)
		}
	}
	for _, line := range settings.Unused() {
		log.Warn(line)
	}
	moduleOptions := modules.Options{Log: log, Compare: srv.compareModule, Review: srv.brakeFor(&o).ReviewModule}
	moduleOptions.HoldsOnlyWidening = !srv.brake.HasLimit()
	if s.Validator {
		srv.brake.Envoy = envoy
	}
	if err := srv.watchPolicies(ctx, o.StateDir, o.Replica, log); err != nil {
		return err
	}
	decisions, closeDecisions, err := srv.decisionLog()
	if err != nil {
		return err
	}
	srv.decisions = decisions
	defer closeDecisions()
	o.Collectors = append(o.Collectors, metrics.DroppedLogLines(srv.LogQueue))
	o.Collectors = append(o.Collectors, &PolicyMetrics{set: srv.activeSet, log: decisions, exceptions: srv.exceptions, coverage: srv.coverage})
	o.Coverage = srv.coverage
	o.Policies = func() any { return srv.policyReport(srv.activeSet()) }
	o.PolicyActions = srv.policyActions()
	if srv.modules, err = load.Modules(srv.Settings, o.StateDir, moduleOptions); err != nil {
		return err
	}
	defer srv.modules.Close()
	srv.validateModules(envoy)
	o.Modules = srv.modules
	if o.Replica != nil {
		srv.shareRevisions(o.Replica)
	}
	o.Source, err = chainSources(o.Source, srv.sourceStages(&o))
	if err != nil {
		return err
	}
	o.Settings, o.Version, o.Envoy, o.EnvoyOutput = s, srv.Version, envoy, srv.Out
	o.NewCompiler = func() pipeline.Compiler { return srv.config().NewCompiler() }
	o.Changed = func(appeared, vanished []snapshot.Diagnostic) { srv.logDiagnostics(log, appeared, vanished) }
	return gatewayStatus(gateway.Run(ctx, o))
}

// gatewayStatus adds the exit code to an error from package gateway.
func gatewayStatus(err error) error {
	var inUse *gateway.InUse
	var fleet *gateway.FleetFault
	switch {
	case errors.As(err, &inUse), errors.As(err, &fleet):
		return &cli.Status{Code: cli.ExitUsage, Err: err}
	case err != nil:
		return &cli.Status{Code: cli.ExitFailure, Err: err}
	}
	return nil
}

// stateDir returns a separate directory for each set of paths, so that no run serves another input's last known good
// state.
func stateDir(base string, paths []string) (string, error) {
	var all []string
	for _, p := range paths {
		abs, err := filepath.Abs(p)
		if err != nil {
			return "", err
		}
		all = append(all, abs)
	}
	sum := sha256.Sum256([]byte(strings.Join(all, "\x00")))
	return filepath.Join(base, "files-"+hex.EncodeToString(sum[:6])), nil
}
