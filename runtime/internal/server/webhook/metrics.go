package webhook

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// The values of the verdict label of the review counter.
const (
	// Allowed and Refused are the results for objects that were evaluated.
	Allowed = "allowed"
	Refused = "refused"
	// Passed is the result for a request that cannot affect the configuration.
	Passed = "passed"
	// Unread is the result for a request that is not a valid review.
	Unread = "unread"
	// Skipped is the result for an object that is admitted without a check that could have rejected it. It has the label
	// Allowed, and a counter of its own.
	Skipped = "skipped"
)

// Measures are the Prometheus metrics of admission reviews.
type Measures struct {
	reviews  *prometheus.CounterVec
	skipped  prometheus.Counter
	seconds  prometheus.Histogram
	compiles prometheus.CounterFunc
}

// NewMeasures returns new metrics, which include the number of compiles of t.
func NewMeasures(t *Trial) *Measures {
	return &Measures{
		reviews: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "chancery_admission_reviews_total", Help: "Admission reviews handled."}, []string{"verdict"}),
		skipped: prometheus.NewCounter(prometheus.CounterOpts{Name: "chancery_admission_skipped_reviews_total",
			Help: "Admission reviews that ended without a decision, usually by a timeout."}),
		seconds: prometheus.NewHistogram(prometheus.HistogramOpts{Name: "chancery_admission_review_seconds", Help: "Duration of an admission review, including queue time.",
			Buckets: prometheus.ExponentialBuckets(0.0005, 4, 8)}),
		compiles: prometheus.NewCounterFunc(prometheus.CounterOpts{Name: "chancery_admission_compiles_total", Help: "Dry-run compilations for admission reviews."},
			func() float64 { return float64(t.Compiles()) }),
	}
}

// Count counts one review.
func (m *Measures) Count(verdict string, took time.Duration) {
	if verdict == Skipped {
		m.skipped.Inc()
		verdict = Allowed
	}
	m.reviews.WithLabelValues(verdict).Inc()
	m.seconds.Observe(took.Seconds())
}

// Describe implements prometheus.Collector.
func (m *Measures) Describe(out chan<- *prometheus.Desc) {
	m.reviews.Describe(out)
	m.skipped.Describe(out)
	m.seconds.Describe(out)
	m.compiles.Describe(out)
}

// Collect implements prometheus.Collector.
func (m *Measures) Collect(out chan<- prometheus.Metric) {
	m.reviews.Collect(out)
	m.skipped.Collect(out)
	m.seconds.Collect(out)
	m.compiles.Collect(out)
}
