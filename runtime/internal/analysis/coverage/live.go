package coverage

import (
	"sync"
	"time"

	"github.com/chancery-gateway/chancery/runtime/internal/system/wakeup"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
)

// maxWait keeps a long compile from delaying a scrape of the metrics.
const maxWait = time.Second

// Live supplies the report of a running gateway. A report visits every object, so it is made only when a reader asks for it, and
// an edit costs nothing. The compiler's goroutine makes it between two compiles. A nil Live has an empty report.
type Live struct {
	requests chan struct{}

	mu     sync.Mutex
	report Report
	// updated is closed by the next Update. It is nil while report is current.
	updated chan struct{}
}

// NewLive returns a Live with an empty report.
func NewLive() *Live { return &Live{requests: make(chan struct{}, 1)} }

// Report returns the report of the last published result. While the compiler stays busy, it returns an earlier one.
func (l *Live) Report() Report {
	if l == nil {
		return Report{}
	}
	report, updated := l.state()
	if updated == nil {
		return report
	}
	wakeup.Signal(l.requests)
	select {
	case <-updated:
	case <-time.After(maxWait):
	}
	report, _ = l.state()
	return report
}

func (l *Live) state() (Report, <-chan struct{}) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.report, l.updated
}

// Invalidate records that a new result is published.
func (l *Live) Invalidate(r *translators.Result) {
	l.mu.Lock()
	defer l.mu.Unlock()
	a := AdmitterOf(r)
	hasPolicies := a != nil && len(a.Policies()) > 0
	mayDiffer := hasPolicies || l.report.Set != nil
	if mayDiffer && l.updated == nil {
		l.updated = make(chan struct{})
	}
}

// Requests signals that a reader waits for Update.
func (l *Live) Requests() <-chan struct{} { return l.requests }

// Update replaces an outdated report. Call it from the same goroutine as Invalidate, and not during a compile.
func (l *Live) Update(r *translators.Result, diagnostics []snapshot.Diagnostic) {
	if _, updated := l.state(); updated == nil {
		return
	}
	report := Of(r, diagnostics)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.report = report
	close(l.updated)
	l.updated = nil
}
