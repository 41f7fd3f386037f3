package xds

import (
	"bytes"
	"net"
	"slices"
	"sync/atomic"
	"testing"

	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func decodeReply(t *testing.T, e *encodedReply, message proto.Message) {
	t.Helper()
	if err := proto.Unmarshal(e.pieces.Materialize(), message); err != nil {
		t.Fatal(err)
	}
}

func TestEncodedReplyEqualsTheMessage(t *testing.T) {
	r := &reply{typeURL: ir.TypeCluster, version: "v", nonce: "n", removed: []string{"x", "y"}}
	sotw := &discovery.DiscoveryResponse{TypeUrl: r.typeURL, VersionInfo: "v", Nonce: "n"}
	delta := &discovery.DeltaDiscoveryResponse{TypeUrl: r.typeURL, SystemVersionInfo: "v", Nonce: "n", RemovedResources: r.removed}
	// The sizes cross the bounds at which a length needs another byte, and at which a resource is shared.
	for _, size := range []int{0, 1, 70, 127, 128, minSharedBytes - 1, minSharedBytes, 16_383, 16_384, 3 << 20, 5} {
		value := bytes.Repeat([]byte{byte(size)}, size)
		r.resources = append(r.resources, &ir.Resource{Type: r.typeURL, Name: "name", Version: "1", Value: value})
		packed := &anypb.Any{TypeUrl: r.typeURL, Value: value}
		sotw.Resources = append(sotw.Resources, packed)
		delta.Resources = append(delta.Resources, &discovery.Resource{Name: "name", Version: "1", Resource: packed})
	}
	for isDelta, want := range map[bool]proto.Message{false: sotw, true: delta} {
		got := want.ProtoReflect().New().Interface()
		decodeReply(t, r.encode(isDelta), got)
		if !proto.Equal(got, want) {
			t.Errorf("the %T differs", want)
		}
	}
}

// piecesStream is a gRPC stream that keeps the buffers that the codec returns.
type piecesStream struct {
	discovery.AggregatedDiscoveryService_DeltaAggregatedResourcesServer
	pieces mem.BufferSlice
}

func (s *piecesStream) SendMsg(message any) (err error) {
	s.pieces, err = newSharingCodec().Marshal(message)
	return err
}

func TestStreamsShareTheBytesOfAResource(t *testing.T) {
	for _, r := range []*ir.Resource{
		{Type: ir.TypeListener, Name: "https", Value: make([]byte, 1<<20)},
		{Type: ir.TypeRouteConfig, Name: "routes" + ir.GuardsMark + "1", Value: make([]byte, 1<<20)},
	} {
		g := &piecesStream{}
		if err := (deltaWire{g, false}).send(&reply{typeURL: r.Type, resources: []*ir.Resource{r}}); err != nil {
			t.Fatal(err)
		}
		isShared := func(piece mem.Buffer) bool { return &piece.ReadOnlyData()[0] == &r.Value[0] }
		if own := slices.DeleteFunc(g.pieces, isShared).Len(); own > 1024 {
			t.Errorf("the stream has %d bytes of its own for %s", own, r.Name)
		}
	}
	if _, isGlobal := encoding.GetCodecV2("proto").(sharingCodec); isGlobal {
		t.Error("the codec is registered for the whole program")
	}
}

// countingStream counts the sent protobuf messages, as an interceptor of an embedding program would see them.
type countingStream struct {
	grpc.ServerStream
	messages *atomic.Int64
}

func (s countingStream) SendMsg(message any) error {
	if _, ok := message.(proto.Message); ok {
		s.messages.Add(1)
	}
	return s.ServerStream.SendMsg(message)
}

func TestRegisteredServiceSendsProtobufMessages(t *testing.T) {
	bothProtocols(t, func(t *testing.T, delta bool) {
		var messages atomic.Int64
		g := grpc.NewServer(grpc.StreamInterceptor(func(service any, stream grpc.ServerStream, _ *grpc.StreamServerInfo, handle grpc.StreamHandler) error {
			return handle(service, countingStream{stream, &messages})
		}))
		s := newServer(Options{})
		s.Register(g)
		s.Publish(setOf(cluster("a", "1", "")))
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		go func() { _ = g.Serve(l) }() // The client's wait fails if this does.
		t.Cleanup(g.Stop)
		conn, err := grpc.NewClient(l.Addr().String(), grpc.WithTransportCredentials(insecure.NewCredentials()))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { conn.Close() })
		c := connect(t, conn, delta)
		c.subscribe(ir.TypeCluster)
		c.expect(ir.TypeCluster, []string{"a"})
		testenv.Same(t, "messages", messages.Load(), 1)
	})
}
