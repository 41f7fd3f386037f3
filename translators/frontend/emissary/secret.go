package emissary

import (
	"encoding/pem"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/secretreach"
	"github.com/chancery-gateway/chancery/translators/internal/cabundle"
	"github.com/chancery-gateway/chancery/translators/internal/tlssecret"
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
// the Secret, so that a check of local files against a cluster agrees with that cluster.
func (f *FrontEnd) CheckSecretReach(v *snapshot.View, namespace, name string) error {
	if !f.options.CertsSingleNamespace || namespace == f.options.Namespace {
		return nil
	}
	if f.options.SingleNamespace { // No RoleBinding is read.
		return fmt.Errorf("the Secret %s/%s is out of reach: the setting single-namespace limits Chancery to namespace %s",
			namespace, name, f.options.Namespace)
	}
	if err := secretreach.Check(v, namespace); err != nil {
		return fmt.Errorf("the Secret %s/%s is out of reach: %w", namespace, name, err)
	}
	return nil
}

// secret reads a Secret of an accepted type.
func (l *translation) secret(n secretName) (*snapshot.Object, *snapshot.Secret, *secretError) {
	if err := l.f.CheckSecretReach(l.v, n.namespace, n.name); err != nil {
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
	cert, key := tlssecret.KeyPairOf(s)
	pair := l.f.pairs.Check(cert, key)
	if pair.Code != nil {
		l.v.Get(tlssecret.KindKeyPair, n.namespace, n.name)
		return "", false, newSecretError(pair.Code, pair.Text, n)
	}
	now := l.f.options.Now()
	if now.After(pair.NotAfter) {
		l.warn(codeTLSExpired, path, fmt.Sprintf("the certificate of Secret %s expired at %s", n, pair.NotAfter.UTC().Format(time.RFC3339)), "")
	} else if now.Before(pair.NotBefore) {
		l.warn(codeTLSExpired, path, fmt.Sprintf("the certificate of Secret %s is not valid before %s", n, pair.NotBefore.UTC().Format(time.RFC3339)), "")
		l.v.ExpireAt(pair.NotBefore)
	} else {
		l.v.ExpireAt(pair.NotAfter.Add(time.Nanosecond))
	}
	from := []ir.Origin{o.Ref}
	l.addSecret(&ir.Secret{Name: n.String(), Certificate: cert, Key: key, Fingerprint: pair.Fingerprint, Origins: from, Sources: from})
	return n.String(), len(s.Data["root-cert.pem"]) > 0, nil
}

// addSecret adds an IR Secret once.
func (l *translation) addSecret(s *ir.Secret) {
	l.out.Join(&ir.Fragments{Secrets: []*ir.Secret{s}})
}

// caCertificates reads CA certificates, and a revocation list if crl is set. It adds them to the fragments and returns the name
// of the IR Secret. required is the value of the Secret's cert_required key, or nil if that is absent.
func (l *translation) caCertificates(ca secretName, crl *secretName) (name string, required *bool, err *secretError) {
	o, s, err := l.secret(ca)
	if err != nil {
		return "", nil, err
	}
	text, problem := cabundle.Certificates(tlssecret.CABundleOf(s), l.f.options.Now(), l.v)
	if problem != "" {
		l.warn(tlssecret.CodeMaterial, "", fmt.Sprintf("the CA bundle of Secret %s %s", ca, problem), "")
	}
	if err := cabundle.Validate(text); err != nil {
		return "", nil, newSecretError(tlssecret.CodeMaterial, "the CA certificate (ca.crt or tls.crt) of Secret %s %s", ca, err)
	}
	if flag, has := s.Data["cert_required"]; has {
		yes, err := strconv.ParseBool(strings.ToLower(strings.TrimSpace(string(flag))))
		if err != nil {
			return "", nil, newSecretError(tlssecret.CodeMaterial, "cert_required of Secret %s must be \"true\" or \"false\"", ca)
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
			return "", nil, newSecretError(tlssecret.CodeMaterial, "the revocation list (crl.pem) of Secret %s is missing or holds no PEM block of type X509 CRL", *crl)
		}
		out.CRL = list
		out.Name += "+" + crl.String()
		out.Origins = append(out.Origins, o.Ref)
	}
	out.Sources = out.Origins
	out.Fingerprint = tlssecret.Fingerprint(out.CA, out.CRL)
	l.addSecret(out)
	return out.Name, required, nil
}
