package attach

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/translators/internal/targets"
	"github.com/chancery-gateway/chancery/translators/internal/traffic"
	"github.com/chancery-gateway/chancery/translators/ir"
)

var codeRequired = snapshot.Notice.Code("CH-ATTACH-007", "Inherited guard cannot be skipped",
	"A RoutePolicy lists a guard in skipGuards, but the policy that sets the guard does not allow that. The guard still applies.",
	"Remove the guard from spec.skipGuards. Only the owner of the policy that sets it can list it in optionalGuards, which lets every route skip it.")

// attachedRoute is the result for one route with the same inherited layers.
type attachedRoute struct {
	// layers is allLayers without the replaced policies of other gateways.
	layers, allLayers []layer
	// settings are the layers that supply the traffic settings. They differ from allLayers only for a canary or challenge.
	settings    []layer
	route       *ir.Route
	backends    []*backend
	diagnostics []snapshot.Diagnostic
	// used is set while the current pass refers to the result.
	used bool
}

func (p *pass) attach(r *ir.Route, allLayers, settings []layer) *attachedRoute {
	a := p.withGuards(r, withoutReplaced(r, allLayers))
	a.allLayers = allLayers
	a.useSettings(settings)
	p.reportReplacements(a)
	p.reportForeignLayers(a)
	p.checkCredentials(a)
	p.checkAllowLists(a)
	p.checkLogins(a)
	a.applyResponses()
	p.checkAuthBody(a)
	a.applyHeaders()
	if a.route.Forward != nil && len(r.Origins) > 0 {
		p.applySettings(a)
		p.checkRestrictedRewrite(a)
	}
	return a
}

func (p *pass) withGuards(r *ir.Route, layers []layer) *attachedRoute {
	a := &attachedRoute{layers: layers}
	if slices.ContainsFunc(layers, a.isClosedBy) {
		a.route = r.Closed(http.StatusServiceUnavailable, false).Because(ir.ReasonInvalidPolicy)
		a.route.Policies = a.policies(true)
		return a
	}
	a.route = new(*r)
	a.route.Policies = a.policies(false)
	a.addGuards()
	p.bindRules(a)
	return a
}

// isClosedBy reports whether the policy is closed as a whole, or has an unusable guard that the route does not skip.
func (a *attachedRoute) isClosedBy(l layer) bool {
	if !l.HasUnusableGuard() {
		return l.Closed
	}
	return slices.ContainsFunc(l.Guards, func(g ir.PolicyGuard) bool { return g.Unusable && !a.skips(l, g) })
}

// policies returns either the policies that close the route or the others.
func (a *attachedRoute) policies(closed bool) (refs []ir.Origin) {
	for _, l := range a.layers {
		ref := targets.ReportedRef(l.Origin)
		hasEffect := !l.guardsOnly() || l.Closed || len(a.guardsFrom(l)) > 0
		if a.isClosedBy(l) == closed && hasEffect && !slices.Contains(refs, ref) {
			refs = append(refs, ref)
		}
	}
	return refs
}

