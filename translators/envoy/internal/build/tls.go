package build

import (
	"cmp"
	"net/netip"
	"strings"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	quicv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/transport_sockets/quic/v3"
	tlsv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/transport_sockets/tls/v3"
	matcherv3 "github.com/envoyproxy/go-control-plane/envoy/type/matcher/v3"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/ir"
)

var tlsVersions = map[string]tlsv3.TlsParameters_TlsProtocol{
	"":    tlsv3.TlsParameters_TLS_AUTO,
	"1.0": tlsv3.TlsParameters_TLSv1_0,
	"1.1": tlsv3.TlsParameters_TLSv1_1,
	"1.2": tlsv3.TlsParameters_TLSv1_2,
	"1.3": tlsv3.TlsParameters_TLSv1_3,
}

// signatureAlgorithms are Envoy's defaults in its order, followed by those for P-521 and Ed25519 keys. Envoy serves certificates
// with these keys, but by default rejects a peer that has one.
var signatureAlgorithms = []string{
	"ecdsa_secp256r1_sha256", "rsa_pss_rsae_sha256", "rsa_pkcs1_sha256",
	"ecdsa_secp384r1_sha384", "rsa_pss_rsae_sha384", "rsa_pkcs1_sha384",
	"rsa_pss_rsae_sha512", "rsa_pkcs1_sha512", "rsa_pkcs1_sha1",
	"ecdsa_secp521r1_sha512", "ed25519",
}

// tlsParameters builds the settings common to upstream and downstream TLS, or returns nil if all have Envoy's defaults.
func tlsParameters(p *ir.TLSParams, f *checks.Errors) *tlsv3.TlsParameters {
	lowest, known := tlsVersions[p.MinVersion]
	if !known {
		f.Add(checks.CodeValue, "tls_params.tls_minimum_protocol_version", "%q must be one of 1.0, 1.1, 1.2, 1.3", p.MinVersion)
	}
	highest, known := tlsVersions[p.MaxVersion]
	if !known {
		f.Add(checks.CodeValue, "tls_params.tls_maximum_protocol_version", "%q must be one of 1.0, 1.1, 1.2, 1.3", p.MaxVersion)
	}
	checks.TLSRange("tls_params", lowest, highest, f)
	if lowest == 0 && highest == 0 && len(p.CipherSuites) == 0 && len(p.Curves) == 0 {
		return nil
	}
	return &tlsv3.TlsParameters{
		TlsMinimumProtocolVersion: lowest, TlsMaximumProtocolVersion: highest,
		CipherSuites: p.CipherSuites, EcdhCurves: p.Curves,
	}
}

// DownstreamTLS builds the transport socket that terminates TLS. QUIC wraps the same context in another message.
func DownstreamTLS(t *ir.DownstreamTLS, quic bool, f *checks.Errors) *corev3.TransportSocket {
	common := &tlsv3.CommonTlsContext{TlsParams: tlsParameters(&t.Params, f), AlpnProtocols: t.Params.ALPN}
	for _, c := range t.Certificates {
		common.TlsCertificateSdsSecretConfigs = append(common.TlsCertificateSdsSecretConfigs, SDSSecret(c))
	}
	if len(t.Certificates) == 0 {
		f.Add(checks.CodeMissing, "transport_socket.common_tls_context", "no certificate is specified")
	}
	switch {
	case len(t.VerifySAN) > 0 && !t.VerifiesClients(): // Envoy would admit a client with any name.
		f.Add(checks.CodeValue, "transport_socket.common_tls_context", "verifying the names of clients requires a certificate of a trusted CA")
	case len(t.VerifySAN) > 0:
		common.ValidationContextType = combinedValidation(requireNames(t.VerifySAN), t.Validation)
	case t.Validation != "" && t.AcceptUntrusted:
		common.ValidationContextType = combinedValidation(&tlsv3.CertificateValidationContext{TrustChainVerification: tlsv3.CertificateValidationContext_ACCEPT_UNTRUSTED}, t.Validation)
	case t.Validation != "":
		common.ValidationContextType = &tlsv3.CommonTlsContext_ValidationContextSdsSecretConfig{ValidationContextSdsSecretConfig: SDSSecret(t.Validation)}
	}
	if t.Validation != "" && !quic { // QUIC has no client certificates.
		common.TlsParams = cmp.Or(common.TlsParams, &tlsv3.TlsParameters{})
		common.TlsParams.SignatureAlgorithms = signatureAlgorithms
	}
	context := &tlsv3.DownstreamTlsContext{CommonTlsContext: common}
	if t.RequireClientCertificate {
		context.RequireClientCertificate = wrapperspb.Bool(true)
	}
	if quic {
		return TransportSocket("envoy.transport_sockets.quic", f.Pack("transport_socket", &quicv3.QuicDownstreamTransport{DownstreamTlsContext: context}))
	}
	return TransportSocket("envoy.transport_sockets.tls", f.Pack("transport_socket", context))
}

