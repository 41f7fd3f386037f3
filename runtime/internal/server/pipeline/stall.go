package pipeline

import (
	"context"
	"time"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/delay"
)

// defaultStallAfter is far above the time of a cold compile at the largest supported size.
const defaultStallAfter = 30 * time.Second

// watchStalls exports the duration of the current step and logs once per interval while it exceeds the interval.
func (p *Pipeline) watchStalls(ctx context.Context, interval time.Duration) {
	var logged time.Duration // the step's duration at the last log record
	for delay.Sleep(ctx, min(interval, time.Second)) {
		busy := max(p.Busy(), snapshot.Parsing.Busy())
		p.options.Metrics.PipelineBusy(busy)
		switch {
		case busy < logged:
			p.options.Log.Info("the pipeline is no longer stalled")
			logged = 0
		case busy >= logged+interval:
			p.options.Log.Error("the pipeline is stalled; Envoy keeps serving the last configuration", "duration", busy.Round(time.Second))
			logged = busy
		}
	}
}
