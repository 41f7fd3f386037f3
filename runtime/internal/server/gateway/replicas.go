package gateway

import (
	"context"
	"fmt"
	"sync"

	"github.com/chancery-gateway/chancery/runtime/internal/cluster/replicas"
	"github.com/chancery-gateway/chancery/runtime/internal/proxy/proof"
	"github.com/chancery-gateway/chancery/runtime/internal/system/problem"
	"github.com/chancery-gateway/chancery/snapshot"
)

// shareState exchanges fallbacks, JWT keys and status with the other replicas until ctx ends.
func (g *Gateway) shareState(ctx context.Context) error {
	r := g.options.Replica
	r.Objects.Connect(exchangeData(g.exchangeFallbacks))
	r.Keys.Connect(exchangeData(g.keys.Exchange))
	var following sync.WaitGroup
	defer following.Wait()
	following.Go(func() { r.FollowPeers(ctx, g.dependsOnPeers, g.recordPeers) })
	r.Run(ctx, func() replicas.Status { return g.replicaStatus(ctx) }, func(found []snapshot.Diagnostic) { g.pipeline.Add("replicas", found) })
	return nil
}

// dependsOnPeers reports whether statuses or readiness can depend on the other replicas.
func (g *Gateway) dependsOnPeers() bool {
	r := g.pipeline.Result()
	// While the leader's own Envoy is down, those of the others still serve the Gateways.
	mayLackEnvoys := g.settings.FleetAddress != "" || len(g.server.Status()) == 0
	return mayLackEnvoys || r == nil || lacksListeners(r)
}

func (g *Gateway) recordPeers(peers []replicas.Status) {
	g.peers.Store(&peers)
	if g.settings.ControlPlaneOnly {
		g.reportRemoteNACKs(peers)
	}
	g.onACKChange(0) // Their proxies count for the connected pools.
}

// knownPeers returns the last status of the other replicas. known is false until their Leases have been read.
func (g *Gateway) knownPeers() (peers []replicas.Status, known bool) {
	if last := g.peers.Load(); last != nil {
		return *last, true
	}
	return nil, false
}

// exchangeData adapts a component that has no rollback decisions.
func exchangeData(exchange func(stored map[string][]byte) map[string][]byte) replicas.Exchange {
	return func(stored replicas.Entries) replicas.Entries {
		records, own := map[string][]byte{}, replicas.Entries{}
		for name, e := range stored {
			records[name] = e.Data
		}
		for name, data := range exchange(records) {
			own[name] = replicas.Entry{Data: data}
		}
		return own
	}
}

func (g *Gateway) exchangeFallbacks(stored map[string][]byte) map[string][]byte {
	records, reevaluate := g.options.Fallbacks.Exchange(stored)
	if reevaluate {
		g.pipeline.Reevaluate()
	}
	return records
}

func (g *Gateway) replicaStatus(ctx context.Context) replicas.Status {
	s := countProxies(g.server.Status())
	if s.Ready, _ = g.isReady(ctx); g.pipeline.Result() != nil {
		s.ConfigHash = configHash(g.server.Served())
	}
	s.NoListeners = lacksListeners(g.pipeline.Result())
	for _, d := range g.pipeline.Findings() {
		if d.Severity == snapshot.Error {
			s.Errors++
		}
		if d.Code == problem.CodeNoReviews {
			s.WebhookWarnings = append(s.WebhookWarnings, d.Message)
		}
		if g.settings.ControlPlaneOnly && isLocalNACK(d) && len(s.NACKs) < maxSharedNACKs {
			s.NACKs = append(s.NACKs, replicas.NACK{Object: d.Object, Hash: g.servedHash(d.Object), Message: fmt.Sprintf("%.500s", d.Message)})
		}
	}
	return s
}

const (
	// maxSharedNACKs bounds the size of a replica's Lease.
	maxSharedNACKs = 50
	remoteNACKHelp = "an Envoy of another replica keeps serving its previous configuration"
)

func isLocalNACK(d snapshot.Diagnostic) bool {
	return d.Code == proof.NotAccepted && d.Help != remoteNACKHelp
}

// reportRemoteNACKs adds a diagnostic for each served object that only the proxies of other replicas have rejected.
func (g *Gateway) reportRemoteNACKs(peers []replicas.Status) {
	var nacks []replicas.NACK
	for _, peer := range peers {
		nacks = append(nacks, peer.NACKs...)
	}
	reported := map[snapshot.Ref]bool{}
	for _, d := range g.pipeline.Findings() {
		if isLocalNACK(d) {
			reported[d.Object] = true
		}
	}
	var found []snapshot.Diagnostic
	for _, n := range nacks {
		if n.Hash != "" && n.Hash == g.servedHash(n.Object) && !reported[n.Object] {
			found = append(found, proof.Diagnostics(proof.NotAccepted, n.Message, remoteNACKHelp, []snapshot.Ref{n.Object}, g.pipeline.Result().Snapshot)...)
			reported[n.Object] = true
		}
	}
	g.pipeline.Add("remote NACKs", snapshot.SortDiagnostics(found))
}

// servedHash returns the hash of the object's served version, or "".
func (g *Gateway) servedHash(ref snapshot.Ref) string {
	if r := g.pipeline.Result(); r != nil {
		if o := r.Snapshot.Get(ref.GroupKind(), ref.Namespace, ref.Name); o != nil {
			return o.Hash.String()
		}
	}
	return ""
}
