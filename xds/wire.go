package xds

import (
	"strings"

	core "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"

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
	// copies is set if the gRPC server lacks sharingCodec.
	copies bool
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
	encoded := r.encode(false)
	if w.copies {
		return encoded.sendCopy(w, &discovery.DiscoveryResponse{})
	}
	return w.SendMsg(encoded)
}

type deltaWire struct {
	discovery.AggregatedDiscoveryService_DeltaAggregatedResourcesServer
	// copies is set if the gRPC server lacks sharingCodec.
	copies bool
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
	encoded := r.encode(true)
	if w.copies {
		return encoded.sendCopy(w, &discovery.DeltaDiscoveryResponse{})
	}
	return w.SendMsg(encoded)
}

func validUTF8(text string) string { return strings.ToValidUTF8(text, "\uFFFD") }
