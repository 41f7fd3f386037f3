package brake

import (
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/chancery-gateway/chancery/runtime/internal/modules"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/wasm/fault"
)

var descHeld = prometheus.NewDesc("chancery_held_revisions",
	"Revisions that wait for a confirmation, because they would stop routes or widen access. The source is policies or modules.", []string{"source"}, nil)

// Describe implements prometheus.Collector.
func (*Brake) Describe(out chan<- *prometheus.Desc) { out <- descHeld }

// Collect implements prometheus.Collector.
func (b *Brake) Collect(out chan<- prometheus.Metric) {
	c := b.config()
	var policies, versions float64
	if c.Policies != nil && slices.ContainsFunc(c.Policies().Findings, func(d snapshot.Diagnostic) bool { return d.Code == codeHeld }) {
		policies++
	}
	if m, ok := c.Extender.(*modules.Modules); ok {
		for _, s := range m.Host().Status() {
			if fault.Is(s.Candidate.Err, codeHeld) {
				versions++
			}
		}
	}
	out <- prometheus.MustNewConstMetric(descHeld, prometheus.GaugeValue, policies, "policies")
	out <- prometheus.MustNewConstMetric(descHeld, prometheus.GaugeValue, versions, "modules")
}
