package metrics

import (
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
)

// emissaryTimers maps each stage to the timer of Emissary's that is closest to it.
var emissaryTimers = map[string]string{
	"compile": "reconfiguration", "wait": "fetcher", "lower": "aconf", "link": "ir", "emit": "econf", "diagnostics": "diagnostics",
}

// emissarySeries are metrics under Emissary's names, for existing dashboards and alerts.
type emissarySeries struct {
	errors, notices prometheus.Gauge
	timers          map[string]prometheus.Gauge // by stage
}

func newEmissarySeries(r *prometheus.Registry) *emissarySeries {
	gauge := func(name, help string) prometheus.Gauge {
		g := prometheus.NewGauge(prometheus.GaugeOpts{Namespace: "ambassador", Name: name, Help: help})
		r.MustRegister(g)
		return g
	}
	s := &emissarySeries{
		errors:  gauge("diagnostics_errors", "Current diagnostics of severity error."),
		notices: gauge("diagnostics_notices", "Current diagnostics of severity warning or info."),
		timers:  map[string]prometheus.Gauge{},
	}
	for stage, timer := range emissaryTimers {
		s.timers[stage] = gauge(timer+"_time_seconds", "Duration of the last run of the "+stage+" stage.")
	}
	r.MustRegister(collectors.NewProcessCollector(collectors.ProcessCollectorOpts{Namespace: "ambassador"}))
	return s
}
