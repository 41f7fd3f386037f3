// Package metrics defines Chancery's Prometheus metrics. Names start with "chancery_", times are seconds.
package metrics

import (
	"io"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/common/expfmt"

	"github.com/chancery-gateway/chancery/snapshot"
)

// Metrics are the measurements of one running program.
type Metrics struct {
	registry *prometheus.Registry
	emissary *emissarySeries

	stages      *prometheus.HistogramVec
	compiles    prometheus.Counter
	fastPath    prometheus.Counter
	refusals    prometheus.Counter
	diagnostics *prometheus.GaugeVec
	busy        prometheus.Gauge
	objects     prometheus.Gauge
	restarts    prometheus.Gauge
	up          prometheus.Gauge
}

// Stages are the stages of a change, from the source to the Envoy, with what each is.
var Stages = [][2]string{
	{"wait", "queued after a source change"},
	{"lower", "translating objects, part of compile"},
	{"link", "linking, part of compile"},
	{"emit", "generating Envoy resources, part of compile"},
	{"compile", "the whole compilation"},
	{"prove", "validation by Envoy"},
	{"publish", "publishing to the xDS server"},
	{"endpoints", "an endpoint-only update, which skips compile and prove"},
	{"send", "from publication until the response is sent"},
	{"send-endpoints", "from publication until endpoints are sent"},
	{"acknowledge", "from sending until Envoy responds"},
	{"apply", "from the source change until Envoy has acknowledged all resources"},
	{"save", "saving the last known good state"},
	{"diagnostics", "building the diagnostics JSON"},
	{"validate", "validating the bootstrap at startup"},
}

func stages() string {
	var all []string
	for _, s := range Stages {
		all = append(all, s[0]+" ("+s[1]+")")
	}
	return strings.Join(all, ", ")
}

// PipelineBusy records how long the current step of the pipeline has been running.
func (m *Metrics) PipelineBusy(d time.Duration) { m.busy.Set(d.Seconds()) }

// New returns measurements that are all zero.
func New(version string) *Metrics {
	m := &Metrics{
		registry: prometheus.NewRegistry(),
		stages: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name: "chancery_stage_duration_seconds", Help: "Duration of each stage of a configuration change: " + stages() + ".",
			Buckets: prometheus.ExponentialBuckets(0.0001, 2, 19),
		}, []string{"stage"}),
		compiles:    prometheus.NewCounter(prometheus.CounterOpts{Name: "chancery_compiles_total", Help: "Snapshots that were compiled."}),
		fastPath:    prometheus.NewCounter(prometheus.CounterOpts{Name: "chancery_endpoint_updates_total", Help: "Snapshots that took the fast path for endpoints."}),
		refusals:    prometheus.NewCounter(prometheus.CounterOpts{Name: "chancery_xds_refusals_total", Help: "Responses that an Envoy rejected (NACK)."}),
		diagnostics: prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "chancery_diagnostics", Help: "Current diagnostics."}, []string{"severity"}),
		busy:        prometheus.NewGauge(prometheus.GaugeOpts{Name: "chancery_pipeline_busy_seconds", Help: "Time for which the current input has been parsed or evaluated; 0 when idle."}),
		objects:     prometheus.NewGauge(prometheus.GaugeOpts{Name: "chancery_objects", Help: "Source objects that contribute to the configuration."}),
		restarts:    prometheus.NewGauge(prometheus.GaugeOpts{Name: "chancery_envoy_restarts", Help: "Envoy restarts after an unexpected exit."}),
		up:          prometheus.NewGauge(prometheus.GaugeOpts{Name: "chancery_envoy_up", Help: "1 while Envoy runs."}),
	}
	m.emissary = newEmissarySeries(m.registry)
	info := prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "chancery_build_info", Help: "Chancery's version. The value is always 1."}, []string{"version"})
	info.WithLabelValues(version).Set(1)
	m.registry.MustRegister(collectors.NewGoCollector(), m.stages, m.compiles, m.fastPath, m.refusals, m.diagnostics, m.busy, m.objects, m.restarts, m.up, info)
	return m
}

