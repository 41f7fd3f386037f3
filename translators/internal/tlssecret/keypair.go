package tlssecret

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/internal/cabundle"
)

// CheckedPair is the result of validating a certificate and key. It holds only metadata, and no key material.
type CheckedPair struct {
	// Code and Text are set if the pair is unusable. Text is a format string with %s for the Secret's name.
	Code                *snapshot.Code
	Text                string
	NotBefore, NotAfter time.Time
	Fingerprint         string
	Names               []string
}

// maxPairs bounds the size of the cache, which is cleared when it is full.
const maxPairs = 10000

// Cache caches validation results by fingerprint, because parsing a key takes as long as translating a hundred Mappings.
type Cache struct {
	sync.Mutex
	known map[string]CheckedPair
}

// Check validates a certificate and key, or returns the cached result.
func (p *Cache) Check(cert, key []byte) CheckedPair {
	content := Fingerprint(cert, key)
	p.Lock()
	pair, known := p.known[content]
	p.Unlock()
	if known {
		return pair
	}
	pair = parsePair(cert, key)
	pair.Fingerprint = content
	p.Lock()
	defer p.Unlock()
	if p.known == nil || len(p.known) >= maxPairs {
		p.known = map[string]CheckedPair{}
	}
	p.known[content] = pair
	return pair
}

func parsePair(cert, key []byte) CheckedPair {
	leaf, err := cabundle.ParseChain(cert)
	if err != nil {
		return CheckedPair{Code: CodeMaterial, Text: "the certificate (tls.crt) of Secret %s " + err.Error()}
	}
	if position := damagedCertificate(cert); position > 0 {
		text := "has a damaged PEM block at position " + strconv.Itoa(position) + ": it is cut off, or lacks a line or a newline"
		return CheckedPair{Code: CodeMaterial, Text: "the certificate chain (tls.crt) of Secret %s " + text}
	}
	signer, err := parseKey(key)
	if err != nil {
		return CheckedPair{Code: CodeMaterial, Text: "the key (tls.key) of Secret %s " + err.Error()}
	}
	public, ok := signer.Public().(comparableKey)
	if !ok || !public.Equal(leaf.PublicKey) {
		return CheckedPair{Code: CodeMismatch, Text: "the key of Secret %s does not match its certificate"}
	}
	return CheckedPair{NotBefore: leaf.NotBefore, NotAfter: leaf.NotAfter, Names: leaf.DNSNames}
}

// chainBlock matches a certificate of a chain, with the dashes of a BEGIN line that follows without a newline.
var chainBlock = regexp.MustCompile(`(?m)^-----BEGIN CERTIFICATE-----\r?\n[^-]*(-----END CERTIFICATE-----+)?`)

var lineEndPadding = regexp.MustCompile(`(?m)[^!-~\n]+$`)

// damagedCertificate returns the position of the first certificate that starts but does not decode, or 0. pem.Decode skips such a
// block, but Envoy rejects the chain. Both skip other text, such as a block that is commented out.
func damagedCertificate(chain []byte) int {
	for i, text := range chainBlock.FindAll(chain, -1) {
		// Envoy ignores more characters at the end of a line than Go does, such as the no-break spaces of text from a web page.
		if block, _ := pem.Decode(lineEndPadding.ReplaceAll(text, nil)); block == nil {
			return i + 1
		}
	}
	return 0
}

// comparableKey is implemented by all public keys of the standard library.
type comparableKey interface{ Equal(crypto.PublicKey) bool }

func parseKey(text []byte) (crypto.Signer, error) {
	if len(bytes.TrimSpace(text)) == 0 {
		return nil, errors.New("is empty or missing")
	}
	for {
		var block *pem.Block
		if block, text = pem.Decode(text); block == nil {
			return nil, errors.New("holds no PEM block with a private key")
		}
		if !strings.HasSuffix(block.Type, "PRIVATE KEY") {
			continue
		}
		if block.Type == "ENCRYPTED PRIVATE KEY" || block.Headers["Proc-Type"] != "" {
			return nil, errors.New("is encrypted, which Envoy cannot read without a pass phrase")
		}
		if key, err := x509.ParsePKCS1PrivateKey(block.Bytes); err == nil {
			return checkLabeledKey(key, block.Type, "RSA")
		}
		if key, err := x509.ParseECPrivateKey(block.Bytes); err == nil {
			return checkLabeledKey(key, block.Type, "EC")
		}
		key, err := x509.ParsePKCS8PrivateKey(block.Bytes)
		if err != nil {
			return nil, errors.New("holds a PEM block that is not a valid private key")
		}
		return checkStrength(key)
	}
}

// checkLabeledKey is checkStrength for a format that, unlike PKCS #8, does not name its algorithm. Envoy takes that from the label.
func checkLabeledKey(key any, label, algorithm string) (crypto.Signer, error) {
	if label != algorithm+" PRIVATE KEY" {
		return nil, fmt.Errorf("has the wrong PEM label; its BEGIN and END lines must name the type %s", algorithm)
	}
	return checkStrength(key)
}

// checkStrength rejects the keys that Envoy rejects (Envoy: ContextImpl, "Failed to load certificate chain").
func checkStrength(key any) (crypto.Signer, error) {
	switch key := key.(type) {
	case *rsa.PrivateKey:
		if key.N.BitLen() < 2048 {
			return nil, fmt.Errorf("is an RSA key of %d bits; Envoy requires at least 2048", key.N.BitLen())
		}
		return key, nil
	case *ecdsa.PrivateKey:
		if key.Curve.Params().BitSize < 256 {
			return nil, fmt.Errorf("is an ECDSA key on curve %s; Envoy supports P-256, P-384 and P-521", key.Curve.Params().Name)
		}
		return key, nil
	case ed25519.PrivateKey:
		return key, nil
	}
	return nil, errors.New("has a key type that Envoy does not support")
}
