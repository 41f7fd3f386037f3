// Package clustername derives the names of Envoy's clusters for every route API.
package clustername

import (
	"crypto/sha256"
	"encoding/hex"
	"strings"

	"github.com/chancery-gateway/chancery/translators/internal/keybytes"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Of is Tagged without a tag.
func Of(c *ir.Cluster) string { return Tagged(c, "", make([]byte, 0, 512)) }

// Tagged returns a readable prefix followed by a hash of all fields except Name, Origins, Sources and TrafficDefaults. The name does
// not depend on other clusters. buf is a scratch buffer.
func Tagged(c *ir.Cluster, tag string, buf []byte) string {
	const readable = 40
	sum := identity(c, tag, buf)
	name := append(buf, "cluster_"...)
	if tag != "" {
		name = append(AppendMangled(name, tag), '_')
	}
	if c.EndpointSet != "" && c.Service == "" {
		name = AppendMangled(name, c.EndpointSet)
	} else if c.EndpointSet != "" {
		name = AppendMangled(append(AppendMangled(name, c.Service), '_'), c.Namespace)
	} else {
		name = AppendMangled(name, c.Host)
	}
	if c.TLS != nil {
		name = append(name, "_otls"...)
	}
	if len(name) > readable {
		name = name[:readable]
	}
	return string(hex.AppendEncode(append(name, '-'), sum[:8]))
}

// OfStream names the cluster of a TCP or TLS route. Envoy ends the connections of a filter chain whose cluster is renamed,
// so the name depends on the destination and the route, and not on limits or other settings. tag may be empty.
func OfStream(c *ir.Cluster, route ir.Origin, tag string) string {
	return Tagged(&ir.Cluster{
		StatName: route.String(), Host: c.Host, Port: c.Port, EndpointSet: c.EndpointSet, Service: c.Service, Namespace: c.Namespace, TLS: c.TLS,
	}, tag, nil)
}

// AppendMangled appends s with everything but letters and digits as "_".
func AppendMangled(b []byte, s string) []byte {
	for i := range len(s) {
		c := s[i]
		if c >= '0' && c <= '9' || c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' {
			b = append(b, c)
		} else {
			b = append(b, '_')
		}
	}
	return b
}

// identity hashes the tag and every field of the cluster except Name and Origins.
func identity(c *ir.Cluster, tag string, buf []byte) [sha256.Size]byte {
	e := keybytes.Encoder(buf)
	e.Text(tag)
	e.Text(c.StatName)
	e.Text(string(c.Discovery))
	e.Text(c.Host)
	e.Number(uint64(c.Port))
	e.Text(c.EndpointSet)
	e.Text(c.Service)
	e.Text(c.Namespace)
	e.Number(uint64(c.ConnectTimeoutMillis))
	optional(&e, c.IdleTimeoutMillis)
	optional(&e, c.MaxConnectionMillis)
	// The server of a guard keeps the name that earlier releases gave it, and with that its stored keys.
	e.Text(strings.TrimSuffix(c.DNSFamily, "_preferred"))
	e.Flag(c.RespectDNSTTL)
	e.Text(c.LoadBalancer)
	e.Flag(c.HTTP2)
	e.Number(uint64(len(c.CircuitBreakers)))
	for i := range c.CircuitBreakers {
		b := &c.CircuitBreakers[i]
		e.Text(b.Priority)
		optional(&e, b.MaxConnections)
		optional(&e, b.MaxPendingRequests)
		optional(&e, b.MaxRequests)
		optional(&e, b.MaxRetries)
	}
	e.Flag(c.Keepalive != nil)
	if k := c.Keepalive; k != nil {
		optional(&e, k.Probes)
		optional(&e, k.Time)
		optional(&e, k.Interval)
	}
	e.Number(uint64(len(c.HealthChecks)))
	for i := range c.HealthChecks {
		healthCheck(&e, &c.HealthChecks[i])
	}
	e.Flag(c.TLS != nil)
	if t := c.TLS; t != nil {
		e.Text(t.SNI)
		e.Text(t.Certificate)
		e.Text(t.Validation)
		e.Texts(t.VerifySAN)
		e.Text(t.Params.MinVersion)
		e.Text(t.Params.MaxVersion)
		e.Texts(t.Params.CipherSuites)
		e.Texts(t.Params.Curves)
		e.Texts(t.Params.ALPN)
	}
	e.Texts(c.HeaderCase)
	for _, t := range c.More {
		e.Text(t.Host)
		e.Number(uint64(t.Port))
	}
	if o := c.OutlierDetection; o != nil {
		e.Text("outlier detection")
		e.Number(uint64(o.Consecutive5xx))
		e.Number(uint64(o.IntervalMillis))
		e.Number(uint64(o.BaseEjectionMillis))
		e.Number(uint64(o.MaxEjectionPercent))
	}
	if c.ClusterIP != "" {
		e.Text("cluster IP")
		e.Text(c.ClusterIP)
	}
	if c.DNSName != "" {
		e.Text("DNS name")
		e.Text(c.DNSName)
	}
	if c.ForwardAuth {
		e.Text("forward auth")
	}
	for _, h := range c.SecretHeaders {
		e.Text("secret header")
		header(&e, h)
	}
	if c.MaxResponseHeadersKB != 0 {
		e.Text("response headers")
		e.Number(uint64(c.MaxResponseHeadersKB))
	}
	if c.HTTPVersion != "" || c.ProxyProtocol != 0 || c.SlowStartMillis != 0 {
		e.Text("connections")
		e.Text(string(c.HTTPVersion))
		e.Number(uint64(c.ProxyProtocol))
		e.Number(uint64(c.SlowStartMillis))
	}
	return sha256.Sum256(e)
}

func optional[N int64 | uint32](e *keybytes.Encoder, n *N) {
	e.Flag(n != nil)
	if n != nil {
		e.Number(uint64(*n))
	}
}

func header(e *keybytes.Encoder, h ir.HeaderValue) {
	e.Text(h.Name)
	e.Text(h.Value)
	e.Flag(h.Append)
	if h.FromSecret() {
		e.Text(h.SecretRef.ID())
	}
}

func healthCheck(e *keybytes.Encoder, h *ir.HealthCheck) {
	e.Number(uint64(h.TimeoutMillis))
	e.Number(uint64(h.IntervalMillis))
	e.Number(uint64(h.HealthyThreshold))
	e.Number(uint64(h.UnhealthyThreshold))
	e.Flag(h.HTTP != nil)
	if p := h.HTTP; p != nil {
		e.Text(p.Path)
		e.Text(p.Host)
		e.Number(uint64(len(p.RequestHeaders.Add)))
		for _, v := range p.RequestHeaders.Add {
			header(e, v)
		}
		e.Texts(p.RequestHeaders.Remove)
		e.Number(uint64(len(p.ExpectedStatuses)))
		for _, r := range p.ExpectedStatuses {
			e.Number(uint64(r.From))
			e.Number(uint64(r.To))
		}
	}
	e.Flag(h.GRPC != nil)
	if g := h.GRPC; g != nil {
		e.Text(g.Service)
		e.Text(g.Authority)
	}
	if h.TCP {
		e.Text("tcp")
	}
	if h.PanicThreshold != nil {
		e.Text("panic threshold")
		e.Number(uint64(*h.PanicThreshold))
	}
	if h.HTTP != nil && h.HTTP.CountStatuses {
		e.Text("count statuses")
	}
}
