package tlssecret

import (
	"crypto/x509"
	"slices"
	"strings"
	"time"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// ValidNames returns the hosts that a certificate can serve, or nil if it is not valid at that time. leaf may be nil. They are its
// DNS names, and the host "*", which needs none: its clients may connect by IP address.
func ValidNames(leaf *x509.Certificate, now time.Time) []string {
	if leaf == nil || now.Before(leaf.NotBefore) || now.After(leaf.NotAfter) {
		return nil
	}
	return slices.Concat(leaf.DNSNames, []string{"*"})
}

// Covers reports whether the result of ValidNames includes a host, which can be a wildcard.
func Covers(names []string, host string) bool {
	_, parent, _ := strings.Cut(host, ".")
	return slices.ContainsFunc(names, func(name string) bool {
		return strings.EqualFold(name, host) || strings.EqualFold(name, "*."+parent)
	})
}

// WithoutReplaced omits each invalid certificate of a listener if a valid one covers one of its names. Envoy selects a certificate
// by name and key type, and ignores its dates. The Secrets must be usable.
func WithoutReplaced(secrets []*ir.Secret, now time.Time) []*ir.Secret {
	if len(secrets) < 2 {
		return secrets
	}
	var valid []string
	invalid := map[*ir.Secret][]string{}
	for _, s := range secrets {
		leaf := ir.FirstCertificate(s.Certificate)
		switch names := ValidNames(leaf, now); {
		case leaf == nil:
		case leaf.DNSNames == nil: // Envoy then selects by the common name, which clients reject.
			invalid[s] = []string{leaf.Subject.CommonName}
		case names != nil:
			valid = append(valid, names...)
		default:
			invalid[s] = leaf.DNSNames
		}
	}
	return slices.DeleteFunc(slices.Clone(secrets), func(s *ir.Secret) bool {
		return slices.ContainsFunc(invalid[s], func(name string) bool { return Covers(valid, name) })
	})
}
