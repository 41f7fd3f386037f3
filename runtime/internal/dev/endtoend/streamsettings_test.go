package endtoend

import (
	"bufio"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestStreamSettingsNeedTheirOwnPolicy(t *testing.T) {
	t.Parallel()
	const idle, header = "timeouts: {idle: 8s}", "backend: {proxyProtocol: V2}"
	base := markedRoutes(t, "")
	for name, c := range map[string]struct {
		metadata, policies, want string
		warns                    bool
	}{
		"both kinds":        {policies: policyOn("p", "TCPRoute/db TLSRoute/db", idle, header, officeOnly), want: "tcp=8000 tcp=V2 tcp/db.test=8000 tcp/db.test=V2"},
		"no timeout":        {policies: policyOn("p", "TCPRoute/db", "timeouts: {idle: 0s}"), want: "tcp=0"},
		"two policies":      {policies: join(policyOn("p", "TCPRoute/db", idle), policyOn("q", "TCPRoute/db", "timeouts: {idle: 1s}", header)), want: "tcp=8000 tcp=V2"},
		"a further setting": {policies: policyOn("p", "TCPRoute/db", idle, "retry: {}"), want: "tcp=8000", warns: true},
		"with an HTTPRoute": {policies: policyOn("p", "TCPRoute/db HTTPRoute/site", idle, header), warns: true},
		"UDPRoute":          {policies: policyOn("p", "UDPRoute/db", idle, header), warns: true},
		"listener":          {policies: policyOn("p", "Gateway/edge/tcp", idle, header), warns: true},
		"Gateway":           {policies: policyOn("p", "Gateway/edge", idle, header)},
		"annotation":        {metadata: namesP, policies: routePolicy("app/p", idle, header), warns: true},
		"selector":          {metadata: adminLabel, policies: routePolicy("app/p", byLabel, idle, header)},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			plane := newKnativePlane(t, "")
			p := plane.serve(base.with("streams", markedStreams(c.metadata)).with("p", c.policies).load(t))
			if got := streamSettings(p); got != c.want || plane.reports("CH-ATTACH-012") != c.warns {
				t.Errorf("got %q, want %q and a warning: %t\n%v", got, c.want, c.warns, plane.result.Diagnostics)
			}
		})
	}
}

func streamSettings(p *ir.Program) string {
	var found []string
	for _, l := range p.Listeners {
		for _, c := range l.Chains {
			if c.TCP == nil {
				continue
			}
			if idle := c.TCP.IdleTimeoutMillis; idle != nil {
				found = append(found, fmt.Sprint(c.Name, "=", *idle))
			}
			if version := ir.Find(p.Clusters, c.TCP.Clusters[0].Cluster).ProxyProtocol; version != 0 {
				found = append(found, fmt.Sprint(c.Name, "=V", version))
			}
		}
	}
	return strings.Join(found, " ")
}

// newByteEcho returns a backend that sends back every byte, including those of a PROXY header.
func newByteEcho(t *testing.T) *backend {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				defer c.Close()
				_, _ = io.Copy(c, c)
			}()
		}
	}()
	return &backend{port: l.Addr().(*net.TCPAddr).Port}
}

// echoOf sends a line, and returns all bytes up to its echo.
func echoOf(c net.Conn) string {
	_ = c.SetDeadline(time.Now().Add(time.Minute))
	fmt.Fprint(c, "ping!")
	text, _ := bufio.NewReader(c).ReadString('!')
	return text
}

func TestHeldConnectionsSurviveEditsOfStreamSettings(t *testing.T) {
	t.Parallel()
	onBothEnvoys(t, func(t *testing.T, args ...string) {
		s := guardedSite{t, porttest.Free(t, 2)}
		g := start(t, map[string]string{"site.yaml": join(strings.Replace(s.listeners(), "protocol: HTTP}]", "protocol: TCP}]", 1),
			service("web", newByteEcho(t)), gatewayRoute("TCPRoute", "db", "", "http", "rules: [{"+toWeb+"}]"))}, args...)
		connect := func(prefix string) (c net.Conn) {
			testenv.Eventually(t, "the backend first receives "+prefix, func() bool {
				next, err := net.Dial("tcp", fmt.Sprint("127.0.0.1:", s.ports[1]))
				if err != nil {
					return false
				}
				t.Cleanup(func() { next.Close() })
				c = next
				return strings.HasPrefix(echoOf(c), prefix)
			})
			return c
		}
		const header, received = "backend: {proxyProtocol: V1}", "PROXY TCP4 127.0.0.1 "
		held := []net.Conn{connect("ping")}
		g.write("policy.yaml", policyOn("p", "TCPRoute/db", header, "timeouts: {idle: 8h}"))
		held = append(held, connect(received))
		g.write("policy.yaml", policyOn("p", "TCPRoute/db", "timeouts: {idle: 0s}"))
		held = append(held, connect("ping"))
		// This outlasts the five seconds after which a cluster with a PROXY header closes idle HTTP connections.
		g.write("policy.yaml", policyOn("p", "TCPRoute/db", header, "timeouts: {idle: 6s}"))
		if _, err := connect(received).Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
			t.Errorf("an idle connection gets %v, want its end", err)
		}
		for i, c := range held {
			if got := echoOf(c); got != "ping!" {
				t.Errorf("the connection from before edit %d gets %q", i+1, got)
			}
		}
	})
}

func TestTCPAndTLSRoutesAvoidADeadPod(t *testing.T) {
	t.Parallel()
	onBothEnvoys(t, func(t *testing.T, args ...string) {
		s := guardedSite{t, porttest.Free(t, 5)}
		tcpPort, tlsPort, mappingPort := s.ports[1], s.ports[2], s.ports[3]
		dead := &backend{port: s.ports[4]}
		listeners := fmt.Sprintf("protocol: TCP}, {name: tls, port: %d, protocol: TLS, tls: {mode: Passthrough}}]", tlsPort)
		start(t, map[string]string{"site.yaml": join(strings.Replace(s.listeners(), "protocol: HTTP}]", listeners, 1),
			serviceOf("web", dead, newBackend(t, "web", nil)), serviceOf("secure", dead, nginxBackend(t, "secure", &tls.Config{})),
			gatewayRoute("TCPRoute", "db", "", "http", "rules: [{"+toWeb+"}]"),
			gatewayRoute("TLSRoute", "db", "", "tls", "hostnames: [db.test]", "rules: [{backendRefs: [{name: secure, port: 80}]}]"),
			object("TCPMapping", "db", fmt.Sprintf("port: %d, service: web, resolver: endpoint", mappingPort)),
		)}, append(args, "--envoy-concurrency", "1")...)
		client := &http.Client{Timeout: testenv.Timeout, Transport: &http.Transport{
			DisableKeepAlives: true, TLSClientConfig: &tls.Config{ServerName: "db.test", InsecureSkipVerify: true},
		}}
		for kind, url := range map[string]string{
			"TCPRoute":   fmt.Sprint("http://127.0.0.1:", tcpPort),
			"TLSRoute":   fmt.Sprint("https://127.0.0.1:", tlsPort),
			"TCPMapping": fmt.Sprint("http://127.0.0.1:", mappingPort),
		} {
			connect := func() error {
				response, err := client.Get(url)
				if err != nil {
					return err
				}
				return response.Body.Close()
			}
			testenv.Eventually(t, "the "+kind+" is served", func() bool { return connect() == nil })
			for i := range 20 {
				if err := connect(); err != nil {
					t.Fatalf("%s, connection %d: %v", kind, i, err)
				}
			}
		}
	})
}
