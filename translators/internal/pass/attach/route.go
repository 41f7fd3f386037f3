package attach

import (
	"net/http"
	"slices"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/translators/internal/targets"
	"github.com/chancery-gateway/chancery/translators/internal/traffic"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// attachedRoute is the result for one route with the same inherited layers.
type attachedRoute struct {
	// layers is allLayers without the replaced policies of other gateways.
	layers, allLayers []layer
	// settings are the layers that supply the traffic settings. They differ from allLayers only for a canary or challenge.
	settings    []layer
	route       *ir.Route
	backends    []*backend
	diagnostics []snapshot.Diagnostic
	// replaced is set if a policy has closed the route, or given it a fixed response, or if its backends are unusable.
	replaced *Destination
	// used is set while the current pass refers to the result.
	used bool
}

func (p *pass) attach(r *ir.Route, allLayers, settings []layer) *attachedRoute {
	a := p.withGuards(r, withoutReplaced(r, allLayers))
	a.allLayers = allLayers
	a.useSettings(settings)
	p.reportReplacements(a)
	p.reportForeignLayers(a)
	a.diagnostics = append(a.diagnostics, reportAnnotations(a.layers, "respond with 503")...)
	p.checkCredentials(a)
	p.checkAllowLists(a)
	p.checkLogins(a)
	a.applyResponses()
	a.applyRedirect()
	a.applyLogLevel()
	p.checkAuthBody(a)
	p.applyHeaders(a)
	if a.route.Forward != nil && len(r.Origins) > 0 {
		p.applySettings(a)
		p.restrictRewrittenPaths(a.route)
		p.checkRestrictedRewrite(a)
	}
	if a.route.Forward == nil && r.Forward != nil {
		a.replaced = &Destination{r, servicesIn(p.linked, r.Forward)}
	} else if r.HasNoBackend() {
		a.replaced = p.namedDestination(r)
	}
	return a
}

func (p *pass) withGuards(r *ir.Route, layers []layer) *attachedRoute {
	a := &attachedRoute{layers: layers}
	if slices.ContainsFunc(layers, a.isClosedBy) {
		a.route = r.Closed(http.StatusServiceUnavailable, false).Because(ir.ReasonInvalidPolicy)
		a.route.Policies = a.policies(true)
		a.route.Direct.Intended = withKnownGuards(r, layers)
		a.reportRequiredClosures()
		return a
	}
	a.route = new(*r)
	a.route.Policies = a.policies(false)
	a.addGuards()
	p.bindRules(a)
	return a
}

// withKnownGuards returns a copy of the route with the guards of all layers, including the unusable ones.
func withKnownGuards(r *ir.Route, layers []layer) *ir.Route {
	var features []*ir.Feature
	for _, l := range layers {
		for _, g := range slices.Concat(l.Guards, l.Unapplied) {
			features = append(features, g.Feature)
		}
	}
	return r.WithFeatures(features...)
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
		if l.Settings.CORS != nil && l.isWrittenForRoute() {
			s.CORS = new(*s.CORS)
			s.CORS.Exclusive = true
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
	if s.BackendSettings != (ir.BackendSettings{}) || len(secretHeaders(r)) > 0 {
		p.separateBackends(a, subject, s)
	}
	a.diagnostics = append(a.diagnostics, subject.Diagnostics...)
}

// isWrittenForRoute reports whether the policy is the route's own RoutePolicy. The author of an inherited or translated policy may not
// know that a backend serves further origins itself.
func (l layer) isWrittenForRoute() bool {
	return !l.isInherited() && !api.IsForeignPolicy(l.Origin.Root().GroupKind())
}
