package clusters

import (
	"errors"
	"fmt"
	"testing"

	upstreamv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/upstreams/http/v3"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestMessageRejectsContradictorySettings(t *testing.T) {
	t.Parallel()
	const notOneProtocol = "a health check must be one of HTTP, gRPC and TCP"
	probe := func(h ir.HealthCheck) ir.Cluster {
		h.TimeoutMillis = 1000
		h.IntervalMillis = 1000
		return ir.Cluster{HealthChecks: []ir.HealthCheck{h}}
	}
	http, grpc := &ir.HTTPHealthCheck{Path: "/"}, &ir.GRPCHealthCheck{}
	secretHeader := []ir.HeaderValue{{Name: "x-key", SecretRef: ir.SecretRef{Namespace: "shop", Name: "key"}}}
	for name, tc := range map[string]struct {
		cluster ir.Cluster
		want    string // the first error
	}{
		"TCP probe":              {probe(ir.HealthCheck{TCP: true}), ""},
		"probe with no protocol": {probe(ir.HealthCheck{}), notOneProtocol},
		"HTTP and gRPC probe":    {probe(ir.HealthCheck{HTTP: http, GRPC: grpc}), notOneProtocol},
		"probe with all three":   {probe(ir.HealthCheck{HTTP: http, GRPC: grpc, TCP: true}), notOneProtocol},
		"negotiation with TLS":   {ir.Cluster{HTTPVersion: ir.HTTPVersionNegotiated, TLS: &ir.UpstreamTLS{}}, ""},
		"negotiation in clear text": {ir.Cluster{HTTPVersion: ir.HTTPVersionNegotiated},
			`the HTTP version "negotiated" must be client, or with TLS negotiated`},
		"unknown HTTP version": {ir.Cluster{HTTPVersion: "3", TLS: &ir.UpstreamTLS{}}, `the HTTP version "3" must be client, or with TLS negotiated`},
		"load balancer":        {ir.Cluster{LoadBalancer: "random"}, `"random" must be one of round_robin, least_request, ring_hash, maglev`},
		"one priority twice":   {ir.Cluster{CircuitBreakers: []ir.CircuitBreaker{{}, {Priority: "default"}}}, `priority "default" appears twice`},
		"PROXY version":        {ir.Cluster{ProxyProtocol: 3}, "the PROXY protocol version 3 must be 1 or 2"},
		"own Secret":           {ir.Cluster{SecretHeaders: secretHeader, Origins: []ir.Origin{{Namespace: "shop"}}}, ""},
		"Secret of another namespace": {ir.Cluster{SecretHeaders: secretHeader, Origins: []ir.Origin{{Namespace: "blog"}}},
			"the Secret of the header x-key is in another namespace"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := tc.cluster
			c.Name = "web"
			c.Discovery = ir.DiscoveryEDS
			var f checks.Errors
			Message(&c, &f)
			got := ""
			if len(f) > 0 {
				got = f[0].Message
			}
			if got != tc.want {
				t.Errorf("got %q, want %q", got, tc.want)
			}
		})
	}
}

func TestProbeHostIsAValidHost(t *testing.T) {
	t.Parallel()
	for want, c := range map[string]ir.Cluster{
		"sni.test":      {Host: "a.test", TLS: &ir.UpstreamTLS{SNI: "sni.test"}},
		"a.test":        {Host: "a.test", Service: "web", TLS: &ir.UpstreamTLS{}},
		"[2001:db8::1]": {Host: "2001:db8::1"},
		"web.shop":      {Service: "web", Namespace: "shop"},
		"localhost":     {},
	} {
		if got := probeHost(&c); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestOneProtocolOptionIsEnough(t *testing.T) {
	t.Parallel()
	const http1 = `"explicitHttpConfig": {"httpProtocolOptions": {}}`
	for name, tc := range map[string]struct {
		cluster ir.Cluster
		want    string
	}{
		"size of headers":   {ir.Cluster{MaxResponseHeadersKB: 96}, `{"commonHttpProtocolOptions": {"maxResponseHeadersKb": 96}, ` + http1 + `}`},
		"unlimited age":     {ir.Cluster{MaxConnectionMillis: new(int64(0))}, `{"commonHttpProtocolOptions": {}, ` + http1 + `}`},
		"version of client": {ir.Cluster{HTTPVersion: ir.HTTPVersionOfClient}, `{"useDownstreamProtocolConfig": {"httpProtocolOptions": {}, "http2ProtocolOptions": {}}}`},
		"case of headers": {ir.Cluster{HeaderCase: []string{"X-A"}}, `{"explicitHttpConfig": {"httpProtocolOptions": {"headerKeyFormat": {"statefulFormatter": {
			"name": "preserve_case",
			"typedConfig": {"@type": "type.googleapis.com/envoy.extensions.http.header_formatters.preserve_case.v3.PreserveCaseFormatterConfig"}}}}}}`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			got, want := &upstreamv3.HttpProtocolOptions{}, &upstreamv3.HttpProtocolOptions{}
			if err := errors.Join(protocolOptions(&tc.cluster, new(checks.Errors)).UnmarshalTo(got), protojson.Unmarshal([]byte(tc.want), want)); err != nil {
				t.Fatal(err)
			}
			if !proto.Equal(got, want) {
				t.Errorf("got %v, want %v", got, want)
			}
		})
	}
}

func TestProbeOffersHTTP2OnlyIfItsClusterSetsNoALPN(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		cluster ir.Cluster
		want    string
	}{
		"HTTP/1.1 with TLS":    {ir.Cluster{TLS: &ir.UpstreamTLS{}}, "HTTP1 []"},
		"HTTP/2 in clear text": {ir.Cluster{HTTP2: true}, "HTTP2 []"},
		"HTTP/2 with TLS":      {ir.Cluster{HTTP2: true, TLS: &ir.UpstreamTLS{}}, "HTTP2 [h2]"},
		"HTTP/2 with ALPN":     {ir.Cluster{HTTP2: true, TLS: &ir.UpstreamTLS{Params: ir.TLSParams{ALPN: []string{"grpc-exp"}}}}, "HTTP2 []"},
	} {
		h := healthCheck(&tc.cluster, &ir.HealthCheck{HTTP: &ir.HTTPHealthCheck{Path: "/"}}, new(checks.Errors))
		if got := fmt.Sprint(h.GetHttpHealthCheck().CodecClientType, h.TlsOptions.GetAlpnProtocols()); got != tc.want {
			t.Errorf("%s: got %s, want %s", name, got, tc.want)
		}
	}
}

func TestReplacedAddressKeepsTheHostForRewrites(t *testing.T) {
	t.Parallel()
	for want, c := range map[string]ir.Cluster{
		"web as ":              {Host: "web"},
		"192.0.2.1 as web":     {Host: "web", ClusterIP: "192.0.2.1"},
		"web.shop.svc. as web": {Host: "web", DNSName: "web.shop.svc."},
	} {
		e := loadAssignment(&c).Endpoints[0].LbEndpoints[0].GetEndpoint()
		if got := e.Address.GetSocketAddress().Address + " as " + e.Hostname; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
