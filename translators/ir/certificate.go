package ir

import (
	"crypto/x509"
	"encoding/pem"
)

// FirstCertificate returns the first valid certificate of a PEM chain, or nil.
func FirstCertificate(chain []byte) *x509.Certificate {
	for block, rest := pem.Decode(chain); block != nil; block, rest = pem.Decode(rest) {
		if leaf, err := x509.ParseCertificate(block.Bytes); err == nil {
			return leaf
		}
	}
	return nil
}
