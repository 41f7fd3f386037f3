package envoy

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	filev3 "github.com/envoyproxy/go-control-plane/envoy/extensions/access_loggers/file/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	tagv3 "github.com/envoyproxy/go-control-plane/envoy/type/tracing/v3"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/guards"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func shopGrants() *tenancy.Grants {
	return tenancy.New(tenancy.Strict, []string{"platform"}, []*tenancy.Tenant{{Name: "shop", Namespaces: []string{"shop-eu"}, Hosts: []string{"shop.test"}}})
}

// metadataText formats one namespace of the metadata, which may be nil.
func metadataText(m *corev3.Metadata, namespace string) string {
	return strings.ReplaceAll(fmt.Sprint(m.GetFilterMetadata()[namespace].AsMap()), "map", "")
}

func TestRoutesAndHostsNameTheirCurrentTenant(t *testing.T) {
	t.Parallel()
	r := featureRoute(t, "web", "")
	r.Origins = []ir.Origin{{Kind: "Mapping", Namespace: "shop-eu", Name: "web"}}
	prog, e := featureProgram(r), NewEmitter(Options{})
	prog.RouteConfigs[0].VirtualHosts[0].Domains = []string{"shop.test"}
	for _, step := range []struct {
		grants *tenancy.Grants
		want   string
	}{
		{nil, "[] [kind:Mapping name:web namespace:shop-eu]"},
		{shopGrants(), "[tenant:shop] [kind:Mapping name:web namespace:shop-eu tenant:shop]"},
	} {
		e.Attribute(step.grants, nil)
		host := tableOf(t, clean(t, e.Emit(prog)).Resources, "clear").VirtualHosts[0]
		if got := metadataText(host.Metadata, ownerMetadata) + " " + metadataText(host.Routes[0].Metadata, ownerMetadata); got != step.want {
			t.Errorf("got %s, want %s", got, step.want)
		}
	}
}

func TestRouteMetadataNamesTheCauseOfARejection(t *testing.T) {
	t.Parallel()
	policy := func(name string) ir.Origin { return ir.Origin{Kind: "RoutePolicy", Namespace: "default", Name: name} }
	policies := map[ir.Origin]*ir.RoutePolicy{
		policy("limit"): {Guards: []ir.PolicyGuard{{Descriptors: []ir.RateLimitDescriptor{{}}}}},
		policy("other"): {Guards: []ir.PolicyGuard{{}}},
	}
	limited := func(r *ir.Route) {
		r.Filters = ir.RouteFilters{ir.FilterRateLimit: &ir.RateLimitRoute{}}
		r.Policies = []ir.Origin{policy("gone"), policy("limit"), policy("other")}
	}
	respond := func(namespace string, reason ir.Reason) func(*ir.Route) {
		return func(r *ir.Route) {
			r.Origins[0].Namespace = namespace
			r.Forward = nil
			r.Direct = &ir.DirectResponse{Status: 503, Reason: reason}
		}
	}
	const byLimit = "[guard:globalRateLimit policy:RoutePolicy/default/limit]"
	for name, tc := range map[string]struct {
		edit         func(*ir.Route)
		hasRateLimit bool
		want         string
	}{
		"missing cluster":  {edit: func(r *ir.Route) { r.Forward = forward("gone") }, want: "[direct_response:[guard:closed] reason:no_backend]"},
		"invalid priority": {edit: func(r *ir.Route) { r.Forward.Priority = "low" }, want: "[direct_response:[guard:closed] reason:invalid_route]"},
		"invalid guard": {edit: func(r *ir.Route) { r.Features = []*ir.Feature{{JWT: &ir.JWT{}, Origins: []ir.Origin{policy("jwt")}}} },
			want: "[direct_response:[guard:closed policy:RoutePolicy/default/jwt] reason:invalid_policy]"},
		"response of the user":    {edit: respond("default", ""), want: "[]"},
		"not granted to a tenant": {edit: respond("shop-eu", ir.ReasonNotGranted), want: "[direct_response:[guard:closed policy:Tenant/shop] reason:not_granted]"},
		"not granted to another":  {edit: respond("default", ir.ReasonNotGranted), want: "[direct_response:[guard:closed] reason:not_granted]"},
		"global limit":            {edit: limited, hasRateLimit: true, want: "[rate_limiter_error:" + byLimit + " request_rate_limited:" + byLimit + "]"},
		"no rate limit service":   {edit: limited, want: "[]"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := featureRoute(t, "web", "")
			r.Origins = from("Mapping", "web")
			tc.edit(r)
			prog, e := featureProgram(r), NewEmitter(Options{})
			if tc.hasRateLimit {
				prog.Listeners[0].Chains[0].HTTP.Filters = []*ir.Filter{{Name: ir.FilterRateLimit, Config: &ir.RateLimit{Cluster: "a", Domain: "d"}}}
			}
			e.Attribute(shopGrants(), func(o ir.Origin) *ir.RoutePolicy { return policies[o] })
			if got := metadataText(routesOf(t, e.Emit(prog), "clear")[0].Metadata, rejectionMetadata); got != tc.want {
				t.Errorf("got %s, want %s", got, tc.want)
			}
		})
	}
}

