package server

import (
	"log/slog"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/server/brake"
	"github.com/chancery-gateway/chancery/runtime/internal/server/gateway"
)

// heldEntry names the entry of the replicas' shared modules section that lists brake.Brake.Unloaded. It is not a valid key of a
// Wasm module.
const heldEntry = "_held"

// brakeFor returns the gateway's brake.
func (srv *process) brakeFor(o *gateway.Options) *brake.Brake {
	if srv.brake != nil {
		return srv.brake
	}
	srv.brake = brake.New(srv.config)
	var shared []string
	if o.Replica != nil {
		shared = strings.FieldsFunc(string(o.Replica.Modules.Stored()[heldEntry].Data), func(r rune) bool { return r == '\n' })
	}
	srv.brake.Restore(o.StateDir, shared, o.Log)
	o.Collectors = append(o.Collectors, srv.brake)
	return srv.brake
}

// withBrake passes the snapshots of a source to the brake.
func (srv *process) withBrake(s gateway.Source, log *slog.Logger) gateway.Source {
	return srv.brake.Watch(s, srv.modules, func() bool { return srv.watcher != nil && srv.watcher.Undecided() }, log)
}
