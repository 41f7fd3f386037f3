package pipeline

import (
	"context"
	"errors"
	"time"

	"github.com/chancery-gateway/chancery/runtime/internal/evaluate"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
)

// evaluate compiles and validates p.last, and compiles again as long as the fallback decision requires. ok is false if ctx
// ended.
func (p *Pipeline) evaluate(ctx context.Context) (r *translators.Result, decision evaluate.Decision, ok bool) {
	o := p.options
	if p.compiler == nil || o.Cold {
		p.compiler = o.NewCompiler()
	}
	var delivered, substituted *snapshot.Snapshot
	var start time.Time
	input := func() *snapshot.Snapshot {
		start = time.Now()
		delivered = p.defaults.Apply(p.last, p.compiler)
		substituted = p.substitute(delivered)
		return substituted
	}
	r, decision, err := evaluate.Loop(ctx, backgroundCompiler{p.compiler, p}, input, func(r *translators.Result) evaluate.Decision {
		p.sourceDiagnostics, p.endpointSource = p.last.Findings(), r.Intermediate.Compiler
		substituted.Forget() // releases earlier snapshots
		p.last.Forget()
		o.Metrics.Stage("lower", r.Timings.Lower)
		o.Metrics.Stage("link", r.Timings.Link)
		o.Metrics.Stage("emit", r.Timings.Emit)
		o.Metrics.Stage("compile", time.Since(start))
		if o.Fallback == nil {
			return evaluate.Decision{}
		}
		defer func(start time.Time) { o.Metrics.Stage("prove", time.Since(start)) }(time.Now())
		// A Wasm module that went live just before the compile has read its objects without their defaults.
		lacksDefaults := p.defaults.Apply(p.last, p.compiler) != delivered
		p.whileRunning(func() { decision = o.Fallback.Decide(ctx, delivered, r) }, p.receive)
		decision.Again = decision.Again || lacksDefaults
		return decision
	})
	if errors.Is(err, evaluate.ErrUnstable) {
		o.Log.Error("nothing new is published", "error", err)
		decision.Hold, err = true, nil
	}
	return r, decision, err == nil
}

// backgroundCompiler keeps the pipeline publishing endpoints during a compile.
type backgroundCompiler struct {
	Compiler
	pipeline *Pipeline
}

// Compile implements evaluate.Compiler.
func (c backgroundCompiler) Compile(s *snapshot.Snapshot) (r *translators.Result) {
	c.pipeline.whileRunning(func() { r = c.Compiler.Compile(s) }, c.pipeline.postpone)
	return r
}

// substitute returns the snapshot to compile in place of s, with the fallbacks for rejected objects applied.
func (p *Pipeline) substitute(s *snapshot.Snapshot) *snapshot.Snapshot {
	if p.options.Fallback == nil {
		return s
	}
	return p.options.Fallback.Substitute(s)
}
