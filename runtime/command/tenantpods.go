package command

import (
	"context"
	"log/slog"
	"slices"
	"sync/atomic"

	policy "github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/runtime/gateway"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/kube"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
)

// hasTenants reports whether the snapshot or --policies has a Tenant, readable or not. The strict mode isolates namespaces even without one.
func (a *app) hasTenants(s *snapshot.Snapshot) bool {
	if tenancy.Mode(a.settings.Tenancy) == tenancy.Strict {
		return true
	}
	if a.activePolicies != nil {
		if supply := a.activePolicies(); supply != nil && slices.ContainsFunc(supply.Objects, func(o *snapshot.Object) bool { return o.GroupKind() == policy.KindTenant }) {
			return true
		}
	}
	return s.Len(policy.KindTenant) > 0 || slices.ContainsFunc(policy.Undecoded(s), func(d snapshot.Diagnostic) bool {
		kind, _ := policy.Intended(d.Object.GroupKind())
		return kind == policy.KindTenant
	})
}

// withPods returns a source that adds the addresses of Pods once there is a Tenant. cluster is nil if the source reads files.
// An installation for a single namespace has no other namespace to isolate.
func (a *app) withPods(s gateway.Source, cluster *kube.Source, log *slog.Logger) gateway.Source {
	if cluster == nil || a.settings.SingleNamespace {
		return s
	}
	return &podHold{Source: s, cluster: cluster, hasTenants: a.hasTenants, enforced: tenancy.Mode(a.settings.Tenancy) != tenancy.Warn, log: log}
}

// podHold starts the watch of Pods when it sees a Tenant. It keeps a new process unready until they are listed, because tenants'
// endpoints cannot be checked before that.
type podHold struct {
	gateway.Source
	cluster    *kube.Source
	hasTenants func(*snapshot.Snapshot) bool
	enforced   bool
	log        *slog.Logger
	// reported is set once a failure to list the Pods has been logged.
	reported atomic.Bool
}

// Run runs the source until ctx ends.
func (h *podHold) Run(ctx context.Context, deliver func(*snapshot.Snapshot)) error {
	var started atomic.Bool
	return h.Source.Run(ctx, func(s *snapshot.Snapshot) {
		if !s.PodsListed() && h.hasTenants(s) {
			if h.cluster.WatchPods(); h.enforced && !started.Load() {
				h.logWaiting(s)
				return
			}
		}
		started.Store(true)
		deliver(s)
	})
}

// logWaiting logs why the source cannot list the Pods, if it has reported that.
func (h *podHold) logWaiting(s *snapshot.Snapshot) {
	if d := s.PodsError(); d != nil && !h.reported.Swap(true) {
		h.log.Error("not ready: cannot list Pods, which tenant isolation needs", "error", d.Message, "help", d.Help)
	}
}
