package pipeline

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/runtime/internal/server/metrics"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
)

var code = snapshot.NewCode("CH-PIPELINETEST-001", "t", "c", "c")

// recorder is a fake compiler and publisher that records its calls.
type recorder struct {
	mu    sync.Mutex
	calls []string
	fast  bool          // the result of Endpoints
	hold  chan struct{} // Compile waits for it when it is not nil
	ds    []snapshot.Diagnostic
}

func (r *recorder) record(format string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.calls = append(r.calls, fmt.Sprintf(format, args...))
}

func (r *recorder) callLog() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return strings.Join(r.calls, " ")
}

func (r *recorder) Compile(s *snapshot.Snapshot) *translators.Result {
	r.record("compile:%d", s.Len(snapshot.KindService))
	if r.hold != nil {
		<-r.hold
	}
	return &translators.Result{Snapshot: s, Program: &ir.Program{}, Diagnostics: append(slices.Clone(s.Findings()), r.ds...)}
}

func (r *recorder) Endpoints(*snapshot.Snapshot) ([]*ir.Resource, bool) {
	r.record("endpoints")
	r.mu.Lock()
	defer r.mu.Unlock()
	return nil, r.fast
}

func (r *recorder) setFast(fast bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.fast = fast
}

func (r *recorder) EndpointMark() uint64 { return 7 }

func (r *recorder) PublishSince(_ ir.ResourceSet, mark uint64) uint64 {
	r.record("publish")
	return mark
}

func (r *recorder) Refuse(texts map[*ir.Unit]string)          { r.record("refuse:%d", len(texts)) }
func (r *recorder) PublishEndpoints([]*ir.Resource, []string) { r.record("publish-endpoints") }

// servicesSnapshot returns a snapshot with n Services.
func servicesSnapshot(n int, diagnostics ...snapshot.Diagnostic) *snapshot.Snapshot {
	var put []*snapshot.Object
	for i := range n {
		put = append(put, &snapshot.Object{Ref: snapshot.Ref{Kind: "Service", Name: fmt.Sprint(i)}, Hash: snapshot.Hash{byte(i + 1)}})
	}
	return snapshot.Empty().Derive(put, nil, diagnostics)
}

func options(r *recorder) Options {
	return Options{NewCompiler: func() Compiler { r.record("new"); return r }, Publisher: r, Metrics: metrics.New("test"), Log: slog.New(slog.DiscardHandler)}
}

func TestSteps(t *testing.T) {
	broken := snapshot.Diagnostic{Severity: snapshot.Error, Code: code, Message: "broken file"}
	for _, c := range []struct {
		name string
		fast bool
		cold bool
		in   []*snapshot.Snapshot
		want string
	}{
		{"compile and publish", false, false, []*snapshot.Snapshot{servicesSnapshot(1)}, "new compile:1 publish"},
		{"a change compiles in the same compiler", false, false, []*snapshot.Snapshot{servicesSnapshot(1), servicesSnapshot(2)}, "new compile:1 publish endpoints compile:2 publish"},
		{"endpoints alone take the fast path", true, false, []*snapshot.Snapshot{servicesSnapshot(1), servicesSnapshot(2)}, "new compile:1 publish endpoints publish-endpoints"},
		{"a new finding is never lost on the fast path", true, false, []*snapshot.Snapshot{servicesSnapshot(1), servicesSnapshot(1, broken)}, "new compile:1 publish compile:1 publish"},
		{"cold starts from nothing each time", true, true, []*snapshot.Snapshot{servicesSnapshot(1), servicesSnapshot(2)}, "new compile:1 publish new compile:2 publish"},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := &recorder{fast: c.fast}
			o := options(r)
			o.Cold = c.cold
			p := New(o)
			for _, s := range c.in {
				p.step(t.Context(), delivery{s, time.Now()})
			}
			if r.callLog() != c.want {
				t.Errorf("got  %s\nwant %s", r.callLog(), c.want)
			}
		})
	}
}

func TestNewestSnapshotWins(t *testing.T) {
	r := &recorder{hold: make(chan struct{})}
	p := New(options(r))
	ctx, cancel := context.WithCancel(t.Context())
	var done sync.WaitGroup
	done.Go(func() { p.Run(ctx) })
	p.Deliver(servicesSnapshot(1))
	testenv.Eventually(t, "the first compile is in flight", func() bool { return strings.Contains(r.callLog(), "compile:1") && p.Busy() > 0 })
	for n := 2; n <= 9; n++ {
		p.Deliver(servicesSnapshot(n))
	}
	close(r.hold)
	testenv.Eventually(t, "the last one is compiled", func() bool { return strings.Contains(r.callLog(), "compile:9 publish") })
	if want := "new compile:1 publish endpoints compile:9 publish"; r.callLog() != want {
		t.Errorf("got %s, want %s", r.callLog(), want)
	}
	testenv.Eventually(t, "idle", func() bool { return p.Busy() == 0 })
	cancel()
	done.Wait()
}

func TestDiagnostics(t *testing.T) {
	a := snapshot.Diagnostic{Severity: snapshot.Error, Code: code, Message: "a"}
	b := snapshot.Diagnostic{Severity: snapshot.Warning, Code: code, Message: "b"}
	var reportedChanges []string
	r := &recorder{ds: []snapshot.Diagnostic{a}}
	o := options(r)
	o.Changed = func(appeared, vanished []snapshot.Diagnostic) {
		for _, d := range appeared {
			reportedChanges = append(reportedChanges, "+"+d.Message)
		}
		for _, d := range vanished {
			reportedChanges = append(reportedChanges, "-"+d.Message)
		}
	}
	o.Resolve = func(ds []snapshot.Diagnostic) {
		for i := range ds {
			ds[i].Position.Line = 7
		}
	}
	p := New(o)
	if p.Result() != nil || p.Findings() != nil {
		t.Error("something is there before the first snapshot")
	}
	p.step(t.Context(), delivery{servicesSnapshot(1), time.Now()})
	p.Add("other", []snapshot.Diagnostic{b})
	p.Add("other", []snapshot.Diagnostic{b})
	if ds := p.Findings(); len(ds) != 2 || ds[0].Position.Line != 7 {
		t.Errorf("diagnostics %v", ds)
	}
	r.ds = nil
	p.step(t.Context(), delivery{servicesSnapshot(2), time.Now()})
	p.Add("other", nil)
	if got := strings.Join(reportedChanges, " "); got != "+a +b -a -b" {
		t.Errorf("reported %s", got)
	}
	if len(p.Findings()) != 0 {
		t.Errorf("diagnostics %v", p.Findings())
	}
}

// expiringOnce is a compiler whose first result expires soon.
type expiringOnce struct {
	*recorder
	expiry time.Time
}

func (c *expiringOnce) Compile(s *snapshot.Snapshot) *translators.Result {
	r := c.recorder.Compile(s)
	if c.expiry.IsZero() {
		c.expiry = time.Now().Add(20 * time.Millisecond)
		r.Intermediate.Expiry = c.expiry
	} else if time.Now().Before(c.expiry) {
		c.record("early")
	}
	return r
}

func TestExpiredResultIsCompiledAgain(t *testing.T) {
	r := &recorder{}
	o := options(r)
	o.NewCompiler = func() Compiler { return &expiringOnce{recorder: r} }
	p := New(o)
	var done sync.WaitGroup
	t.Cleanup(done.Wait)
	done.Go(func() { p.Run(t.Context()) })
	p.Deliver(servicesSnapshot(1))
	testenv.Eventually(t, "a second compile", func() bool { return r.callLog() == "compile:1 publish compile:1 publish" })
}
