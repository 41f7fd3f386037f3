package main

import (
	"fmt"
	"slices"

	"github.com/chancery-gateway/chancery/wasm/sdk"
)

// maxDiagnostics is the host's limit for one call. If more policies than that have a diagnostic, the host divides the call.
const maxDiagnostics = 1000

type diagnostic struct{ path, message, help string }

// sendDiagnostics shortens the longest lists if there are too many, so that one policy cannot hide the diagnostics of another.
func sendDiagnostics(out *sdk.Output, sources []*source) {
	count := func(s *source) int { return len(s.errors) + len(s.warnings) }
	slices.SortStableFunc(sources, func(a, b *source) int { return count(a) - count(b) })
	remaining := maxDiagnostics
	for i, s := range sources {
		share := max(1, remaining/(len(sources)-i))
		all := slices.Concat(s.errors, s.warnings)
		if len(all) > share {
			all[share-1].message += fmt.Sprintf(" (%d more diagnostics of this object are omitted)", len(all)-share)
			all = all[:share]
		}
		remaining -= len(all)
		for n, d := range all {
			if n < len(s.errors) {
				out.Error(s.Item, d.path, d.message, d.help)
			} else {
				out.Warn(s.Item, d.path, d.message, d.help)
			}
		}
	}
	// Ordinary policies have notes, so those must never make the call exceed the limit.
	for _, s := range sources {
		for _, d := range s.notes {
			if remaining <= 0 {
				return
			}
			out.Inform(s.Item, d.path, d.message, d.help)
			remaining--
		}
	}
}
