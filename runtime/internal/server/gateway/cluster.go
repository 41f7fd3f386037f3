package gateway

import (
	"context"
	"time"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/delay"
)

// ClusterStatus describes the connection to the Kubernetes API server.
type ClusterStatus struct {
	// StaleSeconds is how long errors have kept Chancery from following the cluster or a part of it; 0 while it follows.
	StaleSeconds int64 `json:"stale_seconds"`
	// Errors are the messages of the diagnostics for these errors.
	Errors []string `json:"errors,omitempty"`
}

// Webhook is the server of the admission webhook.
type Webhook interface {
	// Warnings returns the reasons why it gets no reviews.
	Warnings() []snapshot.Diagnostic
}

// clusterStatus returns nil if the source is not a cluster.
func (g *Gateway) clusterStatus() *ClusterStatus {
	if g.options.ClusterStale == nil {
		return nil
	}
	stale, found := g.options.ClusterStale()
	s := &ClusterStatus{StaleSeconds: int64(stale.Seconds())}
	for _, d := range found {
		s.Errors = append(s.Errors, d.Message)
	}
	return s
}

// reportClusterErrors adds errors from the API server and the webhook's warnings to the diagnostics until ctx ends. They bypass the compiler.
func (g *Gateway) reportClusterErrors(ctx context.Context) error {
	for delay.Sleep(ctx, time.Second) {
		_, found := g.options.ClusterStale()
		g.pipeline.Add("API server", found)
		if g.options.Webhook != nil {
			g.pipeline.Add("webhook", g.options.Webhook.Warnings())
		}
	}
	return nil
}
