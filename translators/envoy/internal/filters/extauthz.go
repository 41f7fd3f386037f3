package filters

import (
	"net/http"
	"strings"

	accesslogv3 "github.com/envoyproxy/go-control-plane/envoy/config/accesslog/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	authzv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/ext_authz/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	typev3 "github.com/envoyproxy/go-control-plane/envoy/type/v3"
	"google.golang.org/protobuf/types/known/structpb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/build"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// extAuthz builds the global external authorization filter. Without a usable service, the filter fails closed (500), except on the
// routes that disable it.
func extAuthz(c *ir.ExtAuthz, present func(string) bool, f *checks.Errors) *authzv3.ExtAuthz {
	if failsClosed(c, present) {
		return &authzv3.ExtAuthz{
			TransportApiVersion: corev3.ApiVersion_V3,
			Services:            &authzv3.ExtAuthz_GrpcService{GrpcService: build.GRPCService(checks.UnavailableCluster, 1)},
			StatusOnError:       &typev3.HttpStatus{Code: typev3.StatusCode_InternalServerError},
			FilterEnabled:       &corev3.RuntimeFractionalPercent{DefaultValue: &typev3.FractionalPercent{}},
			DenyAtDisable:       &corev3.RuntimeFeatureFlag{DefaultValue: wrapperspb.Bool(true), RuntimeKey: "chancery.ext_authz.closed"},
		}
	}
	if c.TimeoutMillis <= 0 {
		f.Add(checks.CodeValue, "timeout", "a timeout of %d ms is too short", c.TimeoutMillis)
	}
	out := &authzv3.ExtAuthz{
		TransportApiVersion: corev3.ApiVersion_V3,
		ClearRouteCache:     true,
		FailureModeAllow:    c.FailureModeAllow,
	}
	if c.StatusOnError != 0 {
		out.StatusOnError = &typev3.HttpStatus{Code: typev3.StatusCode(c.StatusOnError)}
	}
	if b := c.Body; b != nil {
		out.WithRequestBody = &authzv3.BufferSettings{MaxRequestBytes: b.MaxBytes, AllowPartialMessage: b.Partial}
	}
	if c.GRPC {
		out.Services = &authzv3.ExtAuthz_GrpcService{GrpcService: build.GRPCService(c.Cluster, c.TimeoutMillis)}
		return out
	}
	out.AllowedHeaders = build.ExactIgnoreCase(c.RequestHeaders)
	answer := build.ExactIgnoreCase(c.AnswerHeaders)
	service := &authzv3.HttpService{
		ServerUri: &corev3.HttpUri{
			Uri: c.URI, HttpUpstreamType: &corev3.HttpUri_Cluster{Cluster: c.Cluster}, Timeout: build.Millis(c.TimeoutMillis),
		},
		PathPrefix:            c.PathPrefix,
		AuthorizationResponse: &authzv3.AuthorizationResponse{AllowedUpstreamHeaders: answer, AllowedClientHeaders: answer},
	}
	if len(c.AddHeaders) > 0 {
		add := &authzv3.AuthorizationRequest{}
		for i := range c.AddHeaders {
			h := &c.AddHeaders[i]
			checks.HeaderName("authorization_request.headers_to_add", h.Name, f)
			checks.HeaderValue("authorization_request.headers_to_add", h, f)
			add.HeadersToAdd = append(add.HeadersToAdd, &corev3.HeaderValue{Key: h.Name, Value: h.Value})
		}
		service.AuthorizationRequest = add
	}
	out.Services = &authzv3.ExtAuthz_HttpService{HttpService: service}
	return out
}

// authBodyLimit returns the size of the body that the filter's service must see whole, or 0.
func authBodyLimit(x *ir.Filter) uint32 {
	if c, ok := x.Config.(*ir.ExtAuthz); ok {
		return c.Body.Limit()
	}
	return 0
}

func skipsAuthService(r *ir.Route) bool {
	auth, _ := r.Filters[ir.FilterExtAuthz].(*ir.ExtAuthzRoute)
	isDisabled := auth != nil && auth.Disabled
	return r.Own || isDisabled
}

// failsClosed reports whether the filter has no usable service.
func failsClosed(c *ir.ExtAuthz, present func(string) bool) bool {
	return c.Closed != "" || c.Cluster == "" || !present(c.Cluster)
}

// ClosedReply returns the response body for an ext_authz filter that fails closed, as in Emissary. It is nil without such a filter.
func ClosedReply(list []*ir.Filter, present func(string) bool) *hcmv3.LocalReplyConfig {
	for _, x := range list {
		c, is := x.Config.(*ir.ExtAuthz)
		if !is || !failsClosed(c, present) {
			continue
		}
		objects := ""
		for _, o := range x.Origins {
			objects += " " + o.Namespace + "/" + o.Name
		}
		return &hcmv3.LocalReplyConfig{Mappers: []*hcmv3.ResponseMapper{{
			Filter: &accesslogv3.AccessLogFilter{FilterSpecifier: &accesslogv3.AccessLogFilter_ResponseFlagFilter{
				ResponseFlagFilter: &accesslogv3.ResponseFlagFilter{Flags: []string{"UAEX"}}}},
			BodyFormatOverride: &corev3.SubstitutionFormatString{
				Format: &corev3.SubstitutionFormatString_JsonFormat{JsonFormat: &structpb.Struct{Fields: map[string]*structpb.Value{
					"message":     structpb.NewStringValue(strings.ReplaceAll("the AuthService"+objects+" is misconfigured; see its diagnostics", "%", "%%")),
					"request_id":  structpb.NewStringValue("%REQ(X-REQUEST-ID)%"),
					"status_code": structpb.NewNumberValue(http.StatusInternalServerError),
				}}}},
		}}}
	}
	return nil
}