// Stage records how long one of Stages took.
func (m *Metrics) Stage(name string, took time.Duration) {
	m.stages.WithLabelValues(name).Observe(took.Seconds())
	if timer := m.emissary.timers[name]; timer != nil {
		timer.Set(took.Seconds())
	}
}

// Compiled counts one compile of a program with this many objects.
func (m *Metrics) Compiled(objects int) {
	m.compiles.Inc()
	m.objects.Set(float64(objects))
}

// Register adds measurements of another part of the program.
func (m *Metrics) Register(c prometheus.Collector) { m.registry.MustRegister(c) }

// Describe sends the descriptors of all registered metrics.
func (m *Metrics) Describe(to chan<- *prometheus.Desc) { m.registry.Describe(to) }

// EndpointsUpdated counts one use of the fast path.
func (m *Metrics) EndpointsUpdated() { m.fastPath.Inc() }

// Refused counts one NACK.
func (m *Metrics) Refused() { m.refusals.Inc() }

// Diagnostics records the present findings.
func (m *Metrics) Diagnostics(ds []snapshot.Diagnostic) {
	n := map[snapshot.Severity]int{}
	for _, d := range ds {
		n[d.Severity]++
	}
	m.emissary.errors.Set(float64(n[snapshot.Error]))
	m.emissary.notices.Set(float64(n[snapshot.Warning] + n[snapshot.Info]))
	for _, s := range []snapshot.Severity{snapshot.Error, snapshot.Warning, snapshot.Info} {
		m.diagnostics.WithLabelValues(s.String()).Set(float64(n[s]))
	}
}

// Envoy records the state of the child process.
func (m *Metrics) Envoy(up bool, restarts int) {
	m.up.Set(0)
	if up {
		m.up.Set(1)
	}
	m.restarts.Set(float64(restarts))
}

// Validator is what is known of the validating Envoy. Totals only grow.
type Validator struct {
	Up bool
	// Held is the number of objects in quarantine now.
	Judged, Refused, CacheHits, Responses, Starts, Deaths, Hangs, Held uint64
	// Took is the time of all judgements.
	Took time.Duration
}

// WatchValidator adds the measurements of a validating Envoy, which are asked for whenever they are written.
func (m *Metrics) WatchValidator(now func() Validator) {
	counter := func(name, help string, value func(Validator) uint64) {
		m.registry.MustRegister(prometheus.NewCounterFunc(prometheus.CounterOpts{Name: "chancery_validator_" + name, Help: help},
			func() float64 { return float64(value(now())) }))
	}
	counter("verdicts_total", "Configuration units sent to the validator.", func(v Validator) uint64 { return v.Judged })
	counter("refusals_total", "Configuration units that the validator rejected.", func(v Validator) uint64 { return v.Refused })
	counter("cache_hits_total", "Configuration units with a cached validation result.", func(v Validator) uint64 { return v.CacheHits })
	counter("responses_total", "xDS responses sent to the validator.", func(v Validator) uint64 { return v.Responses })
	counter("restarts_total", "Validator restarts.", func(v Validator) uint64 { return max(v.Starts, 1) - 1 })
	counter("starts_total", "Validator processes started.", func(v Validator) uint64 { return v.Starts })
	counter("deaths_total", "Validator processes that exited unexpectedly.", func(v Validator) uint64 { return v.Deaths })
	counter("hangs_total", "Validator processes killed after a timeout.", func(v Validator) uint64 { return v.Hangs })
	m.registry.MustRegister(
		prometheus.NewCounterFunc(prometheus.CounterOpts{Name: "chancery_validator_seconds_total", Help: "Time spent on validation by Envoy."},
			func() float64 { return now().Took.Seconds() }),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "chancery_validator_up", Help: "1 while the validator is running."}, func() float64 {
			if now().Up {
				return 1
			}
			return 0
		}),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "chancery_quarantined_objects", Help: "Objects whose last known good version is served."},
			func() float64 { return float64(now().Held) }))
}

// Write writes all of it in Prometheus' text format.
func (m *Metrics) Write(w io.Writer) error {
	families, err := m.registry.Gather()
	if err != nil {
		return err
	}
	for _, f := range families {
		if _, err := expfmt.MetricFamilyToText(w, f); err != nil {
			return err
		}
	}
	return nil
}
