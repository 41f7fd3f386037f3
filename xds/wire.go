package xds

import (
	"strings"

	core "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// wire abstracts a gRPC stream of either protocol. One goroutine may call recv while another calls send.
type wire interface {
	recv() (*request, error)
	send(*reply) error
	// delta reports whether the stream uses the delta protocol.
	delta() bool
}

// request is a discovery request of either protocol.
type request struct {
	typeURL string
	node    *core.Node
	nonce   string
	// nack is set if the client rejects the response with that nonce, and errorText is then its error message.
	nack      bool
	errorText string
	// names and version are used by the state-of-the-world protocol. names is the whole subscription.
	names   []string
	version string
	// The remaining fields are used by the delta protocol. initialVersions maps the names that a reconnecting client holds
	// to their versions.
	subscribe, unsubscribe []string
	initialVersions        map[string]string
}

// reply is a response of either protocol.
type reply struct {
	typeURL, version, nonce string
	resources               []*ir.Resource
	removed                 []string
}

type sotwWire struct {
	discovery.AggregatedDiscoveryService_StreamAggregatedResourcesServer
}

func (sotwWire) delta() bool { return false }

func (w sotwWire) recv() (*request, error) {
	q, err := w.Recv()
	if err != nil {
		return nil, err
	}
	return &request{
		typeURL: q.GetTypeUrl(), node: q.GetNode(), nonce: q.GetResponseNonce(), version: q.GetVersionInfo(), names: q.GetResourceNames(),
		nack: q.GetErrorDetail() != nil, errorText: validUTF8(q.GetErrorDetail().GetMessage()),
	}, nil
}

func (w sotwWire) send(r *reply) error {
	p := &discovery.DiscoveryResponse{TypeUrl: r.typeURL, VersionInfo: r.version, Nonce: r.nonce, Resources: make([]*anypb.Any, len(r.resources))}
	bodies, release := responseBodies(r.resources)
	defer release()
	for i := range bodies {
		p.Resources[i] = &bodies[i]
	}
	return w.Send(p)
}

type deltaWire struct {
	discovery.AggregatedDiscoveryService_DeltaAggregatedResourcesServer
}

func (deltaWire) delta() bool { return true }

func (w deltaWire) recv() (*request, error) {
	q, err := w.Recv()
	if err != nil {
		return nil, err
	}
	return &request{
		typeURL: q.GetTypeUrl(), node: q.GetNode(), nonce: q.GetResponseNonce(),
		nack: q.GetErrorDetail() != nil, errorText: validUTF8(q.GetErrorDetail().GetMessage()),
		subscribe: q.GetResourceNamesSubscribe(), unsubscribe: q.GetResourceNamesUnsubscribe(), initialVersions: q.GetInitialResourceVersions(),
	}, nil
}

func (w deltaWire) send(r *reply) error {
	p := &discovery.DeltaDiscoveryResponse{
		TypeUrl: r.typeURL, SystemVersionInfo: r.version, Nonce: r.nonce, RemovedResources: r.removed,
		Resources: make([]*discovery.Resource, len(r.resources)),
	}
	bodies, release := responseBodies(r.resources)
	defer release()
	entries := make([]discovery.Resource, len(r.resources))
	for i, res := range r.resources {
		entries[i].Name, entries[i].Version, entries[i].Resource = res.Name, res.Version, &bodies[i]
		p.Resources[i] = &entries[i]
	}
	return w.Send(p)
}

func validUTF8(text string) string { return strings.ToValidUTF8(text, "\uFFFD") }
