// Package filters builds the HTTP filters of a filter chain, and their settings for a route. Package guards has those of route features.
package filters

import (
	"maps"
	"slices"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	bufferv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/buffer/v3"
	corsv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/cors/v3"
	bridgev3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/grpc_http1_bridge/v3"
	webv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/grpc_web/v3"
	luav3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/lua/v3"
	routerv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/router/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/build"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/encode"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/guards"
	"github.com/chancery-gateway/chancery/translators/ir"
)

const RouterFilter = "envoy.filters.http.router"

// OfChain builds the HTTP filters of a chain, ending with the router. The CORS filter is always included, so that adding the first
// CORS policy does not change a listener. present reports whether a cluster exists.
func OfChain(list []*ir.Filter, s *ir.HTTPSettings, login *guards.Slot, present func(string) bool, f *checks.Errors) []*hcmv3.HttpFilter {
	first, middle, last := guards.ListenerFilters(login)
	out := append(make([]*hcmv3.HttpFilter, 0, len(list)+len(middle)+16), traversalFilter())
	out = append(out, routeCompressors()...)
	out = append(out, dropUnderscores())
	out = append(out, first...)
	// A response passes the filters in reverse order, so it has its CORS headers before they are kept for a page.
	out = append(out, routeResponseSource(), keepHeaders(), fixedCORS())
	if !slices.ContainsFunc(list, func(x *ir.Filter) bool { return x.Name == ir.FilterCORS }) {
		out = append(out, build.DisabledFilter(ir.FilterCORS, build.Pack(&corsv3.Cors{})))
	}
	for _, x := range list {
		if x.Name == ir.FilterRateLimit { // Its descriptors may use headers that a route's authentication sets.
			out, middle = append(out, middle...), nil
		}
		if limit := authBodyLimit(x); limit > 0 {
			out = append(out, guards.AuthServiceLimit(limit, f)...)
		}
		if m := Message(x, present, f); m != nil {
			filter := build.HTTPFilter(x.Name, m, f)
			filter.Disabled = x.Name == ir.FilterCORS
			out = append(out, filter)
		}
	}
	out = append(append(out, middle...), last...)
	FollowReroutes(out)
	return append(out, build.HTTPFilter(RouterFilter, &routerv3.Router{SuppressEnvoyHeaders: s.SuppressEnvoyHeaders}, f))
}

// Message builds the configuration of one filter. For an unsupported filter, it adds an error and returns nil.
func Message(x *ir.Filter, present func(string) bool, f *checks.Errors) checks.Validated {
	switch c := x.Config.(type) {
	case nil:
		switch x.Name {
		case ir.FilterCORS:
			return &corsv3.Cors{}
		case ir.FilterGRPCWeb:
			return &webv3.GrpcWeb{}
		case ir.FilterGRPCBridge:
			return &bridgev3.Config{}
		}
	case *ir.ExtAuthz:
		if x.Name == ir.FilterExtAuthz {
			return extAuthz(c, present, f)
		}
	case *ir.RateLimit:
		if x.Name == ir.FilterRateLimit {
			return rateLimit(c, present)
		}
	case *ir.AddressRules:
		if x.Name == ir.FilterRBAC {
			return guards.AddressRules(c, f)
		}
	case *ir.Buffer:
		if x.Name == ir.FilterBuffer {
			return &bufferv3.Buffer{MaxRequestBytes: wrapperspb.UInt32(c.MaxRequestBytes)}
		}
	case *ir.Compressor:
		if x.Name == ir.FilterCompressor {
			return compressor(c, f)
		}
	case *ir.Lua:
		if x.Name == ir.FilterLua {
			checks.Script("http_filters."+x.Name, c.Script, f)
			return &luav3.Lua{DefaultSourceCode: &corev3.DataSource{Specifier: &corev3.DataSource_InlineString{InlineString: c.Script}}}
		}
	case *ir.ErrorResponses:
		if x.Name == ir.FilterCustomResponse {
			return customResponse(c, f)
		}
	case *ir.GRPCStats:
		if x.Name == ir.FilterGRPCStats {
			return grpcStats(c)
		}
	}
	f.Add(checks.CodeFilter, "http_filters", "the filter %q or its settings are not supported", x.Name)
	return nil
}

// Global records whether any filter chain has the ext_authz filter and the rate limit filter.
type Global struct {
	Auth, Limits bool
	// LimitsAuthBody is set if any chain has the filters of guards.AuthServiceLimit.
	LimitsAuthBody bool
	// NamesSpans is set if any chain has ir.Tracing.RouteNames.
	NamesSpans bool
	// Older is set for an Envoy before 1.40.
	Older bool
}

