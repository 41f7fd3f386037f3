package fleet

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"log/slog"
	"math/rand/v2"
	"net"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func listen(t *testing.T) net.Listener {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	return l
}

func echo(_ any, stream grpc.ServerStream) error {
	for {
		var message wrapperspb.BytesValue
		if err := stream.RecvMsg(&message); err != nil {
			return err
		}
		if err := stream.SendMsg(&message); err != nil {
			return err
		}
	}
}

// startRelay returns the address of a relay to a control plane that sends each message back.
func startRelay(t *testing.T) string {
	identity, err := tls.X509KeyPair(testenv.Certificate{Names: []string{"localhost"}}.Issue())
	check(t, err)
	trusted := x509.NewCertPool()
	trusted.AddCert(identity.Leaf)
	config := MutualTLS(identity, trusted)
	config.ServerName = "localhost"

	remote, local := listen(t), listen(t)
	server := grpc.NewServer(grpc.Creds(credentials.NewTLS(config)), grpc.UnknownServiceHandler(echo))
	go func() { _ = server.Serve(remote) }() // It returns when the server stops.
	t.Cleanup(server.Stop)

	client := &Client{Address: remote.Addr().String(), Log: slog.New(slog.DiscardHandler)}
	client.TLS = func() (*tls.Config, error) { return config, nil }
	check(t, client.Open())
	ctx, stop := context.WithCancel(context.Background())
	ended := make(chan error)
	go func() { ended <- client.Forward(ctx, local) }()
	t.Cleanup(func() {
		stop()
		check(t, <-ended)
		client.Close()
	})
	return local.Addr().String()
}

// gRPC reuses its buffers, so one that the relay freed too early would get the bytes of a later message.
func TestRelayKeepsMessagesThatAreInFlightTogether(t *testing.T) {
	t.Parallel()
	conn, err := grpc.NewClient("passthrough:///"+startRelay(t), grpc.WithTransportCredentials(insecure.NewCredentials()))
	check(t, err)
	defer conn.Close()
	stream, err := conn.NewStream(t.Context(), &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, "/test.Echo/Stream")
	check(t, err)

	random := rand.NewChaCha8([32]byte{})
	var messages [][]byte
	for _, size := range []int{0, 10, 2 << 20, 5000, 0, 1 << 20, 20000, 20000, 20000} {
		message := make([]byte, size)
		_, err := random.Read(message)
		check(t, err)
		messages = append(messages, message)
	}
	go func() {
		for _, message := range messages {
			_ = stream.SendMsg(wrapperspb.Bytes(message)) // RecvMsg reports the error.
		}
	}()
	for i, want := range messages {
		var got wrapperspb.BytesValue
		check(t, stream.RecvMsg(&got))
		if !bytes.Equal(got.Value, want) {
			t.Errorf("message %d has changed: sent %d bytes, got %d", i, len(want), len(got.Value))
		}
	}
}
