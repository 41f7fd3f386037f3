package emissary

import (
	"encoding/base64"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/secretreach"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// newPair returns a self-signed certificate and its key as PEM text.
func newPair(notAfter time.Time) (string, string) {
	cert, key := testenv.Certificate{Serial: 1, NotAfter: notAfter}.Issue()
	return string(cert), string(key)
}

// secretDoc writes a Secret; data are pairs of key and value.
func secretDoc(name, kind string, data ...string) string {
	var fields []string
	for i := 0; i+1 < len(data); i += 2 {
		fields = append(fields, fmt.Sprintf("%q: %q", data[i], base64.StdEncoding.EncodeToString([]byte(data[i+1]))))
	}
	namespace, name, _ := strings.Cut(name, "/")
	return fmt.Sprintf(`{apiVersion: v1, kind: Secret, metadata: {name: %s, namespace: %s}, type: %s, data: {%s}}`, name, namespace, kind, strings.Join(fields, ", "))
}

// translateHost translates Host app/h with additional documents.
func translateHost(t testing.TB, spec string, more ...string) *ir.Fragments {
	t.Helper()
	docs := append([]string{fmt.Sprintf("{kind: Host, metadata: {name: h}, spec: {%s}}", spec)}, more...)
	return newFixture(t, strings.Join(docs, "\n---\n")).translate(t, "Host/h")
}

func hostOf(t *testing.T, f *ir.Fragments) *ir.HostFragment {
	t.Helper()
	if len(f.Hosts) != 1 {
		t.Fatalf("%d hosts, want 1: %v", len(f.Hosts), f.Diagnostics)
	}
	return f.Hosts[0]
}

// Each problem with a Secret has its own diagnostic, and an unusable Secret makes the Host fail closed.
func TestSecretDiagnostics(t *testing.T) {
	cert, key := newPair(time.Now().Add(time.Hour))
	_, otherKey := newPair(time.Now().Add(time.Hour))
	old, oldKey := newPair(time.Now().Add(-time.Hour))
	for _, c := range []struct {
		name, secret, diagnostics, message string
		served                             bool
	}{
		{"good", secretDoc("app/s", "kubernetes.io/tls", "tls.crt", cert, "tls.key", key), "", "", true},
		{"opaque", secretDoc("app/s", "Opaque", "tls.crt", cert, "tls.key", key), "", "", true},
		{"istio", secretDoc("app/s", "istio.io/key-and-cert", "cert-chain.pem", cert, "key.pem", key), "", "", true},
		{"missing", secretDoc("app/other", "Opaque", "a", "b"), "error CH-TLS-001 spec.tlsSecret", "there is no Secret app/s", false},
		{"type", secretDoc("app/s", "kubernetes.io/dockerconfigjson", ".dockerconfigjson", "{}"), "error CH-TLS-002 spec.tlsSecret", "kubernetes.io/dockerconfigjson", false},
		{"empty certificate", secretDoc("app/s", "kubernetes.io/tls", "tls.crt", "", "tls.key", key), "error CH-TLS-003 spec.tlsSecret", "the certificate (tls.crt) of Secret app/s is empty", false},
		{"empty key", secretDoc("app/s", "kubernetes.io/tls", "tls.crt", cert, "tls.key", ""), "error CH-TLS-003 spec.tlsSecret", "the key (tls.key) of Secret app/s is empty", false},
		{"garbage", secretDoc("app/s", "kubernetes.io/tls", "tls.crt", "no PEM", "tls.key", key), "error CH-TLS-003 spec.tlsSecret", "no PEM block of type CERTIFICATE", false},
		{"broken certificate", secretDoc("app/s", "kubernetes.io/tls", "tls.crt", "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n", "tls.key", key), "error CH-TLS-003 spec.tlsSecret", "not a valid certificate", false},
		{"chain cut off", secretDoc("app/s", "kubernetes.io/tls", "tls.crt", cert+old[:99], "tls.key", key), "error CH-TLS-003 spec.tlsSecret", "damaged PEM block at position 2", false},
		{"certificate as key", secretDoc("app/s", "kubernetes.io/tls", "tls.crt", cert, "tls.key", cert), "error CH-TLS-003 spec.tlsSecret", "no PEM block with a private key", false},
		{"mismatch", secretDoc("app/s", "kubernetes.io/tls", "tls.crt", cert, "tls.key", otherKey), "error CH-TLS-004 spec.tlsSecret", "not match its certificate", false},
		{"expired", secretDoc("app/s", "kubernetes.io/tls", "tls.crt", old, "tls.key", oldKey), "warning CH-TLS-005 spec.tlsSecret", "expired at", true},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := translateHost(t, `hostname: h.example.com, tlsSecret: {name: s}`, c.secret)
			want(t, f, c.diagnostics)
			h := hostOf(t, f)
			if c.served != (h.Closed == "" && h.TLS != nil && len(f.Secrets) == 1) {
				t.Errorf("closed %q, TLS %v, %d secrets", h.Closed, h.TLS, len(f.Secrets))
			}
			if c.message != "" && !strings.Contains(f.Diagnostics[0].Message, c.message) {
				t.Errorf("message %q lacks %q", f.Diagnostics[0].Message, c.message)
			}
			if c.served && string(f.Secrets[0].Key) != key && c.name != "expired" {
				t.Error("the key is not in the Secret")
			}
		})
	}
}

