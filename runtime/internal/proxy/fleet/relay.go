package fleet

import (
	"context"
	"net"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/mem"
)

// Forward relays Envoy's xDS streams from l to the control plane until ctx ends. Only Envoy may have access to l.
func (c *Client) Forward(ctx context.Context, l net.Listener) error {
	permitPings := keepalive.EnforcementPolicy{MinTime: time.Second, PermitWithoutStream: true}
	server := grpc.NewServer(grpc.UnknownServiceHandler(c.relay), grpc.MaxRecvMsgSize(maxMessageBytes),
		grpc.KeepaliveEnforcementPolicy(permitPings), grpc.WaitForHandlers(true), grpc.ForceServerCodecV2(relayCodec{}))
	defer server.Stop()
	defer context.AfterFunc(ctx, server.Stop)()
	return server.Serve(l)
}

func (c *Client) relay(_ any, local grpc.ServerStream) error {
	ctx := local.Context()
	method, _ := grpc.MethodFromServerStream(local)
	bothWays := &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}
	remote, err := c.conn.Load().NewStream(ctx, bothWays, method, grpc.ForceCodecV2(relayCodec{}))
	if err == nil {
		c.Log.Info("connected to the control plane", "address", c.Address)
		go func() {
			// The other direction reports the errors of both streams.
			_ = copyMessages(remote.SendMsg, local.RecvMsg)
			_ = remote.CloseSend()
		}()
		err = copyMessages(local.SendMsg, remote.RecvMsg)
	}
	if ctx.Err() == nil {
		c.Log.Warn("no connection to the control plane; Envoy keeps its configuration", "address", c.Address, "error", err)
	}
	return err
}

func copyMessages(send, receive func(any) error) error {
	for {
		var message mem.BufferSlice
		if err := receive(&message); err != nil {
			return err
		}
		if err := send(&message); err != nil {
			return err
		}
	}
}

// relayCodec sends a message from the buffers in which it arrived. A route table or a listener can have megabytes, and each Envoy pod
// relays it for every edit. The codec's values are the *mem.BufferSlice of copyMessages.
type relayCodec struct{}

// Name is that of the relayed messages' encoding.
func (relayCodec) Name() string { return "proto" }

// Unmarshal takes a reference to the buffers, because gRPC frees its own on return.
func (relayCodec) Unmarshal(data mem.BufferSlice, message any) error {
	data.Ref()
	*message.(*mem.BufferSlice) = data
	return nil
}

// Marshal hands that reference to gRPC, which frees it after sending.
func (relayCodec) Marshal(message any) (mem.BufferSlice, error) {
	return *message.(*mem.BufferSlice), nil
}
