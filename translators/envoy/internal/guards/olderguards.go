package guards

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	basicv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/basic_auth/v3"
	compositev3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/composite/v3"
	jwtv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/jwt_authn/v3"
	limitv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/local_ratelimit/v3"
	luav3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/lua/v3"
	oauthv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/oauth2/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/build"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/wire"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// fitFilter changes the filter of a feature so that it has no field that Envoy 1.36 lacks.
func fitFilter(m proto.Message) {
	switch m := m.(type) {
	case *limitv3.LocalRateLimit:
		if m.EnableRetryAfterHeader {
			wait := &corev3.HeaderValue{Key: "retry-after", Value: "%METADATA(ROUTE:" + BucketMetadata + ":" + RefillKey + ")%"}
			m.ResponseHeadersToAdd = []*corev3.HeaderValueOption{{Header: wait}}
		}
		m.EnableRetryAfterHeader, m.TokenBucket.MaxTokens = false, max(m.TokenBucket.MaxTokens, 1)
	case *basicv3.BasicAuth:
		m.Realm = ""
	case *oauthv3.OAuth2:
		m.Config.TokenCookieChunking, m.Config.UseAccessTokenExpiryForIdTokenCookie = nil, false
		cookies := m.Config.GetCookieConfigs()
		for _, c := range []*oauthv3.CookieConfig{cookies.GetOauthNonceCookieConfig(), cookies.GetCodeVerifierCookieConfig()} {
			if c != nil {
				c.Path = ""
			}
		}
	case *jwtv3.JwtAuthentication:
		for _, p := range m.Providers {
			p.ClaimToHeaders = slices.DeleteFunc(p.ClaimToHeaders, hasDottedKey) // The joined name would select another claim.
			for _, h := range p.ClaimToHeaders {
				for _, segment := range h.ClaimPath {
					h.ClaimName = strings.TrimPrefix(h.ClaimName+"."+segment.Key, ".")
				}
				h.ClaimPath = nil
			}
		}
	case *luav3.Lua:
		if m.FilterContext != nil {
			script := bytes.ReplaceAll(m.DefaultSourceCode.GetInlineBytes(), []byte("handle:filterContext()"), []byte("filter_context"))
			context := "local filter_context = { values = " + luaValue(m.FilterContext.AsMap()) + ", get = function(self, key) return self.values[key] end }\n"
			m.DefaultSourceCode = build.DataSource(append([]byte(context), script...), "")
		}
		m.FilterContext, m.SharedVmId = nil, ""
	}
}

// luaValue returns a JSON value without lists as a Lua expression.
func luaValue(value any) string {
	var b strings.Builder
	switch value := value.(type) {
	case map[string]any:
		for _, key := range slices.Sorted(maps.Keys(value)) {
			b.WriteString("[" + luaValue(key) + "] = " + luaValue(value[key]) + ", ")
		}
		return "{ " + b.String() + "}"
	case string:
		for _, c := range []byte(value) {
			if c < ' ' || c > '~' || c == '"' || c == '\\' {
				fmt.Fprintf(&b, `\%03d`, c)
			} else {
				b.WriteByte(c)
			}
		}
		return `"` + b.String() + `"`
	case bool:
		return strconv.FormatBool(value)
	case float64:
		return strconv.FormatFloat(value, 'f', -1, 64)
	}
	return "nil"
}

// FitGuardFilter returns what an Envoy before 1.40 has in place of a listener's filter, or nil if that is the filter itself.
// scope is the ID of the chain's scope.
func FitGuardFilter(x *hcmv3.HttpFilter, scope string) *hcmv3.HttpFilter {
	id, isSlot := DynamicSlots[x.Name]
	switch {
	case isSlot && x.GetTypedConfig().MessageIs(&compositev3.Composite{}):
		return build.DisabledFilter(x.Name, SlotLoader(id.ResourceName(scope)))
	case x.Name == bodyFilter && !proto.Equal(x.GetTypedConfig(), olderBodyFilter()):
		return build.DisabledFilter(x.Name, olderBodyFilter())
	case x.Name == LoginFilter && x.GetTypedConfig().MessageIs(&oauthv3.OAuth2{}):
		return build.DisabledFilter(x.Name, emptySlot())
	case x.Name == ReconnectFilter && x.GetTypedConfig().MessageIs(&luav3.Lua{}):
		return build.DisabledFilter(x.Name, build.IdleFilter())
	}
	return nil
}

// AddOlderFilters adds the filters that only an Envoy before 1.40 needs, and reports whether they were missing.
func AddOlderFilters(m *hcmv3.HttpConnectionManager) bool {
	indexOf := func(name string) int {
		return slices.IndexFunc(m.HttpFilters, func(x *hcmv3.HttpFilter) bool { return x.Name == name })
	}
	if indexOf(bodyFilter) < 0 || indexOf(lengthFilter) >= 0 {
		return false
	}
	m.HttpFilters = slices.Insert(m.HttpFilters, indexOf(bodyFilter)+1, FixedFilters()[lengthFilter], FixedFilters()[hasLoginFilter])
	return true
}

// FitSlot applies fitFilter to the filters of a slot.
func FitSlot(r *ir.Resource) *ir.Resource {
	return editSlot(r, FeaturePrefix, func(x *corev3.TypedExtensionConfig) {
		if m, err := x.TypedConfig.UnmarshalNew(); err == nil {
			fitFilter(m)
			x.TypedConfig.Value = new(checks.Errors).Marshal("", m)
		}
	})
}

// FitRoutes converts slots and body limits, and closes the routes with filters that the Envoy cannot build from a route.
func FitRoutes(config *ir.Resource, minor int) (fit *ir.Resource, lacks string) {
	fit = fitBodyLimits(WithoutTableSlots(config))
	effects := map[string]bool{}
	for _, filter := range []string{beforeFilter, LoginFilter, chainFilter, RouteSlotPrefix} {
		fit = wire.EditRoutes(fit, filter, func(r *routev3.Route) {
			supported := !hasOwnFilter(r, filter)
			editRouteSlots(r, func(x *corev3.TypedExtensionConfig) { supported = supported && fitsOlderRouteSlot(x.TypedConfig) })
			if !supported {
				closeRoute(r)
				effects[checks.UnitName("route", r.Name)+" fails closed (503)"] = true
			}
		})
	}
	list := slices.Sorted(maps.Keys(effects))
	if len(list) == 0 {
		return fit, ""
	}
	if shown := 5; len(list) > shown {
		list = append(list[:shown], fmt.Sprintf("%d more routes are affected", len(list)-shown))
	}
	return fit, fmt.Sprintf("%s: their OIDC guards, context extensions, custom filters or many authentication filters require Envoy 1.%d, but the version in use is 1.%d", strings.Join(list, ", "), FeatureChainMinor, minor)
}

// hasOwnFilter reports whether a route configures a filter. A setting that only enables or disables it, as for SlotLogin, does not count.
func hasOwnFilter(r *routev3.Route, filter string) bool {
	setting := r.TypedPerFilterConfig[filter]
	return setting != nil && !proto.Equal(setting, enabled()) && !proto.Equal(setting, switchedOff(filter))
}

// closeRoute makes a route respond with 503, without any guards that it could inherit.
func closeRoute(r *routev3.Route) {
	r.Action, r.TypedPerFilterConfig = build.UnavailableAction, map[string]*anypb.Any{}
	for _, name := range []string{MarkFilter, AddressFilter, bodyFilter, lengthFilter, claimsFilter, CheckFilter} {
		r.TypedPerFilterConfig[name] = switchedOff(name)
	}
}
