package jwks

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/url"
	"os"
	"slices"
	"syscall"
	"time"

	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	"google.golang.org/protobuf/proto"

	"github.com/chancery-gateway/chancery/runtime/internal/proxy/fence"
	"github.com/chancery-gateway/chancery/translators/envoy"
	"github.com/chancery-gateway/chancery/translators/feature"
	"github.com/chancery-gateway/chancery/translators/ir"
)

const (
	maxResponse = 1 << 20
	maxHeaders  = 64 << 10
	userAgent   = "chancery"
	// defaultConnectMillis is Envoy's default connect_timeout.
	defaultConnectMillis = 5000
)

// request holds everything that determines how, and how often, a key set is fetched.
type request struct {
	owner, url string
	timeout    time.Duration
	schedule   schedule
	cluster    ir.Cluster
	proxy      proxyRoute
	// ca and client are the Secrets of cluster.TLS, or zero.
	ca, client ir.Secret
	// issuer is set for a discovery document, and members are the URLs in it that any guard needs.
	issuer  string
	members []string
}

// newRequest returns an error if Chancery cannot connect to the source in the way that Envoy would.
func newRequest(p *ir.Program, s envoy.KeySource) (request, error) {
	r := request{owner: s.Owner, url: s.URL, timeout: s.Timeout, cluster: *s.Cluster, issuer: s.Issuer}
	t := cmp.Or(s.Cluster.TLS, &ir.UpstreamTLS{})
	r.ca = *cmp.Or(ir.Find(p.Secrets, t.Validation), &ir.Secret{})
	r.client = *cmp.Or(ir.Find(p.Secrets, t.Certificate), &ir.Secret{})
	// A further user of the cluster or its Secrets must not cause a fetch.
	r.cluster.Origins, r.ca.Origins, r.client.Origins = nil, nil, nil
	ownCAFile := r.ca.CAFile != "" && r.ca.CAFile != feature.SystemCA(nil).CAFile
	switch {
	case s.Rewritten:
		return r, errors.New("a translator has rewritten its cluster")
	case s.Cluster.HTTP2, s.Cluster.ForwardAuth, len(t.Params.ALPN) > 0:
		return r, errors.New("its cluster has protocol settings")
	case len(t.Params.CipherSuites) > 0, len(t.Params.Curves) > 0, len(r.ca.CRL) > 0:
		return r, errors.New("its cluster has cipher suites, curves or a revocation list")
	case ownCAFile, r.client.CertificateFile != "", r.client.KeyFile != "":
		return r, errors.New("its cluster uses files on Envoy's machine")
	}
	return r, nil
}

// fetch returns the usable keys or document. served returns the current endpoints. Errors contain no text from the server.
func (r *request) fetch(ctx context.Context, served func() ir.ResourceSet) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, r.timeout)
	defer cancel()
	get, err := http.NewRequestWithContext(ctx, http.MethodGet, r.url, nil)
	if err != nil {
		return nil, errors.New("the URL is invalid")
	}
	get.URL.Scheme = "http" // The cluster decides on TLS, as in Envoy.
	get.Header.Set("User-Agent", userAgent)
	conn, err := r.connect(ctx, served)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	if r.cluster.TLS != nil {
		conn, err = r.handshake(ctx, conn)
		if err != nil {
			return nil, err
		}
	}
	// Unlike the default client, this ignores HTTPS_PROXY and follows no redirect.
	transport := &http.Transport{
		DialContext:       func(context.Context, string, string) (net.Conn, error) { return conn, nil },
		DisableKeepAlives: true, DisableCompression: true, MaxResponseHeaderBytes: maxHeaders,
	}
	if r.proxy.via != nil && r.cluster.TLS == nil {
		r.proxy.forward(transport, get)
	}
	response, err := transport.RoundTrip(get)
	if err != nil {
		return nil, describe(err, "the server sent no valid HTTP response")
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("the response has status %d", response.StatusCode)
	}
	body, err := io.ReadAll(io.LimitReader(response.Body, maxResponse+1))
	if err != nil {
		return nil, describe(err, "the response is incomplete")
	}
	if len(body) > maxResponse {
		return nil, fmt.Errorf("the response exceeds %d MiB", maxResponse>>20)
	}
	if r.issuer != "" {
		return usableDocument(body, r.issuer)
	}
	return usableKeys(body)
}

// connect opens a connection to the server, or to the proxy for it.
func (r *request) connect(ctx context.Context, served func() ir.ResourceSet) (net.Conn, error) {
	if r.proxy.via != nil {
		return r.dialProxy(ctx)
	}
	return r.dial(ctx, r.endpoints(served), r.cluster.DNSFamily)
}