// OfRoute builds a route's typed_per_filter_config. It omits the settings for global filters that no chain has. Routes that the
// gateway adds for its own responses are exempt from authentication.
func OfRoute(r *ir.Route, global Global, features map[string]*anypb.Any, f *checks.Errors) map[string]*anypb.Any {
	out := maps.Clone(features)
	put := func(name string, m checks.Validated) {
		if out == nil {
			out = map[string]*anypb.Any{}
		}
		out[name] = f.Pack("typed_per_filter_config."+name, m)
	}
	if r.HasFixedCORS() {
		put(FixedCORSFilter, allowedOrigins(r.CORS, f))
	} else if r.CORS != nil {
		put(ir.FilterCORS, corsPolicy(r.CORS, f))
	}
	if r.DropUnderscores {
		put(encode.UnderscoresFilter, &routev3.FilterConfig{Config: &anypb.Any{}})
	}
	if r.Direct != nil && r.Direct.Reason == ir.ReasonMisdirected {
		put(guards.ReconnectFilter, &routev3.FilterConfig{Config: &anypb.Any{}})
	}
	if r.Own && global.Auth {
		put(ir.FilterExtAuthz, build.ExtAuthzRoute(&ir.ExtAuthzRoute{Disabled: true}))
	}
	if global.LimitsAuthBody && skipsAuthService(r) {
		for _, name := range guards.AuthServiceFilters {
			put(name, &routev3.FilterConfig{Disabled: true})
		}
	}
	for _, name := range slices.Sorted(maps.Keys(r.Filters)) {
		switch c := r.Filters[name].(type) {
		case *ir.ExtAuthzRoute:
			if name == ir.FilterExtAuthz {
				if global.Auth && !r.Own {
					put(name, build.ExtAuthzRoute(c))
				}
				continue
			}
		case *ir.ErrorResponses:
			if name == ir.FilterCustomResponse {
				put(name, &routev3.FilterConfig{Disabled: true})
				if len(c.Rules) > 0 {
					put(RouteResponseFilter, routeResponses(c, global.Older, f))
				}
				if hasPages(c) {
					put(KeptHeadersFilter, &routev3.FilterConfig{Config: &anypb.Any{}})
				}
				continue
			}
		case *ir.CompressorRoute:
			if name == ir.FilterCompressor {
				compressorRoute(c, put, f)
				continue
			}
		case *ir.RateLimitRoute:
			if name == ir.FilterRateLimit {
				if m := rateLimitRoute(c, f); global.Limits {
					put(name, m)
				}
				continue
			}
		}
		f.Add(checks.CodeFilter, "typed_per_filter_config", "the route's settings for the filter %q are not supported", name)
	}
	return out
}

func GlobalOf(listeners []*ir.Listener) (s Global) {
	for _, l := range listeners {
		for _, c := range l.Chains {
			if c.HTTP == nil {
				continue
			}
			if t := c.HTTP.Tracing; t != nil && t.RouteNames {
				s.NamesSpans = true
			}
			for _, x := range c.HTTP.Filters {
				s.Auth = s.Auth || x.Name == ir.FilterExtAuthz
				s.LimitsAuthBody = s.LimitsAuthBody || authBodyLimit(x) > 0
				s.Limits = s.Limits || x.Name == ir.FilterRateLimit
			}
		}
	}
	return s
}

// MissingServices reports the missing clusters of a chain's filters, access logs and tracing. missing describes them for use as a
// cache key. usesUnavailable is set if a filter calls the unavailable cluster instead.
func MissingServices(c *ir.FilterChain, present func(string) bool) (diagnostics []snapshot.Diagnostic, missing string, usesUnavailable bool) {
	reportMissing := func(cluster, what, effect string, origins []ir.Origin) bool {
		if cluster == "" || present(cluster) {
			return false
		}
		var f checks.Errors
		f.Add(checks.CodeMissing, "cluster", "there is no usable cluster %q", cluster)
		diagnostics = append(diagnostics, f.Diagnostics(what, effect, origins)...)
		missing += what + " " + cluster + "\n"
		return true
	}
	reportLogs := func(list []ir.AccessLog) {
		for i := range list {
			reportMissing(list[i].Cluster, checks.UnitName("access log", list[i].LogName), checks.EffectOmitted, list[i].Origins)
		}
	}
	if c.TCP != nil {
		reportLogs(c.TCP.AccessLogs)
	}
	if c.HTTP == nil {
		return diagnostics, missing, usesUnavailable
	}
	for _, x := range c.HTTP.Filters {
		what := checks.UnitName("filter", x.Name)
		switch c := x.Config.(type) {
		case *ir.ExtAuthz:
			if reportMissing(c.Cluster, what, "rejects every request", x.Origins) || c.Cluster == "" || c.Closed != "" {
				usesUnavailable = true
			}
		case *ir.RateLimit:
			if reportMissing(c.Cluster, what, "has no service to call", x.Origins) || c.Cluster == "" {
				usesUnavailable = true
			}
		}
	}
	reportLogs(c.HTTP.AccessLogs)
	if t := c.HTTP.Tracing; t != nil {
		reportMissing(t.Cluster, "tracing", checks.EffectOmitted, t.Origins)
	}
	return diagnostics, missing, usesUnavailable
}

// InvalidOrigins returns the origins of the invalid filters, and whether those filters account for the chain's total number of errors.
func InvalidOrigins(h *ir.HTTPChain, present func(string) bool, total int) (origins []ir.Origin, all bool) {
	found := 0
	for _, x := range h.Filters {
		var f checks.Errors
		if m := Message(x, present, &f); m != nil {
			build.HTTPFilter(x.Name, m, &f)
		}
		if len(f) > 0 {
			origins = append(origins, x.Origins...)
		}
		found += len(f)
	}
	return origins, found >= total
}
