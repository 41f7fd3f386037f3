package evaluate

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// MaxRounds bounds the compiles of one snapshot. One round handles any number of objects, and each object has few fallbacks.
const MaxRounds = 50

// ErrUnstable means that the result was still being rejected after MaxRounds.
var ErrUnstable = errors.New("no fallback led to a valid configuration")

// Compiler is implemented by *translators.Compiler.
type Compiler interface {
	Compile(*snapshot.Snapshot) *translators.Result
	Refuse(messages map[*ir.Unit]string)
}

// Decider is implemented by *Fallback.
type Decider interface {
	Substitute(*snapshot.Snapshot) *snapshot.Snapshot
	Decide(ctx context.Context, given *snapshot.Snapshot, r *translators.Result) Decision
}

// Decision is the outcome of one round.
type Decision struct {
	// Again asks for another compile, without the Refused units.
	Again   bool
	Refused map[*ir.Unit]string
	// Hold forbids publishing the result. Retry, unless 0, is the delay after which to evaluate the same snapshot again.
	Hold  bool
	Retry time.Duration
	// Findings are diagnostics in addition to those of the result.
	Findings []snapshot.Diagnostic
}

// Loop compiles and decides until the decision is final. input returns the snapshot for the next round.
func Loop(ctx context.Context, c Compiler, input func() *snapshot.Snapshot, decide func(*translators.Result) Decision) (*translators.Result, Decision, error) {
	validated := 0
	for round := 1; ; round++ {
		r := c.Compile(input())
		validated += len(r.Changed)
		d := decide(r)
		if d.Again {
			c.Refuse(d.Refused)
		}
		switch {
		case ctx.Err() != nil:
			return nil, d, context.Cause(ctx)
		case !d.Again:
			r.Counts.Shown = validated
			return r, d, nil
		case round == MaxRounds:
			return nil, d, ErrUnstable
		}
	}
}

// Evaluator evaluates snapshots one at a time, incrementally. It is not safe for concurrent use.
type Evaluator struct {
	Compiler Compiler
	Fallback *Fallback
	// Rounds counts the compiles so far, and Deciding is the time spent on validation and fallbacks.
	Rounds   int64
	Deciding time.Duration

	defaults CRDDefaults
}

// Evaluate returns the final result for the snapshot, with all diagnostics. Its counts and timings are those of the first round.
func (e *Evaluator) Evaluate(ctx context.Context, s *snapshot.Snapshot) (*translators.Result, error) {
	s = e.defaults.Apply(s, e.Compiler)
	var first *translators.Result
	input := func() *snapshot.Snapshot { return e.Fallback.Substitute(s) }
	r, d, err := Loop(ctx, e.Compiler, input, func(r *translators.Result) Decision {
		e.Rounds++
		if first == nil {
			first = r
		}
		defer func(start time.Time) { e.Deciding += time.Since(start) }(time.Now())
		return e.Fallback.Decide(ctx, s, r)
	})
	if err != nil {
		return nil, err
	}
	r.Counts, r.Timings = first.Counts, first.Timings
	if len(d.Findings) > 0 {
		r.Diagnostics = snapshot.SortDiagnostics(slices.Concat(r.Diagnostics, d.Findings))
	}
	r.Diagnostics = withoutRepeatedNulls(r.Diagnostics)
	return r, nil
}

// withoutRepeatedNulls omits the warning about a null if a later stage has rejected the same field.
func withoutRepeatedNulls(all []snapshot.Diagnostic) []snapshot.Diagnostic {
	isNull := func(d snapshot.Diagnostic) bool { return d.Code == api.CodeNoValue }
	if !slices.ContainsFunc(all, isNull) {
		return all
	}
	rejected := map[snapshot.Ref][]string{}
	for _, d := range all {
		if d.Severity == snapshot.Error {
			rejected[d.Object] = append(rejected[d.Object], d.Path)
		}
	}
	return slices.DeleteFunc(slices.Clone(all), func(d snapshot.Diagnostic) bool {
		return isNull(d) && slices.Contains(rejected[d.Object], d.Path)
	})
}
