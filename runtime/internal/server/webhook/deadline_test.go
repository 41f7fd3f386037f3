package webhook

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/chancery-gateway/chancery/runtime/internal/server/pipeline"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
)

// endingContext ends after a number of checks, once it has been given that number.
type endingContext struct {
	context.Context
	checks *int
}

func (c *endingContext) Err() error {
	if c.checks == nil {
		return nil
	}
	*c.checks--
	if *c.checks < 0 {
		return context.DeadlineExceeded
	}
	return nil
}

func TestWarningsStopAtAnyPointWithANote(t *testing.T) {
	t.Parallel()
	c := newComparedCluster(t, nil)
	c.store(testRoute{name: "a", path: "/old"}.String())
	e := Edit{Object: c.decode(testRoute{name: "a", path: "/new"}.String())[0], Update: true}
	for checks := 0; ; checks++ {
		ctx := &endingContext{Context: t.Context()}
		out, err := c.whole.DecideEdit(ctx, e, func(*Outcome) bool {
			ctx.checks = new(checks)
			return true
		})
		if err != nil || !out.Extends {
			t.Fatalf("after %d checks, the decision is lost: %+v, %v", checks, out, err)
		}
		if !out.Abridged {
			if checks < 5 || len(out.Access) != 2 || len(out.Stopped) == 0 {
				t.Errorf("after %d checks, the warnings count as complete: %+v", checks, out)
			}
			return
		}
	}
}

type sleepingCompiler struct {
	pipeline.Compiler
	delay time.Duration
}

func (c sleepingCompiler) Compile(s *snapshot.Snapshot) *translators.Result {
	time.Sleep(c.delay)
	return c.Compiler.Compile(s)
}

func TestOnlyASlowBaseIsKeptWhileIdle(t *testing.T) {
	// The slow base also ends after its review's deadline. The clock is fake.
	for delay, want := range map[time.Duration]int64{time.Millisecond: 2, 6 * time.Second: 1} {
		synctest.Test(t, func(t *testing.T) {
			trial := &Trial{NewCompiler: func() pipeline.Compiler { return sleepingCompiler{translators.New(translators.Options{}), delay} }}
			trial.Observe(snapshot.Empty())
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
			defer cancel()
			_, _ = trial.Without(ctx, snapshot.Ref{Name: "a"})
			time.Sleep(time.Hour)
			before := trial.Compiles()
			if _, err := trial.Without(t.Context(), snapshot.Ref{Name: "a"}); err != nil || trial.Compiles()-before != want {
				t.Errorf("with %s for a compile, a later review takes %d compiles (%v), want %d", delay, trial.Compiles()-before, err, want)
			}
		})
	}
}
