package main

import (
	"fmt"
	"io"
	"text/tabwriter"
)

// suite lists the Go benchmarks of a default run: package, pattern and iterations.
var suite = [][3]string{
	{"./translators", "^BenchmarkWarm$/./=10000$", "200x"},
	{"./runtime/internal/dev/endtoend", "^BenchmarkMappingToACK$", "20x"},
	{"./runtime/internal/dev/endtoend", "^BenchmarkModuleOverhead$", "3x"},
	{"./runtime/internal/server/gateway", "^BenchmarkFleet$", "3x"},
}

// target is a measurement, divided by the same measurement of a baseline if there is one, with its upper limit.
type target struct {
	title, name, baseline, unit string
	limit                       float64
}

var targets = []target{
	{"check with 20 policies / none: CPU", "Command/check-policies", "Command/check", "cpu-ms", 4},
	{"check with 20 policies / none: memory", "Command/check-policies", "Command/check", "peak-MiB", 2},
	// The live heap of 100,000 Mappings is 1.2 GB, so the collector runs, as it hardly does for 10,000.
	{"100,000 / 10,000 Mappings: CPU", "Command/compile-100000", "Command/compile", "cpu-ms", 16},
	{"100,000 Mappings: MiB", "Command/compile-100000", "", "peak-MiB", 2048},
	{"worst shape, 2,000 / 200 hosts: CPU of check", "WorstShape", "", "check-growth", 13},
	{"worst / median shape: CPU of check", "WorstShape", "", "check-spread", 2.5},
	{"worst shape / clear-text HTTPRoutes: CPU of an edit", "WorstShape", "", "edit-spread", 2.5},
	{"worst shape, 2,000 / 10 hosts: CPU of a request", "WorstShape", "", "request-growth", 1.6},
	{"2,500 / 250 ListenerSets: CPU of check", "Shape/2500-listenersets", "", "check-growth", 12},
	{"2,500 ListenerSets: MiB of check", "Shape/2500-listenersets", "", "check-MiB", 1024},
	{"compile with a Wasm module / none: CPU", "BenchmarkModuleOverhead", "", "cpu-ratio", 4},
	{"compile with a Wasm module / none: memory", "BenchmarkModuleOverhead", "", "memory-ratio", 2},
	{"500 xDS clients: KiB each", "BenchmarkFleet/services=5000", "", "KiB/client", 1024},
}

func (r *results) printTargets(out io.Writer, targets []target) {
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	defer w.Flush()
	fmt.Fprintln(w, "\nTarget\tMeasured\tAt most\t")
	for _, t := range targets {
		value, measured := r.numbers[t.name][t.unit]
		if t.baseline != "" {
			baseline := r.numbers[t.baseline][t.unit]
			value, measured = value/baseline, measured && baseline > 0
		}
		switch {
		case !measured:
			fmt.Fprintf(w, "%s\t\t%g\tnot measured\n", t.title, t.limit)
		case value > t.limit:
			fmt.Fprintf(w, "%s\t%.2f\t%g\tmissed\n", t.title, value, t.limit)
		default:
			fmt.Fprintf(w, "%s\t%.2f\t%g\tmet\n", t.title, value, t.limit)
		}
	}
}
