package envoy

import (
	"reflect"
	"slices"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/build"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/encode"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/wire"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// The ingress-nginx module gives every route forwarding headers and a retry policy, which are five times as large as the rest of the
// route. The default retry policy doubles the size of other routes. If all backend routes of a virtual host agree on these fields,
// the virtual host has them instead. A majority is not enough, because a route cannot cancel the header changes of its virtual host.

// forwardingHeaders are the only headers that a virtual host may set. Probes receive them too, so a tenant must not be able to choose a value.
var forwardingHeaders = []ir.HeaderValue{
	{Name: "x-real-ip", Value: "%DOWNSTREAM_REMOTE_ADDRESS_WITHOUT_PORT%"},
	{Name: "x-forwarded-for", Value: "%DOWNSTREAM_REMOTE_ADDRESS_WITHOUT_PORT%"},
	{Name: "x-forwarded-host", Value: "%REQ(:authority)%"},
	{Name: "x-forwarded-scheme", Value: "%REQ(x-forwarded-proto)%"},
	{Name: "x-scheme", Value: "%REQ(x-forwarded-proto)%"},
	{Name: "x-forwarded-port", Value: "443"},
}

// removableHeaders are the only headers that a virtual host may remove. Without x-forwarded-proto, for example, a request to the
// diagnostics page could pass for a local one.
var removableHeaders = []string{"proxy", "x-forwarded-port"}

// SeparateRoutes makes later emissions keep request headers and retry policies in each route, for an extension that reads route
// configurations. A virtual host's headers would override those that the extension gives a route.
func (e *Emitter) SeparateRoutes(separate bool) {
	if separate != e.separateRoutes {
		e.separateRoutes = separate
		e.resetCaches(e.maxProgram)
	}
}

// setsOnlyForwardingHeaders reports whether a virtual host may make the changes.
func setsOnlyForwardingHeaders(changes *ir.HeaderChanges) bool {
	return len(changes.Add) > 0 && isSubset(changes.Add, forwardingHeaders) && isSubset(changes.Remove, removableHeaders)
}

func isSubset[T comparable](part, whole []T) bool {
	return !slices.ContainsFunc(part, func(x T) bool { return !slices.Contains(whole, x) })
}

func haveSameDefaults(a, b *ir.Route) bool {
	return slices.Equal(a.RequestHeaders.Add, b.RequestHeaders.Add) &&
		slices.Equal(a.RequestHeaders.Remove, b.RequestHeaders.Remove) &&
		a.DropUnderscores == b.DropUnderscores &&
		reflect.DeepEqual(a.Forward.Retry, b.Forward.Retry) &&
		a.Defaults == b.Defaults && hasDefaultTimeout(a) == hasDefaultTimeout(b)
}

// hasDefaultTimeout reports whether the route's timeout can become part of its retry policy.
func hasDefaultTimeout(r *ir.Route) bool {
	return r.Defaults.TimeoutMillis != 0 && r.Forward.TimeoutMillis == int64(r.Defaults.TimeoutMillis)
}

func hasDefaultRetry(r *ir.Route) bool { return r.Defaults.Retry && r.Forward.Retry == nil }

// forwards reports whether route i sends its requests to a cluster.
func (l *routeList) forwards(i int) bool { return l.src[i].Forward != nil && !l.encoded[i].closed }

// sharedDefaults returns a route whose request headers and retry policy all backend routes have, or nil.
func (l *routeList) sharedDefaults() *ir.Route {
	var model *ir.Route
	sharing := 0
	for i, r := range l.src {
		changesHeaders := len(r.RequestHeaders.Add)+len(r.RequestHeaders.Remove) > 0
		switch {
		case !l.forwards(i):
			continue
		case l.encoded[i].hasVariants: // A variant can have other headers than its route.
			return nil
		case r.IsBuiltIn() && changesHeaders:
			return nil
		case r.IsBuiltIn():
			continue
		case model == nil && setsOnlyForwardingHeaders(&r.RequestHeaders):
			model = r
		case model == nil && hasDefaultRetry(r) && !changesHeaders:
			model = r
		case model == nil, !haveSameDefaults(model, r):
			return nil
		}
		sharing++
	}
	if sharing < 2 {
		return nil
	}
	return model
}

// hostDefaults returns the encoded fields that a virtual host has in place of the list's routes, or nil.
func (e *Emitter) hostDefaults(l *routeList) []byte {
	if e.separateRoutes {
		return nil
	}
	model := l.sharedDefaults()
	if model == nil {
		return nil
	}
	var f checks.Errors // stays empty, because the route is valid
	host := &routev3.VirtualHost{
		RequestHeadersToAdd:    build.HeadersToAdd("request", model.RequestHeaders.Add, &f),
		RequestHeadersToRemove: model.RequestHeaders.Remove,
	}
	if model.DropUnderscores {
		enabled := build.Pack(&routev3.FilterConfig{Config: &anypb.Any{}})
		host.TypedPerFilterConfig = map[string]*anypb.Any{encode.UnderscoresFilter: enabled}
	}
	if retry := model.EffectiveForward().Retry; retry != nil {
		host.RetryPolicy = encode.RetryPolicy(retry, e.zoneRouting, &f)
	}
	return f.Marshal("", host)
}

// framedRoute returns the encoding of route i without the fields that it inherits from the list's defaults.
func (l *routeList) framedRoute(i int) []byte {
	p := l.encoded[i]
	if l.defaults == nil || !l.forwards(i) {
		return p.framed
	}
	if p.underDefaults == nil {
		p.underDefaults = wire.AppendFramed(nil, wire.FieldRoutes, encode.UnderDefaults(l.src[i], wire.FieldValue(p.framed)))
	}
	return p.underDefaults
}
