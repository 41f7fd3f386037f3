package modules

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"

	"github.com/chancery-gateway/chancery/runtime/internal/evaluate/lastgood"
	"github.com/chancery-gateway/chancery/runtime/internal/modules/wasmroutes"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/wasm/abi"
)

// The names of the routes that respond with 503 in place of a discarded one, and of a claimed one.
const placeholderName, claimName = "chancery/rejected-by-module", "chancery/claimed-by-module"

// addPlaceholder reserves the match of a route fragment or Mapping, so that its requests do not fall through to a
// wider route. It does nothing for an unusable match.
func (l *lowering) addPlaceholder(i abi.Item, source *sourceObject) {
	var readable struct {
		Hostname string
		Route    struct{ Match ir.Match }
		Spec     struct {
			Hostname, Prefix string
			Regex            bool `json:"prefix_regex"`
			Exact            bool `json:"prefix_exact"`
		}
	}
	if json.Unmarshal(i.Value, &readable) != nil {
		return
	}
	hostname, match := readable.Hostname, readable.Route.Match
	if spec := readable.Spec; i.Kind == "Mapping.getambassador.io" {
		hostname, match = spec.Hostname, ir.Match{PathKind: ir.PathPrefix, Path: spec.Prefix}
		if spec.Regex {
			match.PathKind = ir.PathRegex
		} else if spec.Exact {
			match.PathKind = ir.PathExact
		}
	}
	route := (&ir.Route{Name: placeholderName, Match: match, Origins: []ir.Origin{source.Ref}}).Closed(503, true).Because(ir.ReasonModuleFailed)
	if source.state == lastgood.Closed {
		route.Name = claimName
	}
	if f, err := emissary.Fragment(source.Object, hostname, route); err == nil && match.Path != "" && wasmroutes.ValidateRoute(route) == nil {
		f.Sole = true // takes no share of another object's route
		l.addFragment(f)
	}
}

func (l *lowering) addFragment(f *ir.RouteFragment) {
	ref := f.Origin.Ref
	if l.fragments[ref] == nil {
		l.fragments[ref] = &ir.Fragments{}
	}
	l.fragments[ref].Routes = append(l.fragments[ref].Routes, f)
}

// prunePlaceholders removes the discarded routes whose requests no later route would forward.
func (r *run) prunePlaceholders(p *ir.Program) *ir.Program {
	hasNone := len(r.fragments)+len(r.discarded) == 0
	if hasNone || !maps.Equal(r.discarded, r.modules.discarded) {
		r.modules.placeholders, r.modules.discarded = ir.Rewriter[struct{}]{}, r.discarded
	}
	if hasNone {
		return p
	}
	return r.modules.placeholders.Routes(p, func(t *ir.RouteTable[struct{}]) {
		if !t.Changed {
			return
		}
		later := t.Routes
		t.Routes = ir.Replace(t.Routes, func(route *ir.Route) *ir.Route {
			later = later[1:]
			forwards := func(other *ir.Route) bool { return other.Forward != nil && route.Match.MayOverlap(&other.Match) }
			isDiscarded := route.Name == placeholderName || r.discarded[cmp.Or(route.Origins...)]
			if isDiscarded && !slices.ContainsFunc(later, forwards) {
				return nil
			}
			return route
		})
	})
}
