package server

import (
	"log/slog"
	"sync/atomic"

	"github.com/chancery-gateway/chancery/runtime/command/internal/setup"
	"github.com/chancery-gateway/chancery/runtime/internal/server/gateway"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/source/kube"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
)

// withPods returns a source that adds the addresses of Pods once there is a Tenant. cluster is nil if the source reads files.
// An installation for a single namespace has no other namespace to isolate.
func (srv *process) withPods(s gateway.Source, cluster *kube.Source, log *slog.Logger) gateway.Source {
	if cluster == nil || srv.Settings.SingleNamespace {
		return s
	}
	enforced := tenancy.Mode(srv.Settings.Tenancy) != tenancy.Warn
	return startHold{s, &podHold{cluster: cluster, hasTenants: srv.hasTenants, enforced: enforced, log: log}}
}

// podHold starts the watch of Pods when it sees a Tenant. It keeps a new process unready until they are listed, because tenants'
// endpoints cannot be checked before that.
type podHold struct {
	cluster    *kube.Source
	hasTenants func(*snapshot.Snapshot) bool
	enforced   bool
	log        *slog.Logger
	// reported is set once a failure to list the Pods has been logged.
	reported atomic.Bool
}

func (h *podHold) holds(s *snapshot.Snapshot, starting bool) bool {
	if s.PodsListed() || !h.hasTenants(s) {
		return false
	}
	h.cluster.WatchPods()
	if !h.enforced || !starting {
		return false
	}
	h.logWaiting(s)
	return true
}

// logWaiting logs why the source cannot list the Pods, if it has reported that.
func (h *podHold) logWaiting(s *snapshot.Snapshot) {
	if d := s.PodsError(); d != nil && !h.reported.Swap(true) {
		h.log.Error("not ready: cannot list Pods, which tenant isolation needs", "error", d.Message, "help", d.Help)
	}
}

func (srv *process) hasTenants(s *snapshot.Snapshot) bool {
	return setup.HasTenants(srv.Env, srv.activePolicies, s)
}
