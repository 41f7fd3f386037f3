package cputime

import (
	"context"
	"errors"
	"testing"
	"time"
)

// TestTimeoutIsExtendedOnABusyMachine checks that a timeout is extended, but not forever, while the process uses no CPU time.
func TestTimeoutIsExtendedOnABusyMachine(t *testing.T) {
	const limit = 200 * time.Millisecond
	start, startCPU := time.Now(), Process()
	ctx, cancel := WithTimeout(t.Context(), limit)
	defer cancel()
	<-ctx.Done()
	took, worked := time.Since(start), Process()-startCPU
	if !errors.Is(context.Cause(ctx), context.DeadlineExceeded) || worked < limit && took < WallTimeFactor*limit || took < limit {
		t.Errorf("over after %v, of which the process worked for %v: %v", took, worked, context.Cause(ctx))
	}
	gone, end := context.WithCancel(t.Context())
	ctx, cancel = WithTimeout(gone, time.Hour)
	defer cancel()
	end()
	<-ctx.Done()
	if !errors.Is(context.Cause(ctx), context.Canceled) {
		t.Errorf("its caller gave up: %v", context.Cause(ctx))
	}
}
