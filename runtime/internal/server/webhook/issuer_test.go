package webhook_test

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
	"github.com/chancery-gateway/chancery/runtime/internal/server/issuer"
	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
)

// handshake connects to an issuer's server with the files of a client Secret, at the given time.
func handshake(t *testing.T, i *issuer.Issuer, now time.Time, files map[string][]byte) error {
	t.Helper()
	server, err := i.ServerTLS()
	pair, pairErr := tls.X509KeyPair(files[issuer.CertificateKey], files[issuer.PrivateKey])
	if err := errors.Join(err, pairErr); err != nil {
		t.Fatal(err)
	}
	trusted := x509.NewCertPool()
	trusted.AppendCertsFromPEM(files[issuer.BundleKey])
	client := fleet.MutualTLS(pair, trusted)
	client.ServerName = "xds.default.svc"
	client.Time = func() time.Time { return now }
	server.Time = client.Time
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

func TestRotationOfTheFleetsCertificates(t *testing.T) {
	config := kubetest.Shared(t).Config()
	config.QPS = -1
	client, now := dynamic.NewForConfigOrDie(config), time.Now()
	var replicas [2]*issuer.Issuer
	for n := range replicas {
		replicas[n] = issuer.New(client, "default", "xds", func() time.Time { return now }, slog.New(slog.DiscardHandler))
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
			if err := i.Refresh(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		current := read("xds-client")
		if first == nil {
			first, mounted = current, current
		}
		for n, i := range replicas {
			if err := errors.Join(handshake(t, i, now, mounted), handshake(t, i, now, current)); err != nil {
				t.Fatalf("day %d, replica %d: %v", day, n, err)
			}
		}
		bundles[string(current[issuer.BundleKey])], certificates[string(current[issuer.CertificateKey])] = true, true
		mounted, now = current, now.Add(15*24*time.Hour)
	}
	if len(bundles) != 3 || len(certificates) != 11 {
		t.Errorf("got %d CAs and %d client certificates, want 3 and 11", len(bundles), len(certificates))
	}
	if err := handshake(t, replicas[0], now, mounted); err != nil {
		t.Fatal(err)
	}
	ca := read("xds-ca")
	for name, pair := range map[string][2][]byte{"an expired certificate": {first[issuer.CertificateKey], first[issuer.PrivateKey]}, "the CA certificate": {ca["tls.crt"], ca["tls.key"]}} {
		if handshake(t, replicas[0], now, map[string][]byte{issuer.CertificateKey: pair[0], issuer.PrivateKey: pair[1], issuer.BundleKey: mounted[issuer.BundleKey]}) == nil {
			t.Errorf("the server accepts %s", name)
		}
	}
}
