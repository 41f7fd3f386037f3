package emissary

import (
	"crypto/ecdsa"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/snapshot"
)

func TestCheckRenewal(t *testing.T) {
	t.Parallel()
	cert, key := newPair(time.Now().Add(time.Hour))
	other, _ := newPair(time.Now().Add(time.Hour))
	parsed, err := tls.X509KeyPair([]byte(cert), []byte(key))
	if err != nil {
		t.Fatal(err)
	}
	sec1, err := x509.MarshalECPrivateKey(parsed.PrivateKey.(*ecdsa.PrivateKey))
	if err != nil {
		t.Fatal(err)
	}
	labeled := func(label string) string { return string(pem.EncodeToMemory(&pem.Block{Type: label, Bytes: sec1})) }
	type data map[string]string
	pair, ca := data{"tls.crt": cert, "tls.key": key}, data{"ca.crt": cert}
	for _, c := range []struct {
		name           string
		previous, next data
		asCA           bool
		want           string
	}{
		{"byte order marks", pair, data{"tls.crt": "\ufeff" + cert + "\ufeff" + other, "tls.key": "\ufeff" + key}, false, ""},
		{"text around the blocks", pair, data{"tls.crt": "Bag Attributes\n" + cert + "#" + other[:99], "tls.key": key}, false, ""},
		{"NUL after the chain", pair, data{"tls.crt": cert + strings.TrimSpace(other) + "\x00", "tls.key": key}, false, ""},
		{"both in one file", pair, data{"tls.crt": key + cert, "tls.key": cert + labeled("EC PRIVATE KEY")}, false, ""},
		{"cut off", pair, data{"tls.crt": cert + other[:99], "tls.key": key}, false, "Secret app/s has a damaged PEM block at position 2"},
		{"wrong label", pair, data{"tls.crt": cert, "tls.key": labeled("PRIVATE KEY")}, false, "wrong PEM label"},
		{"lost key", pair, data{"tls.crt": cert}, false, "is empty or missing"},
		{"key removed from a CA", pair, data{"tls.crt": cert}, true, ""},
		{"client certificate removed", pair, ca, true, ""},
		{"ca.crt next to a renewed pair", data{"tls.crt": cert, "tls.key": key, "ca.crt": cert}, pair, true, ""},
		{"key pair emptied", pair, data{"ca.crt": cert, "tls.crt": "", "tls.key": ""}, false, "is empty or missing"},
		{"no-break spaces", pair, data{"tls.crt": cert + strings.Replace(other, "\n-----END", "\u00a0\n-----END", 1), "tls.key": key}, false, ""},
		{"Istio", data{"cert-chain.pem": cert, "key.pem": key}, data{"cert-chain.pem": other, "key.pem": key}, false, "does not match"},
		{"unusable before", data{"tls.crt": other, "tls.key": key}, data{"tls.key": key}, false, ""},
		{"CA next to an unusable pair", data{"tls.key": "a", "ca.crt": cert}, data{"tls.key": "a", "ca.crt": "a"}, true, "holds no PEM block"},
		{"ca.crt next to a valid tls.crt", data{"tls.crt": cert, "tls.key": "a", "ca.crt": cert}, data{"tls.crt": cert, "tls.key": "a", "ca.crt": "a"}, true, "holds no PEM block"},
		{"repaired pair", data{"tls.key": "a", "ca.crt": cert}, data{"tls.crt": cert, "tls.key": key, "ca.crt": "a"}, true, ""},
		{"one invalid CA", ca, data{"ca.crt": cert[:99] + "\n" + other}, true, ""},
		{"no valid CA", ca, data{"ca.crt": cert[:99]}, true, "holds no PEM block"},
		{"credentials", data{"auth": "a"}, data{}, true, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			secret := func(d data) *snapshot.Object {
				s := &snapshot.Secret{Data: map[string][]byte{}}
				for key, text := range d {
					s.Data[key] = []byte(text)
				}
				return &snapshot.Object{Ref: snapshot.Ref{Namespace: "app", Name: "s"}, Spec: s}
			}
			check := CheckKeyPairRenewal
			if c.asCA {
				check = CheckCARenewal
			}
			err := check(secret(c.previous), secret(c.next))
			if (err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) {
				t.Errorf("got %v, want %q", err, c.want)
			}
		})
	}
}
