package command

import (
	"log/slog"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/command/internal/brake"
	"github.com/chancery-gateway/chancery/runtime/gateway"
)

// heldEntry is the entry of the modules section that lists brake.Brake.Unloaded. It is not a valid key of a Wasm module.
const heldEntry = "_held"

// brakeFor returns the gateway's brake, or nil without --max-withdrawn-percent.
func (a *app) brakeFor(o *gateway.Options) *brake.Brake {
	if a.brake != nil || a.settings.MaxWithdrawnPercent == nil {
		return a.brake
	}
	a.brake = brake.New(a.config)
	var shared []string
	if o.Replica != nil {
		shared = strings.FieldsFunc(string(o.Replica.Modules.Stored()[heldEntry].Data), func(r rune) bool { return r == '\n' })
	}
	a.brake.Restore(o.StateDir, shared, o.Log)
	o.Collectors = append(o.Collectors, a.brake)
	return a.brake
}

// withBrake shows the snapshots of a source to the brake, if there is one.
func (a *app) withBrake(s gateway.Source, log *slog.Logger) gateway.Source {
	if a.brake == nil {
		return s
	}
	return a.brake.Watch(s, a.modules, func() bool { return a.watcher != nil && a.watcher.Undecided() }, log)
}
