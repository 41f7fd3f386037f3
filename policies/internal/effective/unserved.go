package effective

import (
	"slices"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// updatePolicies replaces the attachments of one object. Either argument may be nil.
func (t *Tracker) updatePolicies(old, now *ir.Fragments) {
	if old != nil {
		for _, a := range old.Attachments {
			rest := slices.DeleteFunc(t.policies[a.Target], func(p *ir.RoutePolicy) bool { return p == a.Policy })
			t.policies[a.Target] = rest
			t.changed[a.Target] = true
			if len(rest) == 0 {
				delete(t.policies, a.Target)
			}
		}
	}
	if now != nil {
		for _, a := range now.Attachments {
			if a.Section == "" {
				t.policies[a.Target], t.changed[a.Target] = append(t.policies[a.Target], a.Policy), true
			}
		}
	}
}

// policyGuards returns the guards of the object's own RoutePolicies. The compiler attaches them only to routes that are served.
func (b *builder) policyGuards() (features []*ir.Feature) {
	byName := func(x, y *ir.RoutePolicy) int { return x.Origin.Ref.Compare(y.Origin.Ref) }
	for _, p := range slices.SortedFunc(slices.Values(b.policies[b.object.Ref]), byName) {
		for _, g := range ir.CombineGuards(p.Guards) {
			if g.Feature != nil {
				features = append(features, g.Feature)
			}
		}
	}
	return features
}
