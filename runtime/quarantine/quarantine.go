// Package quarantine adapts the evaluator to a pipeline for callers outside this module. Everything in it is deprecated except
// Judge, which is part of the API of packages gateway and webhook.
package quarantine

import (
	"context"
	"log/slog"

	"github.com/chancery-gateway/chancery/runtime/internal/evaluate"
	"github.com/chancery-gateway/chancery/runtime/pipeline"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/xds/validator"
)

// The diagnostic codes CH-PROOF-011 to CH-PROOF-014.
//
// Deprecated: Compare snapshot.Code.ID.
var (
	Held     = evaluate.CodeEnvoyRejected
	Unproven = evaluate.CodeNoValidator
	Faulty   = evaluate.CodePreviousServed
	Omitted  = evaluate.CodeOmitted
)

// Judge validates units; *validator.Validator implements it.
type Judge interface {
	Judge(ctx context.Context, units []*ir.Unit) (validator.Verdicts, error)
}

// Options configure a Quarantine.
//
// Deprecated: See Quarantine.
type Options struct {
	// Open is called for the first result, with the serving Envoy's bootstrap, and again while it fails. If it is nil, only
	// Chancery's own checks apply.
	Open func(context.Context, *ir.Bootstrap) (Judge, error)
	// Require holds back results while the validator is unavailable; otherwise they are served with a warning.
	Require bool
	// Dir stores the previous versions of objects across restarts; "" stores nothing.
	Dir string
	Log *slog.Logger
	// Shared, if set, exchanges fallbacks with other replicas.
	Shared *evaluate.Shared
}

// Quarantine implements pipeline.Prover.
//
// Deprecated: Run a gateway.Gateway, which validates results and chooses fallbacks itself.
type Quarantine struct{ fallback *evaluate.Fallback }

// New loads the stored previous versions. If that fails, it returns the error together with a usable Quarantine.
//
// Deprecated: See Quarantine.
func New(o Options) (*Quarantine, error) {
	options := evaluate.FallbackOptions{RequireValidator: o.Require, Dir: o.Dir, Log: o.Log, Shared: o.Shared}
	if o.Open != nil {
		options.OpenValidator = func(ctx context.Context, b *ir.Bootstrap) (evaluate.Validator, error) { return o.Open(ctx, b) }
	}
	f, err := evaluate.NewFallback(options)
	return &Quarantine{f}, err
}

// Take returns s with the fallback for each rejected object.
func (q *Quarantine) Take(s *snapshot.Snapshot) *snapshot.Snapshot { return q.fallback.Substitute(s) }

// Prove validates the result of compiling Take(s) and updates the fallbacks.
func (q *Quarantine) Prove(ctx context.Context, s *snapshot.Snapshot, r *translators.Result) pipeline.Proof {
	return pipeline.Proof(q.fallback.Decide(ctx, s, r))
}

// Reopen makes the next Prove open a new validator and try all rejected versions again.
func (q *Quarantine) Reopen() { q.fallback.Reopen() }

// Held returns the number of objects that are replaced by their previous version.
func (q *Quarantine) Held() int { return q.fallback.Held() }

// Save writes the previous versions to Options.Dir.
func (q *Quarantine) Save() error { return q.fallback.Save() }

// Locate adds field paths to diagnostics about units that Envoy rejected, in place.
//
// Deprecated: Prove does this.
func Locate(ds []snapshot.Diagnostic, s *snapshot.Snapshot) { evaluate.Locate(ds, s) }

// Field returns the path of the field that an Envoy error message quotes, or "".
//
// Deprecated: Diagnostics carry the path.
func Field(o *snapshot.Object, message string) string { return evaluate.Field(o, message) }
