package guards

import (
	"cmp"
	_ "embed"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"

	rulesv3 "github.com/envoyproxy/go-control-plane/envoy/config/common/mutation_rules/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	authzv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/ext_authz/v3"
	luav3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/lua/v3"
	matcherv3 "github.com/envoyproxy/go-control-plane/envoy/type/matcher/v3"
	typev3 "github.com/envoyproxy/go-control-plane/envoy/type/v3"
	"google.golang.org/protobuf/types/known/structpb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/build"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func init() { registerFeature(translateExternalAuth) }

func translateExternalAuth(b *featureBuilder, c *ir.ExternalAuth) {
	b.repeatsHeaders = keepsEveryLine(c)
	u, err := url.Parse(normalURL(c.Service.URL))
	appendsPath := c.ForwardAuth && !c.ExactURL
	checks.HeaderValue("pathPrefix", &ir.HeaderValue{Name: ":path", Value: c.PathPrefix}, &b.Errs)
	switch {
	case err != nil:
		b.invalid("service.url", "%v", err)
	case c.StatusOnError != 0 && (c.StatusOnError < 400 || c.StatusOnError > 599):
		b.invalid("statusOnError", "must be between 400 and 599")
	case c.Subrequest && (u.Host == "" || c.Service.GRPC || c.Body != nil || c.AllResponseHeaders):
		b.invalid("subrequest", "requires a URL, and cannot be combined with grpc, body or allResponseHeaders")
	case c.ForwardAuth && (u.Host == "" || c.Service.GRPC || c.Subrequest):
		b.invalid("forwardAuth", "requires a URL, and cannot be combined with grpc or subrequest")
	case c.ExactURL && !c.ForwardAuth:
		b.invalid("exactUrl", "requires forwardAuth")
	case c.Require200 && !c.ForwardAuth:
		b.invalid("require200", "requires forwardAuth")
	case c.KeepMethodAndHost && !c.ExactURL:
		b.invalid("keepMethodAndHost", "requires exactUrl")
	case c.PathPrefix != "" && !appendsPath:
		b.invalid("pathPrefix", "requires forwardAuth, and cannot be combined with exactUrl")
	case len(c.Context) > 0 && !c.Service.GRPC:
		b.invalid("context", "requires grpc")
	case c.Subrequest:
		addSubrequest(b, c, u)
	case c.SignInURL != "":
		b.invalid("signInUrl", "requires subrequest")
	default:
		replacing, appended := b.divideResponseHeaders(c)
		if len(appended) > 0 {
			b.ID = ShortHash(b.ID, appended)
		}
		config := routeExtAuthz(c, u, replacing, appended)
		config.FilterEnabledMetadata = b.skip.otherClients()
		x := b.add(orderExternalAuth, config)
		b.authBody = uint64(c.Body.Limit())
		if b.authBody > 0 && b.skip.id != "" && !b.Older {
			b.readSkipListsHeader()
		}
		if len(c.Context) > 0 {
			x.routeConfig = b.Errs.Pack("context", build.ExtAuthzRoute(&ir.ExtAuthzRoute{Context: c.Context}))
		}
	}
}

// retryHeaders make Envoy repeat an auth call that gets no response. subrequest.lua sends them too. With a retry_policy instead,
// Envoy 1.36 would ignore the conditions, and repeat a call after a 5xx response.
var retryHeaders = []*corev3.HeaderValue{
	{Key: "x-envoy-retry-on", Value: "connect-failure,refused-stream,reset"},
	{Key: "x-envoy-max-retries", Value: "2"},
}

func routeExtAuthz(c *ir.ExternalAuth, u *url.URL, replacing, appended []string) *authzv3.ExtAuthz {
	m := &authzv3.ExtAuthz{
		TransportApiVersion: corev3.ApiVersion_V3,
		FailureModeAllow:    c.FailOpen,
		// The service may belong to a tenant. It cannot change the request's host, path or framing, or select another route.
		ValidateMutations: true,
		DecoderHeaderMutationRules: &rulesv3.HeaderMutationRules{
			DisallowSystem:     wrapperspb.Bool(true),
			DisallowExpression: &matcherv3.RegexMatcher{Regex: strings.Join(ir.FramingHeaders(), "|")},
		},
	}
	if len(c.RequestHeaders) > 0 || !c.Service.GRPC {
		m.AllowedHeaders = build.ExactIgnoreCase(append([]string{"authorization"}, c.RequestHeaders...))
	}
	if c.StatusOnError != 0 {
		m.StatusOnError = &typev3.HttpStatus{Code: typev3.StatusCode(c.StatusOnError)}
	}
	if c.Body != nil {
		m.WithRequestBody = &authzv3.BufferSettings{MaxRequestBytes: c.Body.MaxBytes, AllowPartialMessage: c.Body.Partial}
	}
	if c.Service.GRPC {
		service := build.GRPCService(c.Service.Cluster, serviceTimeout(&c.Service))
		service.GetEnvoyGrpc().Authority = u.Host
		service.InitialMetadata = retryHeaders
		m.Services = &authzv3.ExtAuthz_GrpcService{GrpcService: service}
		return m
	}
	copied := build.ExactIgnoreCase(replacing)
	if c.AllResponseHeaders {
		regular := &matcherv3.StringMatcher{MatchPattern: &matcherv3.StringMatcher_SafeRegex{SafeRegex: &matcherv3.RegexMatcher{Regex: "[^:].*"}}}
		copied = &matcherv3.ListStringMatcher{Patterns: []*matcherv3.StringMatcher{regular}}
	}
	service := &authzv3.HttpService{
		ServerUri:             serviceURI(&c.Service),
		PathPrefix:            cmp.Or(c.PathPrefix, strings.TrimSuffix(u.EscapedPath(), "/")),
		AuthorizationRequest:  &authzv3.AuthorizationRequest{HeadersToAdd: retryHeaders},
		AuthorizationResponse: &authzv3.AuthorizationResponse{AllowedUpstreamHeaders: copied, AllowedUpstreamHeadersToAppend: build.ExactIgnoreCase(appended)},
	}
	if c.ForwardAuth {
		service.AuthorizationRequest.HeadersToAdd = append(forwardAuthHeaders(c, u), retryHeaders...)
		service.AuthorizationResponse.AllowedClientHeadersOnSuccess = build.ExactIgnoreCase([]string{"set-cookie"})
	}
	m.Services = &authzv3.ExtAuthz_HttpService{HttpService: service}
	return m
}

// subrequestScript implements nginx's auth_request. The ext_authz filter keeps the request's method, allows only status 200, and
// cannot redirect.
//
//go:embed subrequest.lua
var subrequestScript []byte

// subrequestMetadata is the namespace in which the script records that it has allowed a request.
const subrequestMetadata = "chancery.subrequest"

var urlVariable = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`\$\w*`) })

