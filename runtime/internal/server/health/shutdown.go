package health

import (
	"context"
	"net/http"
	"sync"
	"sync/atomic"
	"time"
)

// Shutdown is the time in which a stopping pod still accepts connections.
//
// check_ready fails from its start, for the load balancers that probe the pod. The kubelet needs another result. The pod's deletion
// has already taken it out of its Services, and a failed probe would also end the endpoint's condition "serving". With
// externalTrafficPolicy: Local, kube-proxy would then drop the connections that a load balancer still sends to the node.
type Shutdown struct {
	ctx context.Context
	end func() time.Time
	// wasReady is the last result before the shutdown.
	wasReady atomic.Bool
}

// NewShutdown returns a Shutdown that starts when ctx ends, and lasts for delay.
func NewShutdown(ctx context.Context, delay time.Duration) *Shutdown {
	s := &Shutdown{ctx: ctx, end: sync.OnceValue(func() time.Time { return time.Now().Add(delay) })}
	context.AfterFunc(ctx, func() { s.end() })
	return s
}

// serveReadiness implements check_ready. With ?lead=10s, a pod that was ready stays so until 10 s before the delay ends. That is
// the time that the kubelet needs to notice, because MetalLB must move the address before Envoy exits.
func (o Options) serveReadiness(w http.ResponseWriter, r *http.Request) {
	probe(func(ctx context.Context) (bool, string) {
		ready, why := o.Ready(ctx)
		s := o.Shutdown
		if s == nil {
			return ready, why
		}
		if s.ctx.Err() == nil {
			s.wasReady.Store(ready)
			return ready, why
		}
		lead, err := time.ParseDuration(r.URL.Query().Get("lead"))
		if err == nil && s.wasReady.Load() && time.Until(s.end()) > lead {
			return true, "Chancery is shutting down, and still accepts connections"
		}
		return ready, why
	})(w, r)
}
