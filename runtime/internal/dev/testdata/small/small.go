// Package small refers to the compiler, its result and the evaluator, and has no other code. runtime/buildcost_test.go compiles it.
package small

import (
	"context"

	"github.com/chancery-gateway/chancery/runtime/internal/evaluate"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
)

// Decide calls the evaluator.
func Decide(ctx context.Context, f *evaluate.Fallback, s *snapshot.Snapshot, r *translators.Result) evaluate.Decision {
	return f.Decide(ctx, s, r)
}
