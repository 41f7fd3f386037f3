// Package webhook implements the admission webhook. It serves reviews over HTTPS, with certificates from its own CA, which all
// replicas share through a Secret. A dry-run compile finds the diagnostics of the reviewed object.
package webhook

import (
	"bytes"
	"context"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"
)

// Authority is the CA that issues the certificates of webhook servers. Its key and certificate are stored in a Secret, which any
// replica may create or renew. The previous CA certificate stays in the bundle, so that servers that have not loaded the new one
// yet are still trusted.
type Authority struct {
	// Client accesses the API server. Namespace and Name identify the Secret.
	Client          dynamic.Interface
	Namespace, Name string
	// Hosts are the servers' DNS names and IP addresses.
	Hosts []string
	// Life is the lifetime of the CA certificate; default one year. It is renewed when a quarter of that is left. Server
	// certificates are valid for a quarter of it.
	Life time.Duration
	// ReadOnly means that another program creates and renews the Secret.
	ReadOnly bool
	// Known reports whether the API server has a bundle. Until then, the server keeps its certificate from the previous CA, unless
	// that expires. If Known is nil, every bundle counts as known at the next refresh.
	Known func(bundle []byte) bool
	// Now is the clock, default time.Now.
	Now func() time.Time
	Log *slog.Logger

	// mu guards the remaining fields. It is held while Known is called.
	mu            sync.Mutex
	bundle        []byte
	ca            *x509.Certificate
	caKey         crypto.Signer
	serving       *tls.Certificate
	servingIssuer []byte // the CA certificate that signed serving, in PEM
}

var secrets = schema.GroupVersionResource{Version: "v1", Resource: "secrets"}

const (
	certKey, keyKey = "tls.crt", "tls.key"
	// previousKey holds the previous CA certificate.
	previousKey = "previous.crt"
)

// Bundle returns the CA certificates to trust, in PEM. It returns nil before the first Refresh.
func (a *Authority) Bundle() []byte {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.bundle
}

// Certificate returns the current server certificate, for tls.Config.GetCertificate.
func (a *Authority) Certificate(*tls.ClientHelloInfo) (*tls.Certificate, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.serving == nil {
		return nil, errors.New("there is no certificate yet")
	}
	return a.serving, nil
}

// currentIssuer returns the CA certificate that signed the server certificate, or nil if there is none yet.
func (a *Authority) currentIssuer() []byte {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.servingIssuer
}

func (a *Authority) now() time.Time {
	if a.Now != nil {
		return a.Now()
	}
	return time.Now()
}

func (a *Authority) life() time.Duration {
	if a.Life > 0 {
		return a.Life
	}
	return 365 * 24 * time.Hour
}

// Refresh reads the Secret, creates or renews the CA if necessary, and issues a server certificate if one is due.
func (a *Authority) Refresh(ctx context.Context) error {
	for range 5 {
		o, err := a.Client.Resource(secrets).Namespace(a.Namespace).Get(ctx, a.Name, metav1.GetOptions{})
		absent := apierrors.IsNotFound(err)
		if err != nil && !absent {
			return err
		}
		var cert *x509.Certificate
		var key crypto.Signer
		if !absent {
			if cert, key, err = parseCA(secretValue(o, certKey), secretValue(o, keyKey)); err != nil && !a.ReadOnly {
				a.Log.Warn("cannot read the webhook CA; creating a new CA", "secret", a.Namespace+"/"+a.Name, "error", err)
			}
		}
		if cert != nil && (cert.NotAfter.Sub(a.now()) > a.life()/4 || a.ReadOnly && cert.NotAfter.After(a.now())) {
			return a.useCA(cert, key, secretValue(o, certKey), secretValue(o, previousKey))
		}
		if a.ReadOnly {
			return a.readOnlyError(cert, err)
		}
		certText, keyText, err := a.newCA()
		if err != nil {
			return err
		}
		updated := o
		if absent {
			updated = &unstructured.Unstructured{Object: map[string]any{"apiVersion": "v1", "kind": "Secret", "type": "kubernetes.io/tls"}}
			updated.SetName(a.Name)
			updated.SetNamespace(a.Namespace)
		}
		data := map[string]any{certKey: encode(certText), keyKey: encode(keyText)}
		if cert != nil {
			data[previousKey] = encode(secretValue(o, certKey))
		} else if before := a.currentIssuer(); before != nil {
			data[previousKey] = encode(before) // the Secret was deleted, which is a way to request a new CA
		}
		updated.Object["data"] = data
		if absent {
			_, err = a.Client.Resource(secrets).Namespace(a.Namespace).Create(ctx, updated, metav1.CreateOptions{})
		} else {
			_, err = a.Client.Resource(secrets).Namespace(a.Namespace).Update(ctx, updated, metav1.UpdateOptions{})
		}
		if err != nil && !apierrors.IsAlreadyExists(err) && !apierrors.IsConflict(err) {
			return err
		}
		// Read the Secret again, because another replica may have written it first.
	}
	return fmt.Errorf("too many update conflicts on Secret %s/%s", a.Namespace, a.Name)
}

