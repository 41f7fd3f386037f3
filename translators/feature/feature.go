// Package feature resolves the Secrets and URLs that an ir.Feature refers to. Front ends, RoutePolicies and Wasm modules share it.
package feature

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"strconv"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/destination"
	"github.com/chancery-gateway/chancery/translators/internal/clustername"
	"github.com/chancery-gateway/chancery/translators/internal/httptext"
	"github.com/chancery-gateway/chancery/translators/internal/tlssecret"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Resolve completes a new feature in place, and adds the Secrets and clusters that it needs to the fragments. It reads Secrets only
// from the given namespace. If it returns an error, the caller must close the feature's routes. Errors contain no secret values.
func Resolve(f *ir.Feature, namespace string, v *snapshot.View, into *ir.Fragments) error {
	if _, config := f.Config(); config == nil {
		return errors.New("a feature must have exactly one configuration")
	}
	if err := CheckPublicKeys(f.JWT); err != nil {
		return err
	}
	if f.OIDC != nil {
		if err := CheckPublicKeys(f.OIDC.Tokens()); err != nil {
			return err
		}
	}
	var needs ir.Fragments
	traits := f.Traits()
	for _, ref := range traits.Secrets {
		if ref.Namespace = cmp.Or(ref.Namespace, namespace); ref.Namespace != namespace {
			return fmt.Errorf("the Secret %s/%s must be in namespace %s", ref.Namespace, ref.Name, namespace)
		}
		secret, err := readCredentials(f, ref, v, &needs)
		if err != nil {
			return err
		}
		needs.Secrets = append(needs.Secrets, secret)
	}
	for _, s := range traits.Services {
		if s.Cluster != "" {
			continue
		}
		c, err := ClusterFor(s, namespace)
		if err != nil {
			return err
		}
		if c.TLS != nil {
			needs.Secrets = append(needs.Secrets, SystemCA(f.Origins))
		}
		c.Origins, s.Cluster = f.Origins, c.Name
		needs.Clusters = append(needs.Clusters, c)
	}
	into.Join(&needs)
	return nil
}

// CheckPublicKeys rejects an inline JWKS with private keys, because the IR is not confidential.
func CheckPublicKeys(c *ir.JWT) error {
	if c == nil {
		return nil
	}
	for _, p := range c.Providers {
		if p.JWKS == "" {
			continue
		}
		var set struct{ Keys []struct{ D, K string } }
		if json.Unmarshal([]byte(p.JWKS), &set) != nil || len(set.Keys) == 0 {
			return errors.New(`the JWKS must be a JSON object with a list of "keys"`)
		}
		for _, key := range set.Keys {
			if key.D+key.K != "" {
				return errors.New("the inline JWKS contains a private or symmetric key; store it in a Secret")
			}
		}
	}
	return nil
}

// ReadSecret returns the entries that the reference selects. Errors contain no secret values.
func ReadSecret(ref ir.SecretRef, v *snapshot.View) (*ir.Secret, error) {
	name := ref.Namespace + "/" + ref.Name
	o := v.Get(snapshot.KindSecret, ref.Namespace, ref.Name)
	if o == nil {
		return nil, fmt.Errorf("the Secret %s was not found", name)
	}
	s, _ := o.Spec.(*snapshot.Secret)
	if s == nil || len(s.Data) == 0 {
		return nil, fmt.Errorf("the Secret %s is empty", name)
	}
	// OIDC sends a value to a URL of the author's choice, which must not reveal a TLS key or a service account token.
	if s.Type != "" && s.Type != "Opaque" {
		return nil, fmt.Errorf("the Secret %s has type %s, but must be Opaque", name, s.Type)
	}
	if ref.Key != "" && len(s.Data[ref.Key]) == 0 {
		return nil, fmt.Errorf("the Secret %s has no key %q", name, ref.Key)
	}
	data := map[string][]byte{}
	for key, value := range s.Data {
		if ref.Key == "" || key == ref.Key {
			data[key] = bytes.TrimPrefix(value, []byte("\ufeff")) // Windows editors add a byte order mark
		}
	}
	return &ir.Secret{Name: ref.ID(), Data: data, Origins: []ir.Origin{o.Ref}}, nil
}

// SystemCA returns the Secret that the clusters of https URLs refer to.
func SystemCA(origins []ir.Origin) *ir.Secret {
	return tlssecret.SystemCA(origins)
}

// ClusterFor returns the cluster for a service's URL, without the global settings that emissary.FrontEnd.Server adds.
func ClusterFor(s *ir.Service, namespace string) (*ir.Cluster, error) {
	u, err := url.Parse(s.URL)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || u.User != nil {
		return nil, errors.New("the URL must be an absolute http or https URL without a user name")
	}
	c := &ir.Cluster{
		Discovery: ir.DiscoveryStatic, Host: strings.ToLower(u.Hostname()), Port: 80, Namespace: namespace, HTTP2: s.GRPC,
		ConnectTimeoutMillis: ir.DefaultConnectTimeout, LoadBalancer: "round_robin",
	}
	sni := ""
	if ip, err := netip.ParseAddr(c.Host); err == nil {
		c.Host = ip.String() // Envoy compares the addresses of a certificate as text
	} else {
		if err := httptext.CheckHostname(strings.TrimSuffix(c.Host, ".")); err != nil {
			return nil, fmt.Errorf("the URL has an %w", err)
		}
		if destination.Parse(c.Host, "").Form == destination.Bare {
			// Envoy would resolve a bare name in its own namespace.
			c.Service, c.Host = c.Host, c.Host+"."+namespace
		}
		c.Discovery, c.DNSFamily, sni = ir.DiscoveryStrictDNS, "v4_preferred", strings.TrimSuffix(c.Host, ".")
	}
	if u.Scheme == "https" {
		c.Port, c.TLS = 443, &ir.UpstreamTLS{SNI: sni, Validation: tlssecret.SystemCAName, VerifySAN: []string{cmp.Or(sni, c.Host)}}
	}
	if u.Port() != "" {
		port, err := strconv.ParseUint(u.Port(), 10, 16)
		if err != nil || port == 0 {
			return nil, errors.New("the port of the URL must be between 1 and 65535")
		}
		c.Port = uint32(port)
	}
	c.Name = clustername.Of(c)
	return c, nil
}
