package emissary

import (
	"fmt"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/internal/cabundle"
	"github.com/chancery-gateway/chancery/translators/internal/tlssecret"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Fragment returns the fragment for a route that did not come from a Mapping. It is grouped and ordered like a Mapping
// with the same hostname and match. Fragment returns an error if the hostname is invalid.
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
	f.Rank = rankOf(f.Hosts, &r.Match, 0)
	return f, nil
}

// Reorder gives a fragment of a Mapping or an Ingress the precedence of an Ingress path with the same match.
func Reorder(f *ir.RouteFragment) {
	var precedence int64
	if f.Route.Match.PathKind == ir.PathExact {
		precedence = 1
	}
	f.Order = orderKey(f.Hosts, f.Authority, &f.Route.Match, precedence, nil)
	f.Rank.Path = f.Route.Match.Path
	f.Rank.Precedence = precedence
}

// CheckSecretNamespace returns an error unless a Wasm module may name Secrets of the namespace for the object.
func (f *FrontEnd) CheckSecretNamespace(o *snapshot.Object, namespace string) error {
	switch {
	case namespace == o.Namespace:
		return nil
	case o.Kind != "Ingress":
		return fmt.Errorf("the Secret must be in namespace %s", o.Namespace)
	case !slices.Contains(f.options.IngressSecretNamespaces, namespace):
		return fmt.Errorf("the Secret is in namespace %s; copy it to %s, or list its namespace in the setting ingress-secret-namespaces", namespace, o.Namespace)
	}
	return nil
}

// moduleSecret reads a Wasm module's reference to a Secret: "name" or "namespace/name".
func (f *FrontEnd) moduleSecret(o *snapshot.Object, reference string) (secretName, error) {
	namespace, name, qualified := strings.Cut(reference, "/")
	if !qualified {
		return secretName{o.Namespace, reference}, nil
	}
	return secretName{namespace, name}, f.CheckSecretNamespace(o, namespace)
}

// ClientCA returns the trust anchors in the key ca.crt of a Secret, without invalid certificates. name may be "namespace/name".
func (f *FrontEnd) ClientCA(o *snapshot.Object, name string, v *snapshot.View) (*ir.Secret, error) {
	ca, _, err := f.ClientCAWithWarning(o, name, v)
	return ca, err
}

// ClientCAWithWarning is ClientCA with a message about the bundle's invalid or expired certificates, or "".
func (f *FrontEnd) ClientCAWithWarning(o *snapshot.Object, name string, v *snapshot.View) (_ *ir.Secret, warning string, _ error) {
	id, err := f.moduleSecret(o, name)
	if err != nil {
		return nil, "", err
	}
	source, secret, problem := (&translation{f: f, o: o, v: v}).secret(id)
	if problem != nil {
		return nil, "", problem
	}
	ca, warning := cabundle.Certificates(secret.Data["ca.crt"], f.options.Now(), v)
	if err := cabundle.Validate(ca); err != nil {
		return nil, "", fmt.Errorf("key ca.crt of Secret %s: %w", id, err)
	}
	crl, from := secret.Data["ca.crl"], []ir.Origin{source.Ref}
	return &ir.Secret{Name: id.String() + "/client-ca", CA: ca, CRL: crl, Fingerprint: tlssecret.Fingerprint(ca, crl), Origins: from, Sources: from}, warning, nil
}

// ClientCertificate returns the key pair in a Secret, or nil if the Secret has none. name may be "namespace/name".
func (f *FrontEnd) ClientCertificate(o *snapshot.Object, name string, v *snapshot.View) (*ir.Secret, error) {
	id, err := f.moduleSecret(o, name)
	if err != nil {
		return nil, err
	}
	l := &translation{f: f, o: o, v: v, out: &ir.Fragments{}}
	if _, s, problem := l.secret(id); problem == nil && len(s.Data["tls.crt"])+len(s.Data["tls.key"]) == 0 {
		return nil, nil
	}
	if _, _, problem := l.certificate("", id); problem != nil {
		return nil, problem
	}
	return l.out.Secrets[0], nil
}