func TestPolicyWithOnlyAWarningIsNotTheCauseOfAClosure(t *testing.T) {
	t.Parallel()
	warned := ir.Origin{Kind: "RoutePolicy", Namespace: "default", Name: "warned"}
	diagnostics := []snapshot.Diagnostic{{Severity: snapshot.Warning, Object: warned}, {Severity: snapshot.Error, Object: policyOrigin}}
	if got := unservable(diagnostics, nil)[directRejection].policies; !slices.Equal(got, []string{policyOrigin.String()}) {
		t.Errorf("the metadata names %q", got)
	}
	r := &ir.Route{Policies: []ir.Origin{warned, policyOrigin}}
	var d Degraded
	d.addClosed(r, diagnostics)
	if got := d.closed(r); got.Direct.Reason != ir.ReasonInvalidPolicy || !slices.Equal(got.Policies, []ir.Origin{policyOrigin, warned}) {
		t.Errorf("the closed route has the reason %s and the policies %v", got.Direct.Reason, got.Policies)
	}
}

func TestAttributionKeepsTheUsersOtherLogFields(t *testing.T) {
	t.Parallel()
	var f checks.Errors
	own := ir.AccessLog{Type: "file", Path: "/dev/null", JSON: map[string]string{"status": "mine", "team": "shop", "grpc_status": "mine"}}
	m, file := &hcmv3.HttpConnectionManager{AccessLog: accessLogs([]ir.AccessLog{own}, nil, &f)}, &filev3.FileAccessLog{}
	attributeRequests(m, nil, "", &f)
	if err := m.AccessLog[0].GetTypedConfig().UnmarshalTo(file); err != nil {
		t.Fatal(err)
	}
	if got := file.GetLogFormat().GetJsonFormat().AsMap(); got["status"] != "%RESPONSE_CODE%" || got["team"] != "shop" || got["grpc_status"] != "mine" {
		t.Errorf("got %v", got)
	}
}

func TestAttributionReplacesOnlyItsOwnSpanTags(t *testing.T) {
	t.Parallel()
	var f checks.Errors
	literal := func(name string) *tagv3.CustomTag {
		return customTag(&ir.TracingTag{Tag: name, Kind: "literal", Value: "mine"}, &f)
	}
	format := &tagv3.CustomTag{Tag: "chancery.team", Type: &tagv3.CustomTag_Value{Value: "%PROTOCOL%"}}
	m := &hcmv3.HttpConnectionManager{Tracing: &hcmv3.HttpConnectionManager_Tracing{
		CustomTags: []*tagv3.CustomTag{literal("chancery.tenant"), literal("tenant"), format},
	}}
	attributeRequests(m, nil, "", &f)
	fitAttribution(m) // An older Envoy reads the attributes from metadata.
	var kept []string
	for _, tag := range m.Tracing.CustomTags {
		if tag.GetMetadata() == nil {
			kept = append(kept, tag.Tag)
		}
	}
	if want := []string{"tenant", "chancery.team"}; !slices.Equal(kept, want) {
		t.Errorf("got %q, want %q", kept, want)
	}
}

func TestConnectionsAreLoggedOnlyWithAttribution(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		enable             func(*Emitter, *tenancy.Grants, func(ir.Origin) *ir.RoutePolicy)
		cluster            string
		wantLog, wantCause bool
	}{
		"only route metrics": {(*Emitter).CountRoutes, "a", false, false},
		"open route":         {(*Emitter).Attribute, "a", true, false},
		"closed route":       {(*Emitter).Attribute, ir.ClosedCluster, true, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for _, udp := range []bool{false, true} {
				e := NewEmitter(Options{})
				tc.enable(e, nil, nil)
				listener := string(e.Emit(streamProgram(udp, tc.cluster)).Resources[ir.TypeListener][0].Value)
				hasLog, hasCause := strings.Contains(listener, fileLogger), strings.Contains(listener, string(ir.ReasonFailClosed))
				if hasLog != tc.wantLog || hasCause != tc.wantCause {
					t.Errorf("UDP is %v: the log exists: %v, and has a reason: %v", udp, hasLog, hasCause)
				}
			}
		})
	}
}

func TestEqualLimitsOfARouteUseTheSharedBucket(t *testing.T) {
	t.Parallel()
	const limit = `{"localRateLimit": {"requests": 1, "intervalMillis": 1000`
	r := featureRoute(t, "web", limit+`}}, `+limit+`, "perTarget": true}}, `+limit+`}}`)
	r.Origins = []ir.Origin{{Namespace: "shop-eu"}}
	bucket := routesOf(t, clean(t, emit(t, featureProgram(r))), "clear")[0].Metadata.FilterMetadata[guards.BucketMetadata].Fields[guards.LimitID(r.Features[0])]
	if owner, _, _ := strings.Cut(bucket.GetStringValue(), "/"); owner != policyOrigin.Namespace {
		t.Errorf("the bucket belongs to %q", owner)
	}
}

func TestNewTenantsEncodeOnlyTheRoutesWithLimitsAgain(t *testing.T) {
	t.Parallel()
	invalid := featureRoute(t, "invalid", "")
	invalid.Features = []*ir.Feature{nil}
	prog := featureProgram(featureRoute(t, "limited", limitGuard(1)), featureRoute(t, "guarded", denyOneClient), invalid)
	e := NewEmitter(Options{})
	e.Emit(prog)
	e.SetTenants(shopGrants())
	if got := e.Emit(prog).Units.Routes; got != 1 {
		t.Errorf("%d routes were encoded", got)
	}
}

func TestOnlyNamedRoutesNameTheirSpans(t *testing.T) {
	t.Parallel()
	prog := featureProgram(featureRoute(t, "web", ""), &ir.Route{Match: prefix("/"), Forward: forward("a")})
	prog.Listeners[0].Chains[0].HTTP.Tracing = &ir.Tracing{Driver: "opentelemetry", Cluster: "a", RouteNames: true}
	if routes := routesOf(t, clean(t, emit(t, prog)), "clear"); routes[0].Decorator.GetOperation() != "web" || routes[1].Decorator != nil {
		t.Errorf("got %v", routes)
	}
}
