package main

import (
	"strings"
	"testing"
)

func TestOnlyARepeatedMissFails(t *testing.T) {
	for _, c := range []struct {
		name         string
		times        []float64 // of each attempt
		baseline     string
		wantAttempts int
		wantReport   string
		wantFailure  bool
	}{
		{"met", []float64{150, 900}, "plain", 1, "met", false},
		{"missed once", []float64{900, 150}, "plain", 2, "met", false},
		{"missed twice", []float64{900, 300, 150}, "plain", 2, "missed", true},
		{"not measured", []float64{900}, "absent", 1, "not measured", false},
	} {
		t.Run(c.name, func(t *testing.T) {
			attempts := 0
			measure := func(r *results) {
				r.add("plain", map[string]float64{"ms": 100})
				r.add("guarded", map[string]float64{"ms": c.times[attempts]})
				attempts++
			}
			r := &results{numbers: map[string]map[string]float64{}}
			targets := r.measureParts([]part{{measure, []target{{"guards", "guarded", c.baseline, "ms", 2}}}})

			if attempts != c.wantAttempts {
				t.Errorf("measured %d times, want %d", attempts, c.wantAttempts)
			}
			if failed := r.missesAny(targets); failed != c.wantFailure {
				t.Errorf("the run fails: %t, want %t", failed, c.wantFailure)
			}
			var report strings.Builder
			r.printTargets(&report, targets)
			if !strings.HasSuffix(report.String(), " "+c.wantReport+"\n") {
				t.Errorf("the report does not end with %q:\n%s", c.wantReport, &report)
			}
		})
	}
}
