package endtoend

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	cryptorand "crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"math/big"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

// keyPair is a certificate with its key, in the forms for Secrets and for Go's clients.
type keyPair struct {
	cert, key string
	tls       tls.Certificate
}

// pairOptions describe a keyPair. The zero value is a current, self-signed leaf with a new P-256 key.
type pairOptions struct {
	issuer  *keyPair
	key     crypto.Signer
	isCA    bool
	expired bool
}

func newKeyPair(t *testing.T, name string, o pairOptions) *keyPair {
	t.Helper()
	if o.key == nil {
		o.key = newECKey(t, elliptic.P256())
	}
	template := &x509.Certificate{DNSNames: []string{name}, IsCA: o.isCA, BasicConstraintsValid: true,
		NotBefore: time.Now().AddDate(0, 0, -7), NotAfter: time.Now().AddDate(0, 0, 7)}
	template.Subject.CommonName = name
	if o.isCA {
		template.KeyUsage = x509.KeyUsageCertSign | x509.KeyUsageCRLSign
	}
	if o.expired {
		template.NotAfter = time.Now().AddDate(0, 0, -1)
	}
	parent, signer := template, o.key
	if o.issuer != nil {
		parent, signer = o.issuer.tls.Leaf, o.issuer.signer()
	}
	der, err := x509.CreateCertificate(cryptorand.Reader, template, parent, o.key.Public(), signer)
	if err != nil {
		t.Fatal(err)
	}
	private, err := x509.MarshalPKCS8PrivateKey(o.key)
	if err != nil {
		t.Fatal(err)
	}
	p := &keyPair{cert: pemText("CERTIFICATE", der), key: pemText("PRIVATE KEY", private)}
	if p.tls, err = tls.X509KeyPair([]byte(p.cert), []byte(p.key)); err != nil {
		t.Fatal(err)
	}
	return p
}

func (p *keyPair) signer() crypto.Signer { return p.tls.PrivateKey.(crypto.Signer) }

// revocationList returns the CA's list, which is valid until next.
func (p *keyPair) revocationList(t *testing.T, next time.Time, revoked *keyPair) string {
	t.Helper()
	issued := time.Now().AddDate(0, 0, -2)
	list := &x509.RevocationList{Number: big.NewInt(1), ThisUpdate: issued, NextUpdate: next,
		RevokedCertificateEntries: []x509.RevocationListEntry{{SerialNumber: revoked.tls.Leaf.SerialNumber, RevocationTime: issued}}}
	der, err := x509.CreateRevocationList(cryptorand.Reader, list, p.tls.Leaf, p.signer())
	if err != nil {
		t.Fatal(err)
	}
	return pemText("X509 CRL", der)
}

func newECKey(t *testing.T, curve elliptic.Curve) crypto.Signer {
	t.Helper()
	key, err := ecdsa.GenerateKey(curve, cryptorand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	return key
}

func pemText(label string, der []byte) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: label, Bytes: der}))
}

// mutualTLSPort is an HTTPS port on which each host has its own certificate and client CAs.
type mutualTLSPort int

func (p mutualTLSPort) objects(t *testing.T) string {
	return join(object("Listener", "l", fmt.Sprintf("port: %d, protocol: HTTPS, securityModel: XFP, hostBinding: {namespace: {from: ALL}}", p)),
		object("Mapping", "m", fmt.Sprintf(`hostname: "*", prefix: /, service: "127.0.0.1:%d"`, newBackend(t, "b", nil).port)))
}

func (mutualTLSPort) host(name, chain, key, bundle string) string {
	const secret = "{apiVersion: v1, kind: Secret, metadata: {name: %s, namespace: app}, stringData: {%s}}\n"
	return join(
		object("Host", name, fmt.Sprintf("hostname: %[1]s.example.com, tlsSecret: {name: %[1]s}, tls: {ca_secret: %[1]s-ca, cert_required: true}", name)),
		fmt.Sprintf(secret, name, fmt.Sprintf("tls.crt: %q, tls.key: %q", chain, key)),
		fmt.Sprintf(secret, name+"-ca", fmt.Sprintf("ca.crt: %q", bundle)))
}

// get returns the server's certificate if the client gets status 200, and otherwise nil.
func (p mutualTLSPort) get(t *testing.T, name, path string, client *keyPair) *x509.Certificate {
	t.Helper()
	config := &tls.Config{ServerName: name + ".example.com", InsecureSkipVerify: true}
	// Unlike Certificates, this also sends a certificate that the server has not asked for.
	config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &client.tls, nil }
	a, err := sendRequest(t, "GET", fmt.Sprintf("https://127.0.0.1:%d%s", p, path), config.ServerName, config)
	if err != nil || a.status != 200 {
		return nil
	}
	return a.cert
}

