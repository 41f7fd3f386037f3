package effective

import (
	"crypto/ecdsa"
	"crypto/rsa"
	"crypto/x509"
	"slices"
	"strings"
	"time"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// withCertificates returns a copy of the settings with the details of each certificate. t may be nil.
func (b *builder) withCertificates(t *HostTLS) *HostTLS {
	if t == nil {
		return nil
	}
	t = new(*t)
	for _, name := range t.Certificates {
		b.reads = append(b.reads, Dependency{"secret", name})
		s := ir.Find(b.program.Secrets, name)
		if i := slices.IndexFunc(b.own.Secrets, func(s *ir.Secret) bool { return s.Name == name }); s == nil && i >= 0 {
			s = b.own.Secrets[i]
		}
		if s == nil {
			continue
		}
		if leaf := ir.FirstCertificate(s.Certificate); leaf != nil {
			t.Details = append(t.Details, describe(name, leaf))
		}
	}
	return t
}

func describe(secret string, leaf *x509.Certificate) Certificate {
	c := Certificate{
		Secret: secret, Subject: leaf.Subject.String(), Issuer: leaf.Issuer.String(), KeyType: leaf.PublicKeyAlgorithm.String(),
		NotBefore: leaf.NotBefore.UTC().Format(time.RFC3339), NotAfter: leaf.NotAfter.UTC().Format(time.RFC3339),
		ValidityDays: (leaf.NotAfter.Unix() - leaf.NotBefore.Unix() + secondsPerDay - 1) / secondsPerDay,
	}
	for _, name := range leaf.DNSNames {
		c.Names = append(c.Names, strings.ToLower(name))
	}
	for _, ip := range leaf.IPAddresses {
		c.Names = append(c.Names, ip.String())
	}
	switch key := leaf.PublicKey.(type) {
	case *rsa.PublicKey:
		c.KeyBits = key.N.BitLen()
	case *ecdsa.PublicKey:
		c.KeyBits = key.Params().BitSize
	}
	return c
}

const secondsPerDay = 24 * 60 * 60

// changedSecrets returns the Secrets whose certificate differs between two sorted lists.
func changedSecrets(before, after []*ir.Secret) (changed []Dependency) {
	if slices.Equal(before, after) {
		return nil
	}
	for _, lists := range [][2][]*ir.Secret{{before, after}, {after, before}} {
		for _, s := range lists[0] {
			other := ir.Find(lists[1], s.Name)
			replaced := other != nil && other != s && !slices.Equal(other.Certificate, s.Certificate)
			if other == nil || replaced {
				changed = append(changed, Dependency{"secret", s.Name})
			}
		}
	}
	return changed
}
