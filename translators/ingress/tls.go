package ingress

import (
	"cmp"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"slices"
	"strings"

	networking "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/chancery-gateway/chancery/snapshot"
	api "github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// hostLabel is on every route of a rule with a host, and selects those for the hosts that tls makes: Mappings are not on them, as
// in Emissary, which has a label for each Ingress.
const (
	hostLabel      = "chancery.dev/ingress"
	hostLabelValue = "rule"
)

// tls makes a host of each name with a certificate.
func (l *lowering) tls(entries []networking.IngressTLS) {
	for i := range entries {
		e, at := &entries[i], fmt.Sprintf("spec.tls[%d]", i)
		if e.SecretName == "" {
			l.warn(codeNoEffect, at, "secretName is not set, so these hosts use the TLS settings of their Hosts", "set secretName, or create a Host for each name")
			continue
		}
		if len(e.Hosts) == 0 {
			l.secure("*", e.SecretName, fmt.Sprintf("%s-%d-0", l.o.Name, i), at, at)
		}
		for j, name := range e.Hosts {
			where := fmt.Sprintf("%s.hosts[%d]", at, j)
			if host, ok := l.hostname(name, where); ok {
				l.secure(host, e.SecretName, fmt.Sprintf("%s-%d-%d", l.o.Name, i, j), at, where)
			}
		}
	}
}

// secure makes the host of one name. It is called as Emissary calls it, which is where a TLSContext is looked for.
func (l *lowering) secure(host, secret, name, at, where string) {
	spec := &api.HostSpec{Hostname: host, TLSSecret: &api.SecretReference{Name: secret}, RequestPolicy: &api.RequestPolicy{}}
	spec.RequestPolicy.Insecure.Action = api.InsecureRoute
	if host != "*" || l.hasHosts() {
		spec.MappingSelector = &api.LabelSelector{MatchLabels: map[string]string{hostLabel: hostLabelValue}}
	} // else it stands in the place of the Host that is made up where there is none, and takes what that would
	part := l.f.emissary.LowerHost(l.o, name, spec, l.v)
	algorithm := keyType(part.Secrets)
	claim := certificateClaim{host, cmp.Or(algorithm, secret)}
	if slices.Contains(l.certificates, claim) {
		l.warn(codeTwice, where, fmt.Sprintf("%q already has a certificate", host), "remove one of the two")
		return
	}
	l.certificates = append(l.certificates, claim)
	if !slices.Contains(l.secured, host) {
		l.secured = append(l.secured, host)
	}
	closed := false
	for _, h := range part.Hosts {
		h.Shared, h.At, h.KeyType = true, where, algorithm
		if l.standard && h.TLS != nil && h.TLS.Params.ALPN == nil {
			h.TLS.Params.ALPN = []string{"h2", "http/1.1"}
		}
		closed = closed || h.Closed != ""
	}
	for k := range part.Diagnostics {
		d := &part.Diagnostics[k]
		if d.Path == "spec.tlsSecret" {
			d.Path = at + ".secretName"
		} else {
			d.Path = where
		}
		if text, is := strings.CutSuffix(d.Message, "; the host is closed"); is {
			d.Message = text + fmt.Sprintf("; until this is fixed, %q is served as if it were not listed in tls", host)
		}
	}
	if closed { // Clear text is served anyway, and what issues the certificate may need that.
		part = &ir.Fragments{Diagnostics: part.Diagnostics}
		l.challengeHost(host, where)
	}
	l.out.Join(part)
}

// certificateClaim is a host with the key type of a certificate, or with the name of an unusable Secret.
type certificateClaim struct{ host, key string }

// keyType returns the public key algorithm of the server certificate among the secrets, or "" if there is none.
func keyType(secrets []*ir.Secret) string {
	for _, s := range secrets {
		for block, rest := pem.Decode(s.Certificate); block != nil; block, rest = pem.Decode(rest) {
			if leaf, err := x509.ParseCertificate(block.Bytes); err == nil {
				return leaf.PublicKeyAlgorithm.String()
			}
		}
	}
	return ""
}

// hasHosts reports whether there is a Host, be it a refused one.
func (l *lowering) hasHosts() bool {
	for o := range l.v.List(api.KindHost) {
		if l.f.emissary.Owns(o) {
			return true
		}
	}
	return l.v.Refused(api.KindHost)
}

// hostname checks a host as the API server does and returns it in lower case; Emissary knows "*" too.
func (l *lowering) hostname(name, at string) (string, bool) {
	host := strings.ToLower(name)
	if host == "*" {
		return host, true
	}
	wrong := validation.IsDNS1123Subdomain(host)
	if strings.Contains(host, "*") {
		wrong = validation.IsWildcardDNS1123Subdomain(host)
	}
	if len(wrong) > 0 {
		l.fail(codeHost, at, fmt.Sprintf("%q is not a valid host name", name), "write a name such as shop.example.com or *.example.com")
		return "", false
	}
	return host, true
}

// except returns the names below a wildcard for which some Ingress of ours has rules of their own: they go before the wildcard's,
// whatever the paths.
func (l *lowering) except(wildcard string) []string {
	var out []string
	for _, c := range snapshot.Shared(l.v, l.f, "ingress/hosts-by-wildcard", l.f.hostsByWildcard)[wildcard] {
		if l.v.Visible(c.ingress) {
			out = append(out, c.host)
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

type hostClaim struct {
	host    string
	ingress snapshot.Ref
}

// hostsByWildcard returns the exact hosts of all rules by the wildcard that matches them.
func (f *FrontEnd) hostsByWildcard(v *snapshot.View) map[string][]hostClaim {
	claims := map[string][]hostClaim{}
	for o := range v.List(Kind) {
		if !f.isOurs(o, v) || hasEffect(o, marksCanary) {
			continue
		}
		spec, _, err := decode(o)
		if err != nil {
			continue
		}
		for i := range spec.Rules {
			host := strings.ToLower(spec.Rules[i].Host)
			if label, parent, _ := strings.Cut(host, "."); label != "" && !strings.Contains(label, "*") && claimsHost(&spec.Rules[i]) {
				claims["*."+parent] = append(claims["*."+parent], hostClaim{host, o.Ref})
			}
		}
	}
	return claims
}

// claimsHost reports whether a rule takes its host away from wildcard rules. A temporary challenge path does not.
func claimsHost(r *networking.IngressRule) bool {
	return r.HTTP != nil && slices.ContainsFunc(r.HTTP.Paths, func(p networking.HTTPIngressPath) bool { return !ir.IsChallengePath(p.Path) })
}

// labels are those of routes that the hosts of tls take.
func labels(o *snapshot.Object) map[string]string {
	out := map[string]string{hostLabel: hostLabelValue}
	for k, v := range o.Labels {
		out[k] = v
	}
	return out
}
