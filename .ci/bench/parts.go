package main

import (
	"flag"
	"log"
)

// part is a set of measurements that can be repeated on its own, with the targets that limit them.
type part struct {
	measure func(*results)
	targets []target
}

// selectedParts returns the parts that the command line asks for.
func selectedParts() []part {
	shapes := part{(*results).measureShapes, shapeTargets}
	fleet := part{(*results).measureFleet, nil}
	waits := part{(*results).measureWaits, waitTargets}
	reviews := part{(*results).measureReviews, reviewTargets}
	commands := part{(*results).measureCommands, commandTargets}
	switch {
	case flag.NArg() > 0:
		return []part{{measure: (*results).measurePackages}}
	case *onlyReviews:
		return []part{reviews}
	case *onlyFleet:
		return []part{fleet}
	case *onlyWaits:
		return []part{waits}
	case *onlyShapes:
		return []part{shapes}
	}
	return append([]part{shapes, fleet, waits, reviews, commands}, goParts()...)
}

// measurePackages runs all Go benchmarks of the packages on the command line.
func (r *results) measurePackages() {
	r.goTest(append([]string{"-bench", ".", "-benchmem"}, flag.Args()...)...)
}

// goParts returns the Go benchmarks of a default run.
func goParts() []part {
	const endToEnd = "./runtime/internal/dev/endtoend"
	const guarded, plain = "BenchmarkGuardOverhead/guarded", "BenchmarkGuardOverhead/plain"
	return []part{
		goBenchmark("./translators", "^BenchmarkWarm$/./=10000$", "200x"),
		goBenchmark(endToEnd, "^BenchmarkMappingToACK$", "20x"),
		goBenchmark(endToEnd, "^BenchmarkModuleOverhead$", "3x",
			target{"compile with a Wasm module / none: CPU", "BenchmarkModuleOverhead", "", "cpu-ratio", 4},
			target{"compile with a Wasm module / none: memory", "BenchmarkModuleOverhead", "", "memory-ratio", 2}),
		goBenchmark("./runtime/internal/server/gateway", "^BenchmarkFleet$", "3x",
			target{"500 xDS clients: KiB each", "BenchmarkFleet/services=5000", "", "KiB/client", 1024}),
		goBenchmark(endToEnd, "^BenchmarkGuardOverhead$", "20x",
			target{"10,000 routes with guards / none: Envoy's memory", guarded, plain, "envoy-MiB", 1.3},
			target{"10,000 routes with guards / none: Envoy's CPU for an edit", guarded, plain, "envoy-cpu-ms/op", 1.3}),
	}
}

func goBenchmark(pkg, pattern, iterations string, targets ...target) part {
	measure := func(r *results) { r.goTest(pkg, "-bench", pattern, "-benchtime", iterations) }
	return part{measure, targets}
}

// measureParts returns the targets of the parts. A part that misses one is measured again, because other work on the machine can
// slow down one attempt. The lower result of each measurement counts.
func (r *results) measureParts(parts []part) (targets []target) {
	for _, p := range parts {
		p.measure(r)
		if r.missesAny(p.targets) {
			log.Print("a target is missed, so its measurements run again")
			p.measure(r)
		}
		targets = append(targets, p.targets...)
	}
	return targets
}