// UpstreamTLS builds the transport socket that originates TLS.
func UpstreamTLS(t *ir.UpstreamTLS, f *checks.Errors) *corev3.TransportSocket {
	// As a client, Envoy defaults to at most TLS 1.2, with X25519 and P-256 only.
	params := t.Params
	params.MaxVersion = cmp.Or(params.MaxVersion, "1.3")
	if len(params.Curves) == 0 {
		params.Curves = []string{"X25519", "P-256", "P-384", "P-521"}
	}
	common := &tlsv3.CommonTlsContext{TlsParams: tlsParameters(&params, f), AlpnProtocols: t.Params.ALPN}
	common.TlsParams.SignatureAlgorithms = signatureAlgorithms
	if t.Certificate != "" {
		common.TlsCertificateSdsSecretConfigs = []*tlsv3.SdsSecretConfig{SDSSecret(t.Certificate)}
	}
	switch {
	case t.Validation == "" && len(t.VerifySAN) > 0:
		f.Add(checks.CodeValue, "transport_socket.common_tls_context", "verifying the names in the server's certificate requires CA certificates")
	case len(t.VerifySAN) > 0:
		common.ValidationContextType = combinedValidation(requireNames(t.VerifySAN), t.Validation)
	case t.Validation != "":
		common.ValidationContextType = &tlsv3.CommonTlsContext_ValidationContextSdsSecretConfig{ValidationContextSdsSecretConfig: SDSSecret(t.Validation)}
	}
	return TransportSocket("envoy.transport_sockets.tls", f.Pack("transport_socket", &tlsv3.UpstreamTlsContext{CommonTlsContext: common, Sni: t.SNI}))
}

// requireNames accepts only a certificate with one of the subject alternative names.
func requireNames(names []string) *tlsv3.CertificateValidationContext {
	rules := &tlsv3.CertificateValidationContext{}
	for _, n := range names {
		kind := tlsv3.SubjectAltNameMatcher_DNS
		if address, err := netip.ParseAddr(n); err == nil {
			kind, n = tlsv3.SubjectAltNameMatcher_IP_ADDRESS, address.String()
		} else if strings.Contains(n, ":") { // every URI has a colon, and no DNS name does
			kind = tlsv3.SubjectAltNameMatcher_URI
		}
		rules.MatchTypedSubjectAltNames = append(rules.MatchTypedSubjectAltNames, &tlsv3.SubjectAltNameMatcher{
			SanType: kind,
			Matcher: &matcherv3.StringMatcher{MatchPattern: &matcherv3.StringMatcher_Exact{Exact: n}},
		})
	}
	return rules
}

// combinedValidation combines validation rules with the CA certificates of a secret.
func combinedValidation(rules *tlsv3.CertificateValidationContext, secret string) *tlsv3.CommonTlsContext_CombinedValidationContext {
	return &tlsv3.CommonTlsContext_CombinedValidationContext{
		CombinedValidationContext: &tlsv3.CommonTlsContext_CombinedCertificateValidationContext{
			DefaultValidationContext: rules, ValidationContextSdsSecretConfig: SDSSecret(secret),
		}}
}

func TransportSocket(name string, config *anypb.Any) *corev3.TransportSocket {
	return &corev3.TransportSocket{Name: name, ConfigType: &corev3.TransportSocket_TypedConfig{TypedConfig: config}}
}
