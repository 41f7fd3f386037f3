package envoy

import (
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// manyNames is the number of names from which a certificate counts as a wildcard certificate.
const manyNames = 8

// addCertificateSigns sets the signs of new scopes whose certificates leave room for further hosts. It does nothing without KeepState,
// so that a renewed certificate changes no listener.
func (s *slotState) addCertificateSigns(p *ir.Program, chains map[string][]*ir.FilterChain, added map[string]bool) {
	if s.tenantOf == nil || len(added) == 0 {
		return
	}
	copies := map[string]int{}
	for _, secret := range p.Secrets {
		copies[string(secret.Certificate)]++
	}
	for name := range added {
		c, size := chains[name][0], s.sizes[name]
		if c.TLS == nil {
			continue
		}
		for _, certificate := range c.TLS.Certificates {
			secret := ir.Find(p.Secrets, certificate)
			if secret == nil || !coversManyHosts(secret.Certificate) {
				continue
			}
			if len(secret.Origins) > 0 && len(c.Origins) > 0 && secret.Origins[0].Namespace == c.Origins[0].Namespace {
				size.signs[signPlatformCertificate] = true
			}
			// If namespaces have their own copies of a certificate, they do not share a Secret.
			if copies[string(secret.Certificate)] <= fewLanes {
				size.signs[signWildcardCertificate] = true
			}
		}
		s.sizes[name] = size
	}
}

// coversManyHosts reports whether the first certificate of a PEM chain has a wildcard name or many names.
func coversManyHosts(chain []byte) bool {
	leaf := ir.FirstCertificate(chain)
	return leaf != nil && (len(leaf.DNSNames) >= manyNames || slices.ContainsFunc(leaf.DNSNames, func(name string) bool { return strings.HasPrefix(name, "*.") }))
}
