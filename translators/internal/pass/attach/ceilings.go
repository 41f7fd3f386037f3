package attach

import (
	"cmp"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/internal/traffic"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Merger lets merge policies bound the numbers with which an object overrides its parent's defaults.
type Merger interface {
	// DefaultsRevision returns a comparable value that changes whenever BoundRoute could give other results. It returns nil
	// if there are no merge policies.
	DefaultsRevision() any
	// BoundRoute returns the numbers that replace the child's own. The keys are field paths below a Mapping's spec.
	// A nil parent selects the platform's Module resource and its defaults.
	BoundRoute(route, parent, child *snapshot.Object, defaults, own map[string]int64) (map[string]int64, []snapshot.Diagnostic)
	// SetBounded receives the diagnostics of each pass, which include the cached ones of BoundRoute.
	SetBounded([]snapshot.Diagnostic)
}

// limits are the numbers of a parent that merge policies can make ceilings. The zero value selects those of the Module resource.
type limits struct {
	origin  *snapshot.Object
	numbers map[string]int64
}

// limitsOf returns the limits of a route's parents, in their order. A selector policy in the route's namespace keeps only the numbers
// that no other parent limits. Otherwise a team's default of 2 s would replace the platform's limit of 60 s.
func (p *pass) limitsOf(route *snapshot.Object, parents []layer) (all []limits) {
	if p.revision == nil {
		return nil
	}
	ofOthers := map[string]bool{}
	addLimits := func(numbers map[string]int64) {
		for path, n := range numbers {
			if !isUnlimited(path, n) {
				ofOthers[path] = true
			}
		}
	}
	if reader, ok := p.Merger.(inheritanceReader); ok {
		addLimits(reader.ModuleNumbers(route))
	}
	for _, l := range parents { // The selector policies come last.
		numbers := numbersOf(l.Settings)
		if l.level == levelSelector {
			for path := range ofOthers {
				delete(numbers, path)
			}
		} else {
			addLimits(numbers)
		}
		all = append(all, limits{l.Origin, numbers})
	}
	return all
}

// isUnlimited reports whether a number turns a timeout off. Zero retries, in contrast, are a limit.
func isUnlimited(path string, n int64) bool { return n == 0 && strings.HasSuffix(path, "timeout_ms") }

// bound returns the settings of the child within the bounds of the parent. route is nil for a route without a source object.
func (p *pass) bound(a *attachedRoute, route *snapshot.Object, parent limits, child *snapshot.Object, s ir.TrafficSettings) ir.TrafficSettings {
	if p.revision == nil {
		return s
	}
	bounded, diagnostics := p.Merger.BoundRoute(cmp.Or(route, child), parent.origin, child, parent.numbers, numbersOf(s))
	a.diagnostics = append(a.diagnostics, diagnostics...)
	return traffic.MapNumbers(s, func(path string, n int64) int64 {
		replacement, ok := bounded[path]
		if !ok || replacement == n {
			return n
		}
		a.route.Sources = a.route.Sources.With(p.ceilingSource(parent, path, n, diagnostics))
		return replacement
	})
}

// ceilingSource returns the record of a number that BoundRoute has replaced. Its diagnostics name the merge policy.
func (p *pass) ceilingSource(parent limits, path string, asked int64, diagnostics []snapshot.Diagnostic) ir.Source {
	source := ir.Source{Field: ir.RoutePolicyField(path), Asked: asked}
	if parent.origin != nil {
		source.Object = parent.origin.Ref
		source.At = "spec." + source.Field
	} else if p.linked.Bootstrap != nil { // It comes from the active Module resource.
		source.Object = cmp.Or(p.linked.Bootstrap.Origins...)
	}
	for _, d := range diagnostics {
		if d.Detail == path {
			source.Ceiling = d.Policy
		}
	}
	return source
}

func numbersOf(s ir.TrafficSettings) map[string]int64 {
	numbers := map[string]int64{}
	traffic.MapNumbers(s, func(path string, n int64) int64 {
		numbers[path] = n
		return n
	})
	return numbers
}
