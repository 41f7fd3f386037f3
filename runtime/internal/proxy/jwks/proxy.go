package jwks

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"golang.org/x/net/http/httpproxy"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/destination"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Proxy selects the key servers that are reached through a forward proxy. The zero value selects none.
// It applies only to Chancery's fetches. When Envoy fetches the keys, it connects directly.
type Proxy struct {
	// URL is that of --jwks-proxy, or "".
	URL string
	// Environment holds HTTPS_PROXY and NO_PROXY. HTTPS_PROXY only causes a hint, because pods often have it for other purposes.
	Environment   httpproxy.Config
	ClusterDomain string
}

// proxyRoute is the way to one server. The zero value is a direct connection.
type proxyRoute struct {
	// via is the proxy, and server the host and port that it connects to.
	via    *url.URL
	server string
	// ignored means that the connection is direct although HTTPS_PROXY applies to the server.
	ignored bool
	// bypassed means that the server is exempt from --jwks-proxy.
	bypassed bool
}

// hint continues the message about a failed fetch.
func (p proxyRoute) hint() string {
	switch {
	case p.via != nil:
		return "; the fetch goes through the proxy " + p.via.Host
	case p.bypassed:
		return "; the fetch bypasses --jwks-proxy, because the server is a Service, a loopback address or in NO_PROXY"
	case p.ignored:
		return "; HTTPS_PROXY is set, but only --jwks-proxy applies to this fetch"
	}
	return ""
}

func (p Proxy) routeTo(c *ir.Cluster, s *snapshot.Snapshot) proxyRoute {
	proxyURL := cmp.Or(p.URL, p.Environment.HTTPSProxy)
	if proxyURL == "" || p.isService(c, s) {
		return proxyRoute{bypassed: p.URL != ""}
	}
	host := strings.TrimSuffix(cmp.Or(c.ClusterIP, c.DNSName, c.Host), ".")
	server := net.JoinHostPort(host, fmt.Sprint(c.Port))
	config := httpproxy.Config{HTTPSProxy: proxyURL, NoProxy: p.Environment.NoProxy}
	via, _ := config.ProxyFunc()(&url.URL{Scheme: "https", Host: server}) // fails only for plain HTTP in a CGI program
	switch {
	case via == nil: // NO_PROXY, or loopback
		return proxyRoute{bypassed: p.URL != ""}
	case p.URL == "":
		return proxyRoute{ignored: true}
	}
	return proxyRoute{via: via, server: server}
}

// isService reports whether the cluster's server is a Kubernetes Service.
func (p Proxy) isService(c *ir.Cluster, s *snapshot.Snapshot) bool {
	to := destination.Parse(c.Host, p.ClusterDomain)
	switch {
	case c.Discovery == ir.DiscoveryEDS, to.Form == destination.Qualified:
		return true
	case to.Form == destination.Short: // "dex.auth" has the same form as "example.com"
		return s.Get(snapshot.KindService, to.Namespace, to.Service) != nil
	}
	return to.ServiceWithIP(snapshot.NewView(s)) != snapshot.Ref{}
}

// dialProxy connects to the proxy. For a server with TLS, the result is a tunnel to that server.
func (r *request) dialProxy(ctx context.Context) (net.Conn, error) {
	via := r.proxy.via
	secure := via.Scheme == "https"
	port, err := strconv.ParseUint(via.Port(), 10, 16)
	if err != nil {
		port = defaultPorts[via.Scheme]
	}
	conn, err := r.dial(ctx, []ir.Target{{Host: via.Hostname(), Port: uint32(port)}}, "auto")
	if err != nil {
		return nil, fmt.Errorf("cannot reach the proxy of --jwks-proxy: %w", err)
	}
	if secure {
		conn = tls.Client(conn, &tls.Config{ServerName: via.Hostname()})
	}
	if r.cluster.TLS == nil {
		return conn, nil
	}
	if err := r.proxy.openTunnel(ctx, conn); err != nil {
		conn.Close()
		return nil, err
	}
	return conn, nil
}

var defaultPorts = map[string]uint64{"http": 80, "https": 443}

func (p proxyRoute) openTunnel(ctx context.Context, conn net.Conn) error {
	stop := context.AfterFunc(ctx, func() { conn.Close() })
	defer stop()
	connect := &http.Request{Method: http.MethodConnect, URL: &url.URL{Opaque: p.server}, Host: p.server, Header: http.Header{"User-Agent": {userAgent}}}
	if user := p.via.User; user != nil {
		password, _ := user.Password()
		connect.Header.Set("Proxy-Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte(user.Username()+":"+password)))
	}
	err := connect.Write(conn)
	if err != nil {
		return errors.New("the connection to the proxy of --jwks-proxy failed")
	}
	// The buffer takes no bytes from the tunnel, because a TLS server waits for the client.
	response, err := http.ReadResponse(bufio.NewReader(io.LimitReader(conn, maxHeaders)), connect)
	if err != nil {
		return errors.New("the proxy of --jwks-proxy sent no valid HTTP response in time")
	}
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("the proxy of --jwks-proxy responded with status %d", response.StatusCode)
	}
	return nil
}

// forward makes the transport send a plain HTTP request to the proxy, because proxies commonly deny tunnels to port 80.
func (p proxyRoute) forward(transport *http.Transport, get *http.Request) {
	// The transport has its connection already, so it must not start TLS with the proxy again.
	transport.Proxy = http.ProxyURL(&url.URL{Scheme: "http", User: p.via.User, Host: p.via.Host})
	// The proxy connects to the request's host. That must be the cluster's server, which tenancy has checked.
	get.Host = strings.TrimSuffix(p.server, ":80")
}
