package encode

import (
	"maps"
	"net/http"
	"slices"
	"strings"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/build"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/wire"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Route appends the fields of a config.route.v3.Route. present reports whether a cluster exists. filters is the typed_per_filter_config.
func (w *Writer) Route(r *ir.Route, present func(string) bool, filters map[string]*anypb.Any, metadata *corev3.Metadata, f *checks.Errors) {
	w.routeMatch(fieldRouteMatch, &r.Match, f)
	if metadata != nil {
		w.Trusted(FieldRouteMetadata, metadata)
	}
	if retriesIdempotent(r) {
		w.Trusted(fieldRouteRequestHeadersToAdd, markIdempotent)
	}
	for _, h := range build.HeadersToAdd("request", r.RequestHeaders.Add, f) {
		w.Trusted(fieldRouteRequestHeadersToAdd, h)
	}
	for _, h := range build.HeadersToAdd("response", r.ResponseHeaders.Add, f) {
		w.Trusted(fieldRouteResponseHeadersToAdd, h)
	}
	if needsVaryOrigin(r) {
		w.Trusted(fieldRouteResponseHeadersToAdd, varyOrigin)
	}
	for _, n := range build.HeadersToRemove("response", r.ResponseHeaders.Remove, f) {
		w.explicitText(fieldRouteResponseHeadersToRemove, n)
	}
	if r.Forward != nil {
		for _, n := range r.CORS.RemovedHeaders() { // The CORS filter adds its own afterwards.
			w.explicitText(fieldRouteResponseHeadersToRemove, n)
		}
	}
	for _, n := range build.HeadersToRemove("request", r.RequestHeaders.Remove, f) {
		w.explicitText(fieldRouteRequestHeadersToRemove, n)
	}
	for _, name := range slices.Sorted(maps.Keys(filters)) {
		w.Packed(FieldRouteFilterConfig, name, filters[name])
	}
	w.text(fieldRouteName, r.Name)
	to := r.EffectiveForward()
	if limit := retryBufferLimit(r, to); limit > 0 {
		w.Trusted(fieldRouteBodyBufferLimit, wrapperspb.UInt64(limit))
	}
	actions := 0
	if to != nil {
		actions++
		w.routeAction(fieldRouteForward, to, r, present, f)
	}
	if r.Redirect != nil {
		actions++
		w.redirectAction(fieldRouteRedirect, r.Redirect, f)
	}
	if r.Direct != nil {
		actions++
		w.directResponse(fieldRouteDirectResponse, r.Direct, f)
	}
	if actions != 1 {
		f.Add(checks.CodeValue, "action", "a route must have exactly one action, found %d", actions)
	}
}

// retryBufferLimit returns the size up to which the router keeps a body for retries, or 0 for the connection's buffer limit.
func retryBufferLimit(r *ir.Route, to *ir.Forward) uint64 {
	if to == nil || to.Retry == nil {
		return 0
	}
	limit, buffered := uint64(to.Retry.MaxBodyBytes), uint64(max(r.BufferedBytes(), 0))
	// A buffer frees the body when the backend has read it. Retries hold it until the response begins, so the route must ask for that.
	hasDefaultRetry := r.Forward.Retry == nil
	hasLowerLimit := limit > 0 && limit < buffered
	if hasDefaultRetry || hasLowerLimit {
		return limit
	}
	// Envoy 1.36 counts a buffered body twice. The body limit still bounds the memory.
	return max(limit, 2*buffered)
}

// varyOrigin is appended to the backend's values.
var varyOrigin = &corev3.HeaderValueOption{Header: &corev3.HeaderValue{Key: "vary", Value: "Origin"}}

// needsVaryOrigin reports whether a cache could reuse a response for another origin. Envoy echoes the origin even for "*". A response
// to a request without an origin needs the header too, because it lacks the CORS headers.
func needsVaryOrigin(r *ir.Route) bool {
	isVaryOrigin := func(h ir.HeaderValue) bool {
		return strings.EqualFold(h.Name, "vary") && strings.EqualFold(h.Value, "origin")
	}
	return r.CORS != nil && !slices.ContainsFunc(r.ResponseHeaders.Add, isVaryOrigin)
}

// directResponse appends a config.route.v3.DirectResponseAction.
func (w *Writer) directResponse(n protowire.Number, d *ir.DirectResponse, f *checks.Errors) {
	at := w.Begin(n)
	w.number(fieldDirectStatus, uint64(d.Status))
	w.needsValidation = w.needsValidation || d.Status < 200 || d.Status >= 600
	if d.Body != "" {
		if len(d.Body) > maxBody {
			f.Add(checks.CodeValue, "direct_response.body", "the size is %d bytes, and Envoy's limit is %d", len(d.Body), maxBody)
		}
		body := w.Begin(fieldDirectBody)
		w.explicitText(fieldDirectInlineString, d.Body)
		w.End(body)
	}
	w.End(at)
}

// maxBody is the default of RouteConfiguration.max_direct_response_body_size_bytes.
const maxBody = 4096

// ClosedRoute appends a route with the same match that responds with 503, so that its requests do not fall through to a broader route.
func (w *Writer) ClosedRoute(r *ir.Route, f *checks.Errors) {
	w.routeMatch(fieldRouteMatch, &r.Match, f)
	w.text(fieldRouteName, r.Name)
	w.directResponse(fieldRouteDirectResponse, &ir.DirectResponse{Status: http.StatusServiceUnavailable}, f)
}

// CheckRoute applies the protobuf validation rules to the route, except to its added headers. build.HeadersToAdd has checked those more
// strictly, and their rules use regular expressions, which are the slowest.
func (w *Writer) CheckRoute(start int, f *checks.Errors) {
	if !w.mustValidate(f) {
		return
	}
	if m := (&routev3.Route{}); w.decode(start, m, f) {
		m.RequestHeadersToAdd, m.ResponseHeadersToAdd = nil, nil
		f.Check("", m)
	}
}

// Extension returns an ECDS resource.
func Extension(name string, config *anypb.Any) *ir.Resource {
	w := Writer{Buffer: make([]byte, 0, len(name)+len(config.TypeUrl)+len(config.Value)+2*wire.FieldOverhead)}
	w.text(fieldExtensionName, name)
	at := w.Begin(fieldExtensionConfig)
	w.Buffer = wire.AppendFramed(wire.AppendFramed(w.Buffer, fieldAnyType, []byte(config.TypeUrl)), fieldAnyValue, config.Value)
	w.End(at)
	return &ir.Resource{Type: ir.TypeExtension, Name: name, Version: wire.Version(wire.Hash(w.Buffer)), Value: w.Buffer}
}
