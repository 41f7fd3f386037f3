package validator

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"math/big"
	"strings"
	"time"

	bootstrapv3 "github.com/envoyproxy/go-control-plane/envoy/config/bootstrap/v3"
	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	metricsv3 "github.com/envoyproxy/go-control-plane/envoy/config/metrics/v3"
	corsv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/cors/v3"
	routerv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/router/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	tcpv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/tcp_proxy/v3"
	caresv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/network/dns_resolver/cares/v3"
	tlsv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/transport_sockets/tls/v3"
	upstreamv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/upstreams/http/v3"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/structpb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/chancery-gateway/chancery/snapshot/abbreviate"
)

// Resource names of the validator. Units are sent under the probe names instead of their own.
const (
	probeRoutes      = "probe-routes"
	probeChainRoutes = "probe-chain-routes"
	probeCertificate = "probe-certificate"
	probeTrustedCA   = "probe-anchors"
	probeCredential  = "probe-credential"
	probeExtension   = "probe-extension"
	probeEndpoints   = "probe-endpoints"
	probeListener    = "probe"
	probeCluster     = "probe-cluster-"
	adsCluster       = "chancery.validator/ads"
)

// extensionTypes are the filter types that an extension unit may hold. Envoy requires an ECDS subscription to list them.
var extensionTypes = []string{
	"envoy.extensions.common.matching.v3.ExtensionWithMatcher",
	"envoy.extensions.filters.http.api_key_auth.v3.ApiKeyAuth",
	"envoy.extensions.filters.http.basic_auth.v3.BasicAuth",
	"envoy.extensions.filters.http.buffer.v3.Buffer",
	"envoy.extensions.filters.http.compressor.v3.Compressor",
	"envoy.extensions.filters.http.cors.v3.Cors",
	"envoy.extensions.filters.http.csrf.v3.CsrfPolicy",
	"envoy.extensions.filters.http.custom_response.v3.CustomResponse",
	"envoy.extensions.filters.http.ext_authz.v3.ExtAuthz",
	"envoy.extensions.filters.http.ext_proc.v3.ExternalProcessor",
	"envoy.extensions.filters.http.fault.v3.HTTPFault",
	"envoy.extensions.filters.http.grpc_json_transcoder.v3.GrpcJsonTranscoder",
	"envoy.extensions.filters.http.grpc_stats.v3.FilterConfig",
	"envoy.extensions.filters.http.grpc_web.v3.GrpcWeb",
	"envoy.extensions.filters.http.header_mutation.v3.HeaderMutation",
	"envoy.extensions.filters.http.jwt_authn.v3.JwtAuthentication",
	"envoy.extensions.filters.http.local_ratelimit.v3.LocalRateLimit",
	"envoy.extensions.filters.http.lua.v3.Lua",
	"envoy.extensions.filters.http.oauth2.v3.OAuth2",
	"envoy.extensions.filters.http.ratelimit.v3.RateLimit",
	"envoy.extensions.filters.http.rbac.v3.RBAC",
	"envoy.extensions.filters.http.set_metadata.v3.Config",
	"envoy.extensions.filters.http.stateful_session.v3.StatefulSession",
	"envoy.extensions.filters.http.wasm.v3.Wasm",
}

func mustAny(m proto.Message) *anypb.Any {
	a, err := anypb.New(m)
	if err != nil {
		panic(err) // only invalid UTF-8 fails, which these messages do not contain
	}
	return a
}

func mustMarshal(m proto.Message) []byte {
	b, err := proto.MarshalOptions{Deterministic: true}.Marshal(m)
	if err != nil {
		panic(err) // see mustAny
	}
	return b
}

var overADS = &corev3.ConfigSource{ResourceApiVersion: corev3.ApiVersion_V3, ConfigSourceSpecifier: &corev3.ConfigSource_Ads{Ads: &corev3.AggregatedConfigSource{}}}

func overSDS(name string) *tlsv3.SdsSecretConfig {
	return &tlsv3.SdsSecretConfig{Name: name, SdsConfig: overADS}
}

func pipe(path string) *corev3.Address {
	return &corev3.Address{Address: &corev3.Address_Pipe{Pipe: &corev3.Pipe{Path: path}}}
}

func loopback(port uint32) *corev3.Address {
	return &corev3.Address{Address: &corev3.Address_SocketAddress{SocketAddress: &corev3.SocketAddress{Address: "127.0.0.1", PortSpecifier: &corev3.SocketAddress_PortValue{PortValue: port}}}}
}

