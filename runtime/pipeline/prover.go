package pipeline

import (
	"context"
	"time"

	"github.com/chancery-gateway/chancery/runtime/internal/evaluate"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Prover validates each result before it is published. Take may be called while Prove runs; otherwise calls do not overlap.
//
// Deprecated: See Options.Prover.
type Prover interface {
	// Take returns the snapshot to compile in place of s.
	Take(s *snapshot.Snapshot) *snapshot.Snapshot
	// Prove validates what is new in a result. given is the snapshot of which Take made the one that was compiled.
	Prove(ctx context.Context, given *snapshot.Snapshot, r *translators.Result) Proof
}

// Proof is the outcome for one result.
type Proof struct {
	// Again asks for one more compile, of what Take returns now and without the Refused units, before anything is published.
	Again   bool
	Refused map[*ir.Unit]string
	// Hold forbids the publication. Retry, when it is not 0, is the time after which the same snapshot is to be tried again.
	Hold  bool
	Retry time.Duration
	// Findings are those of the proof as a whole; they replace the last ones.
	Findings []snapshot.Diagnostic
}

type proverAdapter struct{ Prover }

func (a proverAdapter) Substitute(s *snapshot.Snapshot) *snapshot.Snapshot { return a.Take(s) }

func (a proverAdapter) Decide(ctx context.Context, given *snapshot.Snapshot, r *translators.Result) evaluate.Decision {
	return evaluate.Decision(a.Prove(ctx, given, r))
}
