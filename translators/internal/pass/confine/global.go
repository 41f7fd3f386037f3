package confine

import (
	"maps"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// global confines the fragments that belong to no single object.
//
// The default host "*" exists only while there is no Host. Each tenant gets its own copies, so that one tenant's first Host does
// not remove the default for another.
func (s *Stage) global(f *ir.Fragments, v *snapshot.View) *ir.Fragments {
	if !s.grants.Enforced() {
		return f
	}
	out := *f
	out.Closures = s.closures(f.Closures, v)
	at := slices.IndexFunc(f.Hosts, func(h *ir.HostFragment) bool { return h.Synthesized && h.Domain == "*" && !h.IngressRulesOnly })
	if at < 0 {
		return &out
	}
	fallback, configured := f.Hosts[at], s.tenantsWithHosts(v)
	out.Hosts = slices.Clone(f.Hosts)
	if len(configured) > 0 {
		out.Hosts = slices.Delete(out.Hosts, at, at+1)
		staysForIngresses := slices.ContainsFunc(f.Hosts, func(h *ir.HostFragment) bool { return h.IngressRulesOnly })
		if fallback.ServeWithoutSNI && fallback.TLS != nil && !staysForIngresses {
			out.Hosts = append(out.Hosts, withoutRoutes(fallback))
		}
		out.Diagnostics = without(f.Diagnostics, func(d snapshot.Diagnostic) bool {
			return d.Severity == snapshot.Info && d.Object == fallback.Origin.Ref
		})
	}
	for _, host := range s.grants.Reserved {
		if owner, _ := s.grants.Host(host); owner == nil || !configured[owner] {
			own := *fallback
			own.Domain, own.SNI = host, host
			out.Hosts = append(out.Hosts, &own)
		}
	}
	return &out
}

// withoutRoutes returns a copy of the default host that only accepts TLS connections, on which other tenants' hosts are served.
func withoutRoutes(h *ir.HostFragment) *ir.HostFragment {
	out := *h
	out.Select, out.SelectAny = map[string]string{"no route": "has this label"}, false
	return &out
}

// unrelatedHost reports whether a readable Host belongs to an unassigned namespace and covers no name of a tenant. Such a Host
// must not remove the tenants' default hosts.
func (s *Stage) unrelatedHost(r snapshot.Ref) bool {
	name := s.unassignedHostname(r)
	return name != "" && len(s.reservedWithin(name)) == 0
}

// claimsNoTenantName is also true for a Host of an unassigned namespace that is rejected, because its name is a tenant's.
func (s *Stage) claimsNoTenantName(r snapshot.Ref) bool {
	_, isRejected := s.grants.Host(s.unassignedHostname(r))
	return isRejected || s.unrelatedHost(r)
}

// unassignedHostname returns the name of a readable Host in an unassigned namespace, or "".
func (s *Stage) unassignedHostname(r snapshot.Ref) string {
	o := get(s.in, r)
	if o == nil || s.grants.Owner(r.Namespace) != (tenancy.Owner{}) {
		return ""
	}
	spec, ok := o.Spec.(*v3alpha1.HostSpec)
	if !ok {
		return ""
	}
	return hostname.WithoutPort(strings.ToLower(spec.Hostname))
}

// tenantsWithHosts returns the tenants that have a Host, including an unreadable one. nil stands for the other namespaces.
func (s *Stage) tenantsWithHosts(v *snapshot.View) map[*tenancy.Tenant]bool {
	out := map[*tenancy.Tenant]bool{}
	for o := range v.List(v3alpha1.KindHost) {
		if t := s.grants.Owner(o.Namespace).Tenant; !out[t] && s.serves(s.in, o) {
			out[t] = true
		}
	}
	for _, d := range v.Refusals(v3alpha1.KindHost) {
		out[s.grants.Owner(d.Object.Namespace).Tenant] = true
	}
	// In the strict mode, the Hosts of a namespace without a Tenant are rejected.
	maps.DeleteFunc(out, func(t *tenancy.Tenant, _ bool) bool { return t != nil && t.Name == "" })
	return out
}

// closures limits each closure to the requests that its origin could route.
func (s *Stage) closures(all []ir.Closure, v *snapshot.View) (out []ir.Closure) {
	for _, c := range all {
		add := func(host string, conditions []ir.ValueMatch) {
			part := c
			part.Host, part.Match.Headers = host, slices.Concat(c.Match.Headers, conditions)
			out = append(out, part)
		}
		switch owner := readOwner(s.grants, v, c.Origin.Namespace); {
		case owner.Platform:
			out = append(out, c)
		case owner.Tenant != nil:
			for _, r := range s.regions(owner.Tenant, c.Host, &c.Match) {
				add(r.host, r.conditions)
			}
		case s.grants.MayClaim(owner, c.Host):
			add(c.Host, exclusions(s.reservedWithin(c.Host)))
		}
	}
	return out
}
