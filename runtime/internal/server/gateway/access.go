package gateway

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"net"
	"time"

	bootstrapv3 "github.com/envoyproxy/go-control-plane/envoy/config/bootstrap/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	tlsv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/transport_sockets/tls/v3"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/chancery-gateway/chancery/runtime/internal/proxy/fence"
	"github.com/chancery-gateway/chancery/translators/envoy"
	"github.com/chancery-gateway/chancery/xds"
)

// restrictAccess creates the supervised Envoy's xDS credential and the fence around the control plane's ports.
func (g *Gateway) restrictAccess() (err error) {
	if g.binary == "" {
		return nil
	}
	s := g.settings
	seed := rand.Text()
	if s.EnvoyOutlives { // the next run must recognize this run's Envoy
		if token, err := makeOperatorToken(s.StateDir, g.log); err == nil && token != "" {
			seed = token
		} else {
			g.log.Warn("an Envoy that outlives this run will receive no new certificates", "error", err)
		}
	}
	if g.identity, err = newIdentity(seed); err != nil {
		return fmt.Errorf("create Envoy's xDS credential: %w", err)
	}
	ports := append(s.ControlPorts(), uint32(g.addresses.ADS.(*net.TCPAddr).Port))
	if g.fence, err = fence.New(ports, s.PlatformNamespaces()); err != nil {
		g.log.Error("this kernel cannot keep tenant routes from reaching control plane ports through DNS names or endpoints", "error", err)
	}
	return nil
}

// serveADS serves xDS on --ads-address until ctx ends.
func (g *Gateway) serveADS(ctx context.Context, l net.Listener) error {
	if g.binary == "" {
		return g.server.Serve(ctx, l, nil)
	}
	o := xds.LocalOptions{Identity: g.identity, WithoutCredentials: envoy.WithoutCredentials}
	if g.fence != nil {
		o.Cluster = g.fence.Mark
	}
	return g.server.ServeLocal(ctx, l, o)
}

// newIdentity derives a key from a random secret and self-signs it. A TLS key is used instead of a bearer token because Envoy
// redacts keys in /config_dump.
func newIdentity(seed string) (tls.Certificate, error) {
	scalar := sha256.Sum256([]byte("chancery xDS identity\x00" + seed))
	scalar[0] &= 0x7f // below the order of the curve
	key, err := ecdsa.ParseRawPrivateKey(elliptic.P256(), scalar[:])
	if err != nil {
		return tls.Certificate{}, err
	}
	now := time.Now()
	template := &x509.Certificate{Subject: pkix.Name{CommonName: "chancery-xds"}, NotBefore: now, NotAfter: now.AddDate(20, 0, 0)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return tls.Certificate{}, err
	}
	leaf, err := x509.ParseCertificate(der)
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key, Leaf: leaf}, err
}

// secureBootstrap adds the xDS credential, the fence, the password verifier and --incremental-listeners just before Envoy starts.
// Stored bootstraps lack them.
func (g *Gateway) secureBootstrap(plain []byte) ([]byte, error) {
	var b bootstrapv3.Bootstrap
	if err := protojson.Unmarshal(plain, &b); err != nil {
		return nil, fmt.Errorf("parse Envoy's bootstrap: %w", err)
	}
	socket, err := clientSocket(g.identity)
	if err != nil {
		return nil, err
	}
	for _, service := range b.GetDynamicResources().GetAdsConfig().GetGrpcServices() {
		for _, c := range b.GetStaticResources().GetClusters() {
			if c.Name == service.GetEnvoyGrpc().GetClusterName() {
				c.TransportSocket = socket
			}
		}
	}
	requestIncrementalListeners(&b, g.settings)
	if g.fence != nil {
		g.fence.Protect(&b)
	}
	if g.passwordSocket != nil {
		if err := envoy.AddPasswordVerifier(&b, g.passwordSocket.Addr().String()); err != nil {
			return nil, err
		}
	}
	var out bytes.Buffer
	err = envoy.WriteBootstrap(&out, &b)
	return out.Bytes(), err
}

// clientSocket returns a TLS transport socket that presents the identity.
func clientSocket(identity tls.Certificate) (*corev3.TransportSocket, error) {
	key, err := x509.MarshalPKCS8PrivateKey(identity.PrivateKey)
	if err != nil {
		return nil, err
	}
	inline := func(kind string, der []byte) *corev3.DataSource {
		return &corev3.DataSource{Specifier: &corev3.DataSource_InlineString{InlineString: string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))}}
	}
	config, err := anypb.New(&tlsv3.UpstreamTlsContext{CommonTlsContext: &tlsv3.CommonTlsContext{
		AlpnProtocols:   []string{"h2"},
		TlsCertificates: []*tlsv3.TlsCertificate{{CertificateChain: inline("CERTIFICATE", identity.Leaf.Raw), PrivateKey: inline("PRIVATE KEY", key)}},
	}})
	return &corev3.TransportSocket{Name: "envoy.transport_sockets.tls", ConfigType: &corev3.TransportSocket_TypedConfig{TypedConfig: config}}, err
}
