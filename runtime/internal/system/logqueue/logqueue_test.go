package logqueue

import (
	"fmt"
	"io"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

const lineBytes = 1024

func line(n int) string { return fmt.Sprintf("%0*d\n", lineBytes-1, n) }

// output keeps each write, after a delay.
type output struct {
	delay  time.Duration
	writes []string
}

func (o *output) Write(p []byte) (int, error) {
	time.Sleep(o.delay)
	o.writes = append(o.writes, string(p))
	return len(p), nil
}

func TestFullQueueDropsTheOldestLinesAndReportsThem(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const capacity, dropped = maxBytes / lineBytes, 5
		out := &output{delay: time.Microsecond}
		q := &Queue{Out: out}
		q.ReportTo(slog.New(slog.NewTextHandler(q, nil)))
		fmt.Fprint(q, line(0))
		synctest.Wait() // The first line is being written.
		for n := range capacity + dropped {
			fmt.Fprint(q, line(n+1))
		}
		q.Flush()
		if q.Dropped() != dropped || len(out.writes) != capacity+2 {
			t.Fatalf("%d lines are dropped, and %d written", q.Dropped(), len(out.writes))
		}
		for n, got := range out.writes[1 : capacity+1] {
			if want := line(n + 1 + dropped); got != want {
				t.Fatalf("got %s, want %s", got, want)
			}
		}
		if warning := out.writes[capacity+1]; !strings.HasSuffix(warning, " lines=5\n") {
			t.Errorf("the last line is %s", warning)
		}
	})
}

func TestFlushWritesTheLastLineToASlowOutput(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const lines = 1000
		out := &output{delay: 30 * time.Millisecond}
		q := &Queue{Out: out}
		for n := range lines {
			fmt.Fprint(q, line(n))
		}
		q.Flush()
		if last := out.writes[len(out.writes)-1]; last != line(lines-1) {
			t.Errorf("the last line is %s", last)
		}
		if total := len(out.writes) + int(q.Dropped()); total != lines {
			t.Errorf("%d lines are written or counted as dropped, want %d", total, lines)
		}
	})
}

func TestFlushReturnsFromABlockedOutputAndFailedWritesCount(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		reader, writer := io.Pipe()
		q := &Queue{Out: writer}
		fmt.Fprint(q, "one\ntwo\n")
		fmt.Fprint(q, "three\n")
		q.Flush()
		reader.Close()
		q.Flush()
		if q.Dropped() != 3 {
			t.Errorf("%d lines are dropped, want 3", q.Dropped())
		}
	})
}
