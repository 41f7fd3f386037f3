package emissary

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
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
	"github.com/chancery-gateway/chancery/translators/ir"
)

// secretError is the reason why a Secret cannot be used. Its text never includes the Secret's content.
type secretError struct {
	code *snapshot.Code
	text string
}

func (f *secretError) Error() string { return f.text }

func newSecretError(c *snapshot.Code, format string, args ...any) *secretError {
	return &secretError{code: c, text: fmt.Sprintf(format, args...)}
}

// secretName identifies a Secret.
type secretName struct{ namespace, name string }

func (s secretName) String() string { return s.namespace + "/" + s.name }

// splitSecret reads "name" or, where namespacing is on, "name.namespace" (split at the last dot).
func splitSecret(text, namespace string, namespacing bool) secretName {
	if i := strings.LastIndexByte(text, '.'); namespacing && i > 0 && i+1 < len(text) {
		return secretName{namespace: text[i+1:], name: text[:i]}
	}
	return secretName{namespace: namespace, name: text}
}

// suggestFullName extends the error about a missing Secret, if the text was split at a dot although a Secret has it as its name.
func (l *translation) suggestFullName(err *secretError, text string, t *tlsSettings) *secretError {
	split := splitSecret(text, t.namespace, t.namespacing)
	if err.code != CodeTLSMissing || split.name == text || l.v.Get(snapshot.KindSecret, t.namespace, text) == nil {
		return err
	}
	return newSecretError(err.code, "%s; the part after the last dot is a namespace, so write %q to use Secret %s",
		err.text, text+"."+t.namespace, secretName{t.namespace, text})
}

// CheckSecretReach returns an error if Options.CertsSingleNamespace excludes the Secret. It does not matter whether the input has
// the Secret, so that a check of files agrees with the cluster.
func (f *FrontEnd) CheckSecretReach(namespace, name string) error {
	if !f.options.CertsSingleNamespace || namespace == f.options.Namespace {
		return nil
	}
	return fmt.Errorf("the Secret %s/%s is out of reach: the setting certs-single-namespace limits Chancery to the Secrets of namespace %s",
		namespace, name, f.options.Namespace)
}

// secret reads a Secret of an accepted type.
func (l *translation) secret(n secretName) (*snapshot.Object, *snapshot.Secret, *secretError) {
	if err := l.f.CheckSecretReach(n.namespace, n.name); err != nil {
		return nil, nil, newSecretError(CodeTLSMissing, "%v", err)
	}
	o := l.v.Get(snapshot.KindSecret, n.namespace, n.name)
	if o == nil {
		if why := l.v.Refusal(snapshot.KindSecret, n.namespace, n.name); why != nil {
			return nil, nil, newSecretError(CodeTLSMissing, "Secret %s was rejected: %s", n, why.Message)
		}
		return nil, nil, newSecretError(CodeTLSMissing, "there is no Secret %s", n)
	}
	s, ok := o.Spec.(*snapshot.Secret)
	if !ok {
		return nil, nil, newSecretError(CodeTLSMissing, "Secret %s cannot be read", n)
	}
	switch s.Type {
	case "", "Opaque", "kubernetes.io/tls", "istio.io/key-and-cert":
		return o, s, nil
	}
	return nil, nil, newSecretError(codeTLSType, "Secret %s has type %s", n, s.Type)
}

// certificate reads a certificate and its key, adds them to the fragments, and returns the name of the IR Secret. withCA
// is true if the Secret also holds CA certificates (Istio's root-cert.pem).
func (l *translation) certificate(path string, n secretName) (name string, withCA bool, err *secretError) {
	o, s, err := l.secret(n)
	if err != nil {
		return "", false, err
	}
	cert, key := keyPairOf(s)
	pair := l.f.pairs.check(cert, key)
	if pair.code != nil {
		l.v.Get(kindKeyPair, n.namespace, n.name)
		return "", false, newSecretError(pair.code, pair.text, n)
	}
	now := l.f.options.Now()
	if now.After(pair.notAfter) {
		l.warn(codeTLSExpired, path, fmt.Sprintf("the certificate of Secret %s expired at %s", n, pair.notAfter.UTC().Format(time.RFC3339)), "")
	} else if now.Before(pair.notBefore) {
		l.warn(codeTLSExpired, path, fmt.Sprintf("the certificate of Secret %s is not valid before %s", n, pair.notBefore.UTC().Format(time.RFC3339)), "")
		l.v.ExpireAt(pair.notBefore)
	} else {
		l.v.ExpireAt(pair.notAfter.Add(time.Nanosecond))
	}
	from := []ir.Origin{o.Ref}
	l.addSecret(&ir.Secret{Name: n.String(), Certificate: cert, Key: key, Fingerprint: pair.fingerprint, Origins: from, Sources: from})
	return n.String(), len(s.Data["root-cert.pem"]) > 0, nil
}

// keyPairOf returns the certificate chain and the key of a Secret.
func keyPairOf(s *snapshot.Secret) (cert, key []byte) {
	cert, key = s.Data["tls.crt"], s.Data["tls.key"]
	hasIstioLayout := len(s.Data["cert-chain.pem"]) > 0 || s.Type == "istio.io/key-and-cert"
	if len(cert) == 0 && len(key) == 0 && hasIstioLayout {
		cert, key = s.Data["cert-chain.pem"], s.Data["key.pem"]
	}
	return ir.WithoutByteOrderMarks(cert), ir.WithoutByteOrderMarks(key)
}

