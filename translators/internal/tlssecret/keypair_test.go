package tlssecret

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"strconv"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func encode(label string, der []byte) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: label, Bytes: der}))
}

func TestCheckKeyPair(t *testing.T) {
	t.Parallel()
	const ofKey = "the key (tls.key) of Secret %s "
	const encrypted = ofKey + "is encrypted, which Envoy cannot read without a pass phrase"
	certText, keyText := testenv.Certificate{}.Issue()
	cert, key := string(certText), string(keyText)
	block, _ := pem.Decode(keyText)
	sec1 := must(x509.MarshalECPrivateKey(must(x509.ParsePKCS8PrivateKey(block.Bytes)).(*ecdsa.PrivateKey)))
	p224 := must(x509.MarshalPKCS8PrivateKey(must(ecdsa.GenerateKey(elliptic.P224(), rand.Reader))))
	rsa1024 := x509.MarshalPKCS1PrivateKey(must(rsa.GenerateKey(rand.Reader, 1024)))
	withPassPhrase := pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Headers: map[string]string{"Proc-Type": "4,ENCRYPTED"}, Bytes: sec1})

	for _, c := range []struct{ name, cert, key, want string }{
		{"PKCS #8", cert, key, ""},
		{"SEC 1 after its parameters", cert, encode("EC PARAMETERS", []byte{1}) + encode("EC PRIVATE KEY", sec1), ""},
		{"SEC 1 with the label of PKCS #8", cert, encode("PRIVATE KEY", sec1), ofKey + "has the wrong PEM label; its BEGIN and END lines must name the type EC"},
		{"blank", cert, " \n", ofKey + "is empty or missing"},
		{"not PEM", cert, "text", ofKey + "holds no PEM block with a private key"},
		{"encrypted PKCS #8", cert, encode("ENCRYPTED PRIVATE KEY", []byte{1}), encrypted},
		{"encrypted PEM", cert, string(withPassPhrase), encrypted},
		{"short RSA key", cert, encode("RSA PRIVATE KEY", rsa1024), ofKey + "is an RSA key of 1024 bits; Envoy requires at least 2048"},
		{"small curve", cert, encode("PRIVATE KEY", p224), ofKey + "is an ECDSA key on curve P-224; Envoy supports P-256, P-384 and P-521"},
		{"chain that is cut off", cert + cert[:100], key,
			"the certificate chain (tls.crt) of Secret %s has a damaged PEM block at position 2: it is cut off, or lacks a line or a newline"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			if got := new(Cache).Check([]byte(c.cert), []byte(c.key)).Text; got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func TestFullCacheIsCleared(t *testing.T) {
	t.Parallel()
	cache := Cache{known: map[string]CheckedPair{}}
	for i := range maxPairs {
		cache.known[strconv.Itoa(i)] = CheckedPair{}
	}
	cache.Check(nil, nil)
	if got := len(cache.known); got != 1 {
		t.Errorf("got %d entries, want 1", got)
	}
}

func TestIstioEntriesAreReadOnlyIfPresent(t *testing.T) {
	t.Parallel()
	if _, key := KeyPairOf(&snapshot.Secret{Data: map[string][]byte{"key.pem": []byte("key")}}); len(key) > 0 {
		t.Errorf("without a chain or Istio's type, got the key %q", key)
	}
	if got := string(CABundleOf(&snapshot.Secret{Type: "istio.io/key-and-cert", Data: map[string][]byte{"ca.crt": []byte("ca")}})); got != "ca" {
		t.Errorf("without root-cert.pem, got the bundle %q, want that of ca.crt", got)
	}
}

func TestRenewalIsRejectedOnlyIfItBreaksAUsableSecret(t *testing.T) {
	t.Parallel()
	cert, key := testenv.Certificate{}.Issue()
	secret := func(data map[string][]byte) *snapshot.Object {
		return &snapshot.Object{Spec: &snapshot.Secret{Data: data}}
	}
	pair := secret(map[string][]byte{"tls.crt": cert, "tls.key": key})
	pairAndCA := secret(map[string][]byte{"tls.crt": cert, "tls.key": key, "ca.crt": cert})
	empty := secret(nil)
	for _, c := range []struct {
		name                   string
		previous, next         *snapshot.Object
		rejectsPair, rejectsCA bool
	}{
		{"emptied", pairAndCA, empty, true, true},
		{"was unusable", empty, empty, false, false},
		{"key pair without its CA", pairAndCA, pair, false, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			if err := CheckKeyPairRenewal(c.previous, c.next); (err != nil) != c.rejectsPair {
				t.Errorf("key pair: got %v, want an error: %t", err, c.rejectsPair)
			}
			if err := CheckCARenewal(c.previous, c.next); (err != nil) != c.rejectsCA {
				t.Errorf("CA: got %v, want an error: %t", err, c.rejectsCA)
			}
		})
	}
}
