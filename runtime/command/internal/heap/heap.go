// Package heap tunes the garbage collector for servers and for commands that compile once.
package heap

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"

	"github.com/chancery-gateway/chancery/snapshot"
)

const (
	// gcHeadroom is how far the heap of a one-shot command grows between collections.
	gcHeadroom = 176 << 20
	// Two sides make twice the garbage. With policies, they share the parsed inputs, so each collection also marks two and a half times
	// the heap. Between these bounds, the headroom of a comparison follows its expected size.
	minComparisonHeadroom = 2 * gcHeadroom
	maxComparisonHeadroom = 5 * gcHeadroom
	// policyHeadroom lets about ten policies check 10,000 objects without a collection, which would not lower the peak.
	policyHeadroom = 256 << 20
	// minHeapGoal lets most inputs compile without a collection.
	minHeapGoal = 288 << 20
	// heapPerObject is about what a compile keeps for each object. Collections below that size would free little.
	heapPerObject = 6 << 10
	// minGCPercent keeps the total cost of collections linear in the size of the input.
	minGCPercent = 25
	// serverHeadroom is the garbage above which a long-running process collects more often, down to minServerGCPercent.
	serverHeadroom     = 48 << 20
	minServerGCPercent = 50
	// minHeap is the heap size that the Go runtime multiplies by the GC percentage to get its lowest goal.
	minHeap = 4 << 20
)

// gcTuner sets the next heap goal after each collection.
type gcTuner struct {
	watch    sync.Once
	mu       sync.Mutex
	commands int // the number of running commands
	original int // the GC percentage to restore when no command runs
	expected uint64
	// sides counts the snapshots of the last call of Expect.
	sides   uint64
	limited bool // set by LimitGarbage
}

var gc gcTuner

// LimitGarbage keeps a large heap below 1.5 times its live size instead of twice, unless GOGC is set. A server allocates little
// for an edit, so the additional collections are rare.
func LimitGarbage() {
	if os.Getenv("GOGC") == "" {
		gc.update(func() { gc.limited = true })
		gc.watch.Do(gc.collected)
	}
}

// CollectRarely tunes the garbage collector for a command that compiles once, unless GOGC is set. The returned function
// restores the setting.
func CollectRarely() func() {
	if os.Getenv("GOGC") != "" {
		return func() {}
	}
	gc.update(func() {
		if gc.commands++; gc.commands == 1 {
			gc.original, gc.expected = debug.SetGCPercent(-1), 0
			gc.sides = 0
		}
	})
	gc.watch.Do(gc.collected)
	return func() {
		gc.update(func() {
			if gc.commands--; gc.commands == 0 {
				debug.SetGCPercent(gc.original)
			}
		})
	}
}

// Expect lets the heap grow to the size that compiling the snapshots needs. A comparison has two, and keeps both results.
func Expect(policies bool, sides ...*snapshot.Snapshot) {
	var size uint64
	for _, s := range sides {
		if policies { // most of what Rego allocates is garbage
			size += policyHeadroom
		}
		for kind := range s.AllKinds() {
			size += heapPerObject * uint64(s.Len(kind))
		}
	}
	gc.update(func() {
		gc.expected = max(gc.expected, size)
		gc.sides = uint64(len(sides))
	})
}

// Reclaim collects now if the input is large. Call it when most of the heap has just become garbage.
func Reclaim() {
	var large bool
	gc.update(func() { large = gc.expected > 2*gcHeadroom })
	if large {
		runtime.GC()
	}
}

func (t *gcTuner) collected() {
	t.update(func() { runtime.AddCleanup(new([64]byte), (*gcTuner).collected, t) })
}

// update applies a change and sets the heap goal.
func (t *gcTuner) update(change func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if change(); t.commands == 0 && !t.limited {
		return
	}
	samples := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/scan/globals:bytes"}}
	metrics.Read(samples)
	debug.SetGCPercent(t.percent(max(samples[0].Value.Uint64()+samples[1].Value.Uint64(), minHeap)))
}

// percent returns the GC percentage for a live heap size.
func (t *gcTuner) percent(live uint64) int {
	if t.commands == 0 {
		return min(max(int(100*serverHeadroom/live), minServerGCPercent), 100)
	}
	headroom := uint64(gcHeadroom)
	if t.sides > 1 {
		headroom = min(max(t.expected*3/2, minComparisonHeadroom), maxComparisonHeadroom)
	}
	goal := max(live+headroom, t.expected, minHeapGoal)
	return max(minGCPercent, int(100*(goal-live)/live))
}
