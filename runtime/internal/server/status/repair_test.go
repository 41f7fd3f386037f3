package status

import (
	"fmt"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
)

func TestRepairsBackOff(t *testing.T) {
	t.Parallel()
	const objects = 3 * contestedPerInterval
	now := time.Now()
	for name, c := range map[string]struct {
		stored Outcome
		state  repairState
		// queued counts the objects that are read at once, and eventually those that are read at all.
		queued, eventually int
	}{
		"first change":         {queued: objects, eventually: objects},
		"own write":            {state: repairState{version: "7"}},
		"another controller's": {stored: Outcome{Foreign: true}},
		"after the pause":      {state: repairState{count: 1, last: now.Add(-3 * time.Second)}, queued: objects, eventually: objects},
		"in a doubled pause":   {state: repairState{count: 2, last: now.Add(-3 * time.Second)}, eventually: objects},
		"contested":            {state: repairState{count: 99, last: now.Add(-maxRepairPause)}, queued: contestedPerInterval, eventually: objects},
		"contested long ago":   {state: repairState{count: 99, last: now.Add(-time.Hour)}, queued: objects, eventually: objects},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := &Writer{stored: map[snapshot.Ref]Outcome{}, repairs: map[snapshot.Ref]repairState{}, pending: map[snapshot.Ref]bool{}}
			w.leading.Store(true)
			for i := range objects {
				r := snapshot.Ref{Group: ingress.Kind.Group, Kind: ingress.Kind.Kind, Name: fmt.Sprint(i)}
				w.stored[r], w.repairs[r] = c.stored, c.state
				w.StatusChanged(r, "7")
			}
			w.queueRepairs(now)
			queued := len(w.pending)
			for range objects {
				w.queueRepairs(now.Add(maxRepairPause))
			}
			if queued != c.queued || len(w.pending) != c.eventually {
				t.Errorf("%d objects are queued at once and %d eventually, want %d and %d", queued, len(w.pending), c.queued, c.eventually)
			}
		})
	}
}

func TestOrderOfConditionsNeedsNoWrite(t *testing.T) {
	t.Parallel()
	status := func(conditions ...any) map[string]any {
		return map[string]any{"conditions": conditions, "parents": []any{map[string]any{"conditions": conditions}}}
	}
	ours, theirs := map[string]any{"type": accepted, "status": "True"}, map[string]any{"type": "example.com/Scanned"}
	if !isUpToDate(status(ours, theirs), status(theirs, ours)) {
		t.Error("another order counts as a change")
	}
	if isUpToDate(status(theirs, map[string]any{"type": accepted, "status": "False"}), status(theirs, ours)) {
		t.Error("another value does not count as a change")
	}
}

func TestACKAloneNeedsNoRequestForARoute(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		kind    string
		want    Outcome
		settled bool
	}{
		"a route":          {"HTTPRoute", Outcome{Programmed: true}, true},
		"a rejected route": {"HTTPRoute", Outcome{Programmed: true, Refused: true}, false},
		"a Gateway":        {"Gateway", Outcome{Programmed: true}, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := snapshot.Ref{Group: gatewayGroup, Kind: c.kind, Name: "x"}
			w := &Writer{stored: map[snapshot.Ref]Outcome{r: {}}, wanted: map[snapshot.Ref]Outcome{r: c.want}}
			if got := w.settle(r); got != c.settled {
				t.Errorf("settled: %t, want %t", got, c.settled)
			}
		})
	}
}
