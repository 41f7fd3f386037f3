package envoy

import (
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/filters"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/guards"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/wire"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// encodedRoute is the encoding of one route and its variants. Only encode.UnderDefaults changes once it is cached.
type encodedRoute struct {
	// framed is the route as a field of a virtual host, including tag and length. It is nil if the route is omitted.
	framed []byte
	hash   uint64
	// encode.UnderDefaults caches the result of framedRoute for a virtual host with defaults.
	underDefaults []byte
	// hasVariants is set if framed holds variants of the route.
	hasVariants bool
	// guards has the guards of each route in framed, or is nil if there are none. framed lacks their shared settings.
	guards      []*guards.Set
	diagnostics []snapshot.Diagnostic
	// usesUnavailable is set if the route refers to the unavailable cluster.
	usesUnavailable bool
	// closed is set if a 503 response replaces the route.
	closed bool
	// id is the ID of the validation unit.
	id uint64
}

// cachedRoute holds the encoding of a route, with the missing clusters and translated features that it is valid for.
type cachedRoute struct {
	src      *ir.Route
	encoded  *encodedRoute
	missing  []string
	features []*cachedFeature
	// generation is the routeGeneration at which those were last checked.
	generation uint64
}

// encodeRoute returns the cached encoding. It rebuilds the encoding if its inputs have changed or Envoy has rejected it.
func (e *Emitter) encodeRoute(u *cachedRoute) *encodedRoute {
	if u.encoded != nil && u.generation == e.routeGeneration() {
		return u.encoded
	}
	u.generation = e.routeGeneration()
	missing, features := e.missingClusters(u.src), e.routeFeatures(u.src)
	if u.encoded == nil || !slices.Equal(missing, u.missing) || !slices.Equal(features, u.features) || e.validation.isRejected(u.encoded.id) {
		u.encoded, u.missing, u.features = e.withVariants(u.src, e.buildRoute(u.src, u.src, missing, features)), missing, features
	}
	return u.encoded
}

// missingClusters returns the route's clusters that do not exist: first the targets, then the mirrors.
func (e *Emitter) missingClusters(r *ir.Route) []string {
	if r.Forward == nil {
		return nil
	}
	var missing []string
	for i := range r.Forward.Clusters {
		if n := r.Forward.Clusters[i].Cluster; !e.clusters.usable.has(n) {
			missing = append(missing, n)
		}
	}
	for i := range r.Forward.Mirrors {
		if n := r.Forward.Mirrors[i].Cluster; !e.clusters.usable.has(n) {
			missing = append(missing, n)
		}
	}
	return missing
}

// buildRoute encodes r, which is src or one of its variants.
func (e *Emitter) buildRoute(src, r *ir.Route, missing []string, features []*cachedFeature) *encodedRoute {
	e.units.Routes++
	e.sawErrorResponses = e.sawErrorResponses || filters.HasErrorResponses(r)
	r, features, omitted := withoutRejectedFilters(r, features)
	set, diagnostics, ok := e.routeGuards(r, features)
	p := &encodedRoute{diagnostics: append(omitted, diagnostics...)}
	if !ok {
		return e.buildClosedRoute(r, p, nil)
	}
	p.diagnostics = append(p.diagnostics, headerOrder{r, features, set}.check()...)
	own := set.OwnSettings(r.ResponseHeaders.Add)
	var f checks.Errors
	targets, mirrors := 0, 0
	if len(missing) > 0 {
		for i := range r.Forward.Clusters {
			if !slices.Contains(missing, r.Forward.Clusters[i].Cluster) {
				targets++
			}
		}
		for i := range r.Forward.Mirrors {
			if m := &r.Forward.Mirrors[i]; slices.Contains(missing, m.Cluster) {
				mirrors++
				lost := checks.Errors{}
				lost.Add(checks.CodeMissing, "route.request_mirror_policies.cluster", "there is no usable cluster %q", m.Cluster)
				p.diagnostics = append(p.diagnostics, lost.Diagnostics(checks.UnitName("mirror of route", r.Name), checks.EffectOmitted, checks.OrElse(m.Origins, r.Origins))...)
			}
		}
		if lost := len(missing) - mirrors; lost > 0 {
			gone := checks.Errors{}
			for _, n := range missing[:lost] {
				gone.Add(checks.CodeMissing, "route.cluster", "there is no usable cluster %q", n)
			}
			if targets == 0 {
				return e.buildClosedRoute(r, p, gone)
			}
			p.usesUnavailable = true
			p.diagnostics = append(p.diagnostics, gone.Diagnostics(checks.UnitName("route", r.Name), "returns 503 for a share of its requests", r.Origins)...)
		}
	}
	w := &e.encoding
	w.Reset()
	w.ZoneRouting = e.zoneRouting
	start := w.Begin(wire.FieldRoutes)
	perFilter := filters.OfRoute(r, e.globalFilters, own, &f)
	w.Route(r, func(name string) bool { return !slices.Contains(missing, name) }, perFilter, filters.WithCORSValues(e.bucketsOf(src, set), r), &f)
	e.nameSpans(w, r)
	writeLogLevel(w, r)
	if e.attribution {
		e.attribute(w, r, e.rejectionsOf(r, features, set))
	}
	checks.ProgramSizes(r, e.maxProgram, &f)
	w.CheckRoute(start, &f)
	if len(r.RequestHeaders.Add) > maxHeaders || len(r.ResponseHeaders.Add) > maxHeaders {
		f.Add(checks.CodeRule, "request_headers_to_add", "there are more than %d headers", maxHeaders)
	}
	w.End(start)
	p.framed = w.Bytes()
	p.hash = wire.Hash(wire.FieldValue(p.framed))
	if len(f) == 0 {
		p.id = e.validation.submit(ir.UnitRoute, r.Name, wire.FieldValue(p.framed), p.hash, r.Origins, &f)
	}
	if len(f) > 0 {
		p.usesUnavailable = false
		return e.buildClosedRoute(r, p, f)
	}
	if set != nil {
		p.guards = []*guards.Set{set}
	}
	return p
}

// maxHeaders is the number of headers that Envoy's protobuf validation rules allow a route to add.
const maxHeaders = 1000

// buildClosedRoute replaces an invalid route with a 503 response, so that its requests do not fall through to a broader route. If the
// match itself is invalid, the route is omitted.
func (e *Emitter) buildClosedRoute(r *ir.Route, p *encodedRoute, reasons checks.Errors) *encodedRoute {
	var f checks.Errors
	w := &e.encoding
	w.Reset()
	start := w.Begin(wire.FieldRoutes)
	w.ClosedRoute(r, &f)
	e.nameSpans(w, r)
	if e.attribution {
		e.attribute(w, r, unservable(p.diagnostics, reasons))
	}
	checks.MatchProgramSizes(&r.Match, e.maxProgram, &f)
	w.CheckRoute(start, &f)
	w.End(start)
	p.framed = w.Bytes()
	p.hash = wire.Hash(wire.FieldValue(p.framed))
	p.closed = true
	effect := checks.EffectClosed
	if len(f) == 0 {
		p.id = e.validation.submit(ir.UnitRoute, r.Name, wire.FieldValue(p.framed), p.hash, r.Origins, &f)
		reasons = append(reasons, f...)
	}
	if len(f) > 0 {
		p.framed, p.hash, effect = nil, 0, checks.EffectOmitted
	}
	p.diagnostics = append(p.diagnostics, reasons.Diagnostics(checks.UnitName("route", r.Name), effect, r.Origins)...)
	return p
}
