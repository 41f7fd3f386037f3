// Package auditlog writes the audit record of a gateway in a cluster. docs/reference/audit-record.md defines its format.
//
// A record is one line of JSON. Events, which are admissions and changes, pass through a queue and are dropped if it is full, so
// that no review or compile waits for the output. The state, which is the routes and rules, is written by its own goroutine, and
// waits instead. An inventory is the whole state.
package auditlog

import (
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/chancery-gateway/chancery/snapshot/abbreviate"
)

const (
	// queueLength holds the changes of one apply of a large installation.
	queueLength = 8192
	// flushTime bounds the shutdown if the output is blocked.
	flushTime = 2 * time.Second
	// timeFormat has a fixed width, so that times sort as texts.
	timeFormat = "2006-01-02T15:04:05.000000Z"
)

// Election is implemented by status.Writer.
type Election interface {
	// Leading reports whether this replica is the leader.
	Leading() bool
}

// Log writes records. It is safe for concurrent use, and implements recent.Recorder.
type Log struct {
	// Dropped counts the records that were not written.
	Dropped prometheus.Counter

	pod    string
	events chan record
	newest atomic.Pointer[publication]
	// gap counts the records that were dropped since the last line.
	gap atomic.Uint64

	// mu guards out and sequence. Only the goroutines of Start take it.
	mu       sync.Mutex
	out      io.Writer
	sequence uint64
}

// New returns a log that writes to out, once Start is called.
func New(out io.Writer, pod string) *Log {
	dropped := prometheus.NewCounter(prometheus.CounterOpts{Name: "chancery_audit_records_dropped_total",
		Help: "Audit records that were lost, because standard error was too slow or failed."})
	return &Log{Dropped: dropped, pod: pod, out: out, events: make(chan record, queueLength)}
}

// Start writes records until stop is called, which waits for the queued events. Without an election, it always writes the state.
func (l *Log) Start(election Election, log *slog.Logger) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	state := &stateWriter{log: l, election: election, errors: log, written: map[subject]uint64{}}
	go state.run(ctx)
	flushed := make(chan struct{})
	go func() {
		defer close(flushed)
		l.writeEvents(ctx)
		// The exit would cut a line that the state's goroutine starts later.
		l.mu.Lock()
		defer l.mu.Unlock()
		l.out = io.Discard
	}()
	return func() {
		cancel()
		select {
		case <-flushed:
		case <-time.After(flushTime):
		}
	}
}

func (l *Log) writeEvents(ctx context.Context) {
	for ctx.Err() == nil || len(l.events) > 0 {
		select {
		case r := <-l.events:
			l.write(r)
		case <-ctx.Done():
		}
	}
}

func (l *Log) enqueue(r record) {
	select {
	case l.events <- r:
	default:
		l.gap.Add(1)
		l.Dropped.Inc()
	}
}

// record is the content of a line. Each kind, which Audit names, has only some of the fields.
type record struct {
	// Audit must stay first, because readers recognize a record by the start of its line.
	Audit    string `json:"audit"`
	Time     string `json:"time"`
	Pod      string `json:"pod"`
	Sequence uint64 `json:"seq"`
	// Severity is for Google's Cloud Logging, which labels a line of standard error without one as an error.
	Severity string `json:"severity"`
	// Part and Parts are set if Findings or Routes need several lines.
	Part  int `json:"part,omitzero"`
	Parts int `json:"parts,omitzero"`

	User      string `json:"user,omitzero"`
	Operation string `json:"operation,omitzero"`
	DryRun    bool   `json:"dry_run,omitzero"`
	Removes   bool   `json:"removes,omitzero"`
	Object    string `json:"object,omitzero"`
	Group     string `json:"group,omitzero"`
	Policy    string `json:"policy,omitzero"`
	UID       string `json:"uid,omitzero"`
	Hash      string `json:"hash,omitzero"`
	Revision  string `json:"revision,omitzero"`
	Verdict   string `json:"verdict,omitzero"`
	Ended     bool   `json:"ended,omitzero"`

	Findings []json.RawMessage `json:"findings,omitzero"`
	Routes   []json.RawMessage `json:"routes,omitzero"`
	Settings json.RawMessage   `json:"settings,omitzero"`
}

func formatTime(t time.Time) string { return t.UTC().Format(timeFormat) }

// write waits until the lines of a record are written. It reports whether all were.
func (l *Log) write(r record) (isWritten bool) {
	r.Pod = l.pod
	r.Severity = "INFO"
	for _, name := range []*string{&r.Pod, &r.User, &r.Operation, &r.Object, &r.Group, &r.Policy} {
		*name = abbreviate.Text(*name, maxNameBytes)
	}
	r.UID = abbreviate.Text(r.UID, maxUIDBytes)
	l.mu.Lock()
	defer l.mu.Unlock()
	isWritten = true
	for _, part := range split(r) {
		l.sequence += l.gap.Swap(0) + 1 // A reader sees each drop as a missing number.
		part.Sequence = l.sequence
		// A single write keeps the process's other log lines out of this one.
		if _, err := l.out.Write(append(encode(part), '\n')); err != nil {
			l.Dropped.Inc()
			isWritten = false
		}
	}
	return isWritten
}