// endpoints returns the cluster's addresses. Those of EDS come from the served resources, because they change without a compile.
func (r *request) endpoints(served func() ir.ResourceSet) (targets []ir.Target) {
	c := &r.cluster
	if c.Discovery != ir.DiscoveryEDS {
		return append([]ir.Target{{Host: cmp.Or(c.ClusterIP, c.DNSName, c.Host), Port: c.Port}}, c.More...)
	}
	var assignment endpointv3.ClusterLoadAssignment
	set := ir.Find(served()[ir.TypeEndpoint], c.EndpointSet)
	if set == nil || proto.Unmarshal(set.Value, &assignment) != nil {
		return nil
	}
	for _, locality := range assignment.Endpoints {
		for _, e := range locality.LbEndpoints {
			if a := e.GetEndpoint().GetAddress().GetSocketAddress(); a != nil {
				targets = append(targets, ir.Target{Host: a.Address, Port: a.GetPortValue()})
			}
		}
	}
	return targets
}

// dial tries the targets in random order, so that one broken endpoint does not fail every fetch.
func (r *request) dial(ctx context.Context, targets []ir.Target, dnsFamily string) (net.Conn, error) {
	timeout := time.Duration(cmp.Or(r.cluster.ConnectTimeoutMillis, defaultConnectMillis)) * time.Millisecond
	dialer := net.Dialer{Timeout: timeout, Control: fence.MarkSocket}
	failure := errors.New("the server has no endpoints")
	for _, i := range rand.Perm(len(targets)) {
		network := "tcp"
		if net.ParseIP(targets[i].Host) == nil {
			network = dnsNetworks[dnsFamily]
		}
		address := net.JoinHostPort(targets[i].Host, fmt.Sprint(targets[i].Port))
		conn, err := dialer.DialContext(ctx, network, address)
		if dnsFamily == "v4_preferred" && lacksAddress(err) {
			conn, err = dialer.DialContext(ctx, "tcp6", address)
		}
		if err == nil {
			return conn, nil
		}
		failure = describe(err, "the connection failed")
	}
	return nil, failure
}

// lacksAddress reports whether a connection failed because the name has no address of the requested IP family.
func lacksAddress(err error) bool {
	var lookup *net.DNSError
	var family *net.AddrError
	return errors.As(err, &family) || errors.As(err, &lookup)
}

var (
	dnsNetworks = map[string]string{"": "tcp4", "v4": "tcp4", "v4_preferred": "tcp4", "v6": "tcp6", "auto": "tcp"}
	tlsVersions = map[string]uint16{"1.0": tls.VersionTLS10, "1.1": tls.VersionTLS11, "1.2": tls.VersionTLS12, "1.3": tls.VersionTLS13}
)

func (r *request) handshake(ctx context.Context, conn net.Conn) (net.Conn, error) {
	t := r.cluster.TLS
	var untrusted error
	config := &tls.Config{
		ServerName: t.SNI, MinVersion: tlsVersions[t.Params.MinVersion], MaxVersion: tlsVersions[t.Params.MaxVersion],
		// The default verification expects the name in SNI, but a cluster has its own list of names.
		InsecureSkipVerify: true,
		VerifyConnection: func(s tls.ConnectionState) error {
			untrusted = r.verify(s.PeerCertificates)
			return untrusted
		},
	}
	if t.Certificate != "" {
		pair, err := tls.X509KeyPair(r.client.Certificate, r.client.Key)
		if err != nil {
			return nil, errors.New("the client certificate is invalid")
		}
		config.Certificates = []tls.Certificate{pair}
	}
	secure := tls.Client(conn, config)
	if err := secure.HandshakeContext(ctx); err != nil {
		return nil, cmp.Or(untrusted, describe(err, "the TLS handshake failed"))
	}
	return secure, nil
}

// verify checks the server's certificates against the cluster's CAs and names, if it has any.
func (r *request) verify(chain []*x509.Certificate) (err error) {
	t, roots := r.cluster.TLS, r.ca.CA
	if t.Validation == "" {
		return nil
	}
	if r.ca.CAFile != "" {
		roots, err = os.ReadFile(r.ca.CAFile)
		if err != nil {
			return fmt.Errorf("the system CAs are unavailable: %w", err)
		}
	}
	options := x509.VerifyOptions{Roots: x509.NewCertPool(), Intermediates: x509.NewCertPool()}
	options.Roots.AppendCertsFromPEM(roots)
	for _, c := range chain[1:] {
		options.Intermediates.AddCert(c)
	}
	leaf := chain[0]
	if _, err := leaf.Verify(options); err != nil {
		return errors.New("the server's certificate is expired or not from a trusted CA; for a private CA, set caSecretRef")
	}
	hasName := func(name string) bool {
		return leaf.VerifyHostname(name) == nil || slices.ContainsFunc(leaf.URIs, func(u *url.URL) bool { return u.String() == name })
	}
	if len(t.VerifySAN) > 0 && !slices.ContainsFunc(t.VerifySAN, hasName) {
		return errors.New("the server's certificate is for another name")
	}
	return nil
}

// describe replaces a network error, whose text can quote the server or change with each attempt.
func describe(err error, otherwise string) error {
	var dns *net.DNSError
	switch {
	case errors.As(err, &dns):
		return errors.New("the DNS lookup failed")
	case os.IsTimeout(err):
		return errors.New("the request timed out")
	case errors.Is(err, syscall.ECONNREFUSED):
		return errors.New("the connection was refused")
	}
	return errors.New(otherwise)
}