// bootstrap returns the child's bootstrap as JSON. runtime is the serving Envoy's runtime layer, which affects validation
// results. confined is set if the child has its own network namespace.
func bootstrap(ads, admin string, runtime map[string]any, confined bool) ([]byte, error) {
	layer, err := structpb.NewStruct(runtime)
	if err != nil {
		return nil, fmt.Errorf("invalid Envoy runtime settings: %w", err)
	}
	b := &bootstrapv3.Bootstrap{
		Node:            &corev3.Node{Id: "validator", Cluster: "chancery"},
		Admin:           &bootstrapv3.Admin{Address: pipe(admin)},
		StaticResources: &bootstrapv3.Bootstrap_StaticResources{Listeners: []*listenerv3.Listener{subscriberListener()}, Clusters: []*clusterv3.Cluster{newADSCluster(ads), subscriberCluster()}},
		DynamicResources: &bootstrapv3.Bootstrap_DynamicResources{LdsConfig: overADS, CdsConfig: overADS,
			AdsConfig: &corev3.ApiConfigSource{ApiType: corev3.ApiConfigSource_DELTA_GRPC, TransportApiVersion: corev3.ApiVersion_V3,
				SetNodeOnFirstMessageOnly: true, // the node lists every extension, which would add 50 kB to each ACK
				GrpcServices:              []*corev3.GrpcService{{TargetSpecifier: &corev3.GrpcService_EnvoyGrpc_{EnvoyGrpc: &corev3.GrpcService_EnvoyGrpc{ClusterName: adsCluster}}}}}},
		LayeredRuntime: &bootstrapv3.LayeredRuntime{Layers: []*bootstrapv3.RuntimeLayer{{Name: "static_layer", LayerSpecifier: &bootstrapv3.RuntimeLayer_StaticLayer{StaticLayer: layer}}}},
		// The statistics of 5,000 clusters cost more than the clusters themselves.
		StatsConfig: &metricsv3.StatsConfig{StatsMatcher: &metricsv3.StatsMatcher{StatsMatcher: &metricsv3.StatsMatcher_RejectAll{RejectAll: true}}},
	}
	credential := &tlsv3.GenericSecret{Secret: &corev3.DataSource{Specifier: &corev3.DataSource_InlineString{InlineString: "probe"}}}
	b.StaticResources.Secrets = []*tlsv3.Secret{{Name: probeCredential, Type: &tlsv3.Secret_GenericSecret{GenericSecret: credential}}}
	if !confined {
		// Use a resolver address that refuses connections, so that no query leaves the host and no cluster waits for DNS.
		b.TypedDnsResolverConfig = &corev3.TypedExtensionConfig{Name: "envoy.network.dns_resolver.cares", TypedConfig: mustAny(&caresv3.CaresDnsResolverConfig{
			Resolvers: []*corev3.Address{loopback(1)}, UseResolversAsFallback: false,
			DnsResolverOptions: &corev3.DnsResolverOptions{UseTcpForDnsLookups: true, NoDefaultSearchDomain: true},
		})}
	}
	return protojson.Marshal(b)
}

// subscriberListener returns the static listener that subscribes to the probe names for RDS, ECDS and SDS. It does not bind.
func subscriberListener() *listenerv3.Listener {
	urls := make([]string, len(extensionTypes))
	for i, t := range extensionTypes {
		urls[i] = "type.googleapis.com/" + t
	}
	manager := &hcmv3.HttpConnectionManager{
		StatPrefix:     "probe",
		RouteSpecifier: &hcmv3.HttpConnectionManager_Rds{Rds: &hcmv3.Rds{ConfigSource: overADS, RouteConfigName: probeRoutes}},
		HttpFilters: []*hcmv3.HttpFilter{
			{Name: probeExtension, ConfigType: &hcmv3.HttpFilter_ConfigDiscovery{ConfigDiscovery: &corev3.ExtensionConfigSource{ConfigSource: overADS, TypeUrls: urls}}},
			{Name: "envoy.filters.http.router", ConfigType: &hcmv3.HttpFilter_TypedConfig{TypedConfig: mustAny(&routerv3.Router{})}},
		},
	}
	tls := &tlsv3.DownstreamTlsContext{CommonTlsContext: &tlsv3.CommonTlsContext{
		TlsCertificateSdsSecretConfigs: []*tlsv3.SdsSecretConfig{overSDS(probeCertificate)},
		ValidationContextType:          &tlsv3.CommonTlsContext_ValidationContextSdsSecretConfig{ValidationContextSdsSecretConfig: overSDS(probeTrustedCA)},
	}}
	return &listenerv3.Listener{
		Name: "chancery.validator/probe", Address: loopback(1), BindToPort: wrapperspb.Bool(false),
		FilterChains: []*listenerv3.FilterChain{{
			Filters:         []*listenerv3.Filter{{Name: "envoy.filters.network.http_connection_manager", ConfigType: &listenerv3.Filter_TypedConfig{TypedConfig: mustAny(manager)}}},
			TransportSocket: &corev3.TransportSocket{Name: "envoy.transport_sockets.tls", ConfigType: &corev3.TransportSocket_TypedConfig{TypedConfig: mustAny(tls)}},
		}},
	}
}

