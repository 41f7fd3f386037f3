package main

import (
	"cmp"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/wasm/abi"
	"github.com/chancery-gateway/chancery/wasm/sdk"
)

// Envoy's limits for response headers: the defaults for HTTP/2 and HTTP/1, and the maximum.
const http2HeadersKB, http1HeadersKB, maxHeadersKB = 60, 80, 8192

func (in *ingress) connectTimeout() int64 {
	return 1000 * int64(max(in.number("proxy-connect-timeout", 5), 1))
}

// idleTimeout is Envoy's one limit for both directions. nginx limits the silence in each, and never the total time.
func (in *ingress) idleTimeout() int64 {
	return 1000 * int64(max(in.number("proxy-read-timeout", 60), in.number("proxy-send-timeout", 0)))
}

func (in *ingress) retries() uint32 { return cmp.Or(in.number("proxy-next-upstream-tries", 3), 3) - 1 }

// defaults returns the values that no annotation sets.
func (in *ingress) defaults() *sdk.Defaults {
	d := &sdk.Defaults{TimeoutMillis: new(int64)}
	if in.values["proxy-read-timeout"]+in.values["proxy-send-timeout"] == "" {
		d.IdleTimeoutMillis = new(in.idleTimeout())
	}
	if in.values["proxy-connect-timeout"] == "" {
		d.ConnectTimeoutMillis = new(in.connectTimeout())
	}
	if in.values["proxy-next-upstream-tries"] == "" {
		d.NumRetries = new(in.retries())
	}
	return d
}

func (in *ingress) configureCluster(c *sdk.Cluster) {
	c.ConnectTimeoutMillis = in.connectTimeout()
	if kb := (in.size("proxy-buffer-size", 0) + 1023) >> 10; kb > http2HeadersKB {
		c.MaxResponseHeadersKB = uint32(min(max(kb, http1HeadersKB), maxHeadersKB))
	}
	if !in.flag("service-upstream", false) {
		c.UseEndpoints()
	}
	switch protocol := strings.ToUpper(in.text("backend-protocol")); protocol {
	case "":
	case "HTTP", "GRPC":
		c.HTTP2 = protocol == "GRPC"
		if c.TLS != nil && c.TLS.Validation == "" { // The annotation overrides appProtocol, but not a BackendTLSPolicy.
			c.TLS = nil
		}
	case "HTTPS", "GRPCS":
		c.HTTP2, c.TLS = protocol == "GRPCS", cmp.Or(c.TLS, &sdk.UpstreamTLS{})
		if c.HTTP2 {
			c.TLS.Params.ALPN = []string{"h2"}
		}
	default:
		in.fail("backend-protocol", "is not a supported protocol", "write HTTP, HTTPS, GRPC or GRPCS")
	}
	in.configureBackendTLS(c)
	switch in.text("load-balance") {
	case "", "round_robin":
	case "ewma":
		c.LoadBalancer = "least_request"
	default:
		in.warn("load-balance", "is not valid, so it is ignored", `write "round_robin" or "ewma"`)
	}
	if in.hashPolicy() != nil {
		c.LoadBalancer = "ring_hash"
	}
}

func (in *ingress) configureBackendTLS(c *sdk.Cluster) {
	verify := cmp.Or(in.text("proxy-ssl-verify"), "off") != "off"
	if c.TLS == nil {
		if verify {
			in.fail("proxy-ssl-verify", "requires TLS to the backend", "set backend-protocol to HTTPS or GRPCS")
		}
		return
	}
	name, sni := in.text("proxy-ssl-name"), in.text("proxy-ssl-server-name") == "on"
	switch {
	case verify && !isToken(name):
		in.fail("proxy-ssl-verify", "requires a literal host name in proxy-ssl-name", "write a name from the backend's certificate")
	case sni && !isToken(name):
		in.warn("proxy-ssl-server-name", "is ignored without a literal host name in proxy-ssl-name", "")
	case sni:
		c.TLS.SNI = name
	}
	if verify || in.text("proxy-ssl-secret") != "" {
		c.Backend = cmp.Or(c.Backend, &sdk.Backend{})
		c.Backend.CertificateSecret = in.secret("proxy-ssl-secret")
	}
	if verify {
		c.Backend.CASecret, c.TLS.VerifySAN = c.Backend.CertificateSecret, []string{name}
	}
}

