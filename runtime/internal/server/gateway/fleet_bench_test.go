package gateway

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"net"
	"runtime"
	"sync/atomic"
	"testing"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	"github.com/chancery-gateway/chancery/runtime/internal/proxy/fleet"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/xds"
)

const fleetClients, fleetRoutes = 500, 5000

// BenchmarkFleet measures the time from an edit of one Mapping until 500 delta xDS clients have received it over mutual TLS. All
// routes are in one route configuration, which is the worst case. The clients run in this process, so both the time and the memory
// per client include their side of the connection. The peak is the live memory while an edit was sent to all clients and none has
// read it. That includes each client's receive window of 64 KiB.
func BenchmarkFleet(b *testing.B) {
	for _, services := range []int{500, 5000} {
		b.Run(fmt.Sprint("services=", services), func(b *testing.B) {
			object := func(kind, name, spec string) *snapshot.Object {
				o, found := api.Decode(fmt.Appendf(nil, `{"apiVersion":"getambassador.io/v3alpha1","kind":%q,"metadata":{"name":%q},"spec":{%s}}`, kind, name, spec), snapshot.Source{}, nil)
				if o == nil {
					b.Fatal(found)
				}
				return o
			}
			mapping := func(i, timeout int) *snapshot.Object {
				return object("Mapping", fmt.Sprint("m", i), fmt.Sprintf(`"hostname":"*","prefix":"/%d/","service":"s%d","resolver":"endpoint","timeout_ms":%d`, i, i%services, timeout))
			}
			objects := []*snapshot.Object{
				object("Listener", "l", `"port":8080,"protocol":"HTTP","securityModel":"INSECURE","hostBinding":{"namespace":{"from":"ALL"}}`),
				object("Host", "h", `"hostname":"*","requestPolicy":{"insecure":{"action":"Route"}}`),
			}
			for i := range fleetRoutes {
				objects = append(objects, mapping(i, 1))
			}
			s := snapshot.Empty().Derive(objects, nil, nil)
			compiler := translators.New(translators.Options{FrontEnds: []translators.FrontEnd{emissary.New(emissary.Options{})}})
			set := compiler.Compile(s).Resources
			if len(set[ir.TypeEndpoint]) != services || len(set[ir.TypeRouteConfig]) != 1 {
				b.Fatalf("got %d endpoint sets and %d route configurations", len(set[ir.TypeEndpoint]), len(set[ir.TypeRouteConfig]))
			}
			var sent atomic.Int64
			server := xds.New(xds.Options{Logger: slog.New(slog.DiscardHandler), OnSent: func(xds.Sent) { sent.Add(1) }})
			server.Publish(set)
			idle := liveBytes()
			awaitAll := connectFleet(b, server, set)
			edits := 0
			edit := func() {
				edits++
				s = s.Derive([]*snapshot.Object{mapping(0, 1+edits)}, nil, nil)
				server.Publish(compiler.Compile(s).Resources)
			}
			for b.Loop() {
				edit()
				awaitAll()
			}
			edit()
			testenv.Eventually(b, "the edit is sent to all clients", func() bool { return sent.Load() == int64(edits*fleetClients) })
			b.ReportMetric((liveBytes()-idle)/fleetClients/1024, "peak-KiB/client")
			awaitAll()
			b.ReportMetric((liveBytes()-idle)/fleetClients/1024, "KiB/client")
			b.ReportMetric(float64(len(set[ir.TypeRouteConfig][0].Value))/1024, "KiB/update")
			runtime.KeepAlive(compiler)
		})
	}
}

func liveBytes() float64 {
	runtime.GC()
	runtime.GC() // empties the buffer pools
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return float64(m.HeapAlloc + m.StackInuse)
}

// connectFleet returns when every client has the whole set. The clients then read only in awaitAll, which waits for one
// more route configuration on each.
func connectFleet(b *testing.B, server *xds.Server, set ir.ResourceSet) (awaitAll func()) {
	check := func(err error) {
		if err != nil {
			b.Fatal(err)
		}
	}
	identity, err := newIdentity("benchmark")
	check(err)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	check(err)
	trusted := x509.NewCertPool()
	trusted.AddCert(identity.Leaf)
	go server.ServeRemote(b.Context(), l, xds.RemoteOptions{TLS: fleet.MutualTLS(identity, trusted)})
	security := credentials.NewTLS(&tls.Config{Certificates: []tls.Certificate{identity}, InsecureSkipVerify: true})
	var clients []func(typeURL string) error
	for i := range fleetClients {
		conn, err := grpc.NewClient(l.Addr().String(), grpc.WithTransportCredentials(security), grpc.WithStaticStreamWindowSize(64<<10))
		check(err)
		b.Cleanup(func() { conn.Close() })
		stream, err := discovery.NewAggregatedDiscoveryServiceClient(conn).DeltaAggregatedResources(b.Context())
		check(err)
		receive := func(typeURL string) error {
			for missing := len(set[typeURL]); missing > 0; {
				response, err := stream.Recv()
				if err != nil {
					return err
				}
				if response.TypeUrl == typeURL {
					missing -= len(response.Resources)
				}
				if err := stream.Send(&discovery.DeltaDiscoveryRequest{TypeUrl: response.TypeUrl, ResponseNonce: response.Nonce}); err != nil {
					return err
				}
			}
			return nil
		}
		for _, typeURL := range []string{ir.TypeCluster, ir.TypeEndpoint, ir.TypeListener, ir.TypeRouteConfig} {
			request := &discovery.DeltaDiscoveryRequest{TypeUrl: typeURL, Node: &corev3.Node{Id: fmt.Sprint(i)}}
			if typeURL == ir.TypeEndpoint || typeURL == ir.TypeRouteConfig {
				for _, r := range set[typeURL] {
					request.ResourceNamesSubscribe = append(request.ResourceNamesSubscribe, r.Name)
				}
			}
			check(stream.Send(request))
			check(receive(typeURL))
		}
		clients = append(clients, receive)
	}
	return func() {
		received := make(chan error, fleetClients)
		for _, receive := range clients {
			go func() { received <- receive(ir.TypeRouteConfig) }()
		}
		for range fleetClients {
			check(<-received)
		}
	}
}
