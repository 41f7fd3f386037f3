// Package tlssecret reads and validates the certificates and keys in Secrets for every route API. Its errors never include a
// Secret's content.
package tlssecret

import (
	"crypto/sha256"
	"encoding/hex"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/internal/cabundle"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// KeyPairOf returns the certificate chain and the key of a Secret.
func KeyPairOf(s *snapshot.Secret) (cert, key []byte) {
	cert, key = s.Data["tls.crt"], s.Data["tls.key"]
	hasIstioLayout := len(s.Data["cert-chain.pem"]) > 0 || s.Type == "istio.io/key-and-cert"
	if len(cert) == 0 && len(key) == 0 && hasIstioLayout {
		cert, key = s.Data["cert-chain.pem"], s.Data["key.pem"]
	}
	return ir.WithoutByteOrderMarks(cert), ir.WithoutByteOrderMarks(key)
}

// CABundleOf returns the CA certificates of a Secret.
func CABundleOf(s *snapshot.Secret) []byte {
	if s.Type == "istio.io/key-and-cert" && len(s.Data["root-cert.pem"]) > 0 {
		return s.Data["root-cert.pem"]
	}
	for _, key := range []string{"tls.crt", "ca.crt", "root-cert.pem"} {
		if len(s.Data[key]) > 0 {
			return s.Data[key]
		}
	}
	return nil
}

// Fingerprint hashes the content of a Secret, to detect changes.
func Fingerprint(parts ...[]byte) string {
	h := sha256.New()
	for _, p := range parts {
		sum := sha256.Sum256(p)
		h.Write(sum[:])
	}
	return hex.EncodeToString(h.Sum(nil)[:16])
}

// Anchors builds an IR Secret from PEM CA certificates. An error message has no subject, as in "is empty or missing", so
// that the caller can add one.
func Anchors(name string, text []byte, origins ...ir.Origin) (*ir.Secret, error) {
	if err := cabundle.Validate(text); err != nil {
		return nil, err
	}
	return &ir.Secret{Name: name, CA: text, Fingerprint: Fingerprint(text, nil), Origins: origins}, nil
}
