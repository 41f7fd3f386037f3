package main

import (
	"fmt"
	"io"
	"slices"
	"text/tabwriter"
)

// target is a measurement, divided by the same measurement of a baseline if there is one, with its upper limit.
// A miss fails the run, so a limit lies above the measurement's noise.
type target struct {
	title, name, baseline, unit string
	limit                       float64
}

// value returns the figure that the target limits. A run can lack it, such as one without the previous release.
func (r *results) value(t target) (value float64, measured bool) {
	value, measured = r.numbers[t.name][t.unit]
	if t.baseline == "" {
		return value, measured
	}
	baseline := r.numbers[t.baseline][t.unit]
	return value / baseline, measured && baseline > 0
}

func (r *results) misses(t target) bool {
	value, measured := r.value(t)
	return measured && value > t.limit
}

func (r *results) missesAny(targets []target) bool {
	return slices.ContainsFunc(targets, r.misses)
}

func (r *results) printTargets(out io.Writer, targets []target) {
	if len(targets) == 0 {
		return
	}
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	defer w.Flush()
	fmt.Fprintln(w, "\nTarget\tMeasured\tAt most\t")
	for _, t := range targets {
		value, measured := r.value(t)
		switch {
		case !measured:
			fmt.Fprintf(w, "%s\t\t%g\tnot measured\n", t.title, t.limit)
		case r.misses(t):
			fmt.Fprintf(w, "%s\t%.2f\t%g\tmissed\n", t.title, value, t.limit)
		default:
			fmt.Fprintf(w, "%s\t%.2f\t%g\tmet\n", t.title, value, t.limit)
		}
	}
}
