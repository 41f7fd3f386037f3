package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/chancery-gateway/chancery/runtime/internal/system/logqueue"
)

// DroppedLogLines returns the metric of a log's queue, which may be nil.
func DroppedLogLines(queue *logqueue.Queue) prometheus.Collector {
	options := prometheus.CounterOpts{Name: "chancery_log_lines_dropped_total",
		Help: "Log lines that were lost, because standard error was too slow or failed."}
	return prometheus.NewCounterFunc(options, func() float64 { return float64(queue.Dropped()) })
}
