package endtoend

import (
	"crypto/tls"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

func TestGatewayClientSettingsOnEnvoy(t *testing.T) {
	t.Parallel()
	onBothEnvoys(t, func(t *testing.T, args ...string) {
		const https = "HTTPS, tls: {certificateRefs: [{name: cert}]}"
		ports, ca := porttest.Free(t, 3), newTestCA(t)
		secure, limited, idle := ports[0], ports[1], ports[2]
		wildcard := func(settings string) string {
			return strings.Replace(gatewayWithSettings("wild", secure, https, settings), "wild.test", "'*.test'", 1)
		}
		mutual := strings.Replace(gatewayWithSettings("mutual", secure, https, "http3: true, forwardClientCertificate: true"),
			"listeners:", "tls: {frontend: {default: {validation: {caCertificateRefs: [{group: '', kind: ConfigMap, name: ca}]}}}}, listeners:", 1)
		g := start(t, map[string]string{"wild.yaml": wildcard(""), "all.yaml": join(
			v1Object("GatewayClass", "ours", "controllerName: chancery.dev/gateway-controller"), service("web", newBackend(t, "web", nil)), ca.secret("cert", "*.test"),
			fmt.Sprintf("{apiVersion: v1, kind: ConfigMap, metadata: {name: ca, namespace: app}, data: {ca.crt: %q}}\n", ca.pem()), mutual,
			v1Object("HTTPRoute", "denied", "parentRefs: [{name: wild}], hostnames: [denied.test], rules: [{"+toWeb+"}]"),
			policyOn("denied", "HTTPRoute/denied", "ipDeny: [127.0.0.0/8]"),
			gatewayWithSettings("strict", secure, https, "alpnProtocols: [http/1.1], ciphers: [ECDHE-ECDSA-AES256-GCM-SHA384]"),
			gatewayWithSettings("limited", limited, "HTTP", "maxRequestHeaders: 10, maxRequestHeadersKB: 2, bufferLimitBytes: 32768"),
			gatewayWithSettings("idle", idle, "HTTP", "idleTimeout: 50ms"),
		)}, append(args, "--bind-address", "::")...)
		address := fmt.Sprint("127.0.0.1:", secure)

		// The running Envoy must accept the UDP listener, its removal and its return.
		advertised := map[bool]string{true: fmt.Sprintf(`h3=":%d"; ma=86400`, secure)}
		for _, enabled := range []bool{true, false, true} {
			g.write("wild.yaml", wildcard(fmt.Sprint("http3: ", enabled)))
			testenv.Eventually(t, "alt-svc follows the setting", func() bool {
				a, _ := sendRequest(t, "GET", "https://"+address, "a.test", nil)
				return a.status == 200 && a.header.Get("alt-svc") == advertised[enabled]
			})
		}
		for host, want := range map[string]int{"a.test": 200, "denied.test": 403, "mutual.test": 421, "strict.test": 421} {
			testenv.Eventually(t, fmt.Sprint(host, " returns ", want, " over HTTP/3"), func() bool {
				status, _, _, _ := overQUIC(t, secure, host, host, "/")
				return status == want
			})
		}
		if g.diagnosticMessage("CH-LINK-020", "Gateway/mutual") == "" {
			t.Error("the listener without HTTP/3 has no warning")
		}

		certificate, err := tls.X509KeyPair(ca.issue("client.test"))
		if err != nil {
			t.Fatal(err)
		}
		const header = "X-Forwarded-Client-Cert"
		client := &tls.Config{ServerName: "mutual.test", InsecureSkipVerify: true, Certificates: []tls.Certificate{certificate}}
		a, err := sendRequest(t, "GET", "https://"+address, "mutual.test", client, header, "DNS=forged.test")
		if got := a.echo.Header.Get(header); !strings.Contains(got, "DNS=client.test") || strings.Contains(got, "forged.test") {
			t.Errorf("the backend received the certificate %q, %v", got, err)
		}

		conn := tls.Client(dialLoopback(t, secure), &tls.Config{
			ServerName: "strict.test", InsecureSkipVerify: true, MaxVersion: tls.VersionTLS12, NextProtos: []string{"h2", "http/1.1"},
		})
		err = conn.Handshake()
		if s := conn.ConnectionState(); s.NegotiatedProtocol != "http/1.1" || s.CipherSuite != tls.TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384 {
			t.Errorf("negotiated %q with %s, %v", s.NegotiatedProtocol, tls.CipherSuiteName(s.CipherSuite), err)
		}

		for headers, want := range map[string]int{"": 200, strings.Repeat("A: b\r\n", 11): 431, "A: " + strings.Repeat("b", 3000) + "\r\n": 431} {
			if got := rawStatus(limited, "", 0, "limited.test", headers); got != want {
				t.Errorf("%d bytes of headers get %d, want %d", len(headers), got, want)
			}
		}
		if _, err := io.ReadAll(dialLoopback(t, idle)); err != nil {
			t.Errorf("the idle connection stays open: %v", err)
		}

		// Another buffer limit replaces the whole QUIC listener.
		g.write("module.yaml", inPlatformNamespace(object("Module", "ambassador", "config: {buffer_limit_bytes: 65536, server_name: edited}")))
		testenv.Eventually(t, "the new listener serves HTTP/3", func() bool {
			_, headers, _, _ := overQUIC(t, secure, "a.test", "a.test", "/")
			return headers.Get("Server") == "edited"
		})
		if n := g.stat("listener_manager.lds.update_rejected"); n != 0 {
			t.Errorf("Envoy rejected %d listener updates", n)
		}
	})
}
