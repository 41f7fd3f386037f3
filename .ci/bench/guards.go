package main

func init() {
	const guarded, plain = "BenchmarkGuardOverhead/guarded", "BenchmarkGuardOverhead/plain"
	suite = append(suite, [3]string{"./runtime/internal/dev/endtoend", "^BenchmarkGuardOverhead$", "20x"})
	targets = append(targets,
		target{"10,000 routes with guards / none: Envoy's memory", guarded, plain, "envoy-MiB", 1.3},
		target{"10,000 routes with guards / none: Envoy's CPU for an edit", guarded, plain, "envoy-cpu-ms/op", 1.3})
}
