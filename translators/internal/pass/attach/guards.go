package attach

import (
	"maps"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// addGuards puts the guards of the layers before the route's own, so that a route's auth server sees no request that a parent rejects.
// They replace any copies that the route already has.
func (a *attachedRoute) addGuards() {
	var features []*ir.Feature
	var descriptors []ir.RateLimitDescriptor
	var records []ir.Source
	for i, l := range a.layers {
		hasNarrowerTarget := slices.ContainsFunc(a.layers[i+1:], func(other layer) bool { return other.RoutePolicy == l.RoutePolicy })
		if hasNarrowerTarget {
			continue
		}
		applied, reserved := a.withoutSkipped(l)
		features = append(features, reserved...)
		for _, g := range ir.CombineGuards(applied) {
			for j, d := range g.Descriptors {
				at := "spec." + ir.DescriptorField(j)
				records = append(records, ir.Source{Field: ir.DescriptorField(len(descriptors)), Object: l.Origin.Ref, At: at})
				descriptors = append(descriptors, d)
			}
			if g.Feature != nil {
				features = append(features, l.forTarget(g.Feature))
			}
		}
	}
	a.route.Features = withOwnFeatures(features, a.route.Features)
	if len(descriptors) > 0 {
		a.route.Filters = withDescriptors(descriptors, a.route.Filters)
		a.route.Sources = a.route.Sources.With(records...)
	}
}

// withoutSkipped returns the layer's guards that apply to the route, and the features that replace the skipped ones.
func (a *attachedRoute) withoutSkipped(l layer) (applied []ir.PolicyGuard, reserved []*ir.Feature) {
	for _, g := range a.guardsFrom(l) {
		a.reportIfRequired(l, g)
		if !a.skips(l, g) {
			applied = append(applied, g)
		} else if f := reserveIdentityHeaders(g.Feature); f != nil {
			reserved = append(reserved, f)
		}
	}
	return applied, reserved
}

// reserveIdentityHeaders returns a feature that removes the headers that a skipped guard would have set, or nil if there are none.
// The backend may also serve guarded routes, and trust these headers.
func reserveIdentityHeaders(skipped *ir.Feature) *ir.Feature {
	if skipped == nil { // a global rate limit
		return nil
	}
	names := slices.DeleteFunc(slices.Clone(skipped.Traits().IdentityHeaders), skipped.ExternalAuth.KeepsHeader)
	if len(names) == 0 {
		return nil
	}
	return &ir.Feature{ReservedHeaders: &ir.ReservedHeaders{Names: names}, Origins: skipped.Origins, At: skipped.At}
}

// withOwnFeatures appends the route's own features, except for copies of the inherited ones.
func withOwnFeatures(inherited, own []*ir.Feature) []*ir.Feature {
	features := inherited
	for _, f := range own {
		isOriginal := func(other *ir.Feature) bool { return other.At == f.At && slices.Equal(other.Origins, f.Origins) }
		if f == nil || !slices.ContainsFunc(inherited, isOriginal) {
			features = append(features, f)
		}
	}
	return features
}

// withDescriptors returns a copy of the filters whose rate limit has the inherited descriptors before its own.
func withDescriptors(descriptors []ir.RateLimitDescriptor, own ir.RouteFilters) ir.RouteFilters {
	if limit, ok := own[ir.FilterRateLimit].(*ir.RateLimitRoute); ok {
		for _, d := range limit.Descriptors {
			if !ir.ContainsEqual(descriptors, d) {
				descriptors = append(descriptors, d)
			}
		}
	}
	filters := ir.RouteFilters{}
	maps.Copy(filters, own)
	filters[ir.FilterRateLimit] = &ir.RateLimitRoute{Descriptors: descriptors}
	return filters
}

func limitsPerTarget(f *ir.Feature) bool {
	return f != nil && f.LocalRateLimit != nil && f.LocalRateLimit.PerTarget
}

// forTarget returns the feature with the layer's target if that selects its rate limit bucket.
func (l layer) forTarget(f *ir.Feature) *ir.Feature {
	if !limitsPerTarget(f) {
		return f
	}
	out := *f
	out.LocalRateLimit = new(*f.LocalRateLimit)
	out.LocalRateLimit.Target = strings.TrimSpace(l.target.String() + " " + l.section)
	if !l.inTargetRefs() { // The routes of a namespace that name the policy or are selected form one target.
		out.LocalRateLimit.Target = "Namespace " + l.target.Namespace
	}
	return &out
}

// inTargetRefs reports whether the policy refers to the layer's target. A policy of another kind has no other targets.
func (l layer) inTargetRefs() bool {
	spec, ok := l.Origin.Spec.(*v1alpha1.RoutePolicySpec)
	return !ok || slices.ContainsFunc(spec.TargetRefs, func(ref v1alpha1.TargetRef) bool {
		return ref.Kind == l.target.Kind && ref.Name == l.target.Name && ref.SectionName == l.section && l.Origin.Namespace == l.target.Namespace
	})
}
