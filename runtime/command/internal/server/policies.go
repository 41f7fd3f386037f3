package server

import (
	"context"
	"encoding/json"
	"log/slog"
	"net/http"
	"path/filepath"
	"sync"

	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/policies/supply"
	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
	"github.com/chancery-gateway/chancery/runtime/command/internal/control"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/coverage"
	"github.com/chancery-gateway/chancery/runtime/internal/cluster/replicas"
	"github.com/chancery-gateway/chancery/runtime/internal/load"
	"github.com/chancery-gateway/chancery/runtime/internal/server/gateway"
	"github.com/chancery-gateway/chancery/runtime/report"
	"github.com/chancery-gateway/chancery/snapshot"
)

// watchPolicies loads and watches --policies, and stores their revisions in dir. It does nothing if the flag is not set.
func (srv *process) watchPolicies(ctx context.Context, dir string, replica *replicas.Replica, log *slog.Logger) error {
	paths := load.List(srv.Settings.Policies)
	if len(paths) == 0 {
		return nil
	}
	key, err := load.PolicyKey(srv.Settings)
	if err != nil {
		return err
	}
	remote, err := load.Remote(srv.Settings)
	if err != nil {
		return err
	}
	o := supply.Options{Key: key, Remote: remote, Log: log, Dir: filepath.Join(dir, "policies"), Background: true}
	o.Prepare = srv.secrets.ofRevision(ctx)
	if replica != nil {
		o.Shared = sharedPolicies(replica.Policies.Stored())
	}
	if srv.brake.HasLimit() {
		o.Review = srv.brake
	}
	w, err := supply.New(ctx, paths, o)
	if err != nil {
		return cli.Usage("--policies: %w", err)
	}
	srv.activePolicies, srv.watcher = w.Current, w
	return nil
}

// withPolicyUpdates returns a source that delivers the last snapshot again whenever the active policies change. It
// delivers nothing until the policies have loaded, which keeps a new process unready.
func (srv *process) withPolicyUpdates(s gateway.Source, w *supply.Watcher) gateway.Source {
	if w == nil {
		return s
	}
	return &policyUpdateSource{Source: s, watcher: w, secrets: srv.secrets}
}

type policyUpdateSource struct {
	gateway.Source
	watcher *supply.Watcher
	secrets *secretMentions

	mu   sync.Mutex
	last *snapshot.Snapshot
}

// Run runs the source and the watcher until ctx ends.
func (g *policyUpdateSource) Run(ctx context.Context, deliver func(*snapshot.Snapshot)) error {
	forward := func(s *snapshot.Snapshot) {
		g.mu.Lock()
		defer g.mu.Unlock()
		if s != nil {
			g.last = s
		}
		if g.last != nil && g.watcher.Ready() {
			deliver(g.last)
		}
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var watching sync.WaitGroup
	firstRead := make(chan struct{})
	markRead := sync.OnceFunc(func() { close(firstRead) })
	// The revision that the watcher has prepared last may be held, so the active one has its own report.
	reportActive := g.secrets.ofRevision(ctx)
	watching.Go(func() {
		g.watcher.Run(ctx, func() {
			reportActive(g.watcher.Current())
			forward(nil)
			markRead()
		})
	})
	// Before its first read, the watcher has the stored revision, which may admit a route that the policy sources now deny.
	// Source must not even start, because the brake evaluates its first snapshot with the active policies.
	<-firstRead
	err := g.Source.Run(ctx, forward)
	cancel()
	watching.Wait()
	return err
}

// activeSet returns the policies of the last compile, or nil.
func (srv *process) activeSet() *engine.Set {
	if admitter := srv.admitter.Load(); admitter != nil {
		return admitter.Set()
	}
	return nil
}

// policyReport returns the active policies and the stored revisions, or nil if there are none.
func (srv *process) policyReport(s *engine.Set) any {
	r := &control.PolicyStatus{Profile: engine.ProfileDigest(), Policies: []control.ActivePolicy{}}
	if srv.watcher != nil {
		r.Revisions = srv.watcher.Revisions()
	}
	if s == nil {
		if len(r.Revisions) == 0 {
			return nil
		}
		return r
	}
	r.Digest = s.Digest
	if srv.activePolicies != nil {
		r.Bundle = srv.activePolicies().Revision
	}
	covered := srv.coverage.Report().Policies
	for _, p := range s.Policies {
		one := control.ActivePolicy{ID: p.ID, Tenant: p.Tenant, Package: p.Package, Revision: p.Revision, Enforcement: string(p.Spec.Enforcement), Status: "accepted"}
		one.Objects = covered[p.ID].Counts()
		switch {
		case p.Broken != nil:
			one.Status, one.Why = "broken", p.Broken.String()
		case p.Quarantined():
			one.Status, one.Why = "quarantined", "repeatedly exceeded its deadline"
		case covered[p.ID].Unevaluated() > 0:
			one.Status = coverage.StatusFailing
			one.Why = "it cannot be evaluated for " + report.Count(covered[p.ID].Unevaluated(), "object") + "; their diagnostics have the error"
		}
		r.Policies = append(r.Policies, one)
	}
	return r
}

const policyObjectAdvice = "A rollback does not change Policy objects: apply the earlier version of one, or remove it with " +
	"`kubectl -n NAMESPACE delete policy.chancery.dev NAME`. That also removes its guards, so routes can open."

// policyActions handles POST .../rollback?revision=NAME. An empty NAME selects the previous revision.
func (srv *process) policyActions() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.PathValue("action") != "rollback" {
			http.NotFound(w, r)
			return
		}
		if srv.watcher == nil {
			http.Error(w, "this process has no --policies. "+policyObjectAdvice, http.StatusConflict)
			return
		}
		if err := srv.watcher.Rollback(r.URL.Query().Get("revision")); err != nil {
			http.Error(w, err.Error()+". "+policyObjectAdvice, http.StatusConflict)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(srv.watcher.Revisions()) // fails only if the client has disconnected
	})
}
