package xds

import (
	"bufio"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/url"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	core "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	rbacconfig "github.com/envoyproxy/go-control-plane/envoy/config/rbac/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	rbacv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/rbac/v3"
	router "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/router/v3"
	inspector "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/listener/tls_inspector/v3"
	hcm "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	tlsv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/transport_sockets/tls/v3"
	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// siteHost is a TLS filter chain with its routes.
type siteHost struct {
	// edition is in the manager, and in the header Server of each response.
	edition int
	// Either guard responds with 403.
	chainGuard, routeGuard bool
	// A clear-text chain keeps its manager, and so subscribes to routeResponseFilter.
	clearText bool
	// Envoy rejects an invalid manager.
	invalid bool
}

func httpFilter(t *testing.T, name string, config proto.Message) *hcm.HttpFilter {
	return &hcm.HttpFilter{Name: name, ConfigType: &hcm.HttpFilter_TypedConfig{TypedConfig: anyOf(t, config)}}
}

func (h siteHost) chain(t *testing.T, name string) *listenerv3.FilterChain {
	source := &core.ExtensionConfigSource{ConfigSource: ads(), TypeUrls: []string{anyOf(t, &rbacv3.RBAC{}).TypeUrl}}
	filters := []*hcm.HttpFilter{{Name: routeResponseFilter, Disabled: true, ConfigType: &hcm.HttpFilter_ConfigDiscovery{ConfigDiscovery: source}}}
	if h.chainGuard {
		filters = append(filters, httpFilter(t, ir.FilterRBAC, &rbacv3.RBAC{Rules: &rbacconfig.RBAC{}}))
	}
	if h.invalid { // The last filter must be a terminal one.
		filters = append(filters, httpFilter(t, "chancery.last", &rbacv3.RBAC{}))
	} else {
		filters = append(filters, httpFilter(t, "envoy.filters.http.router", &router.Router{}))
	}
	config := &hcm.HttpConnectionManager{
		StatPrefix: "https", ServerName: fmt.Sprint(h.edition), HttpFilters: filters,
		RouteSpecifier: &hcm.HttpConnectionManager_Rds{Rds: &hcm.Rds{ConfigSource: ads(), RouteConfigName: name}},
	}
	security := &tlsv3.DownstreamTlsContext{CommonTlsContext: &tlsv3.CommonTlsContext{
		TlsCertificateSdsSecretConfigs: []*tlsv3.SdsSecretConfig{{Name: "certificate", SdsConfig: ads()}},
	}}
	chain := &listenerv3.FilterChain{
		Name: name, FilterChainMatch: &listenerv3.FilterChainMatch{ServerNames: []string{name}},
		Filters:         []*listenerv3.Filter{{Name: "hcm", ConfigType: &listenerv3.Filter_TypedConfig{TypedConfig: anyOf(t, config)}}},
		TransportSocket: &core.TransportSocket{Name: "tls", ConfigType: &core.TransportSocket_TypedConfig{TypedConfig: anyOf(t, security)}},
	}
	if h.clearText {
		chain.TransportSocket = nil
	}
	return chain
}

func (h siteHost) routes(t *testing.T, name string) *ir.Resource {
	response := &routev3.DirectResponseAction{Status: http.StatusOK}
	if h.routeGuard {
		response.Status = http.StatusForbidden
	}
	route := forward("/", "")
	route.Action = &routev3.Route_DirectResponse{DirectResponse: response}
	hosts := []*routev3.VirtualHost{{Name: name, Domains: []string{"*"}, Routes: []*routev3.Route{route}}}
	return pack(t, name, &routev3.RouteConfiguration{Name: name, VirtualHosts: hosts})
}

// httpsListener returns a listener with a filter chain for each host.
func httpsListener(t *testing.T, name string, port int, hosts map[string]siteHost) *ir.Resource {
	l := &listenerv3.Listener{Name: name, Address: socketAddress(port), ListenerFilters: []*listenerv3.ListenerFilter{{
		Name: "inspector", ConfigType: &listenerv3.ListenerFilter_TypedConfig{TypedConfig: anyOf(t, &inspector.TlsInspector{})},
	}}}
	for _, host := range slices.Sorted(maps.Keys(hosts)) {
		l.FilterChains = append(l.FilterChains, hosts[host].chain(t, host))
	}
	return pack(t, name, l)
}

// sharedFilterResource returns a version of routeResponseFilter that allows all requests, or one that Envoy rejects.
func sharedFilterResource(t *testing.T, edition int, invalid bool) *ir.Resource {
	config := anyOf(t, &rbacv3.RBAC{RulesStatPrefix: fmt.Sprint(edition)})
	if invalid {
		config = anyOf(t, &router.Router{StrictCheckHeaders: []string{fmt.Sprint(edition)}})
	}
	return pack(t, routeResponseFilter, &core.TypedExtensionConfig{Name: routeResponseFilter, TypedConfig: config})
}

// managerSite is a real Envoy that gets split listeners over a stream with faults.
type managerSite struct {
	*envoyFixture
	hosts               map[string]siteHost
	certificate, filter *ir.Resource
	// delay precedes each message. The stream ends in place of the message at which countdown reaches 0.
	delay, countdown, interruptions atomic.Int64
	// hidesFeature makes the server act like a release that does not split.
	hidesFeature atomic.Bool
}

// newManagerSite returns when the hosts are served.
func newManagerSite(t *testing.T, drainSeconds string, hosts map[string]siteHost) *managerSite {
	args := []string{"--drain-strategy", "immediate", "--drain-time-s", drainSeconds}
	s := &managerSite{envoyFixture: startEnvoyFixture(t, envoyOptions{delta: true, dns: 9, feature: IncrementalListenersFeature, args: args}), hosts: hosts}
	cert, key := testenv.Certificate{Names: []string{"site"}}.Issue()
	s.certificate = s.secret("certificate", cert, key)
	s.filter = sharedFilterResource(t, 0, false)
	s.restart()
	s.awaitHosts()
	return s
}

// restart replaces the server with one that has only the current configuration.
func (s *managerSite) restart() {
	s.stop()
	os.Remove(s.socket)
	l, err := net.Listen("unix", s.socket)
	if err != nil {
		s.t.Fatal(err)
	}
	g := grpc.NewServer(grpc.StreamInterceptor(func(service any, stream grpc.ServerStream, _ *grpc.StreamServerInfo, handle grpc.StreamHandler) error {
		return handle(service, faultyStream{stream, s})
	}))
	s.server = s.newServer()
	s.server.Register(g)
	s.publish()
	var serving sync.WaitGroup
	serving.Go(func() { _ = g.Serve(l) }) // It fails only if Stop comes first.
	s.stop = func() {
		g.Stop()
		serving.Wait()
	}
}

func (s *managerSite) publish() uint64 {
	hosts := maps.Clone(s.hosts)
	hosts["clear"] = siteHost{clearText: true}
	resources := []*ir.Resource{s.certificate, s.filter, httpsListener(s.t, "https", s.tlsPort, hosts)}
	for name, h := range hosts {
		resources = append(resources, h.routes(s.t, name))
	}
	return s.server.Publish(setOf(resources...))
}

// publishAndWait returns Envoy's NACKs of the current configuration.
func (s *managerSite) publishAndWait() (nacks []NACK) {
	s.t.Helper()
	publication := s.publish()
	s.eventually("Envoy has answered", func() bool {
		done, refusal, _ := s.server.acknowledged.at(publication)
		if refusal != nil {
			nacks = refusal.NACKs
		}
		return done || refusal != nil
	})
	return nacks
}

// awaitHosts waits until a new connection to each host gets its current version.
func (s *managerSite) awaitHosts() {
	s.t.Helper()
	for name, h := range s.hosts {
		want := fmt.Sprint("200 ", h.edition)
		if h.chainGuard || h.routeGuard {
			want = fmt.Sprint("403 ", h.edition)
		}
		s.await(name, want)
	}
}

func (s *managerSite) await(host, want string) {
	s.t.Helper()
	c := s.client(host, false)
	s.eventually(host+" responds with "+want, func() bool { return c.get() == want })
}

// siteClient requests one host, and counts its connections. It is not safe for concurrent use.
//
// With keepAlive, it reconnects only after an error or "Connection: close". An http.Transport would also close a healthy connection,
// if its writing goroutine is still descheduled 50 ms after the response has arrived. That happens on a loaded machine.
type siteClient struct {
	address, host string
	keepAlive     bool
	connections   int
	// conn is nil while the client has no connection. responses reads from it.
	conn      net.Conn
	responses *bufio.Reader
}

func (s *managerSite) client(host string, keepAlive bool) *siteClient {
	c := &siteClient{address: fmt.Sprint("127.0.0.1:", s.tlsPort), host: host, keepAlive: keepAlive}
	s.t.Cleanup(c.disconnect)
	return c
}

// get returns the status and the edition, or an error message. It does not retry, so a connection that Envoy has closed is an error.
func (c *siteClient) get() string {
	r, err := c.roundTrip()
	if err != nil {
		c.disconnect()
		return err.Error()
	}
	if r.Close || !c.keepAlive {
		c.disconnect()
	}
	return fmt.Sprint(r.StatusCode, " ", r.Header.Get("Server"))
}

// roundTrip sends one request, and discards the body of the response.
func (c *siteClient) roundTrip() (*http.Response, error) {
	if c.conn == nil {
		if err := c.connect(); err != nil {
			return nil, err
		}
	}
	if err := c.conn.SetDeadline(time.Now().Add(testenv.Timeout)); err != nil {
		return nil, err
	}
	request := &http.Request{URL: &url.URL{Host: c.host}, Close: !c.keepAlive}
	if err := request.Write(c.conn); err != nil {
		return nil, err
	}
	r, err := http.ReadResponse(c.responses, request)
	if err != nil {
		return nil, err
	}
	defer r.Body.Close()
	_, err = io.Copy(io.Discard, r.Body)
	return r, err
}

func (c *siteClient) connect() error {
	c.connections++
	dialer := &net.Dialer{Timeout: testenv.Timeout}
	conn, err := tls.DialWithDialer(dialer, "tcp", c.address, &tls.Config{ServerName: c.host, InsecureSkipVerify: true})
	if err != nil {
		return err
	}
	c.conn = conn
	c.responses = bufio.NewReader(conn)
	return nil
}

func (c *siteClient) disconnect() {
	if c.conn != nil {
		c.conn.Close()
		c.conn = nil
	}
}

// faultyStream applies the faults of a site to both directions.
type faultyStream struct {
	grpc.ServerStream
	site *managerSite
}

func (f faultyStream) disturb() error {
	time.Sleep(time.Duration(f.site.delay.Load()))
	if f.site.countdown.Add(-1) == 0 {
		f.site.interruptions.Add(1)
		return errors.New("interrupted")
	}
	return nil
}

func (f faultyStream) SendMsg(message any) error {
	if err := f.disturb(); err != nil {
		return err
	}
	return f.ServerStream.SendMsg(message)
}

func (f faultyStream) RecvMsg(message any) error {
	if err := f.ServerStream.RecvMsg(message); err != nil {
		return err
	}
	if node := message.(*discovery.DeltaDiscoveryRequest).Node; node != nil && f.site.hidesFeature.Load() {
		node.ClientFeatures = nil
	}
	return f.disturb()
}
