// Package server implements the commands that run until they are stopped: serve, entrypoint, demo, proxy and apiext.
package server

import (
	"sync/atomic"

	"github.com/spf13/cobra"

	"github.com/chancery-gateway/chancery/policies"
	policy "github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/policies/decision"
	"github.com/chancery-gateway/chancery/policies/supply"
	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/coverage"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate"
	"github.com/chancery-gateway/chancery/runtime/internal/modules"
	"github.com/chancery-gateway/chancery/runtime/internal/server/auditlog"
	"github.com/chancery-gateway/chancery/runtime/internal/server/brake"
	"github.com/chancery-gateway/chancery/snapshot"
)

// Commands returns the commands of this package.
func Commands(env *cli.Env) []*cobra.Command {
	srv := &process{Env: env, coverage: coverage.NewLive()}
	serve := srv.serveCommand()
	cli.AddExcludeFlag(serve, &srv.exclude)
	return []*cobra.Command{serve, srv.entrypointCommand(), srv.demoCommand(), proxyCommand(env), apiextCommand(env)}
}

// process holds the parts of a running control plane.
type process struct {
	*cli.Env
	exclude      []string // the patterns of --exclude
	envoyVersion string   // of the target Envoy; "" for the newest
	// watcher keeps the revisions of --policies, and activePolicies returns the active one. Both are nil without the flag.
	watcher        *supply.Watcher
	activePolicies func() *policies.Supply
	// brake is set by brakeFor.
	brake *brake.Brake
	// admitter belongs to the newest compiler.
	admitter atomic.Pointer[policies.Admitter]
	coverage *coverage.Live
	// decisions is the policy decision log; nil if it is disabled.
	decisions *decision.Log
	// audit is nil outside a cluster, and without --audit-record.
	audit   *auditlog.Log
	modules *modules.Modules
	// In a cluster, fallbacks are shared with the other replicas.
	fallbacks *evaluate.Shared
	secrets   *secretMentions
	// manifests has the objects of the manifest directories, once they are read.
	manifests atomic.Pointer[snapshot.Snapshot]
}

// config returns the evaluator's configuration from the parts that have started.
func (srv *process) config() evaluate.Config {
	c := evaluate.Config{Settings: srv.Settings, EnvoyVersion: srv.envoyVersion, Policies: srv.activePolicies, Point: policy.PointCompile,
		Admitting: srv.admitter.Store, Shared: srv.fallbacks}
	if srv.modules != nil {
		c.Extender = srv.modules
	}
	if srv.decisions != nil {
		c.Decided = srv.decisions.Record
	}
	return c
}
