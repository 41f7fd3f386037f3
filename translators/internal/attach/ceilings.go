package attach

import (
	"cmp"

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

// bound returns the settings of the child within the bounds of the parent. route is nil for a route without a source object.
func (p *pass) bound(a *attachedRoute, route *snapshot.Object, parent *ir.RoutePolicy, child *snapshot.Object, s ir.TrafficSettings) ir.TrafficSettings {
	if p.revision == nil {
		return s
	}
	if parent == nil {
		parent = &ir.RoutePolicy{}
	}
	bounded, diagnostics := p.Merger.BoundRoute(cmp.Or(route, child), parent.Origin, child, numbersOf(parent.Settings), numbersOf(s))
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
func (p *pass) ceilingSource(parent *ir.RoutePolicy, path string, asked int64, diagnostics []snapshot.Diagnostic) ir.Source {
	source := ir.Source{Field: ir.RoutePolicyField(path), Asked: asked}
	if parent.Origin != nil {
		source.Object = parent.Origin.Ref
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
