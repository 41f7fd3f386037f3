package envoy

import (
	"cmp"
	"slices"

	rulesv3 "github.com/envoyproxy/go-control-plane/envoy/config/common/mutation_rules/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	matcherv3 "github.com/envoyproxy/go-control-plane/envoy/type/matcher/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/build"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/clusters"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/filters"
	"github.com/chancery-gateway/chancery/translators/ir"
)

const httpManagerName = "envoy.filters.network.http_connection_manager"

// httpManager builds the HTTP connection manager, which gets its routes over RDS. present reports whether a cluster exists.
func httpManager(c *ir.HTTPChain, quic bool, timeouts ClientTimeouts, slots *scope, present func(string) bool, f *checks.Errors) *listenerv3.Filter {
	s := c.Settings
	if s == nil {
		s = &ir.HTTPSettings{}
	}
	m := &hcmv3.HttpConnectionManager{
		StatPrefix: c.StatPrefix,
		RouteSpecifier: &hcmv3.HttpConnectionManager_Rds{Rds: &hcmv3.Rds{
			ConfigSource: build.WarmingADS, RouteConfigName: c.RouteConfig,
		}},
		HttpFilters:               filters.OfChain(c.Filters, s, slots.login(), present, f),
		UseRemoteAddress:          wrapperspb.Bool(s.UseRemoteAddress),
		XffNumTrustedHops:         c.TrustedHops,
		StripTrailingHostDot:      c.StripTrailingHostDot,
		NormalizePath:             wrapperspb.Bool(true),
		MergeSlashes:              s.MergeSlashes,
		ServerName:                s.ServerName,
		StripMatchingHostPort:     s.StripMatchingHostPort,
		PreserveExternalRequestId: s.PreserveExternalRequestID,
		CommonHttpProtocolOptions: commonOptions(s, f),
		HttpProtocolOptions:       http1Options(s, f),
	}
	// Otherwise Envoy closes an idle HTTP/1 connection at its age, and the client's next request can fail.
	m.Http1SafeMaxConnectionDuration = s.MaxConnectionMillis > 0
	if s.RejectEscapedSlashes {
		m.PathWithEscapedSlashesAction = hcmv3.HttpConnectionManager_REJECT_REQUEST
	} else if s.RedirectEscapedSlashes {
		m.PathWithEscapedSlashesAction = hcmv3.HttpConnectionManager_UNESCAPE_AND_REDIRECT
	}
	if timeouts.RequestHeaders > 0 {
		m.RequestHeadersTimeout = build.Millis(timeouts.RequestHeaders.Milliseconds())
	}
	if s.MaxRequestHeadersKB != 0 {
		m.MaxRequestHeadersKb = wrapperspb.UInt32(s.MaxRequestHeadersKB)
	}
	if c.MaxConcurrentStreams != 0 {
		m.Http2ProtocolOptions = &corev3.Http2ProtocolOptions{MaxConcurrentStreams: wrapperspb.UInt32(c.MaxConcurrentStreams)}
	}
	if c.ResetInvalidStreams {
		m.Http2ProtocolOptions = cmp.Or(m.Http2ProtocolOptions, &corev3.Http2ProtocolOptions{})
		m.Http2ProtocolOptions.OverrideStreamErrorOnInvalidHttpMessage = wrapperspb.Bool(true)
	}
	if quic {
		m.CodecType = hcmv3.HttpConnectionManager_HTTP3
		m.Http3ProtocolOptions = &corev3.Http3ProtocolOptions{}
	}
	if c.TLSTerminated { // Envoy overwrites x-forwarded-proto too.
		https := &corev3.SchemeHeaderTransformation_SchemeToOverwrite{SchemeToOverwrite: "https"}
		m.SchemeHeaderTransformation = &corev3.SchemeHeaderTransformation{Transformation: https}
	}
	filters.RemoveEarly(m, c, f)
	if c.TrustedProxies.Ranges != "" {
		filters.TrustProxies(m, c, f)
	} else if entries := filters.ForwardedEntries(c); entries > 0 {
		filters.MutateEarly(m, filters.PlainAddresses(entries), f)
	}
	if c.ForwardedPort != 0 {
		filters.ForwardHostAndPort(m, c, f)
	}
	if c.KeepsClaimedProto {
		filters.MutateEarly(m, []*rulesv3.HeaderMutation{build.SetHeader(ir.ClaimedProtoHeader, "%REQ(x-forwarded-proto)%")}, f)
	}
	if c.HealthPath != "" {
		m.HttpFilters = slices.Insert(m.HttpFilters, 0, healthFilter(c.HealthPath, f))
	}
	if c.Label != "" {
		filters.MutateEarly(m, []*rulesv3.HeaderMutation{build.SetHeader(ir.LabelHeader, c.Label)}, f)
	}
	clientCertificates(m, s, f)
	m.AccessLog = append(accessLogs(c.AccessLogs, present, f), accessLogs(s.AccessLogs, present, f)...)
	m.LocalReplyConfig = filters.ClosedReply(c.Filters, present)
	if t := c.Tracing; t != nil && present(t.Cluster) {
		m.Tracing = tracing(t, f)
	}
	return &listenerv3.Filter{Name: httpManagerName, ConfigType: &listenerv3.Filter_TypedConfig{TypedConfig: f.Pack("http_connection_manager", m)}}
}

