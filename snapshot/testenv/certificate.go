package testenv

import (
	"cmp"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"math/big"
	"time"
)

// Certificate describes a certificate for servers and clients. The zero value is a self-signed CA with an ECDSA key.
type Certificate struct {
	// Names are the DNS names. The first is also the common name.
	Names []string
	// Serial defaults to a random number, and NotAfter to a year from now.
	Serial   int64
	NotAfter time.Time
	RSA      bool
	// Issuer signs the certificate, which is then not a CA.
	Issuer *tls.Certificate
}

// Issue returns a new certificate and its PKCS #8 key as PEM. It panics if the description is invalid.
func (c Certificate) Issue() (cert, key []byte) {
	var private crypto.Signer = must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	if c.RSA {
		private = must(rsa.GenerateKey(rand.Reader, 2048))
	}
	template := &x509.Certificate{DNSNames: c.Names, IsCA: c.Issuer == nil, BasicConstraintsValid: true,
		NotBefore: time.Now().AddDate(0, 0, -7), NotAfter: cmp.Or(c.NotAfter, time.Now().AddDate(1, 0, 0))}
	template.Subject.CommonName = cmp.Or(cmp.Or(c.Names...), "test")
	if c.Serial != 0 {
		template.SerialNumber = big.NewInt(c.Serial)
	}
	issuer := cmp.Or(c.Issuer, &tls.Certificate{Leaf: template, PrivateKey: private})
	der := must(x509.CreateCertificate(rand.Reader, template, issuer.Leaf, private.Public(), issuer.PrivateKey))
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}),
		pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: must(x509.MarshalPKCS8PrivateKey(private))})
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