// damagedBlocks returns copies of a PEM block, each with another kind of damage.
func damagedBlocks(r *rand.Rand, block string) map[string]string {
	lines := strings.SplitAfter(block, "\n")
	end := len(lines) - 2
	line := 2 + r.IntN(end-2)
	before, after := strings.Join(lines[:line], ""), strings.Join(lines[line+1:], "")
	return map[string]string{
		"cut-off":      before + lines[line][:r.IntN(len(lines[line]))],
		"lost-line":    before + after,
		"double-line":  before + lines[line] + lines[line] + after,
		"empty-line":   before + "\n" + lines[line] + after,
		"stray-sign":   before + "!" + lines[line] + after,
		"no-begin":     strings.Join(lines[1:], ""),
		"no-end":       strings.Join(lines[:end], ""),
		"no-newline":   strings.TrimSpace(block),
		"one-line":     strings.Join(strings.Fields(block), " ") + "\n",
		"wrong-label":  strings.ReplaceAll(strings.Replace(block, "CERTIFICATE", "PUBLIC KEY", 1), "PRIVATE", "RSA PRIVATE"),
		"windows-file": "\ufeff" + strings.ReplaceAll(block, "\n", "\r\n"),
		"empty":        "",
	}
}

func TestDamagedRenewalKeepsItsHostOnline(t *testing.T) {
	testenv.Integration(t)
	onBothEnvoys(t, func(t *testing.T, args ...string) {
		for seed := range uint64(testenv.Effort(1, 1, 10)) {
			t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) { testDamagedRenewals(t, args, rand.New(rand.NewPCG(seed, 0))) })
		}
	})
}

func testDamagedRenewals(t *testing.T, args []string, r *rand.Rand) {
	root := newKeyPair(t, "root", pairOptions{isCA: true})
	middle, clients := newKeyPair(t, "middle", pairOptions{issuer: root, isCA: true}), newKeyPair(t, "clients", pairOptions{isCA: true})
	old, renewed := newKeyPair(t, "*.example.com", pairOptions{issuer: middle}), newKeyPair(t, "*.example.com", pairOptions{issuer: middle})
	anna, stranger := newKeyPair(t, "anna", pairOptions{issuer: clients}), newKeyPair(t, "stranger", pairOptions{})
	port, chain := mutualTLSPort(porttest.Free(t, 1)[0]), renewed.cert+middle.cert

	var names, before, after []string
	renew := func(name, chain, key, bundle string) {
		names = append(names, name)
		before = append(before, port.host(name, old.cert+middle.cert, old.key, clients.cert))
		after = append(after, port.host(name, chain, key, bundle))
	}
	for kind, text := range damagedBlocks(r, renewed.cert) {
		renew("leaf-"+kind, text+middle.cert, renewed.key, clients.cert)
	}
	for kind, text := range damagedBlocks(r, middle.cert) {
		renew("middle-"+kind, renewed.cert+text+root.cert, renewed.key, clients.cert)
	}
	for kind, text := range damagedBlocks(r, renewed.key) {
		renew("key-"+kind, chain, text, clients.cert)
	}
	for kind, text := range damagedBlocks(r, clients.cert) {
		renew("ca-"+kind, chain, renewed.key, text)
	}
	for kind, text := range damagedBlocks(r, root.cert) {
		renew("other-ca-"+kind, chain, renewed.key, text+clients.cert)
	}

	g := start(t, map[string]string{"base.yaml": port.objects(t), "hosts.yaml": join(before...)}, args...)
	for _, name := range names {
		testenv.Eventually(t, name+" is served", func() bool { return port.get(t, name, "/", anna) != nil })
	}
	g.write("hosts.yaml", join(append(after, port.host("marker", chain, renewed.key, clients.cert))...))
	testenv.Eventually(t, "the edit is served", func() bool { return port.get(t, "marker", "/", anna) != nil })
	for _, name := range []string{"leaf-windows-file", "middle-windows-file", "key-windows-file", "key-no-newline"} {
		testenv.Eventually(t, name+" has the new certificate", func() bool { return renewed.tls.Leaf.Equal(port.get(t, name, "/", anna)) })
	}
	for _, name := range names {
		if got := port.get(t, name, "/", anna); !old.tls.Leaf.Equal(got) && !renewed.tls.Leaf.Equal(got) {
			t.Errorf("%s has neither the old nor the new certificate", name)
		}
		if port.get(t, name, "/", stranger) != nil {
			t.Errorf("%s admits an untrusted client", name)
		}
	}
	for name, want := range map[string]string{"middle-cut-off": "damaged PEM block at position 2", "middle-empty-line": "Envoy reports"} {
		testenv.Eventually(t, "Secret "+name+" has the error "+want, func() bool {
			return strings.Contains(g.diagnosticMessage("CH-PROOF-011", "Secret/"+name), want)
		})
	}
}

func TestPeerCertificates(t *testing.T) {
	testenv.Integration(t)
	onBothEnvoys(t, testPeerCertificates)
}

