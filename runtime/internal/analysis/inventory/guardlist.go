package inventory

import (
	"reflect"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Guard is one guard of a route, for a comparison with another version of that route.
type Guard struct {
	// Name is that in Route.Guards, such as "jwt (optional)". The two lists of "addresses" have their field names.
	Name string
	// IsPrivate is set if the guard alone keeps the route from being public.
	IsPrivate bool
	// Origins are the objects that configure the guard.
	Origins []snapshot.Ref

	kind     string
	settings []any
	ranges   []ir.AddressRange
}

// Equal reports whether two guards have the same settings, whatever their origins are.
func (g Guard) Equal(other Guard) bool {
	return g.kind == other.kind && slices.Equal(g.ranges, other.ranges) && reflect.DeepEqual(g.settings, other.settings)
}

// IsContinuedBy reports whether next can be an edited version of g. A login that becomes optional is lost.
func (g Guard) IsContinuedBy(next Guard) bool {
	becomesOptional := g.IsPrivate && !next.IsPrivate
	return g.kind == next.kind && !becomesOptional
}

// MayBePublic is Route.MayBePublic for a route with these guards.
func MayBePublic(g ir.Guards) bool {
	// Address lists do not affect the access, and formatting a long one for each route would be slow.
	g.Addresses = nil
	g.Features = slices.DeleteFunc(slices.Clone(g.Features), func(f *ir.Feature) bool { return f.Addresses != nil })
	var row Route
	row.setGuards(g)
	return row.MayBePublic()
}

// Guards returns the guards of a route on a filter chain. The route is nil for a TCP chain.
func Guards(chain *ir.FilterChain, r *ir.Route) (all []Guard) {
	add := func(kind string, only ir.Guards, origins []ir.Origin, settings ...any) {
		var row Route
		row.setGuards(only)
		all = append(all, Guard{Name: row.Guards[0], IsPrivate: !row.MayBePublic(), Origins: origins, kind: kind, settings: settings})
	}
	addList := func(field string, ranges []ir.AddressRange, origins []ir.Origin) {
		if len(ranges) > 0 {
			all = append(all, Guard{Name: field, Origins: origins, kind: field, ranges: ranges})
		}
	}
	g := ir.GuardsOf(chain, r)
	if g.TLS.VerifiesClients() {
		add("tls", ir.Guards{TLS: g.TLS}, chain.Origins, g.TLS.Validation, g.TLS.VerifySAN)
	}
	if g.Auth != nil {
		add("auth", ir.Guards{Auth: g.Auth}, filterOrigins(chain, ir.FilterExtAuthz), g.Auth, g.AuthContext)
	}
	if g.RateLimit != nil {
		add("limit", ir.Guards{RateLimit: g.RateLimit}, filterOrigins(chain, ir.FilterRateLimit), g.RateLimit, g.Descriptors)
	}
	features := g.Features
	if g.Addresses != nil {
		features = append(slices.Clip(features), &ir.Feature{Addresses: g.Addresses, Origins: filterOrigins(chain, ir.FilterRBAC)})
	}
	for _, f := range features {
		if f.Addresses != nil {
			addList("ipAllow", f.Addresses.Allow, f.Origins)
			addList("ipDeny", f.Addresses.Deny, f.Origins)
			continue
		}
		kind, config := f.Config()
		add(kind, ir.Guards{Features: []*ir.Feature{f}}, f.Origins, config, f.SkipFrom)
	}
	return all
}

func filterOrigins(chain *ir.FilterChain, name string) []ir.Origin {
	for _, f := range chain.HTTP.Filters {
		if f.Name == name {
			return f.Origins
		}
	}
	return nil
}
