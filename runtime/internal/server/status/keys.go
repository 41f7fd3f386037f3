package status

import (
	"slices"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/serving"
	"github.com/chancery-gateway/chancery/runtime/internal/proxy/jwks"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// keysFetched is the type of a condition that is present, and false, while a guard's JWT keys cannot be fetched.
const keysFetched = "chancery.dev/KeysFetched"

func addStaleKeys(outcomes map[snapshot.Ref]Outcome, diagnostics []snapshot.Diagnostic) {
	for i := range diagnostics {
		d := &diagnostics[i]
		if d.Code != jwks.CodeNotFetched || d.Severity != snapshot.Warning {
			continue
		}
		if outcome, ok := outcomes[d.Object]; ok {
			outcome.staleKeys = join(outcome.staleKeys, serving.Sentence(d))
			outcomes[d.Object] = outcome
		}
	}
}

func withStaleKeys(conditions []ir.Condition, message string) []ir.Condition {
	if message == "" {
		return conditions
	}
	return append(slices.Clone(conditions), ir.Condition{Type: keysFetched, Reason: "FetchFailed", Message: message})
}
