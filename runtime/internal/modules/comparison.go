package modules

import (
	"context"
	"fmt"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/wasm"
)

var codeStopped = snapshot.Notice.Code("CH-EXTEND-033", "An upgrade of a translator stops routes",
	"The live version or configuration of the translator no longer serves routes that the previous one served. Their clients get 404 if the route is removed, and 503 if it fails closed. "+
		"With --max-withdrawn-percent, Chancery holds a version that affects more than that share of all routes.",
	"If that is not intended, roll the translator back. The warning ends with its next change, or with a restart.")

// Comparison is the effect of replacing the live version of a Wasm module.
type Comparison struct {
	// Widenings describe the requests that get more access.
	Widenings []string
	// Opening describes a request that a guard rejected and that is now admitted, or is "". It is only needed with HoldOpening.
	Opening string
	// Stopped has the object of each stopped route. Served is the number of routes that were served before.
	Stopped []snapshot.Ref
	Served  int
}

// replacement is the effect that a revision of a Wasm module had when it replaced another.
type replacement struct {
	revision string
	Comparison
}

func (m *Modules) compare(ctx context.Context, p wasm.Promotion) Comparison {
	if !p.Replaces || m.options.Compare == nil {
		return Comparison{}
	}
	return m.options.Compare(ctx, m.change(p))
}

// liveComparison returns the effect of a module's live version, or zero if it is not known. The caller holds m.mu.
func (m *Modules) liveComparison(s *wasm.Status) Comparison {
	if r := m.replacements[s.Name]; s.Live != nil && r.revision == s.Revision {
		return r.Comparison
	}
	return Comparison{}
}

// describeStopped returns the warning about the routes that a module's live version has stopped, or "". The caller holds m.mu.
func (m *Modules) describeStopped(s *wasm.Status) string {
	c := m.liveComparison(s)
	if len(c.Stopped) == 0 {
		return ""
	}
	return fmt.Sprintf("version %s (%s) stopped %d of %d served routes, such as %s; %s",
		s.Live.Version, s.Live.Digest.Short(), len(c.Stopped), c.Served, c.Stopped[0], rollbackAdvice(s.Name))
}

func rollbackAdvice(module string) string {
	return "if that is not intended, run `chancery module rollback " + module + "`"
}
