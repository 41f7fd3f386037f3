package gateway

import (
	"log/slog"
	"runtime"
	"slices"
	"sync"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/server/metrics"
	"github.com/chancery-gateway/chancery/runtime/internal/server/pipeline"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/xds"
)

func TestOlderObservationNeverReplacesNewer(t *testing.T) {
	g := &Gateway{pipeline: pipeline.New(pipeline.Options{
		NewCompiler: func() pipeline.Compiler { return translators.New(translators.Options{}) },
		Publisher:   xds.New(xds.Options{}), Metrics: metrics.New("test"), Log: slog.New(slog.DiscardHandler),
	})}
	go g.pipeline.Run(t.Context())
	g.pipeline.Deliver(snapshot.Empty())
	testenv.Eventually(t, "there is a result", func() bool { return g.pipeline.Result() != nil })

	var mu sync.Mutex
	var seen []int
	g.options.Observe = func(o Observation) {
		if len(o.Answered)%2 == 1 {
			runtime.Gosched() // lets the next observation overtake this one
		}
		mu.Lock()
		defer mu.Unlock()
		seen = append(seen, len(o.Answered))
	}
	var acks sync.WaitGroup
	for range 100 {
		acks.Go(func() {
			g.mu.Lock()
			g.statuses.answered = append(g.statuses.answered, &ir.Status{})
			g.mu.Unlock()
			g.observe()
		})
	}
	acks.Wait()
	if len(seen) != 100 || !slices.IsSorted(seen) {
		t.Errorf("the observations have %v statuses, want 100 counts that never fall", seen)
	}
}
