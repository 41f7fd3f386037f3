package reportformat

import (
	"slices"

	"github.com/chancery-gateway/chancery/runtime/internal/system/problem"
	"github.com/chancery-gateway/chancery/snapshot"
)

// WithoutFollowUps returns ds without the warnings about a missing object whose own error is among the printed diagnostics.
// Their help, to create the object, would lead away from that error.
func WithoutFollowUps(ds, printed []snapshot.Diagnostic) []snapshot.Diagnostic {
	hasError := map[string]bool{}
	for _, d := range printed {
		if d.Severity == snapshot.Error && d.Object.Name != "" {
			hasError[d.Object.String()] = true
		}
	}
	return slices.DeleteFunc(slices.Clone(ds), func(d snapshot.Diagnostic) bool {
		return d.Severity == snapshot.Warning && hasError[d.Detail] && problem.IsMissingOrRejected(d.Code)
	})
}
