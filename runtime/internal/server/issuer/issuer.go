// Package issuer maintains the certificates for mutual TLS between the control plane and remote Envoy proxies.
package issuer

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"time"

	"k8s.io/client-go/dynamic"

	"github.com/chancery-gateway/chancery/runtime/internal/cluster/secretdata"
	"github.com/chancery-gateway/chancery/runtime/internal/proxy/fleet"
	"github.com/chancery-gateway/chancery/runtime/internal/server/webhook"
	"github.com/chancery-gateway/chancery/snapshot/delay"
)

// The keys of the client Secret. They are not tls.crt and tls.key, so that no route can refer to the Secret as its client certificate.
const (
	CertificateKey = "proxy.crt"
	PrivateKey     = "proxy.key"
	BundleKey      = "ca.crt"
)

// volumeDelay is the time that kubelets get to update Secret volumes before the server presents a certificate from a new CA.
const volumeDelay = 10 * time.Minute

// Issuer maintains the fleet's CA, this replica's server certificate and the client certificate of the proxies. Every replica runs one.
type Issuer struct {
	authority *webhook.Authority
	client    secretdata.Secret
	// published is the CA bundle that the client Secret has held since publishedAt.
	published   []byte
	publishedAt time.Time
}

// New returns an issuer for the control plane behind a Service. now is its clock.
func New(client dynamic.Interface, namespace, service string, now func() time.Time, log *slog.Logger) *Issuer {
	i := &Issuer{client: secretdata.Secret{Client: client, Namespace: namespace, Name: service + "-client"}}
	i.authority = &webhook.Authority{
		Client: client, Namespace: namespace, Name: service + "-ca", Log: log, Now: now,
		Hosts: []string{service + "." + namespace + ".svc", "localhost", "127.0.0.1"},
		Known: func(bundle []byte) bool {
			return bytes.Equal(bundle, i.published) && now().Sub(i.publishedAt) >= volumeDelay
		},
	}
	return i
}

// Run creates and renews the certificates until ctx ends.
func (i *Issuer) Run(ctx context.Context) {
	for {
		pause := 10 * time.Second
		if err := i.Refresh(ctx); err != nil && ctx.Err() == nil {
			i.authority.Log.Warn("cannot update the fleet's certificates; retrying", "error", err)
			pause = 2 * time.Second
		}
		if !delay.Sleep(ctx, pause) {
			return
		}
	}
}

// Refresh creates or renews the certificates once.
func (i *Issuer) Refresh(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	if err := i.authority.Refresh(ctx); err != nil {
		return err
	}
	bundle := i.authority.Bundle()
	err := i.client.Update(ctx, func(data map[string][]byte) error {
		cert, key, err := i.authority.RenewClient("chancery proxy", data[CertificateKey], data[PrivateKey])
		maps.Copy(data, map[string][]byte{CertificateKey: cert, PrivateKey: key, BundleKey: bundle})
		return err
	})
	if err == nil && !bytes.Equal(bundle, i.published) {
		i.published, i.publishedAt = bundle, i.authority.Now()
	}
	return err
}

// ServerTLS returns the configuration for one handshake. It fails until the CA is available.
func (i *Issuer) ServerTLS() (*tls.Config, error) {
	pair, err := i.authority.Certificate(nil)
	if err != nil {
		return nil, fmt.Errorf("waiting for the fleet's CA in Secret %s/%s", i.authority.Namespace, i.authority.Name)
	}
	trusted := x509.NewCertPool()
	trusted.AppendCertsFromPEM(i.authority.Bundle())
	config := fleet.MutualTLS(*pair, trusted)
	config.VerifyConnection = func(s tls.ConnectionState) error {
		if s.PeerCertificates[0].IsCA { // A TLSContext could refer to the CA's Secret.
			return errors.New("the CA certificate is not a valid client certificate")
		}
		return nil
	}
	return config, nil
}
