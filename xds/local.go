package xds

import (
	"bytes"
	"context"
	"crypto/tls"
	"io"
	"net"

	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/peer"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// LocalOptions configure the listener that the supervised Envoy shares with other local clients.
type LocalOptions struct {
	// Identity is the key pair of both the server and the supervised Envoy. Its Leaf must be set.
	Identity tls.Certificate
	// Cluster, if set, returns the resource to send in place of a cluster. It must be a pure function that keeps the name and
	// changes the version whenever it changes the content.
	Cluster func(*ir.Resource) *ir.Resource
	// WithoutCredentials, if set, returns the route or extension configuration to send to a client that receives no secrets.
	// The rules for Cluster apply to it.
	WithoutCredentials func(*ir.Resource) *ir.Resource
}

// ServeLocal is like Serve, but accepts both clear text and TLS, and sends secrets only to clients that hold the key of
// o.Identity. Other clients receive every other resource type.
func (s *Server) ServeLocal(ctx context.Context, l net.Listener, o LocalOptions) error {
	secure := credentials.NewTLS(&tls.Config{
		MinVersion: tls.VersionTLS12, Certificates: []tls.Certificate{o.Identity}, ClientAuth: tls.RequestClientCert, SessionTicketsDisabled: true,
	})
	return serveGRPC(ctx, l, &localService{server: s, options: o}, grpc.Creds(optionalTLS{secure}))
}

// restrictions limit what one stream receives. The zero value limits nothing.
type restrictions struct {
	noSecrets   bool
	cluster     func(*ir.Resource) *ir.Resource
	credentials func(*ir.Resource) *ir.Resource
	stale       func() bool
}

// of returns the function that restricts resources of the type, or nil.
func (r *restrictions) of(typeURL string) func(*ir.Resource) *ir.Resource {
	switch typeURL {
	case ir.TypeCluster:
		return r.cluster
	case ir.TypeRouteConfig, ir.TypeExtension:
		return r.credentials
	}
	return nil
}

type localService struct {
	discovery.UnimplementedAggregatedDiscoveryServiceServer
	server  *Server
	options LocalOptions
}

// StreamAggregatedResources implements the state-of-the-world protocol.
func (l *localService) StreamAggregatedResources(g discovery.AggregatedDiscoveryService_StreamAggregatedResourcesServer) error {
	return l.server.serveStream(g.Context(), sotwWire{g, false}, l.restrict(g.Context()))
}

// DeltaAggregatedResources implements the incremental protocol.
func (l *localService) DeltaAggregatedResources(g discovery.AggregatedDiscoveryService_DeltaAggregatedResourcesServer) error {
	return l.server.serveStream(g.Context(), deltaWire{g, false}, l.restrict(g.Context()))
}

func (l *localService) restrict(ctx context.Context) restrictions {
	r := restrictions{noSecrets: true, cluster: l.options.Cluster}
	if p, ok := peer.FromContext(ctx); ok {
		if info, ok := p.AuthInfo.(credentials.TLSInfo); ok && len(info.State.PeerCertificates) > 0 {
			// The handshake has verified that the client holds the private key of its certificate.
			r.noSecrets = !bytes.Equal(info.State.PeerCertificates[0].RawSubjectPublicKeyInfo, l.options.Identity.Leaf.RawSubjectPublicKeyInfo)
		}
	}
	if r.noSecrets {
		r.credentials = l.options.WithoutCredentials
	}
	return r
}

// withholds reports whether requests for the type go unanswered. Not answering lets an Envoy keep the secrets that it has.
func (st *stream) withholds(typeURL string) bool {
	if !st.restrictions.noSecrets || typeURL != ir.TypeSecret {
		return false
	}
	st.warnOnce.Do(func() {
		st.server.log.Warn("secrets are withheld from an unauthenticated xDS client", "node", st.node(), "address", st.status().Address,
			"help", "connect other proxies to --fleet-address; restart an Envoy that outlived an upgrade or its state directory")
	})
	return true
}

// optionalTLS performs a TLS handshake only if the client starts one.
type optionalTLS struct {
	credentials.TransportCredentials
}

// ServerHandshake chooses the protocol by the first byte. gRPC has already set a deadline on the connection.
func (o optionalTLS) ServerHandshake(c net.Conn) (net.Conn, credentials.AuthInfo, error) {
	const handshakeRecord = 22
	first := make([]byte, 1)
	if _, err := io.ReadFull(c, first); err != nil {
		return nil, nil, err
	}
	c = &peekedConn{c, io.MultiReader(bytes.NewReader(first), c)}
	if first[0] == handshakeRecord {
		return o.TransportCredentials.ServerHandshake(c)
	}
	return insecure.NewCredentials().ServerHandshake(c)
}

type peekedConn struct {
	net.Conn
	reader io.Reader
}

// Read returns the peeked bytes before the rest of the connection.
func (c *peekedConn) Read(p []byte) (int, error) { return c.reader.Read(p) }
