package inventory

import (
	"cmp"
	"reflect"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/strength"
)

// Guard is one guard of a route, for a comparison with another version of that route.
type Guard struct {
	// Name is that in Route.Guards, such as "jwt (optional)". The two lists of "addresses" have their field names.
	Name string
	// Strength is that of the guard alone.
	Strength ir.GuardStrength
	// Origins are the objects that configure the guard.
	Origins []snapshot.Ref

	kind     string
	feature  *ir.Feature
	settings []any
	ranges   []ir.AddressRange
}

// Equal reports whether two guards have the same settings, whatever their origins are.
func (g Guard) Equal(other Guard) bool {
	return g.kind == other.kind && slices.Equal(g.ranges, other.ranges) && reflect.DeepEqual(g.settings, other.settings)
}

// IsContinuedBy reports whether next can be an edited version of g. A login that becomes optional is lost.
func (g Guard) IsContinuedBy(next Guard) bool {
	becomesOptional := g.Strength == ir.Login && next.Strength < ir.AllowList
	return g.kind == next.kind && !becomesOptional
}

// IsWeakenedBy reports whether a result of strength.CertainWidenings is about this guard.
func (g Guard) IsWeakenedBy(w strength.Weakening) bool {
	switch w.Guard {
	case strength.ClientCertificate:
		return g.kind == "tls"
	case strength.IPRules:
		return g.kind == "ipAllow"
	}
	return g.feature == w.Feature
}

// Guards returns the guards of a route on a filter chain. The route is nil for a TCP chain.
func Guards(chain *ir.FilterChain, r *ir.Route) (all []Guard) {
	add := func(kind string, only ir.Guards, origins []ir.Origin, settings ...any) {
		var row Route
		row.setGuards(only)
		all = append(all, Guard{Name: row.Guards[0], Strength: strength.OfAll(only), Origins: origins, kind: kind, settings: settings,
			feature: cmp.Or(only.Features...)})
	}
	addList := func(field string, only ir.AddressRules, origins []ir.Origin) {
		ranges := only.Allow
		if ranges == nil {
			ranges = only.Deny
		}
		if len(ranges) > 0 {
			all = append(all, Guard{Name: field, Strength: strength.OfAll(ir.Guards{Addresses: &only}), Origins: origins, kind: field, ranges: ranges})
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
			addList("ipAllow", ir.AddressRules{Allow: f.Addresses.Allow}, f.Origins)
			addList("ipDeny", ir.AddressRules{Deny: f.Addresses.Deny}, f.Origins)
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
