package command

import (
	"bytes"
	"runtime"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv/shapes"
)

// allocations returns the number and the size of the allocations of `chancery check`.
func allocations(t *testing.T, manifests string) [2]float64 {
	t.Helper()
	args := []string{"chancery", "check", "--envoy", "none", "--state-dir", t.TempDir(), writeFile(t, "input.yaml", manifests)}
	var out bytes.Buffer
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	code := Run(t.Context(), args, nil, &out, &out)
	runtime.ReadMemStats(&after)
	if code != 0 {
		t.Fatalf("exit code %d:\n%s", code, &out)
	}
	return [2]float64{float64(after.Mallocs - before.Mallocs), float64(after.TotalAlloc - before.TotalAlloc)}
}

// The test is not parallel, so that no other test allocates while it counts.
func TestAllocationsGrowLinearly(t *testing.T) {
	const small, large = 20, 160
	for _, shape := range shapes.All() {
		t.Run(shape.String(), func(t *testing.T) {
			allocations(t, shape.Manifests(1)) // initializes what later runs share
			few, many := allocations(t, shape.Manifests(small)), allocations(t, shape.Manifests(large))
			for i, unit := range []string{"allocations", "bytes"} {
				if many[i]/large > 1.25*few[i]/small {
					t.Errorf("%d hosts take %.0f %s each, and %d take %.0f", small, few[i]/small, unit, large, many[i]/large)
				}
			}
		})
	}
}
