package confine

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/destination"
	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// checkBackend returns the first destination behind the cluster that the object may not use, and the violation. The violation is
// nil if there is none.
func (r referrer) checkBackend(c *ir.Cluster) (backend, *violation) {
	hosts := []string{hostOf(c)}
	if _, standby := c.SplitStandby(); standby != nil {
		hosts = append(hosts, hostOf(standby))
	}
	for _, more := range c.More {
		hosts = append(hosts, more.Host)
	}
	for _, host := range append(hosts, c.ClusterIP, c.DNSName) {
		if host == "" {
			continue
		}
		chooser, via := r, ""
		for _, d := range (resolver{r.grants, r.view}).follow(host, r.tenant == nil) {
			if v := chooser.checkDestination(d); v != nil {
				v.message += via
				return d, v
			}
			// The owner of an ExternalName Service chooses its target.
			owner := readOwner(r.grants, r.view, d.service.Namespace).Tenant
			isOtherUnassigned := owner == nil && d.service.Namespace != chooser.from.Namespace
			if owner != chooser.tenant || isOtherUnassigned {
				chooser.tenant, chooser.from = owner, d.service
			}
			via = "; it is the externalName of " + d.service.String()
		}
	}
	return backend{}, nil
}

func (r referrer) checkDestination(d backend) *violation {
	const field = "spec.backends"
	if r.tenant == nil && (resolver{r.grants, r.view}).isPublicName(d) {
		return nil
	}
	var v *violation
	if r.tenant == nil {
		v = r.checkUnassigned(d.service)
	} else if d.service.Name != "" && !r.allows(d.service, r.tenant.Backends) {
		v = r.forbid(d.service, field)
	}
	if v != nil && d.short() {
		v.help += fmt.Sprintf("; if %q is an external name, end it with a dot", d.Name)
	}
	if v != nil || r.tenant == nil || d.local() {
		return v
	}
	address := d.IP
	if d.Loopback && !address.IsValid() {
		address = netip.AddrFrom4([4]byte{127, 0, 0, 1})
	}
	switch {
	case address.IsValid():
		if r.tenant.AllowsAddress(address) {
			return nil
		}
		// In a cluster, loopback leads to the gateway's own listeners and sidecars.
		if address.IsLoopback() && !r.view.PodsRequested() {
			return nil
		}
		v := r.forbid(snapshot.Ref{Kind: "address", Name: singleAddress(address)}, field)
		v.help = "route to a Service; or, if the address is not that of a Pod, " + v.help
		return v
	case slices.ContainsFunc(r.tenant.Backends, func(grant string) bool { return !strings.Contains(grant, "/") && hostname.Covers(grant, d.Name) }):
		return nil
	case strings.HasSuffix(d.Name, ".consul"):
		return r.forbid(snapshot.Ref{Kind: "Consul service", Name: d.Name}, field)
	}
	v = r.forbid(snapshot.Ref{Kind: "DNS name", Name: d.Name}, field)
	if d.Form == destination.OtherDomain {
		v.help += fmt.Sprintf("; for a Service of this cluster, write %q, or correct --cluster-domain", d.Service+"."+d.Namespace+".svc")
	}
	return v
}

// singleAddress returns the CIDR range that contains only the address.
func singleAddress(a netip.Addr) string { return netip.PrefixFrom(a, a.BitLen()).String() }
