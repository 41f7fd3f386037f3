package gateway

import (
	"context"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/evaluate"
	"github.com/chancery-gateway/chancery/runtime/metrics"
	"github.com/chancery-gateway/chancery/xds"
)

func TestShutdownStoresOnlyAcceptedConfiguration(t *testing.T) {
	stopped, cancel := context.WithCancel(t.Context())
	cancel()
	for unacknowledged, want := range map[uint64]bool{0: true, 1: false} {
		g := &Gateway{options: Options{Envoy: "envoy", StateDir: t.TempDir()}, server: xds.New(xds.Options{}), metrics: metrics.New("test"), save: make(chan uint64, 1)}
		g.proving = &proving{gateway: g}
		g.proving.fallback, _ = evaluate.NewFallback(evaluate.FallbackOptions{})
		g.agreement.publication = unacknowledged
		g.save <- 0 // an endpoint update
		if err := g.keepLastGood(stopped); err != nil {
			t.Fatal(err)
		}
		if _, err := xds.Load(g.options.StateDir); (err == nil) != want {
			t.Errorf("with %d unacknowledged publications, Load returns %v; want stored = %t", unacknowledged, err, want)
		}
	}
}