func (in *ingress) hashPolicy() (policies []sdk.HashPolicy) {
	_, err := expandFunc(in.text("upstream-hash-by"), func(variable string) (string, bool) {
		p := sdk.HashPolicy{Header: headerOf(variable), SourceIP: variable == "remote_addr" || variable == "binary_remote_addr"}
		if name, ok := strings.CutPrefix(variable, "cookie_"); ok {
			p.Cookie = &sdk.HashCookie{Name: name}
		}
		if name, ok := strings.CutPrefix(variable, "arg_"); ok && sdk.HostHas(abi.FeatureQueryHash) {
			p.Query = name
		}
		policies = append(policies, p)
		return "", p != sdk.HashPolicy{}
	})
	if err != nil {
		in.warn("upstream-hash-by", err.Error()+", so it is ignored", "use $remote_addr, $request_uri, $arg_NAME, $http_NAME or $cookie_NAME")
		return nil
	}
	return policies
}

func (l *location) proxy() {
	f := l.route.Forward
	f.Upgrades, f.Hash = []string{"websocket"}, l.hashPolicy()
	f.TimeoutMillis, f.IdleTimeoutMillis = 0, new(l.idleTimeout())
	l.retry()
	l.setRequestHeaders()
	l.keepSessions()
	if host := l.text("upstream-vhost"); host != "$host" && host != "$http_host" {
		var err error
		f.HostRewrite, err = expand(host, map[string]string{"service_name": l.path.Backend.Service.Name, "namespace": l.item.Namespace})
		if err != nil {
			l.fail("upstream-vhost", err.Error(), "write a literal host name")
		}
	}
}

// retry repeats the requests that no backend has received, and idempotent requests whose connection was closed.
func (l *location) retry() {
	retries, conditions := l.retries(), strings.Fields(l.text("proxy-next-upstream"))
	for _, condition := range conditions {
		if condition == "off" {
			retries = 0
		} else if condition != "error" && condition != "timeout" {
			l.warn("proxy-next-upstream", "applies only to connection errors and connection timeouts", "configure other retries with a RoutePolicy")
		}
	}
	if l.route.Forward.Retry = nil; retries > 0 {
		l.route.Forward.Retry = &sdk.RetryPolicy{
			On: "connect-failure,refused-stream,reset-before-request", NumRetries: &retries,
			Idempotent: len(conditions) == 0 || slices.Contains(conditions, "error"),
		}
	}
}

func (l *location) keepSessions() {
	if kind := l.text("affinity"); kind != "cookie" {
		if kind != "" {
			l.warn("affinity", "is not valid, so it is ignored", `write "cookie"`)
		}
		return
	}
	if l.text("affinity-mode") == "balanced" {
		l.warn("affinity-mode", `"balanced" is not supported, so sessions keep their pods after scaling up`, "")
	}
	s := &sdk.SessionPersistence{
		Cookie: cmp.Or(l.text("session-cookie-name"), "INGRESSCOOKIE"), Path: l.text("session-cookie-path"),
		TTLSeconds: int64(l.number("session-cookie-max-age", l.number("session-cookie-expires", 0))),
	}
	if s.Path == "" && l.route.Match.PathKind != "regex" {
		s.Path = l.path.Path
	}
	if l.flag("session-cookie-secure", false) || l.server.secure && l.flag("ssl-redirect", true) {
		s.Attributes = append(s.Attributes, "Secure")
	}
	for _, attribute := range []string{"SameSite", "Domain"} {
		if value := l.text("session-cookie-" + strings.ToLower(attribute)); value != "" {
			s.Attributes = append(s.Attributes, attribute+"="+value)
		}
	}
	l.addFeature("affinity", sdk.Feature{SessionPersistence: s})
}
