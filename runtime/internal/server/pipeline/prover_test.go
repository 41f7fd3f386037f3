package pipeline

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/runtime/internal/evaluate"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// prover returns scripted results, one per call, and then repeats the last.
type prover struct {
	r       *recorder
	answers []evaluate.Decision
	hold    chan struct{} // Prove waits for it when it is not nil
	mu      sync.Mutex
}

func (p *prover) Substitute(s *snapshot.Snapshot) *snapshot.Snapshot { return s }

func (p *prover) Decide(ctx context.Context, given *snapshot.Snapshot, r *translators.Result) evaluate.Decision {
	p.r.record("prove:%d", given.Len(snapshot.KindService))
	p.mu.Lock()
	hold := p.hold
	p.mu.Unlock()
	if hold != nil {
		select {
		case <-hold:
		case <-ctx.Done():
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	a := p.answers[0]
	if len(p.answers) > 1 {
		p.answers = p.answers[1:]
	}
	return a
}

func (p *prover) setHold(hold chan struct{}) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.hold = hold
}

func TestValidation(t *testing.T) {
	again := evaluate.Decision{Again: true, Refused: map[*ir.Unit]string{{Name: "x"}: "no"}}
	found := snapshot.Diagnostic{Severity: snapshot.Error, Code: code, Message: "refused"}
	for _, c := range []struct {
		name    string
		answers []evaluate.Decision
		want    string
	}{
		{"cold, once more without what is refused", []evaluate.Decision{again, {}}, "new compile:1 prove:1 refuse:1 compile:1 prove:1 publish"},
		{"proven", []evaluate.Decision{{}}, "new compile:1 prove:1 publish"},
		{"once more without what is refused", []evaluate.Decision{again, {Findings: []snapshot.Diagnostic{found}}}, "new compile:1 prove:1 refuse:1 compile:1 prove:1 publish"},
		{"held back", []evaluate.Decision{{Hold: true}}, "new compile:1 prove:1"},
		{"served with a retry to come", []evaluate.Decision{{Retry: time.Hour}}, "new compile:1 prove:1 publish"},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := &recorder{}
			o := options(r)
			o.Fallback = &prover{r: r, answers: c.answers}
			o.Cold = strings.HasPrefix(c.name, "cold")
			p := New(o)
			p.step(t.Context(), delivery{servicesSnapshot(1), time.Now()})
			if r.callLog() != c.want {
				t.Errorf("got  %s\nwant %s", r.callLog(), c.want)
			}
			if last := c.answers[len(c.answers)-1]; len(p.Findings()) != len(last.Findings) || (p.retry != nil) != (last.Retry > 0) {
				t.Errorf("diagnostics %v, again %v", p.Findings(), p.retry != nil)
			}
		})
	}
}

// Nothing is published if validation keeps asking for another compile.
func TestEndlessRejections(t *testing.T) {
	r := &recorder{}
	o := options(r)
	o.Fallback = &prover{r: r, answers: []evaluate.Decision{{Again: true}}}
	New(o).step(t.Context(), delivery{servicesSnapshot(1), time.Now()})
	if gotCalls := r.callLog(); strings.Contains(gotCalls, "publish") || strings.Count(gotCalls, "prove") != evaluate.MaxRounds {
		t.Errorf("%s", gotCalls)
	}
}

// During a validation, endpoint changes are published and other changes wait for the next step. A held result is retried.
func TestEndpointsDoNotWait(t *testing.T) {
	r := &recorder{}
	o := options(r)
	hold := make(chan struct{})
	pr := &prover{r: r, answers: []evaluate.Decision{{}, {}, {Hold: true, Retry: time.Millisecond}, {}}}
	o.Fallback = pr
	p := New(o)
	ctx, cancel := context.WithCancelCause(t.Context())
	var done sync.WaitGroup
	done.Go(func() { p.Run(ctx) })
	p.Deliver(servicesSnapshot(0))
	testenv.Eventually(t, "the first is validated", func() bool { return strings.HasSuffix(r.callLog(), "prove:0 publish") })
	pr.setHold(hold)
	p.Deliver(servicesSnapshot(1))
	testenv.Eventually(t, "a validation is in flight", func() bool { return strings.Contains(r.callLog(), "prove:1") })
	r.setFast(true)
	p.Deliver(servicesSnapshot(2))
	testenv.Eventually(t, "endpoints are published", func() bool { return strings.Contains(r.callLog(), "publish-endpoints") })
	r.setFast(false)
	p.Deliver(servicesSnapshot(3))
	testenv.Eventually(t, "the other change has been processed", func() bool { return strings.Count(r.callLog(), "endpoints") >= 4 })
	close(hold)
	testenv.Eventually(t, "all is published", func() bool {
		calls := r.callLog()
		return strings.HasSuffix(calls, "publish") && strings.Contains(calls, "compile:3")
	})
	if want := "new compile:0 prove:0 publish endpoints compile:1 prove:1 endpoints publish-endpoints endpoints publish endpoints compile:3 prove:3 compile:3 prove:3 publish"; r.callLog() != want {
		t.Errorf("got  %s\nwant %s", r.callLog(), want)
	}
	cancel(errors.New("end"))
	done.Wait()
}

// Renew compiles and validates everything with a new compiler. It does nothing before the first snapshot.
func TestRenew(t *testing.T) {
	r := &recorder{}
	o := options(r)
	o.Fallback = &prover{r: r, answers: []evaluate.Decision{{}}}
	p := New(o)
	ctx, cancel := context.WithCancelCause(t.Context())
	var done sync.WaitGroup
	done.Go(func() { p.Run(ctx) })
	p.Renew()
	p.Deliver(servicesSnapshot(1))
	testenv.Eventually(t, "it is published", func() bool { return strings.HasSuffix(r.callLog(), "publish") })
	p.Renew()
	const once = "new compile:1 prove:1 publish"
	testenv.Eventually(t, "once more", func() bool { return r.callLog() == once+" "+once || r.callLog() == once+" "+once+" "+once })
	cancel(errors.New("end"))
	done.Wait()
}