// addGuards puts the guards of the layers before the route's own, so that a route's auth server sees no request that a parent rejects.
// They replace any copies that the route already has.
func (a *attachedRoute) addGuards() {
	var features []*ir.Feature
	var descriptors []ir.RateLimitDescriptor
	for i, l := range a.layers {
		if slices.ContainsFunc(a.layers[i+1:], func(other layer) bool { return other.RoutePolicy == l.RoutePolicy }) {
			continue // the policy also has a narrower target
		}
		var applied []ir.PolicyGuard
		for _, g := range a.guardsFrom(l) {
			if a.skips(l, g) {
				if g.Feature == nil { // a global rate limit
					continue
				}
				// The backend may also serve guarded routes, and trust these headers.
				names := slices.DeleteFunc(slices.Clone(g.Feature.Traits().IdentityHeaders), g.Feature.ExternalAuth.KeepsHeader)
				if len(names) > 0 {
					features = append(features, &ir.Feature{ReservedHeaders: &ir.ReservedHeaders{Names: names}, Origins: g.Feature.Origins, At: g.Feature.At})
				}
				continue
			}
			applied = append(applied, g)
		}
		for _, g := range ir.CombineGuards(applied) {
			descriptors = append(descriptors, g.Descriptors...)
			if g.Feature != nil {
				features = append(features, l.forTarget(g.Feature))
			}
		}
	}
	r := a.route
	fromLayers := features
	for _, own := range r.Features {
		if !slices.ContainsFunc(fromLayers, func(f *ir.Feature) bool { return own != nil && f.At == own.At && slices.Equal(f.Origins, own.Origins) }) {
			features = append(features, own)
		}
	}
	r.Features = features
	if len(descriptors) == 0 {
		return
	}
	if own, ok := r.Filters[ir.FilterRateLimit].(*ir.RateLimitRoute); ok {
		for _, d := range own.Descriptors {
			if !containsEqual(descriptors, d) {
				descriptors = append(descriptors, d)
			}
		}
	}
	filters := ir.RouteFilters{}
	maps.Copy(filters, r.Filters)
	filters[ir.FilterRateLimit], r.Filters = &ir.RateLimitRoute{Descriptors: descriptors}, filters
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

// skips reports whether a narrower policy removes the guard.
func (a *attachedRoute) skips(from layer, g ir.PolicyGuard) bool {
	for _, l := range a.layers {
		i := slices.Index(l.Skip, g.Name)
		if i < 0 || l.level <= from.level || l.isBorrowed() {
			continue
		}
		if g.Optional {
			return true
		}
		a.diagnostics = append(a.diagnostics, l.Origin.About(snapshot.Warning, codeRequired, fmt.Sprintf("spec.skipGuards[%d]", i),
			fmt.Sprintf("%s of %s is not optional, so it still applies", g.Name, from.Origin.Ref), codeRequired.Cure))
	}
	return false
}

func (p *pass) applySettings(a *attachedRoute) {
	r := a.route
	source := p.get(r.Origins[0])
	var s ir.TrafficSettings
	var parents []layer
	var rewriter *snapshot.Object
	for _, l := range a.settings {
		if !l.hasSettingsFor(r) {
			continue
		}
		r.Sources = r.Sources.With(traffic.SourcesOf(l.RoutePolicy)...)
		s = traffic.Override(s, p.bound(a, source, limits{}, l.Origin, l.Settings))
		if l.Settings.Rewrite != nil {
			rewriter = l.Origin
		}
		if l.isParent() {
			parents = append(parents, l)
		}
	}
	if s == (ir.TrafficSettings{}) {
		return
	}
	if source == nil {
		return // the diagnostics route
	}
	if keepsDestination(r) {
		s.Rewrite = nil
	}
	if p.isSolverPath(r) { // The path skips the guards of its Ingress, so it must reach no other Service.
		s.Standby = nil
	}
	r.Forward = new(*r.Forward)
	subject := &traffic.Route{Route: r, Source: source, Rewriter: rewriter}
	switch spec := source.Spec.(type) {
	case *gw.HTTPRouteSpec:
		subject.HTTPRule = ruleOf(spec.Rules, r)
	case *v3alpha1.MappingSpec:
		subject.Mapping = *spec
	}
	if len(r.Forward.Clusters) > 0 {
		subject.Cluster = ir.Find(p.linked.Clusters, r.Forward.Clusters[0].Cluster)
	}
	s = subject.WithOwnFields(s)
	if subject.HasBackendRequest() { // Retries can extend the request timeout beyond a ceiling of the Module resource.
		s = p.bound(a, source, limits{}, source, s)
	}
	for _, parent := range slices.Backward(p.limitsOf(source, parents)) {
		s = p.bound(a, source, parent, source, s)
	}
	subject.Apply(s, nil)
	if s.BackendSettings != (ir.BackendSettings{}) {
		p.separateBackends(a, subject, s)
	}
	a.diagnostics = append(a.diagnostics, subject.Diagnostics...)
}
