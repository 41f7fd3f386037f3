package wasm

import (
	"slices"
	"testing"
	"time"
)

//test:race
func TestOnlyIdleBreakersAreDropped(t *testing.T) {
	now := time.Now()
	b := &breakers{now: func() time.Time { return now }}
	b.of("healthy").done(true)
	b.of("failed").done(false)
	for range breakerFailures {
		b.of("open").done(false)
	}
	for _, step := range []struct {
		wait time.Duration
		want []string
	}{{0, []string{"failed", "open"}}, {breakerWindow, []string{"open"}}, {maxBreakerPause, nil}} {
		now = now.Add(step.wait)
		b.dropIdle()
		var got []string
		for tenant := range b.byTenant.Range {
			got = append(got, tenant.(string))
		}
		slices.Sort(got)
		if !slices.Equal(got, step.want) {
			t.Errorf("after %v: got %v, want %v", step.wait, got, step.want)
		}
	}
}
