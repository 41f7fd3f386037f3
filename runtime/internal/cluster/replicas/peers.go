package replicas

import (
	"context"
	"time"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/delay"
)

// NACK is a proxy's rejection of one version of an object.
type NACK struct {
	Object  snapshot.Ref `json:"object"`
	Hash    string       `json:"hash"`
	Message string       `json:"message"`
}

// ServesListeners reports whether the replica is ready and has listeners.
func (s Status) ServesListeners() bool { return s.Ready && !s.NoListeners }

// ConnectedPools returns the pools that have a proxy at one of the replicas. The main pool is "".
func ConnectedPools(own Status, peers []Status) map[string]bool {
	connected := map[string]bool{}
	for _, s := range append([]Status{own}, peers...) {
		inMainPool := s.Proxies
		for pool, n := range s.Pools {
			connected[pool] = true
			inMainPool -= n
		}
		if inMainPool > 0 {
			connected[""] = true
		}
	}
	return connected
}

// FollowPeers reports the status of the other replicas at every heartbeat at which it is needed, until ctx ends.
func (r *Replica) FollowPeers(ctx context.Context, isNeeded func() bool, report func([]Status)) {
	listed := time.Now()
	for running := true; running; running = delay.Sleep(ctx, heartbeat) {
		if !isNeeded() {
			continue
		}
		members, err := Members(ctx, r.leases)
		if err != nil {
			continue // The last report stays.
		}
		gap := time.Since(listed)
		listed = time.Now()
		if gap > leaseDuration-heartbeat {
			continue // After an outage of the API server, running replicas need a heartbeat to renew their Leases.
		}
		var peers []Status
		for _, m := range members {
			if r.isPeer(m) {
				peers = append(peers, m.Status)
			}
		}
		report(peers)
	}
}
