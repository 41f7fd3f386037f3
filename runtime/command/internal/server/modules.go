package server

import (
	"context"
	"sync"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/access"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate"
	"github.com/chancery-gateway/chancery/runtime/internal/input/gatewayschema"
	"github.com/chancery-gateway/chancery/runtime/internal/modules"
	"github.com/chancery-gateway/chancery/runtime/internal/server/brake"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/source/kube"
	"github.com/chancery-gateway/chancery/translators"
)

var (
	_ evaluate.ModuleHost      = (*modules.Modules)(nil)
	_ gatewayschema.KindReader = (*modules.Modules)(nil)
	_ modules.Watcher          = (*kube.Source)(nil)
)

// validateModules makes each promotion depend on a dry run. The run has its own Envoy, because it can precede the first compile.
func (srv *process) validateModules(envoy string) {
	m, base := srv.modules, srv.config().ForDryRun()
	if !srv.Settings.Validator {
		envoy = ""
	}
	var one sync.Mutex // each run holds a complete configuration in memory
	m.ValidateWith(func(ctx context.Context, candidate translators.Extender) ([]snapshot.Diagnostic, error) {
		one.Lock()
		defer one.Unlock()
		// The candidate's results must not become the previous versions of the gateway, of other replicas or of other reviews.
		config := base.Detach()
		config.Extender = candidate
		r, err := evaluate.NewOffline(ctx, config, envoy).Evaluate(ctx, m.Snapshot(), false)
		if err != nil {
			return nil, err
		}
		return r.Diagnostics, nil
	})
}

// compareModule implements modules.Options.Compare. Both dry runs use the same snapshot, so that edits of objects are
// not attributed to the Wasm module.
func (srv *process) compareModule(ctx context.Context, c modules.Change) modules.Comparison {
	var results []*translators.Result
	for _, extender := range []translators.Extender{c.Without, c.With} {
		config, fallback := srv.config().ForDryRun().Fork(nil)
		config.Extender = extender
		evaluator := evaluate.Evaluator{Compiler: config.NewCompiler(), Fallback: fallback}
		r, err := evaluator.Evaluate(ctx, c.Snapshot)
		if err != nil {
			unknown := "may widen: the versions cannot be compared: " + err.Error()
			return modules.Comparison{Widenings: []string{unknown}, Opening: unknown}
		}
		results = append(results, r)
	}
	widenings := new(access.Comparer).Warnings(results[0], results[1], true)
	stopped, served := brake.Stopped(results[0], results[1])
	comparison := modules.Comparison{Widenings: widenings, Stopped: stopped, Served: served}
	if c.HoldOpening && len(widenings) > 0 {
		comparison.Opening = new(access.Comparer).Opening(results[0], results[1])
	}
	return comparison
}
