package pipeline

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

func (r *recorder) Write(p []byte) (int, error) {
	r.record("%s", p)
	return len(p), nil
}

func TestStallIsVisible(t *testing.T) {
	for _, stage := range []string{"parser", "compiler"} {
		r, log := &recorder{hold: make(chan struct{})}, &recorder{}
		o := options(r)
		o.StallAfter, o.Log = time.Millisecond, slog.New(slog.NewTextHandler(log, nil))
		p, release := New(o), func() { close(r.hold) }
		if stage == "parser" {
			release = snapshot.Parsing.Begin()
		} else {
			p.Deliver(servicesSnapshot(1))
		}
		ctx, cancel := context.WithCancel(t.Context())
		go p.Run(ctx)
		idle := func() bool {
			var text strings.Builder
			if err := o.Metrics.Write(&text); err != nil {
				t.Fatal(err)
			}
			return strings.Contains(text.String(), "chancery_pipeline_busy_seconds 0\n")
		}
		testenv.Eventually(t, "a stalled "+stage+" is reported", func() bool { return strings.Contains(log.callLog(), "is stalled") && !idle() })
		release()
		testenv.Eventually(t, "its recovery is reported", func() bool { return strings.Contains(log.callLog(), "no longer stalled") && idle() })
		cancel()
	}
}