func addSubrequest(b *featureBuilder, c *ir.ExternalAuth, u *url.URL) {
	checks.HeaderValue("signInUrl", &ir.HeaderValue{Name: "location", Value: c.SignInURL}, &b.Errs)
	for _, v := range urlVariable().FindAllString(c.Service.URL+" "+c.SignInURL, -1) {
		if !slices.Contains([]string{"$scheme", "$host", "$http_host", "$request_uri", "$escaped_request_uri", "$request_method"}, v) {
			b.invalid("", "the variable %q is not supported in URLs", v)
		}
	}
	set := func(names []string) map[string]any {
		out := map[string]any{}
		for _, name := range names {
			out[strings.ToLower(name)] = true
		}
		return out
	}
	kept := slices.DeleteFunc(slices.Clone(c.ResponseHeaders), func(name string) bool { return !c.KeepsHeader(name) })
	settings, err := structpb.NewStruct(map[string]any{
		"id": b.ID, "cluster": c.Service.Cluster, "host": u.Host, "path": u.RequestURI(), "timeout": serviceTimeout(&c.Service),
		"sign_in": c.SignInURL, "send": set(c.RequestHeaders), "copy": set(c.ResponseHeaders), "keep": set(kept),
		"fail_open": c.FailOpen, "error_status": strconv.Itoa(int(cmp.Or(c.StatusOnError, http.StatusForbidden))),
	})
	if err != nil {
		b.invalid("", "%v", err)
	}
	b.add(orderExternalAuth, &luav3.Lua{
		DefaultSourceCode: build.DataSource(subrequestScript, ""), SharedVmId: subrequestMetadata, FilterContext: settings, ClearRouteCache: wrapperspb.Bool(false),
	})
	// Envoy continues with the next filter after an error in a script.
	b.evidence = append(b.evidence, build.HasMetadata(subrequestMetadata, []string{b.ID}, build.AnyValue))
}
