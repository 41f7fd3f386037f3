package attach

import (
	"cmp"
	"maps"
	"slices"

	"github.com/chancery-gateway/chancery/translators/internal/traffic"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// applyResponses applies the fixed response with its CORS policy, and the error pages. Unlike most settings, they also concern routes without a backend.
func (a *attachedRoute) applyResponses() {
	r := a.route
	var response *ir.Route
	var pages *ir.ErrorResponses
	var cors *ir.CORS
	for _, l := range a.settings {
		if l.isBorrowed() && l.Blocks() { // A client can repeat a request until it reaches the canary.
			response = l.Settings.Response
		}
		if l.hasSettingsFor(r) {
			response = cmp.Or(l.Settings.Response, response)
			pages = cmp.Or(l.Settings.ErrorPages, pages)
			cors = cmp.Or(l.Settings.CORS, cors)
		}
	}
	if response != nil && acceptsResponse(r) {
		a.recordSetting("response", func(s *ir.TrafficSettings) bool { return s.Response == response })
		r.Forward, r.Direct = nil, response.Direct
		r.ResponseHeaders = followedBy(r.ResponseHeaders, response.ResponseHeaders)
		if !traffic.HasOwnCORS(r) {
			r.CORS = cmp.Or(cors, r.CORS)
			a.recordSetting("cors", func(s *ir.TrafficSettings) bool { return cors != nil && s.CORS == cors })
		}
	}
	hasOwnPages := r.Filters[ir.FilterCustomResponse] != nil
	if pages == nil || hasOwnPages {
		return
	}
	a.recordSetting("errorPages", func(s *ir.TrafficSettings) bool { return s.ErrorPages == pages })
	if r.Direct != nil && r.Direct.Body != "" { // A general page for 503 must not replace a maintenance notice.
		hasSameStatus := func(page ir.ErrorResponse) bool { return page.Status == r.Direct.Status }
		pages = &ir.ErrorResponses{Rules: slices.DeleteFunc(slices.Clone(pages.Rules), hasSameStatus)}
	}
	filters := ir.RouteFilters{ir.FilterCustomResponse: pages}
	maps.Copy(filters, r.Filters)
	r.Filters = filters
}

// applyLogLevel leaves a route that a policy closes fully logged, so that the outage can be seen.
func (a *attachedRoute) applyLogLevel() {
	r := a.route
	var level *string
	for _, l := range a.settings {
		if l.Settings.LogLevel != nil && l.hasSettingsFor(r) {
			level = l.Settings.LogLevel
		}
	}
	isClosed := r.Direct != nil && r.Direct.Reason == ir.ReasonInvalidPolicy
	hasOwnLevel := r.LogLevel != "" // from a Wasm module
	if level == nil || *level == "All" || isClosed || hasOwnLevel {
		return
	}
	r.LogLevel = *level
	a.recordSetting("accessLog", func(s *ir.TrafficSettings) bool { return s.LogLevel == level })
}

// recordSetting makes the policy that has the applied value the source of a setting.
func (a *attachedRoute) recordSetting(field string, hasValue func(*ir.TrafficSettings) bool) {
	for _, l := range a.settings {
		if hasValue(&l.Settings) {
			a.route.Sources = a.route.Sources.With(ir.Source{Field: field, Object: l.Origin.Ref, At: "spec." + field})
			return
		}
	}
}

// acceptsResponse is false for a route with its own redirect or response, and for a closed route, which has lost its guards.
func acceptsResponse(r *ir.Route) bool {
	if keepsDestination(r) {
		return false
	}
	lacksBackend := r.HasNoBackend()
	return r.Forward != nil || lacksBackend
}

// keepsDestination reports whether the route is exempt from a policy's rewrite and response. ACME challenges and probes inherit no
// guards, so a rewrite would expose other paths of their backends. The diagnostics route has the control plane as its backend.
func keepsDestination(r *ir.Route) bool {
	return r.IsChallenge() || r.IsBuiltIn()
}
