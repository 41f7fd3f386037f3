package emissary

import (
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/snapshot"
	api "github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
)

const keyFiles = "cert_chain_file: /c, private_key_file: /k"

func TestHostChecksItsTLSContext(t *testing.T) {
	t.Parallel()
	cert, key := newPair(time.Time{})
	secrets := documents(secretDoc("app/own", "Opaque", "tls.crt", cert, "tls.key", key), secretDoc("app/other", "Opaque", "tls.crt", cert, "tls.key", key))
	for _, c := range []struct {
		name, context, diagnostics string
		hasTLS                     bool
	}{
		{"other Secret", "secret: other", "error CH-HOST-004 spec.tlsContext", false},
		{"other Secret of another installation", otherID + "secret: other", "", true},
		{"lists the name of the Host", "hosts: [h]", "", true},
		{"lists other hosts", "hosts: [b.test]", "warning CH-HOST-004 spec.tlsContext", true},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			f := translateHost(t, "hostname: a.test, tlsSecret: {name: own}", secrets, resource("TLSContext", "h-context", c.context))
			want(t, f, c.diagnostics)
			wantValue(t, "has TLS", hostOf(t, f).TLS != nil, c.hasTLS)
		})
	}
}

func TestRootCertificateOfAnIstioSecretVerifiesPeers(t *testing.T) {
	t.Parallel()
	cert, key := newPair(time.Time{})
	w := newFixture(t, documents(
		secretDoc("app/istio", "istio.io/key-and-cert", "cert-chain.pem", cert, "key.pem", key, "root-cert.pem", cert, "cert_required", "true"),
		secretDoc("app/broken", "istio.io/key-and-cert", "cert-chain.pem", cert, "key.pem", key, "root-cert.pem", "text"),
		resource("TLSContext", "mesh", "secret: istio"),
		resource("TLSContext", "broken", "secret: broken"),
		resource("Host", "h", "tlsContext: {name: mesh}"),
		resource("Mapping", "m", "prefix: /, service: web, tls: mesh"),
	))
	// Only a Secret in ca_secret can require client certificates.
	equal(t, "downstream", hostOf(t, w.translate(t, "Host/h")).TLS, `{"certificates":["app/istio"],"validation":"app/istio/ca"}`)
	equal(t, "upstream", cluster(t, w.translate(t, "Mapping/m")).TLS, `{"certificate":"app/istio","validation":"app/istio/ca"}`)
	want(t, w.translate(t, "TLSContext/broken"), "error CH-TLS-003 spec.ca_secret")
}

func TestExpiredCAGetsAWarning(t *testing.T) {
	t.Parallel()
	cert, _ := newPair(time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC))
	w := newFixture(t, documents(secretDoc("app/ca", "Opaque", "ca.crt", cert), resource("TLSContext", "c", "ca_secret: ca")))
	want(t, w.translate(t, "TLSContext/c"), "warning CH-TLS-003")
}

func TestRequiredClientCertificateWithoutAHost(t *testing.T) {
	t.Parallel()
	const closed = "error CH-HOST-004 spec.cert_required"
	tcp := func(host string) string {
		return resource("TCPMapping", "t", "port: 9000, service: db, host: '"+host+"'")
	}
	other := resource("Host", "h", "hostname: b.test")
	for _, c := range []struct {
		name, docs, defaultCertificate, want string
	}{
		{"TCPMapping for the name", tcp("A.test"), "", ""},
		{"TCPMapping for all names", tcp("*"), "", closed},
		{"Host for another name", other, "", "warning CH-TLS-007 spec.cert_required"},
		{"default host remains for the name", other, "gw/default", closed},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			context := resource("TLSContext", "c", "hosts: [a.test], cert_required: true, cacert_chain_file: /ca")
			w := newFixture(t, documents(context, c.docs), func(o *Options) { o.DefaultCertificate = c.defaultCertificate })
			want(t, w.translate(t, "TLSContext/c"), c.want)
		})
	}
}

