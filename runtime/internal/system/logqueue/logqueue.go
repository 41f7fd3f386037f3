// Package logqueue keeps a server from waiting for its standard error, which blocks if a log driver stops reading.
package logqueue

import (
	"bytes"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// maxBytes holds a diagnostic for each of 10,000 routes, which one compile can log at once.
	maxBytes = 8 << 20
	// Flush waits for flushTime, and then for lastLinesTime with only the newest lastLinesBytes.
	flushTime      = 2 * time.Second
	lastLinesTime  = time.Second
	lastLinesBytes = 16 << 10
)

// Queue is a writer that never blocks. Each write must be whole lines, and is passed on as one write. A full queue drops its oldest
// lines, because the newest ones have the reason for an exit. It is safe for concurrent use.
type Queue struct {
	// Out is the writer behind the queue.
	Out io.Writer

	dropped atomic.Uint64
	log     atomic.Pointer[slog.Logger]

	mu     sync.Mutex
	writes [][]byte
	size   int
	// unreported counts the lines that were dropped since the last warning.
	unreported int
	// drained is nil while no goroutine writes to Out. That goroutine closes it when the queue is empty.
	drained chan struct{}
}

// ReportTo sets the logger that gets a warning about dropped lines, once the output has caught up.
func (q *Queue) ReportTo(log *slog.Logger) { q.log.Store(log) }

// Dropped returns the number of lines that were lost in a full queue or a failed write. q may be nil.
func (q *Queue) Dropped() uint64 {
	if q == nil {
		return 0
	}
	return q.dropped.Load()
}

// Write implements io.Writer. It never fails.
func (q *Queue) Write(lines []byte) (int, error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.writes = append(q.writes, bytes.Clone(lines))
	q.size += len(lines)
	q.dropOldest(maxBytes)
	if q.drained == nil {
		q.drained = make(chan struct{})
		go q.drain()
	}
	return len(lines), nil
}

// Flush writes the queued lines before an exit. It returns within three seconds, even if the output is blocked.
func (q *Queue) Flush() {
	q.await(flushTime)
	q.mu.Lock()
	q.dropOldest(lastLinesBytes)
	q.mu.Unlock()
	q.await(lastLinesTime)
}

func (q *Queue) await(limit time.Duration) {
	q.mu.Lock()
	drained := q.drained
	q.mu.Unlock()
	if drained == nil {
		return
	}
	select {
	case <-drained:
	case <-time.After(limit):
	}
}

// drain writes until the queue is empty. It does not hold the lock while it writes or logs.
func (q *Queue) drain() {
	q.mu.Lock()
	defer q.mu.Unlock()
	for len(q.writes) > 0 {
		lines := q.pop()
		q.mu.Unlock()
		if _, err := q.Out.Write(lines); err != nil { // A warning about it would fail too.
			q.dropped.Add(uint64(countLines(lines)))
		}
		q.reportDrops()
		q.mu.Lock()
	}
	close(q.drained)
	q.drained = nil
}

// reportDrops waits for an empty queue, so that an output that stays slow does not get a warning after each line.
func (q *Queue) reportDrops() {
	q.mu.Lock()
	count := 0
	if len(q.writes) == 0 {
		count = q.unreported
		q.unreported = 0
	}
	q.mu.Unlock()
	if log := q.log.Load(); log != nil && count > 0 {
		log.Warn("earlier log lines were dropped, because standard error was too slow", "lines", count)
	}
}

// dropOldest keeps the newest write, whatever its size. The caller holds mu.
func (q *Queue) dropOldest(limit int) {
	for q.size > limit && len(q.writes) > 1 {
		count := countLines(q.pop())
		q.unreported += count
		q.dropped.Add(uint64(count))
	}
}

// pop removes the oldest write. The caller holds mu.
func (q *Queue) pop() []byte {
	lines := q.writes[0]
	q.writes[0] = nil
	q.writes = q.writes[1:]
	q.size -= len(lines)
	return lines
}

func countLines(lines []byte) int { return bytes.Count(lines, []byte("\n")) }
