package policies

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
)

// Grants returns the tenants' grants as of the last Admit. It returns nil without Options.Tenancy, and without Tenants
// unless the mode is strict. The pointer changes only when the grants do.
func (a *Admitter) Grants() *tenancy.Grants {
	if a.state == nil {
		return nil
	}
	return a.state.grants
}

// loadGrants derives the grants from the tenancy. before may be nil.
func (l *objectLoader) loadGrants(before *policyState) {
	ps := l.into
	if l.options.Tenancy == "" {
		return
	}
	ps.grants = ps.tenancy.Grants(l.options.Tenancy, l.options.Namespaces)
	if ps.grants != nil {
		ps.grants.ClusterDomain = l.options.ClusterDomain
	}
	if before != nil && ps.grants.Equal(before.grants) {
		ps.grants = before.grants // callers detect a change by the pointer
	}
	for _, namespace := range l.options.Namespaces {
		if t := ps.tenancy.Of(namespace); t != nil {
			l.report(t.Object.About(snapshot.Warning, codePlatformTenant, "spec.namespaces",
				fmt.Sprintf("%q is a platform namespace, so its objects are not isolated", namespace), "move the tenant's objects to another namespace"))
		}
	}
}

// claimScope returns "" if the object is entitled to its claim as written. Otherwise the compiler rejects or confines the claim,
// so it competes only within the returned scope and cannot displace the owner by being older.
func (ps *policyState) claimScope(o *snapshot.Object) string {
	g := ps.grants
	if !g.Enforced() {
		return ""
	}
	if g.Impersonates(o.Root().Namespace, o.Namespace) {
		return o.Ref.String()
	}
	owner := g.Owner(o.Namespace)
	mayClaim := func(domain string) bool { return g.MayClaim(owner, hostname.WithoutPort(strings.ToLower(domain))) }
	entitled := owner.Tenant == nil // claims other than hostnames, such as a Listener's port, are the platform's
	switch spec := o.Spec.(type) {
	case *v3alpha1.HostSpec:
		entitled = mayClaim(spec.Hostname)
	case *v3alpha1.MappingSpec:
		entitled = mayClaim(claimedHost(spec))
	}
	switch {
	case entitled:
		return ""
	case owner.Tenant != nil && owner.Tenant.Name != "":
		return owner.Tenant.Name
	}
	return o.Ref.String()
}

// claimedHost returns the hostname that a Mapping matches, which can also be written as an :authority header.
func claimedHost(spec *v3alpha1.MappingSpec) string {
	host := cmp.Or(spec.Hostname, spec.DeprecatedHost)
	for name, value := range spec.Headers {
		if strings.EqualFold(name, ":authority") {
			host = cmp.Or(host, value)
		}
	}
	return host
}

var codePlatformTenant = snapshot.Notice.Code("CH-POLICY-006", "Tenant includes a platform namespace",
	"Objects in Chancery's own namespace and in --platform-namespaces have the platform's authority, even if a Tenant lists the namespace.",
	"Give the tenant a namespace of its own.")