func newADSCluster(ads string) *clusterv3.Cluster {
	http2 := &upstreamv3.HttpProtocolOptions{UpstreamProtocolOptions: &upstreamv3.HttpProtocolOptions_ExplicitHttpConfig_{ExplicitHttpConfig: &upstreamv3.HttpProtocolOptions_ExplicitHttpConfig{
		ProtocolConfig: &upstreamv3.HttpProtocolOptions_ExplicitHttpConfig_Http2ProtocolOptions{Http2ProtocolOptions: &corev3.Http2ProtocolOptions{}}}}}
	return &clusterv3.Cluster{
		Name: adsCluster, ClusterDiscoveryType: &clusterv3.Cluster_Type{Type: clusterv3.Cluster_STATIC},
		TypedExtensionProtocolOptions: map[string]*anypb.Any{"envoy.extensions.upstreams.http.v3.HttpProtocolOptions": mustAny(http2)},
		LoadAssignment: &endpointv3.ClusterLoadAssignment{ClusterName: adsCluster, Endpoints: []*endpointv3.LocalityLbEndpoints{{
			LbEndpoints: []*endpointv3.LbEndpoint{{HostIdentifier: &endpointv3.LbEndpoint_Endpoint{Endpoint: &endpointv3.Endpoint{Address: pipe(ads)}}}}}}},
	}
}

// subscriberCluster returns the static cluster that subscribes to the probe name for EDS.
func subscriberCluster() *clusterv3.Cluster {
	return &clusterv3.Cluster{Name: probeEndpoints, ClusterDiscoveryType: &clusterv3.Cluster_Type{Type: clusterv3.Cluster_EDS},
		EdsClusterConfig: &clusterv3.Cluster_EdsClusterConfig{EdsConfig: overADS}}
}

// placeholders are valid resources that fill the probe names, and complete a listener, while no unit is tested in their
// place.
type placeholders struct {
	certificate, trustedCA []byte // Secret without a name
	extension              []byte // TypedExtensionConfig without a name
	chain                  []byte // FilterChain for a listener that is validated without its own
}

func newPlaceholders() (*placeholders, error) {
	k, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	c := &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "probe"}, DNSNames: []string{"probe"}, IsCA: true,
		BasicConstraintsValid: true, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().AddDate(100, 0, 0)}
	der, err := x509.CreateCertificate(rand.Reader, c, c, &k.PublicKey, k)
	if err != nil {
		return nil, err
	}
	private, err := x509.MarshalPKCS8PrivateKey(k)
	if err != nil {
		return nil, err
	}
	inline := func(kind string, der []byte) *corev3.DataSource {
		return &corev3.DataSource{Specifier: &corev3.DataSource_InlineBytes{InlineBytes: pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der})}}
	}
	return &placeholders{
		certificate: mustMarshal(&tlsv3.Secret{Type: &tlsv3.Secret_TlsCertificate{TlsCertificate: &tlsv3.TlsCertificate{
			CertificateChain: inline("CERTIFICATE", der), PrivateKey: inline("PRIVATE KEY", private)}}}),
		trustedCA: mustMarshal(&tlsv3.Secret{Type: &tlsv3.Secret_ValidationContext{ValidationContext: &tlsv3.CertificateValidationContext{TrustedCa: inline("CERTIFICATE", der)}}}),
		extension: mustMarshal(&corev3.TypedExtensionConfig{TypedConfig: mustAny(&corsv3.Cors{})}),
		chain: mustMarshal(&listenerv3.FilterChain{Filters: []*listenerv3.Filter{{Name: "envoy.filters.network.tcp_proxy", ConfigType: &listenerv3.Filter_TypedConfig{
			TypedConfig: mustAny(&tcpv3.TcpProxy{StatPrefix: "probe", ClusterSpecifier: &tcpv3.TcpProxy_Cluster{Cluster: "probe"}})}}}}),
	}, nil
}

// cleanErrorText prepares a NACK message for display. It removes Envoy's prefix, which lists probe names, limits the length,
// and withholds a message that quotes a private key. The result is never empty.
func cleanErrorText(text string) string {
	for _, prefix := range []string{"Error adding/updating listener(s) ", "Error adding/updating cluster(s) "} {
		if rest, found := strings.CutPrefix(text, prefix); found {
			if _, after, found := strings.Cut(rest, ": "); found {
				text = after
			}
		}
	}
	text = strings.Join(strings.Fields(strings.ToValidUTF8(text, "\uFFFD")), " ")
	if strings.Contains(text, "PRIVATE KEY") {
		return "(Envoy's message is omitted because it contains a private key)"
	}
	text = abbreviate.Text(text, 2000)
	if text == "" {
		text = "rejected without an error message"
	}
	return text
}
