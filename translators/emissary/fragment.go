package emissary

import (
	"fmt"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/internal/allowlist"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Fragment places a route that did not come from a Mapping among those that did: as if a Mapping with this hostname and match
// had asked for it. An error is returned for a hostname that is none.
func Fragment(origin *snapshot.Object, hostname string, r *ir.Route) (*ir.RouteFragment, error) {
	f := &ir.RouteFragment{Origin: origin, Labels: origin.Labels, Route: r, Hosts: ir.HostPattern{Kind: ir.HostNone}}
	if hostname != "" {
		name, port, err := parseDomain(hostname)
		if err != nil {
			return nil, err
		}
		f.Hosts, f.Authority = globMatch(name, port)
	}
	sortMatches(r.Match.Headers)
	sortMatches(r.Match.Query)
	f.Group = groupKey(f.Hosts, &r.Match, 0, nil)
	f.Order = orderKey(f.Hosts, f.Authority, &r.Match, 0, nil)
	return f, nil
}

// Reorder gives a fragment of a Mapping or an Ingress the place that an Ingress path with its match would have.
func Reorder(f *ir.RouteFragment) {
	var precedence int64
	if f.Route.Match.PathKind == ir.PathExact {
		precedence = 1
	}
	f.Order = orderKey(f.Hosts, f.Authority, &f.Route.Match, precedence, nil)
}

// ClientCA returns the trust anchors in the key ca.crt of a Secret in the object's namespace, without invalid certificates.
func (f *FrontEnd) ClientCA(o *snapshot.Object, name string, v *snapshot.View) (*ir.Secret, error) {
	id := secretName{o.Namespace, name}
	source, secret, problem := (&lowering{f: f, o: o, v: v}).secret(id)
	if problem != nil {
		return nil, problem
	}
	ca, crl := secret.Data["ca.crt"], secret.Data["ca.crl"]
	ca, _ = allowlist.Certificates(ca)
	if _, err := parseCertificates(ca); err != nil {
		return nil, fmt.Errorf("key ca.crt of Secret %s: %w", id, err)
	}
	return &ir.Secret{Name: id.String() + "/client-ca", CA: ca, CRL: crl, Fingerprint: fingerprint(ca, crl), Origins: []ir.Origin{source.Ref}}, nil
}

// ClientCertificate returns the key pair in a Secret of the object's namespace, or nil if the Secret has none.
func (f *FrontEnd) ClientCertificate(o *snapshot.Object, name string, v *snapshot.View) (*ir.Secret, error) {
	l, id := &lowering{f: f, o: o, v: v, out: &ir.Fragments{}}, secretName{o.Namespace, name}
	if _, s, problem := l.secret(id); problem == nil && len(s.Data["tls.crt"])+len(s.Data["tls.key"]) == 0 {
		return nil, nil
	}
	if _, _, problem := l.certificate("", id); problem != nil {
		return nil, problem
	}
	return l.out.Secrets[0], nil
}
