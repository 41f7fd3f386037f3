package heap

import (
	"runtime/debug"
	"testing"
)

func TestOverlappingCommandsRestoreGC(t *testing.T) {
	t.Setenv("GOGC", "")
	defer debug.SetGCPercent(debug.SetGCPercent(77))
	first, second := CollectRarely(), CollectRarely()
	first()
	second()
	if got := debug.SetGCPercent(77); got != 77 {
		t.Errorf("the GC percentage is %d, want 77", got)
	}
}

func TestServerGCPercent(t *testing.T) {
	for liveMiB, want := range map[uint64]int{4: 100, 48: 100, 64: 75, 96: 50, 1000: 50} {
		if got := new(gcTuner).percent(liveMiB << 20); got != want {
			t.Errorf("with %d MiB live, the GC percentage is %d, want %d", liveMiB, got, want)
		}
	}
}

func TestHeadroomOfAComparisonFollowsItsSize(t *testing.T) {
	const liveMiB = 1000
	for expectedMiB, headroomMiB := range map[uint64]int{50: 352, 400: 600, 1000: 880} {
		tuner := gcTuner{commands: 1, sides: 2, expected: expectedMiB << 20}
		if got, want := tuner.percent(liveMiB<<20), 100*headroomMiB/liveMiB; got != want {
			t.Errorf("with %d MiB expected, the GC percentage is %d, want %d", expectedMiB, got, want)
		}
	}
}