// readOnlyError explains why an externally managed Secret cannot be used.
func (a *Authority) readOnlyError(cert *x509.Certificate, err error) error {
	name := a.Namespace + "/" + a.Name
	switch {
	case apierrors.IsNotFound(err):
		return fmt.Errorf("the Secret %s does not exist and CA management is disabled; it must hold a CA in tls.crt and tls.key", name)
	case cert == nil:
		return fmt.Errorf("the Secret %s must hold a CA in tls.crt and tls.key: %w", name, err)
	}
	return fmt.Errorf("the CA in Secret %s expired at %s, and CA management is disabled", name, cert.NotAfter.Format(time.RFC3339))
}

func encode(text []byte) string { return base64.StdEncoding.EncodeToString(text) }

func secretValue(o *unstructured.Unstructured, key string) []byte {
	text, _, _ := unstructured.NestedString(o.Object, "data", key)
	data, err := base64.StdEncoding.DecodeString(text)
	if err != nil {
		return nil
	}
	return data
}

// useCA makes cert the current CA, and issues a server certificate if one is due. certPEM is cert in PEM.
func (a *Authority) useCA(cert *x509.Certificate, key crypto.Signer, certPEM, previous []byte) error {
	bundle := slices.Concat(bytes.TrimSpace(certPEM), []byte("\n"), previous)
	a.mu.Lock()
	defer a.mu.Unlock()
	unpublished := !bytes.Equal(a.bundle, bundle) || a.Known != nil && !a.Known(bundle)
	a.bundle, a.ca, a.caKey = bundle, cert, key
	// The API server must trust a new CA before a certificate from it is served. Until then, the previous one stays in use.
	if a.serving != nil {
		end := a.serving.Leaf.NotAfter
		left := end.Sub(a.now())
		if unpublished && left > 0 || bytes.Equal(a.servingIssuer, certPEM) && (left > a.life()/8 || left > 0 && end.Equal(cert.NotAfter)) {
			return nil
		}
	}
	serving, err := a.issue("chancery webhook", x509.ExtKeyUsageServerAuth, a.Hosts)
	if err == nil {
		a.serving, a.servingIssuer = serving, certPEM
	}
	return err
}

// RenewClient returns a client certificate from the current CA and its key, both in PEM. It returns the given pair, which may be
// empty, if that needs no renewal.
func (a *Authority) RenewClient(name string, cert, key []byte) (newCert, newKey []byte, err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.ca == nil {
		return nil, nil, errors.New("the CA is not loaded yet")
	}
	if old, err := tls.X509KeyPair(cert, key); err == nil && old.Leaf.CheckSignatureFrom(a.ca) == nil && old.Leaf.NotAfter.Sub(a.now()) > a.life()/8 {
		return cert, key, nil
	}
	pair, err := a.issue(name, x509.ExtKeyUsageClientAuth, nil)
	if err != nil {
		return nil, nil, err
	}
	return encodePair(pair.Leaf.Raw, pair.PrivateKey)
}

// issue creates a key and signs it with the current CA. The caller holds the lock.
func (a *Authority) issue(name string, usage x509.ExtKeyUsage, hosts []string) (*tls.Certificate, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	template := a.template(name, a.life()/4)
	template.ExtKeyUsage = []x509.ExtKeyUsage{usage}
	if template.NotAfter.After(a.ca.NotAfter) {
		template.NotAfter = a.ca.NotAfter
	}
	for _, h := range hosts {
		if ip := net.ParseIP(h); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else {
			template.DNSNames = append(template.DNSNames, h)
		}
	}
	raw, err := x509.CreateCertificate(rand.Reader, template, a.ca, key.Public(), a.caKey)
	if err != nil {
		return nil, err
	}
	leaf, err := x509.ParseCertificate(raw)
	if err != nil {
		return nil, err
	}
	return &tls.Certificate{Certificate: [][]byte{raw, a.ca.Raw}, PrivateKey: key, Leaf: leaf}, nil
}

func (a *Authority) template(name string, life time.Duration) *x509.Certificate {
	now := a.now()
	return &x509.Certificate{
		Subject:   pkix.Name{CommonName: name, Organization: []string{"chancery"}},
		NotBefore: now.Add(-time.Minute), NotAfter: now.Add(life), KeyUsage: x509.KeyUsageDigitalSignature,
	}
}

func (a *Authority) newCA() (cert, key []byte, err error) {
	k, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, err
	}
	t := a.template("chancery webhook authority", a.life())
	t.IsCA, t.BasicConstraintsValid, t.KeyUsage = true, true, x509.KeyUsageCertSign|x509.KeyUsageDigitalSignature
	raw, err := x509.CreateCertificate(rand.Reader, t, t, k.Public(), k)
	if err != nil {
		return nil, nil, err
	}
	return encodePair(raw, k)
}

func encodePair(raw []byte, k crypto.PrivateKey) (cert, key []byte, err error) {
	private, err := x509.MarshalPKCS8PrivateKey(k)
	if err != nil {
		return nil, nil, err
	}
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: raw}), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private}), nil
}

// parseCA accepts any type of key, because Emissary uses RSA keys.
func parseCA(cert, key []byte) (*x509.Certificate, crypto.Signer, error) {
	pair, err := tls.X509KeyPair(cert, key)
	if err != nil {
		return nil, nil, err
	}
	k, ok := pair.PrivateKey.(crypto.Signer)
	if !ok || !pair.Leaf.IsCA {
		return nil, nil, errors.New("its certificate is not a CA certificate")
	}
	return pair.Leaf, k, nil
}