// commonOptions returns nil if all options have Envoy's defaults.
func commonOptions(s *ir.HTTPSettings, f *checks.Errors) *corev3.HttpProtocolOptions {
	out := &corev3.HttpProtocolOptions{
		MaxHeadersCount:          build.NonZeroUInt32(s.MaxRequestHeaders),
		MaxRequestsPerConnection: build.NonZeroUInt32(s.MaxRequestsPerConnection),
	}
	if s.MaxConnectionMillis > 0 {
		out.MaxConnectionDuration = build.Millis(s.MaxConnectionMillis)
	}
	if s.IdleTimeoutMillis != nil {
		out.IdleTimeout = build.Timeout("common_http_protocol_options.idle_timeout", build.ClientIdleMillis(*s.IdleTimeoutMillis), f)
	}
	if a := s.HeadersWithUnderscoresAction; a != "" {
		v, known := corev3.HttpProtocolOptions_HeadersWithUnderscoresAction_value[a]
		if !known {
			f.Add(checks.CodeValue, "common_http_protocol_options.headers_with_underscores_action", "%q must be one of ALLOW, REJECT_REQUEST, DROP_HEADER", a)
		}
		out.HeadersWithUnderscoresAction = corev3.HttpProtocolOptions_HeadersWithUnderscoresAction(v)
	}
	if proto.Size(out) == 0 {
		return nil
	}
	return out
}

// http1Options builds the options of HTTP/1. Proper case takes precedence over overrides, as in Emissary.
func http1Options(s *ir.HTTPSettings, f *checks.Errors) *corev3.Http1ProtocolOptions {
	out := &corev3.Http1ProtocolOptions{AcceptHttp_10: s.AcceptHTTP10, AllowChunkedLength: s.AllowChunkedLength}
	// Some clients send "Upgrade: TLS/1.2" (RFC 2817) with ordinary requests, and Envoy would respond with 403.
	out.IgnoreHttp_11Upgrade = []*matcherv3.StringMatcher{{MatchPattern: &matcherv3.StringMatcher_Prefix{Prefix: "TLS/"}, IgnoreCase: true}}
	if s.LenientHTTP1 {
		out.DefaultHostForHttp_10 = "_" // the name of nginx's default server
	}
	switch {
	case s.ProperCase:
		out.HeaderKeyFormat = &corev3.Http1ProtocolOptions_HeaderKeyFormat{HeaderFormat: &corev3.Http1ProtocolOptions_HeaderKeyFormat_ProperCaseWords_{
			ProperCaseWords: &corev3.Http1ProtocolOptions_HeaderKeyFormat_ProperCaseWords{}}}
	case len(s.HeaderCaseOverrides) > 0:
		out.HeaderKeyFormat = clusters.PreserveCase(f)
	}
	return out
}

func clientCertificates(m *hcmv3.HttpConnectionManager, s *ir.HTTPSettings, f *checks.Errors) {
	if a := s.ForwardClientCertDetails; a != "" {
		v, known := hcmv3.HttpConnectionManager_ForwardClientCertDetails_value[a]
		if !known {
			f.Add(checks.CodeValue, "forward_client_cert_details", "%q must be one of SANITIZE, FORWARD_ONLY, APPEND_FORWARD, SANITIZE_SET, ALWAYS_FORWARD_ONLY", a)
		}
		m.ForwardClientCertDetails = hcmv3.HttpConnectionManager_ForwardClientCertDetails(v)
	}
	if len(s.SetCurrentClientCertDetails) == 0 {
		return
	}
	d := &hcmv3.HttpConnectionManager_SetCurrentClientCertDetails{}
	for _, key := range s.SetCurrentClientCertDetails {
		switch key {
		case "subject":
			d.Subject = wrapperspb.Bool(true)
		case "cert":
			d.Cert = true
		case "chain":
			d.Chain = true
		case "dns":
			d.Dns = true
		case "uri":
			d.Uri = true
		default:
			f.Add(checks.CodeValue, "set_current_client_cert_details", "%q must be one of subject, cert, chain, dns, uri", key)
		}
	}
	m.SetCurrentClientCertDetails = d
}