// addSecret adds an IR Secret once.
func (l *translation) addSecret(s *ir.Secret) {
	l.out.Join(&ir.Fragments{Secrets: []*ir.Secret{s}})
}

// checkedPair is the result of validating a certificate and key. It holds only metadata, and no key material.
type checkedPair struct {
	// code and text are set if the pair is unusable. text is a format string with %s for the Secret's name.
	code                *snapshot.Code
	text                string
	notBefore, notAfter time.Time
	fingerprint         string
	names               []string
}

// maxPairs bounds the size of the cache, which is cleared when it is full.
const maxPairs = 10000

// keyPairCache caches validation results by fingerprint, because parsing a key takes as long as translating a hundred Mappings.
type keyPairCache struct {
	sync.Mutex
	known map[string]checkedPair
}

// check validates a certificate and key, or returns the cached result.
func (p *keyPairCache) check(cert, key []byte) checkedPair {
	content := fingerprint(cert, key)
	p.Lock()
	pair, known := p.known[content]
	p.Unlock()
	if known {
		return pair
	}
	pair = parsePair(cert, key)
	pair.fingerprint = content
	p.Lock()
	defer p.Unlock()
	if p.known == nil || len(p.known) >= maxPairs {
		p.known = map[string]checkedPair{}
	}
	p.known[content] = pair
	return pair
}

func parsePair(cert, key []byte) checkedPair {
	leaf, err := cabundle.ParseChain(cert)
	if err != nil {
		return checkedPair{code: codeTLSMaterial, text: "the certificate (tls.crt) of Secret %s " + err.Error()}
	}
	if position := damagedCertificate(cert); position > 0 {
		text := "has a damaged PEM block at position " + strconv.Itoa(position) + ": it is cut off, or lacks a line or a newline"
		return checkedPair{code: codeTLSMaterial, text: "the certificate chain (tls.crt) of Secret %s " + text}
	}
	signer, err := parseKey(key)
	if err != nil {
		return checkedPair{code: codeTLSMaterial, text: "the key (tls.key) of Secret %s " + err.Error()}
	}
	public, ok := signer.Public().(comparableKey)
	if !ok || !public.Equal(leaf.PublicKey) {
		return checkedPair{code: codeTLSMismatch, text: "the key of Secret %s does not match its certificate"}
	}
	return checkedPair{notBefore: leaf.NotBefore, notAfter: leaf.NotAfter, names: leaf.DNSNames}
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

// fingerprint hashes the content of a Secret, to detect changes.
func fingerprint(parts ...[]byte) string {
	h := sha256.New()
	for _, p := range parts {
		sum := sha256.Sum256(p)
		h.Write(sum[:])
	}
	return hex.EncodeToString(h.Sum(nil)[:16])
}

// caBundleOf returns the CA certificates of a Secret.
func caBundleOf(s *snapshot.Secret) []byte {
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

// caCertificates reads CA certificates, and a revocation list if crl is set. It adds them to the fragments and returns the name
// of the IR Secret. required is the value of the Secret's cert_required key, or nil if that is absent.
func (l *translation) caCertificates(ca secretName, crl *secretName) (name string, required *bool, err *secretError) {
	o, s, err := l.secret(ca)
	if err != nil {
		return "", nil, err
	}
	text, problem := cabundle.Certificates(caBundleOf(s), l.f.options.Now(), l.v)
	if problem != "" {
		l.warn(codeTLSMaterial, "", fmt.Sprintf("the CA bundle of Secret %s %s", ca, problem), "")
	}
	if err := cabundle.Validate(text); err != nil {
		return "", nil, newSecretError(codeTLSMaterial, "the CA certificate (ca.crt or tls.crt) of Secret %s %s", ca, err)
	}
	if flag, has := s.Data["cert_required"]; has {
		yes, err := strconv.ParseBool(strings.ToLower(strings.TrimSpace(string(flag))))
		if err != nil {
			return "", nil, newSecretError(codeTLSMaterial, "cert_required of Secret %s must be \"true\" or \"false\"", ca)
		}
		required = &yes
	}
	out := &ir.Secret{Name: ca.String() + "/ca", CA: text, Origins: []ir.Origin{o.Ref}}
	if crl != nil {
		o, s, err := l.secret(*crl)
		if err != nil {
			return "", nil, err
		}
		list := ir.WithoutByteOrderMarks(s.Data["crl.pem"])
		if block, _ := pem.Decode(list); block == nil || block.Type != "X509 CRL" {
			return "", nil, newSecretError(codeTLSMaterial, "the revocation list (crl.pem) of Secret %s is missing or holds no PEM block of type X509 CRL", *crl)
		}
		out.CRL = list
		out.Name += "+" + crl.String()
		out.Origins = append(out.Origins, o.Ref)
	}
	out.Sources = out.Origins
	out.Fingerprint = fingerprint(out.CA, out.CRL)
	l.addSecret(out)
	return out.Name, required, nil
}
