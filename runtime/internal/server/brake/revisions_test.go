package brake

import (
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/modules"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/wasm"
	"github.com/chancery-gateway/chancery/wasm/fault"
)

func TestHeldFirstVersionIsNotMeasuredWithoutTheOtherModulesRoutes(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ wasHeld, early, acceptedElsewhere, wantDeferred bool }{
		"before the listing": {wasHeld: true, early: true, wantDeferred: true},
		// A required Wasm module must be able to load before the start, which waits for it.
		"after the listing":           {wasHeld: true},
		"first installation":          {early: true},
		"accepted by another replica": {wasHeld: true, early: true, acceptedElsewhere: true},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBrake(10)
			if c.wasHeld {
				b.unloaded = []string{"m"}
			}
			change := modules.Change{Promotion: wasm.Promotion{Name: "m", AcceptedElsewhere: c.acceptedElsewhere}, Snapshot: snapshot.Empty(), Early: c.early}
			err := b.ReviewModule(t.Context(), change)
			if fault.Is(err, codeDeferred) != c.wantDeferred || !c.wantDeferred && err != nil {
				t.Errorf("got %v; want a deferral: %t", err, c.wantDeferred)
			}
		})
	}
}