func testPeerCertificates(t *testing.T, args ...string) {
	ca, other := newKeyPair(t, "ca", pairOptions{isCA: true}), newKeyPair(t, "other", pairOptions{isCA: true})
	expired := newKeyPair(t, "ca", pairOptions{key: ca.signer(), isCA: true, expired: true})
	crossSigned := newKeyPair(t, "ca", pairOptions{key: ca.signer(), isCA: true, issuer: other})
	server := newKeyPair(t, "*.example.com", pairOptions{issuer: other})
	anna, bob := newKeyPair(t, "anna", pairOptions{issuer: ca}), newKeyPair(t, "bob", pairOptions{issuer: ca})
	many := ""
	for i := range 30 {
		many += newKeyPair(t, fmt.Sprint("ca-", i), pairOptions{isCA: true}).cert
	}
	tomorrow, yesterday := time.Now().AddDate(0, 0, 1), time.Now().AddDate(0, 0, -1)
	bundles := []struct {
		name, text string
		admitsAnna bool
	}{
		{"plain", ca.cert, true},
		{"expired-first", expired.cert + ca.cert, true},
		{"expired-last", ca.cert + expired.cert, true},
		{"expired-after-many", ca.cert + many + expired.cert, true},
		{"cross-signed", crossSigned.cert + expired.cert + ca.cert, true},
		{"byte-order-marks", "\ufeff" + other.cert + "\ufeff" + ca.cert, true},
		{"only-expired", expired.cert + other.cert, false},
		{"commented-out", other.cert + "#" + ca.cert, false},
		{"another-is-revoked", ca.cert + ca.revocationList(t, tomorrow, bob), true},
		{"revoked", ca.cert + ca.revocationList(t, tomorrow, anna), false},
		{"expired-list", ca.cert + ca.revocationList(t, yesterday, bob), false},
		{"list-of-another-ca", ca.cert + other.cert + other.revocationList(t, tomorrow, server), false},
	}
	ports := porttest.Free(t, 2)
	port, gatewayPort := mutualTLSPort(ports[0]), mutualTLSPort(ports[1])
	objects := []string{port.objects(t), fmt.Sprintf(`
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: c}, spec: {controllerName: chancery.dev/gateway-controller}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: g, namespace: app}, spec: {gatewayClassName: c,
  listeners: [{name: l, port: %d, protocol: HTTPS, hostname: plain.example.com, tls: {certificateRefs: [{name: plain}]}}]}}
`, gatewayPort),
		`{apiVersion: v1, kind: ConfigMap, metadata: {name: chancery-defaults, namespace: app},
  data: {defaults.yaml: "accessLog: {level: 'Off', failedHandshakes: true}"}}` + "\n"}
	for _, b := range bundles {
		objects = append(objects, port.host(b.name, server.cert, server.key, b.text))
	}
	_, edwards, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	peers := map[string]*keyPair{}
	for name, key := range map[string]crypto.Signer{"p384": newECKey(t, elliptic.P384()), "p521": newECKey(t, elliptic.P521()), "ed25519": edwards} {
		peers[name] = newKeyPair(t, name, pairOptions{issuer: ca, key: key})
		b := newBackend(t, name, &tls.Config{Certificates: []tls.Certificate{peers[name].tls}})
		objects = append(objects, object("Mapping", name, fmt.Sprintf(`hostname: "*", prefix: /%s, service: "https://127.0.0.1:%d"`, name, b.port)))
	}
	g := &gateway{t: t, dir: t.TempDir(), state: t.TempDir(), log: &buffer{}, keepsAccessLog: true}
	g.write("all.yaml", join(objects...))
	g.run(append(args, "--namespace", "app")...)
	testenv.Eventually(t, "the port is served", func() bool { return port.get(t, "plain", "/", anna) != nil })

	t.Run("CA bundles", func(t *testing.T) {
		for _, b := range bundles {
			if got := port.get(t, b.name, "/", anna) != nil; got != b.admitsAnna {
				t.Errorf("%s: admitted is %v", b.name, got)
			}
		}
	})
	t.Run("key types", func(t *testing.T) {
		for name, peer := range peers {
			if port.get(t, "plain", "/", peer) == nil {
				t.Errorf("a client with a %s key is rejected", name)
			}
			if port.get(t, "plain", "/"+name, anna) == nil {
				t.Errorf("a backend with a %s key is rejected", name)
			}
		}
	})
	t.Run("log of failed handshakes", func(t *testing.T) {
		port.get(t, "expired-first", "/", anna)
		hasLine := func(name string, parts ...string) bool {
			parts = append(parts, `"client":"127.0.0.1"`, `"server_name":"`+name+`.example.com"`)
			return slices.ContainsFunc(strings.Split(g.stdout.String(), "\n"), func(line string) bool {
				return !slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(line, part) })
			})
		}
		testenv.Eventually(t, "both failures are logged", func() bool {
			port.get(t, "revoked", "/", anna)
			gatewayPort.get(t, "unknown", "/", anna)
			return hasLine("revoked", "CERTIFICATE_VERIFY_FAILED", "CN=anna") && hasLine("unknown", "filter_chain_not_found")
		})
		if hasLine("expired-first") {
			t.Errorf("a successful handshake is logged:\n%s", g.stdout.String())
		}
	})
}