func TestTLSModuleAppliesToHosts(t *testing.T) {
	t.Parallel()
	const (
		server   = "server: {" + keyFiles + "}"
		required = server + ", client: {cacert_chain_file: /ca, cert_required: true}"
	)
	for _, c := range []struct{ name, namespace, config, host, want string }{
		{"own namespace", "app", required, "tls: {" + keyFiles + "}", "mtls redirect"},
		{"another team's namespace", "blog", required, "tls: {" + keyFiles + "}", "tls redirect"},
		{"no client certificates", "gw", server, "tls: {" + keyFiles + "}", "tls redirect"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			wantValue(t, "host", hostState(translateHost(t, c.host, moduleDoc(c.namespace, "tls", c.config))), c.want)
		})
	}
	t.Run("unreadable", func(t *testing.T) {
		t.Parallel()
		w := newFixture(t, resource("Host", "h", ""))
		w.reject("Module", "gw", "tls")
		wantValue(t, "host", hostState(w.translate(t, "Host/h")), "closed")
	})
	t.Run("redirect of an Ingress", func(t *testing.T) {
		t.Parallel()
		w := newFixture(t, moduleDoc("gw", "tls", "server: {"+keyFiles+", redirect_cleartext_from: 8080}"))
		spec := &api.HostSpec{RequestPolicy: &api.RequestPolicy{}}
		spec.RequestPolicy.Insecure.Action = api.InsecureRoute
		f := w.LowerHost(&snapshot.Object{Ref: snapshot.Ref{Kind: "Ingress", Namespace: "app", Name: "i"}}, "i-0-0", spec, w.view())
		wantValue(t, "host", hostState(f), "clear redirect")
	})
}

func TestTLSModuleDiagnostics(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ config, want string }{
		"enabled is not a block":               {"enabled: true, server: {" + keyFiles + "}", ""},
		"missing Secret":                       {"upstream: {secret: absent}", "error CH-TLS-001 spec.config.upstream"},
		"optional client check without server": {"upstream: {" + keyFiles + "}, client: {cert_required: false}", ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			want(t, newFixture(t, moduleDoc("gw", "tls", c.config)).translate(t, "Module/gw/tls"), c.want)
		})
	}
}

func TestMappingUsesATLSBlockOfAnotherNamespace(t *testing.T) {
	t.Parallel()
	f := translateMapping(t, "prefix: /, service: web, tls: upstream", moduleDoc("blog", "tls", "upstream: {"+keyFiles+", alpn_protocols: h2}"))
	equal(t, "ALPN", cluster(t, f).TLS.Params.ALPN, `["h2"]`)
}

// A TCPMapping uses the TLSContext for its host only if no Host has TLS for that name.
func TestTCPMappingTakesTLSFromAContext(t *testing.T) {
	t.Parallel()
	context := func(fields string) string { return resource("TLSContext", "c", fields+keyFiles) }
	listed := context("hosts: [db.a.test], ")
	host := func(spec string) string { return documents(listed, resource("Host", "h", spec)) }
	for _, c := range []struct {
		name, docs string
		want       bool
	}{
		{"listed", listed, true},
		{"only a wildcard is listed", context("hosts: ['*.a.test'], "), false},
		{"TLSContext of another installation", context(otherID + "hosts: [db.a.test], "), false},
		{"Host with a Secret", host("tlsSecret: {name: s}"), false},
		{"Host with tls", host("tls: {" + keyFiles + "}"), false},
		{"Host with empty references", host("tlsSecret: {name: ''}, tlsContext: {name: ''}"), true},
		{"Host of another installation", host(otherID + "tlsSecret: {name: s}"), true},
		{"Host with a prefix pattern", host("hostname: db.*, tlsSecret: {name: s}"), true},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t, documents(resource("TCPMapping", "t", "port: 9000, service: db, host: db.a.test"), c.docs)).translate(t, "TCPMapping/t")
			wantValue(t, "has TLS", f.TCPRoutes[0].TLS != nil, c.want)
		})
	}
}

func TestTCPListenerUsesTLSOnlyForItsOwnServerNames(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, other string
		want        bool
	}{
		{"server name", "host: a.test", true},
		{"another installation", otherID + "host: a.test", false},
		{"another address", "address: 127.0.0.1, host: a.test", false},
		{"empty variable", "host: $EMPTY", false},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			const spec = "port: 9000, service: db, "
			w := newFixture(t, documents(resource("TCPMapping", "t", spec), resource("TCPMapping", "gw/other", spec+c.other)),
				func(o *Options) { o.Environment = map[string]string{"EMPTY": ""} })
			wantValue(t, "has TLS", w.translate(t, "TCPMapping/t").Listeners[0].TLS, c.want)
		})
	}
}
