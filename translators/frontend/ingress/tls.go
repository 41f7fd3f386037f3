package ingress

import (
	"cmp"
	"crypto/x509"
	"fmt"
	"slices"
	"strings"

	networking "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/chancery-gateway/chancery/snapshot"
	api "github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/translators/internal/tlssecret"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// hostLabel is set on every route of a rule with a host. The hosts from spec.tls select routes by it, so they do not serve
// Mappings. Emissary does the same with a label for each Ingress.
const (
	hostLabel      = "chancery.dev/ingress"
	hostLabelValue = "rule"
)

// tls makes a host of each name with a certificate.
func (l *translation) tls(entries []networking.IngressTLS) {
	for i := range entries {
		e, at := &entries[i], fmt.Sprintf("spec.tls[%d]", i)
		if e.SecretName == "" {
			l.reportMissingSecretName(at)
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

func (l *translation) reportMissingSecretName(at string) {
	switch {
	case l.f.emissary.HasDefaultCertificate(l.v, "*"):
	case l.f.hasHosts(l.v):
		l.warn(codeNoEffect, at, "secretName is not set, so these hosts use the TLS settings of their Hosts", "set secretName, or create a Host for each name")
	case l.nginx:
		l.warn(codeNoEffect, at, "secretName is not set and there is no default certificate, so HTTPS fails for these hosts unless another Ingress has their certificate",
			"set secretName, or the setting default-certificate")
	default:
		l.warn(codeNoEffect, at, "secretName is not set, so this entry gives its hosts no certificate", "set secretName, or the setting default-certificate")
	}
}

// secure adds the TLS host for one hostname. The Host is named as in Emissary, because its name selects the TLSContext.
func (l *translation) secure(host, secret, name, at, where string) {
	replacesDefault := host == "*" && !l.f.hasHosts(l.v)
	part, closed := l.translateHost(host, secret, name, where, replacesDefault)
	claim := certificateClaim{host, cmp.Or(keyType(part.Secrets), secret), tlssecret.Covers(l.validNames(part.Secrets), host)}
	validClaim := certificateClaim{host, claim.key, true}
	if slices.Contains(l.certificates, claim) || slices.Contains(l.certificates, validClaim) {
		l.warn(codeTwice, where, fmt.Sprintf("%q already has a certificate", host), "remove one of the two")
		return
	}
	l.certificates = append(l.certificates, claim)
	if !slices.Contains(l.secured, host) {
		l.secured = append(l.secured, host)
	}
	for k := range part.Diagnostics {
		d := &part.Diagnostics[k]
		if d.Path == "spec.tlsSecret" {
			d.Path = at + ".secretName"
		} else {
			d.Path = where
		}
		if closesHost := d.Severity == snapshot.Error && d.Detail != ""; closesHost {
			d.Message = d.Detail + "; until this is fixed, " + l.withoutCertificate(host)
		}
	}
	if closed { // Clear text is still served, because the certificate's issuer may need it.
		part = &ir.Fragments{Diagnostics: part.Diagnostics}
		l.challengeHost(host, where)
	}
	// While teams have Hosts, the default host serves only rules with a host.
	defaultSuffices := replacesDefault || !slices.ContainsFunc(Spec(l.o).Rules, lacksHost)
	if l.nginx && host == "*" && defaultSuffices && l.f.emissary.HasDefaultCertificate(l.v, host) {
		part = &ir.Fragments{Diagnostics: part.Diagnostics}
	}
	for _, h := range part.Hosts {
		h.Implied = l.nginx && replacesDefault
	}
	l.out.Join(part)
}

func lacksHost(r networking.IngressRule) bool { return r.Host == "" || r.Host == "*" }

// withoutCertificate describes the effect of an unusable Secret. Redirects to HTTPS do not depend on it alone.
func (l *translation) withoutCertificate(host string) string {
	if l.f.emissary.HasDefaultCertificate(l.v, host) {
		return fmt.Sprintf("%q uses the default certificate unless it has another one", host)
	}
	return fmt.Sprintf("HTTPS for %q fails unless it has another certificate", host)
}

// translateHost translates a name with its certificate. With allRoutes, the host also serves Mappings, as the default host does.
func (l *translation) translateHost(host, secret, name, at string, allRoutes bool) (part *ir.Fragments, closed bool) {
	spec := &api.HostSpec{Hostname: host, TLSSecret: &api.SecretReference{Name: secret}, RequestPolicy: &api.RequestPolicy{}}
	spec.RequestPolicy.Insecure.Action = api.InsecureRoute
	if !allRoutes {
		spec.MappingSelector = &api.LabelSelector{MatchLabels: map[string]string{hostLabel: hostLabelValue}}
	}
	part = l.f.emissary.LowerHost(l.o, name, spec, l.v)
	for _, h := range part.Hosts {
		h.Shared, h.At, h.KeyType = true, at, keyType(part.Secrets)
		h.ValidNames = l.validNames(part.Secrets)
		if l.standard && h.TLS != nil && h.TLS.Params.ALPN == nil {
			h.TLS.Params.ALPN = []string{"h2", "http/1.1"}
		}
		closed = closed || h.Closed != ""
	}
	return part, closed
}

// secureUnlisted gives a host that tls does not list the first certificate that is valid for it, as ingress-nginx does.
func (l *translation) secureUnlisted(entries []networking.IngressTLS) {
	if !l.nginx || len(entries) == 0 {
		return
	}
	for _, h := range l.named {
		if lists(entries, h.name) {
			continue
		}
		names := func(e networking.IngressTLS) bool { return certifies(l.v, l.o.Namespace, e.SecretName, h.name) }
		if !slices.ContainsFunc(entries, names) || l.f.needsHost(l.v, h.name) {
			if !l.f.emissary.HasDefaultCertificate(l.v, h.name) {
				l.warn(codeNginx, h.field, fmt.Sprintf("tls does not list %q, so this Ingress neither has a certificate for it nor redirects it; ingress-nginx does both", h.name),
					"list the host in tls")
			}
			continue
		}
		for i, e := range entries {
			if names(e) && l.imply(h, e.SecretName, i) {
				break
			}
		}
	}
}

// imply adds a claim to an unlisted host with the Secret of an entry of tls, and reports whether its certificate is valid.
func (l *translation) imply(h ruleHost, secret string, entry int) (isValid bool) {
	part, closed := l.translateHost(h.name, secret, fmt.Sprintf("%s-%d-0", l.o.Name, entry), h.field, true)
	if closed { // The entry itself reports an unusable Secret.
		return false
	}
	claim := part.Hosts[0]
	claim.Implied = true
	claim.IngressRulesOnly = l.f.hasHosts(l.v)
	part.Diagnostics = nil
	l.out.Join(part)
	return claim.ValidNames != nil
}

// lists reports whether an entry has the host or its wildcard.
func lists(entries []networking.IngressTLS, host string) bool {
	_, parent, _ := strings.Cut(host, ".")
	return slices.ContainsFunc(entries, func(e networking.IngressTLS) bool {
		return slices.ContainsFunc(e.Hosts, func(name string) bool { return strings.EqualFold(name, host) || strings.EqualFold(name, "*."+parent) })
	})
}

// certifies reports whether a Secret has a certificate for the host.
func certifies(v *snapshot.View, namespace, name, host string) bool {
	o := v.Get(snapshot.KindSecret, namespace, name)
	if o == nil {
		return false
	}
	secret, ok := o.Spec.(*snapshot.Secret)
	if !ok {
		return false
	}
	leaf := ir.FirstCertificate(secret.Data["tls.crt"])
	return leaf != nil && leaf.VerifyHostname(host) == nil
}

// needsHost reports whether Host resources have replaced the default host for a name.
func (f *FrontEnd) needsHost(v *snapshot.View, name string) bool {
	return f.hasHosts(v) && f.emissary.NeedsHost(v, name, true)
}

// hostBesideHosts returns the host that keeps Ingresses served beside Host resources, or nil. An installation whose Ingresses all
// have Emissary's behavior gets none, so that its listeners accept only the names of its Hosts.
func (f *FrontEnd) hostBesideHosts(v *snapshot.View) *ir.Fragments {
	if f.options.EmissaryIngress || !snapshot.Shared(v, f, "ingress/beside-hosts", f.hasIngressBesideHosts, func(has bool) bool { return has }) {
		return nil
	}
	return f.emissary.HostForIngresses(v)
}

func (f *FrontEnd) hasIngressBesideHosts(v *snapshot.View) bool {
	if !f.hasHosts(v) {
		return false
	}
	for o := range v.List(Kind) {
		if f.controller(o, v) == chanceryController && len(routedHosts(o)) > 0 {
			return true
		}
	}
	return false
}

// certificateClaim is a host with the key type of a certificate, or with the name of an unusable Secret.
type certificateClaim struct {
	host, key string
	isValid   bool
}

// keyType returns the public key algorithm of the server certificate among the secrets, or "" if there is none.
func keyType(secrets []*ir.Secret) string {
	if leaf := serverCertificate(secrets); leaf != nil {
		return leaf.PublicKeyAlgorithm.String()
	}
	return ""
}

// validNames depends on the clock. The translation that reads a Secret has recorded when its validity changes.
func (l *translation) validNames(secrets []*ir.Secret) []string {
	return tlssecret.ValidNames(serverCertificate(secrets), l.f.options.Now())
}

func serverCertificate(secrets []*ir.Secret) *x509.Certificate {
	for _, s := range secrets {
		if leaf := ir.FirstCertificate(s.Certificate); leaf != nil {
			return leaf
		}
	}
	return nil
}

// hasHosts reports whether any Host exists, even a rejected one.
func (f *FrontEnd) hasHosts(v *snapshot.View) bool {
	for o := range v.List(api.KindHost) {
		if f.emissary.Owns(o) {
			return true
		}
	}
	return v.Refused(api.KindHost)
}

// hostname checks a host as the API server does and returns it in lower case; Emissary knows "*" too.
func (l *translation) hostname(name, at string) (string, bool) {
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

// except returns the names below a wildcard that have their own rules in an Ingress of this installation. Those rules take
// precedence over the wildcard's, regardless of their paths.
func (l *translation) except(wildcard string) []string {
	var out []string
	below := func(claims map[string][]hostClaim) []hostClaim { return claims[wildcard] }
	for _, c := range snapshot.Shared(l.v, l.f, "ingress/hosts-by-wildcard", l.f.hostsByWildcard, below) {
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
			r := &spec.Rules[i]
			host := strings.ToLower(r.Host)
			reserves := (r.HTTP == nil || len(r.HTTP.Paths) == 0) && f.followsNginx(o, v)
			if label, parent, _ := strings.Cut(host, "."); label != "" && !strings.Contains(label, "*") && (reserves || claimsHost(r)) {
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

// labels returns the labels of the routes that the hosts from spec.tls select.
func labels(o *snapshot.Object) map[string]string {
	out := map[string]string{hostLabel: hostLabelValue}
	for k, v := range o.Labels {
		out[k] = v
	}
	return out
}
