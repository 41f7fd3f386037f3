package issuer

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"log/slog"
	"testing"
	"time"

	"k8s.io/client-go/dynamic"

	"github.com/chancery-gateway/chancery/runtime/internal/cluster/secretdata"
	"github.com/chancery-gateway/chancery/runtime/internal/proxy/fleet"
	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
)

func TestMain(m *testing.M) { kubetest.Main(m) }

// handshake connects to an issuer's server with the files of a client Secret, at the issuer's time.
func handshake(t *testing.T, i *Issuer, files map[string][]byte) error {
	t.Helper()
	server, err := i.ServerTLS()
	pair, pairErr := tls.X509KeyPair(files[CertificateKey], files[PrivateKey])
	if err := errors.Join(err, pairErr); err != nil {
		t.Fatal(err)
	}
	trusted := x509.NewCertPool()
	trusted.AppendCertsFromPEM(files[BundleKey])
	client := fleet.MutualTLS(pair, trusted)
	client.ServerName, client.Time, server.Time = "xds.default.svc", i.authority.Now, i.authority.Now
	l, err := tls.Listen("tcp", "127.0.0.1:0", server)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	go func() {
		if c, err := l.Accept(); err == nil {
			c.Write([]byte{1})
			c.Close()
		}
	}()
	c, err := tls.Dial("tcp", l.Addr().String(), client)
	if err != nil {
		return err
	}
	defer c.Close()
	_, err = c.Read(make([]byte, 1))
	return err
}

func TestRotation(t *testing.T) {
	config := kubetest.Shared(t).Config()
	config.QPS = -1
	client, now := dynamic.NewForConfigOrDie(config), time.Now()
	var replicas [2]*Issuer
	for n := range replicas {
		replicas[n] = New(client, "default", "xds", slog.New(slog.DiscardHandler))
		replicas[n].authority.Now = func() time.Time { return now }
	}
	read := func(name string) map[string][]byte {
		data, err := secretdata.Secret{Client: client, Namespace: "default", Name: name}.Read(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		return data
	}
	var mounted, first map[string][]byte
	bundles, certificates := map[string]bool{}, map[string]bool{}
	for day := 0; day < 600; day += 15 {
		for _, i := range append(replicas[:], replicas[0]) { // The first replica refreshes again before the volumes are updated.
			if err := i.refresh(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		current := read("xds-client")
		if first == nil {
			first, mounted = current, current
		}
		for n, i := range replicas {
			if err := errors.Join(handshake(t, i, mounted), handshake(t, i, current)); err != nil {
				t.Fatalf("day %d, replica %d: %v", day, n, err)
			}
		}
		bundles[string(current[BundleKey])], certificates[string(current[CertificateKey])] = true, true
		mounted, now = current, now.Add(15*24*time.Hour)
	}
	if len(bundles) != 3 || len(certificates) != 11 {
		t.Errorf("got %d CAs and %d client certificates, want 3 and 11", len(bundles), len(certificates))
	}
	if err := handshake(t, replicas[0], mounted); err != nil {
		t.Fatal(err)
	}
	ca := read("xds-ca")
	for name, pair := range map[string][2][]byte{"an expired certificate": {first[CertificateKey], first[PrivateKey]}, "the CA certificate": {ca["tls.crt"], ca["tls.key"]}} {
		if handshake(t, replicas[0], map[string][]byte{CertificateKey: pair[0], PrivateKey: pair[1], BundleKey: mounted[BundleKey]}) == nil {
			t.Errorf("the server accepts %s", name)
		}
	}
}