// No key material appears in a diagnostic or in the JSON form.
func TestSecretsDoNotLeak(t *testing.T) {
	cert, key := newPair(time.Now().Add(time.Hour))
	body := strings.Split(key, "\n")[1]
	for _, doc := range []string{
		secretDoc("app/s", "kubernetes.io/tls", "tls.crt", cert, "tls.key", key),
		secretDoc("app/s", "kubernetes.io/tls", "tls.crt", key, "tls.key", key),
		secretDoc("app/s", "kubernetes.io/tls", "tls.crt", cert, "tls.key", strings.Replace(key, "PRIVATE", "EC PRIVATE", 2)),
		secretDoc("app/s", "kubernetes.io/tls", "tls.crt", cert, "tls.key", body),
	} {
		f := translateHost(t, `hostname: h.example.com, tlsSecret: {name: s}`, doc)
		text := compact(t, f.Secrets)
		for _, d := range f.Diagnostics {
			text += d.String()
		}
		if strings.Contains(text, "PRIVATE KEY") || strings.Contains(text, body) {
			t.Errorf("leaks: %s", text)
		}
	}
}

func TestSplitSecret(t *testing.T) {
	for _, c := range []struct {
		text        string
		namespacing bool
		want        string
	}{
		{"wildcard.core", true, "core/wildcard"}, {"wildcard.core", false, "staging/wildcard.core"}, {"plain", true, "staging/plain"},
		{"h.example.com.certs", true, "certs/h.example.com"}, {".x", true, "staging/.x"}, {"x.", true, "staging/x."},
	} {
		if got := splitSecret(c.text, "staging", c.namespacing).String(); got != c.want {
			t.Errorf("%s: %s, want %s", c.text, got, c.want)
		}
	}
}

func TestCertsSingleNamespace(t *testing.T) {
	cert, key := newPair(time.Now().Add(time.Hour))
	w := newFixture(t, "{kind: Host, metadata: {name: h}, spec: {tlsSecret: {name: s}}}\n---\n"+secretDoc("app/s", "Opaque", "tls.crt", cert, "tls.key", key),
		func(o *Options) { o.CertsSingleNamespace = true })
	w.snapshot = w.snapshot.Derive([]*snapshot.Object{secretreach.Record("", "chancery-secrets", secretreach.Unbound)}, nil, nil)
	f := w.translate(t, "Host/h")
	want(t, f, "error CH-TLS-001 spec.tlsSecret")
	if hostOf(t, f).Closed == "" {
		t.Error("the host is open")
	}
}

func TestSecretNameWithDotsIsSuggested(t *testing.T) {
	cert, key := newPair(time.Now().Add(time.Hour))
	secret := secretDoc("app/tls.example.com", "Opaque", "tls.crt", cert, "tls.key", key)
	for spec, want := range map[string]bool{"secret: tls.example.com": true, "ca_secret: tls.example.com": true, "secret: tls.example.org": false} {
		found := newFixture(t, "{kind: TLSContext, metadata: {name: c}, spec: {"+spec+"}}\n---\n"+secret).translate(t, "TLSContext/c").Diagnostics
		if len(found) != 1 || strings.Contains(found[0].Message, `write "tls.example.com.app"`) != want {
			t.Errorf("%s: %v", spec, found)
		}
	}
	want(t, newFixture(t, "{kind: TLSContext, metadata: {name: c}, spec: {secret: tls.example.com.app}}\n---\n"+secret).translate(t, "TLSContext/c"), "")
}
