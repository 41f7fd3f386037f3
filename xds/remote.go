package xds

import (
	"context"
	"crypto/tls"
	"net"

	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// RemoteOptions configure a listener for Envoy proxies on other hosts.
type RemoteOptions struct {
	// TLS must authenticate clients, because they receive private keys.
	TLS *tls.Config
	// Cluster is like LocalOptions.Cluster.
	Cluster func(*ir.Resource) *ir.Resource
	// Other, if set, handles the gRPC methods that are not part of xDS.
	Other grpc.StreamHandler
	// Stale, if set, reports whether another server may have newer resources. While it does, a client that connects with resources
	// is disconnected. Connected clients and those without resources are served.
	Stale func() bool
}

// ServeRemote is like Serve, with additional options.
func (s *Server) ServeRemote(ctx context.Context, l net.Listener, o RemoteOptions) error {
	security := credentials.NewTLS(o.TLS)
	if o.Stale != nil {
		security = closableTLS{security}
	}
	options := []grpc.ServerOption{grpc.Creds(security)}
	if o.Other != nil {
		options = append(options, grpc.UnknownServiceHandler(o.Other))
	}
	return serveGRPC(ctx, l, &remoteService{server: s, restrictions: restrictions{cluster: o.Cluster, stale: o.Stale}}, options...)
}

type remoteService struct {
	discovery.UnimplementedAggregatedDiscoveryServiceServer
	server       *Server
	restrictions restrictions
}

// StreamAggregatedResources implements the state-of-the-world protocol.
func (r *remoteService) StreamAggregatedResources(g discovery.AggregatedDiscoveryService_StreamAggregatedResourcesServer) error {
	return r.server.serveStream(g.Context(), sotwWire{g, false}, r.restrictions)
}

// DeltaAggregatedResources implements the incremental protocol.
func (r *remoteService) DeltaAggregatedResources(g discovery.AggregatedDiscoveryService_DeltaAggregatedResourcesServer) error {
	return r.server.serveStream(g.Context(), deltaWire{g, false}, r.restrictions)
}
