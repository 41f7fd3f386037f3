package clusters

import (
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	preservev3 "github.com/envoyproxy/go-control-plane/envoy/extensions/http/header_formatters/preserve_case/v3"
	upstreamv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/upstreams/http/v3"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/build"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/guards"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// protocolOptions builds the HTTP options of a cluster, or returns nil if all have Envoy's defaults.
func protocolOptions(c *ir.Cluster, f *checks.Errors) *anypb.Any {
	hasLimits := c.IdleTimeoutMillis != nil || c.MaxConnectionMillis != nil || c.MaxResponseHeadersKB != 0
	hasFilters := c.ForwardAuth || len(c.SecretHeaders) > 0
	if !c.HTTP2 && c.HTTPVersion == "" && !hasFilters && !hasLimits && len(c.HeaderCase) == 0 {
		return nil
	}
	out := &upstreamv3.HttpProtocolOptions{}
	if hasLimits {
		common := &corev3.HttpProtocolOptions{}
		if c.MaxResponseHeadersKB != 0 {
			common.MaxResponseHeadersKb = wrapperspb.UInt32(c.MaxResponseHeadersKB)
		}
		if c.IdleTimeoutMillis != nil {
			common.IdleTimeout = build.Timeout("typed_extension_protocol_options.common_http_protocol_options.idle_timeout", *c.IdleTimeoutMillis, f)
		}
		// 0 means no limit, as in Emissary. Envoy would drain each connection as soon as it opens.
		if c.MaxConnectionMillis != nil && *c.MaxConnectionMillis != 0 {
			common.MaxConnectionDuration = build.Timeout("typed_extension_protocol_options.common_http_protocol_options.max_connection_duration", *c.MaxConnectionMillis, f)
		}
		out.CommonHttpProtocolOptions = common
	}
	if c.ForwardAuth {
		out.HttpFilters = guards.ForwardAuthFilters(f)
	} else if len(c.SecretHeaders) > 0 {
		out.HttpFilters = secretHeaderFilters(c, f)
	}
	setHTTPVersion(out, c, f)
	return f.Pack("typed_extension_protocol_options", out)
}

func setHTTPVersion(out *upstreamv3.HttpProtocolOptions, c *ir.Cluster, f *checks.Errors) {
	http1, http2 := &corev3.Http1ProtocolOptions{}, &corev3.Http2ProtocolOptions{}
	if len(c.HeaderCase) > 0 {
		http1.HeaderKeyFormat = PreserveCase(f)
	}
	explicit := &upstreamv3.HttpProtocolOptions_ExplicitHttpConfig{}
	out.UpstreamProtocolOptions = &upstreamv3.HttpProtocolOptions_ExplicitHttpConfig_{ExplicitHttpConfig: explicit}
	switch {
	case c.HTTP2:
		explicit.ProtocolConfig = &upstreamv3.HttpProtocolOptions_ExplicitHttpConfig_Http2ProtocolOptions{Http2ProtocolOptions: http2}
	case c.HTTPVersion == "":
		explicit.ProtocolConfig = &upstreamv3.HttpProtocolOptions_ExplicitHttpConfig_HttpProtocolOptions{HttpProtocolOptions: http1}
	case c.HTTPVersion == ir.HTTPVersionOfClient:
		both := &upstreamv3.HttpProtocolOptions_UseDownstreamHttpConfig{HttpProtocolOptions: http1, Http2ProtocolOptions: http2}
		out.UpstreamProtocolOptions = &upstreamv3.HttpProtocolOptions_UseDownstreamProtocolConfig{UseDownstreamProtocolConfig: both}
	case c.HTTPVersion == ir.HTTPVersionNegotiated && c.TLS != nil:
		both := &upstreamv3.HttpProtocolOptions_AutoHttpConfig{HttpProtocolOptions: http1, Http2ProtocolOptions: http2}
		out.UpstreamProtocolOptions = &upstreamv3.HttpProtocolOptions_AutoConfig{AutoConfig: both}
	default:
		f.Add(checks.CodeValue, "typed_extension_protocol_options", "the HTTP version %q must be client, or with TLS negotiated", c.HTTPVersion)
	}
}

// PreserveCase preserves the case of header names. Envoy cannot override the case of individual headers.
func PreserveCase(f *checks.Errors) *corev3.Http1ProtocolOptions_HeaderKeyFormat {
	return &corev3.Http1ProtocolOptions_HeaderKeyFormat{HeaderFormat: &corev3.Http1ProtocolOptions_HeaderKeyFormat_StatefulFormatter{
		StatefulFormatter: &corev3.TypedExtensionConfig{
			Name: "preserve_case", TypedConfig: f.Pack("header_key_format", &preservev3.PreserveCaseFormatterConfig{}),
		}}}
}
