package guards

import (
	"bytes"
	"cmp"
	"math"
	"net/http"
	"slices"
	"sync"

	xdsmatcherv3 "github.com/cncf/xds/go/xds/type/matcher/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	configv3 "github.com/envoyproxy/go-control-plane/envoy/config/rbac/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	matchingv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/common/matching/v3"
	bodyv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/body_size_limit/v3"
	bufferv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/buffer/v3"
	compositev3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/composite/v3"
	faultv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/fault/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	typev3 "github.com/envoyproxy/go-control-plane/envoy/type/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/build"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/wire"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func init() { registerFeature(translateBodyLimit) }

func translateBodyLimit(b *featureBuilder, c *ir.BodyLimit) {
	x := b.add(orderBodyLimit, &bodyv3.BodySizeLimit{MaxRequestBytes: wrapperspb.UInt64(uint64(max(c.MaxBytes, 0)))})
	x.buffers = c.Buffer
}

// LimitsBody reports whether the feature is a body limit.
func (x *Feature) LimitsBody() bool {
	return len(x.filters) == 1 && x.filters[0].order == orderBodyLimit
}

func bodyLimitOf(x *featureFilter) uint64 {
	return x.message.(*bodyv3.BodySizeLimit).MaxRequestBytes.Value
}

// limitBody lowers the set's body limit. 0 means no limit.
func (s *Set) limitBody(limit uint64) {
	if limit > 0 {
		s.bodyLimit = min(cmp.Or(s.bodyLimit, limit), limit)
	}
}

// checkedLimit is a body limit that spares the clients of a skip list.
type checkedLimit struct {
	list  string
	bytes uint64
}

// implyLimit adds the body limit that the feature's auth server needs. The ext_authz filter does not count the data that ends a
// request: the last frame of HTTP/2, or a whole body that an earlier filter has held.
func (b *setBuilder) implyLimit(x *Feature) {
	if x.authBody > 0 && x.skip.inHeader {
		b.checkedLimits = append(b.checkedLimits, checkedLimit{x.skip.id, x.authBody})
		return
	}
	b.limitBody(x.authBody)
}

// CheckAuthBody reports if the feature's body limit also applies to the clients that skip its auth server.
func (s *Set) CheckAuthBody(x *Feature) (f checks.Errors) {
	limitsListed := x.skip.id != "" && !x.skip.inHeader
	if limitsListed && x.authBody > 0 && x.authBody == s.bodyLimit {
		f.Add(checks.CodeUnseenBody, "", "only Envoy 1.%d can exempt the clients of skipAuthenticationFrom from maxBodyBytes", FeatureChainMinor)
	}
	return f
}

// setCheckedLimits is setBodyLimit for a set with checkedLimits. A client gets the lowest limit that applies to it.
func (b *setBuilder) setCheckedLimits() {
	var action *xdsmatcherv3.Matcher_OnMatch
	if b.bodyLimit > 0 {
		action = limitAction(b.bodyLimit, b.buffersBody)
	}
	slices.SortStableFunc(b.checkedLimits, func(x, y checkedLimit) int { return cmp.Compare(y.bytes, x.bytes) })
	for _, limit := range b.checkedLimits {
		if b.bodyLimit > 0 && b.bodyLimit <= limit.bytes {
			continue
		}
		// With a condition on metadata, the matcher of a route takes no action at all.
		isListed := build.HeaderContains(skipListsHeader, limit.list)
		action = build.FirstMatch(limitAction(limit.bytes, b.buffersBody), build.When(isListed, cmp.Or(action, build.Skip())))
	}
	b.Own[bodyFilter] = build.Pack(&matchingv3.ExtensionWithMatcherPerRoute{XdsMatcher: exceptUpgrades(action)})
}

// AuthServiceFilters are the names of the filters of AuthServiceLimit.
var AuthServiceFilters = []string{"chancery.auth_body", "chancery.auth_length"}

// AuthServiceLimit returns the filters that enforce the AuthService's body limit, for the reason given at implyLimit. They work on
// every Envoy, and precede the ext_authz filter, which would buffer the body anyway.
func AuthServiceLimit(limit uint32, f *checks.Errors) []*hcmv3.HttpFilter {
	buffer := build.WithMatcher(&bufferv3.Buffer{MaxRequestBytes: wrapperspb.UInt32(limit)}, exceptUpgrades(nil))
	return []*hcmv3.HttpFilter{
		{Name: AuthServiceFilters[0], ConfigType: &hcmv3.HttpFilter_TypedConfig{TypedConfig: buffer}},
		build.HTTPFilter(AuthServiceFilters[1], lengthLimit(uint64(limit)), f),
	}
}

// setBodyLimit adds the limit to filter settings. An older Envoy can limit a body only while it buffers it. The buffer
// misses a body that arrives while an earlier filter holds the request, so lengthFilter then checks the Content-Length, which the
// buffer also sets for a chunked body.
func setBodyLimit(settings map[string]*anypb.Any, limit uint64, buffers, older bool) {
	if !older {
		apply := limitAction(limit, buffers)
		settings[bodyFilter] = build.Pack(&matchingv3.ExtensionWithMatcherPerRoute{XdsMatcher: exceptUpgrades(apply)})
		return
	}
	limit = min(limit, math.MaxUint32)
	buffer := &bufferv3.Buffer{MaxRequestBytes: wrapperspb.UInt32(uint32(limit))}
	settings[bodyFilter] = build.Pack(&bufferv3.BufferPerRoute{Override: &bufferv3.BufferPerRoute_Buffer{Buffer: buffer}})
	settings[lengthFilter] = build.Pack(lengthLimit(limit))
}

// lengthLimit rejects a request by its Content-Length.
func lengthLimit(limit uint64) *faultv3.HTTPFault {
	tooLong := &routev3.HeaderMatcher_RangeMatch{RangeMatch: &typev3.Int64Range{Start: int64(limit) + 1, End: math.MaxInt64}}
	return &faultv3.HTTPFault{
		Headers: []*routev3.HeaderMatcher{{Name: "content-length", HeaderMatchSpecifier: tooLong}, upgradeHeader(false)},
		Abort: &faultv3.FaultAbort{
			ErrorType:  &faultv3.FaultAbort_HttpStatus{HttpStatus: http.StatusRequestEntityTooLarge},
			Percentage: &typev3.FractionalPercent{Numerator: 100},
		},
	}
}

// limitAction runs the limit on Envoy 1.40. The buffer comes last, because this kind of chain skips the filters after one that waits.
func limitAction(limit uint64, buffers bool) *xdsmatcherv3.Matcher_OnMatch {
	check := build.Pack(&bodyv3.BodySizeLimit{MaxRequestBytes: wrapperspb.UInt64(limit)})
	if !buffers {
		return build.Execute(bodyFilter, check)
	}
	buffer := build.Pack(&bufferv3.Buffer{MaxRequestBytes: wrapperspb.UInt32(uint32(min(limit, math.MaxUint32)))})
	chain := []*corev3.TypedExtensionConfig{{Name: bodyFilter, TypedConfig: check}, {Name: bodyFilter, TypedConfig: buffer}}
	return build.MatchAction(&compositev3.ExecuteFilterAction{FilterChain: &compositev3.FilterChainConfiguration{TypedConfig: chain}})
}

// streamingBodyLimit returns the lowest limit in a setting for Envoy 1.40, or 0.
func streamingBodyLimit(setting *anypb.Any) (limit uint64) {
	if setting == nil {
		return 0
	}
	w := wire.Walker{Do: func(m proto.Message, _ bool) {
		if m, ok := m.(*bodyv3.BodySizeLimit); ok {
			found := m.MaxRequestBytes.GetValue()
			limit = min(cmp.Or(limit, found), found)
		}
	}}
	w.Walk(setting.ProtoReflect(), false)
	return limit
}

// exceptUpgrades skips a filter for upgrade requests, because a limit would count the data of a WebSocket as a body. Envoy removes the
// Upgrade header from requests that are not upgrades. otherwise may be nil.
func exceptUpgrades(otherwise *xdsmatcherv3.Matcher_OnMatch) *xdsmatcherv3.Matcher {
	return build.FirstMatch(otherwise, build.When(build.HeaderPresent("upgrade"), build.Skip())).GetMatcher()
}

func upgradeHeader(present bool) *routev3.HeaderMatcher {
	return &routev3.HeaderMatcher{Name: "upgrade", HeaderMatchSpecifier: &routev3.HeaderMatcher_PresentMatch{PresentMatch: present}}
}

// bodyLimitCheck returns the condition of CheckFilter for a route with a body limit. An upgrade request has skipped the limit, so a
// filter may move it to the route exactly if the route accepts upgrades.
func bodyLimitCheck(passed *configv3.Principal, acceptsUpgrades bool) *configv3.Principal {
	isUpgrade := &configv3.Principal{Identifier: &configv3.Principal_Header{Header: upgradeHeader(true)}}
	if acceptsUpgrades {
		return build.AnyOf([]*configv3.Principal{passed, isUpgrade})
	}
	return build.AllOf([]*configv3.Principal{passed, build.Not(isUpgrade)})
}

// olderBodyFilter is bodyFilter in the listener of an Envoy before 1.40.
var olderBodyFilter = sync.OnceValue(func() *anypb.Any {
	return build.WithMatcher(&bufferv3.Buffer{MaxRequestBytes: wrapperspb.UInt32(math.MaxUint32)}, exceptUpgrades(nil))
})

// fitBodyLimits converts the body limits on all levels of a route configuration for an Envoy before 1.40.
func fitBodyLimits(config *ir.Resource) *ir.Resource {
	if !bytes.Contains(config.Value, []byte(bodyFilter)) {
		return config
	}
	m := &routev3.RouteConfiguration{}
	_ = proto.Unmarshal(config.Value, m) // the back end has encoded it
	off := switchedOff(bodyFilter)
	fit := func(settings map[string]*anypb.Any) {
		if proto.Equal(settings[bodyFilter], off) {
			settings[lengthFilter] = off
		} else if limit := streamingBodyLimit(settings[bodyFilter]); limit > 0 {
			setBodyLimit(settings, limit, true, true)
		}
	}
	fit(m.TypedPerFilterConfig)
	for _, host := range m.VirtualHosts {
		fit(host.TypedPerFilterConfig)
		for _, route := range host.Routes {
			fit(route.TypedPerFilterConfig)
		}
	}
	return wire.WithMessage(config, m)
}
