package session

import (
	"context"

	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate"
	"github.com/chancery-gateway/chancery/runtime/internal/load"
	"github.com/chancery-gateway/chancery/runtime/internal/modules"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/wasm"
)

// ModulesOnce returns the Wasm modules for a single compile: those in specs if there are any, or else the configured ones.
func (sess *Session) ModulesOnce(specs ...wasm.Spec) (*modules.Modules, error) {
	return load.ModulesOnce(sess.Settings, modules.Options{Specs: specs, Ask: sess.Input.Checking, LocalCopies: sess.bundledCopies(), Shared: sess.sharedWasm})
}

// LoadModules loads a snapshot's Wasm modules for a compile from scratch. The returned function closes them.
func (sess *Session) LoadModules(ctx context.Context, s *snapshot.Snapshot) (end func(), err error) {
	if !load.HasModules(sess.Settings, s) {
		return func() {}, nil
	}
	m, err := sess.ModulesOnce()
	if err != nil {
		return nil, err
	}
	sess.modules = m
	end = func() { sess.modules = nil; m.Close() }
	m.Take(s)
	if err := sess.AwaitModules(ctx, m); err != nil {
		end()
		return nil, cli.Failure("cannot load translators: %w", err)
	}
	return end, nil
}

// AwaitModules waits until each Wasm module is live or rejected.
func (sess *Session) AwaitModules(ctx context.Context, m *modules.Modules) error {
	defer sess.Progress.Begin("loading Wasm modules (new ones are compiled into --state-dir)")()
	return load.AwaitModules(ctx, m)
}

// ConfigWithModules returns Config with the Wasm modules of a directory, which can be "", and of a snapshot. The session does not keep
// them, so several such configurations can be in use. The returned function closes the Wasm modules.
func (sess *Session) ConfigWithModules(ctx context.Context, dir string, s *snapshot.Snapshot) (c evaluate.Config, end func(), err error) {
	configured := sess.Settings.Modules
	sess.Settings.Modules = dir
	end, err = sess.LoadModules(ctx, s)
	c = sess.Config()
	sess.Settings.Modules, sess.modules = configured, nil
	return c, end, err
}

// activateModules makes the Wasm modules of a configuration the session's until end is called. If it has none, it gets the snapshot's.
func (sess *Session) activateModules(ctx context.Context, c *evaluate.Config, s *snapshot.Snapshot) (end func(), err error) {
	if c.Extender == nil {
		end, err = sess.LoadModules(ctx, s)
		c.Extender = sess.Config().Extender
		return end, err
	}
	previous := sess.modules
	sess.modules, _ = c.Extender.(*modules.Modules)
	return func() { sess.modules = previous }, nil
}
