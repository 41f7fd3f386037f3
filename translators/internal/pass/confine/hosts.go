package confine

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func (c *confinement) addHost(h *ir.HostFragment) {
	if !c.grants.MayClaim(c.owner, h.SNI) {
		v := c.hostViolation(c.owner, c.field("spec.hostname", ""), h.SNI)
		if h.Demanding && c.closeSharedHost(h.SNI) {
			v.message += "; the tenant's routes there respond with 503, because this object requires client certificates"
		}
		c.reject(v, h.At)
		return
	}
	out := *h
	reserved := c.reservedWithin(h.SNI)
	if len(reserved) > 0 {
		out.Domain = h.SNI // a domain with a port changes how Envoy matches all other hosts of the listener
	}
	if len(reserved) > 0 && c.owner.Tenant == nil && !h.Synthesized && c.hasSettings(h) { // the linker excludes them
		c.report(c.object.About(snapshot.Warning, codeNarrowed, cmp.Or(h.At, c.field("spec.hostname", "")),
			fmt.Sprintf("the certificate and settings for %q do not apply to the hosts of tenants, such as %q, because this namespace has no Tenant", h.SNI, reserved[0]),
			"if tenants rely on them, ask the platform team to define this host in a platform namespace"))
	}
	v, at := c.overLimit(), h.At
	if v == nil {
		v = firstOf(c.secrets, secretsOf(h.TLS))
		if spec, ok := c.object.Spec.(*v3alpha1.HostSpec); ok && v != nil {
			if spec.TLSSecret != nil && firstOf(c.secrets, h.TLS.Certificates) != nil {
				at = "spec.tlsSecret"
			} else if spec.TLSContext != nil {
				at = "spec.tlsContext"
			}
		}
	}
	if v != nil {
		c.reject(v, at)
		out.Closed, out.TLS = v.message, nil
	}
	c.result.Hosts = append(c.result.Hosts, &out)
}

// closeSharedHost closes the tenant's routes on a host that an exception has made shared, and reports whether it is such a host.
// The platform's host would serve them without the tenant's check of client certificates.
func (c *confinement) closeSharedHost(host string) bool {
	t := c.owner.Tenant
	if t == nil || !t.Has(tenancy.Path{Host: host}) {
		return false
	}
	closure := ir.CloseHost(c.object.Ref, host)
	closure.Namespaces = t.Namespaces
	c.result.Closures = append(slices.Clip(c.result.Closures), closure)
	return true
}

// hasSettings reports whether the host, or a RoutePolicy that may target it, can affect the requests that it serves.
func (c *confinement) hasSettings(h *ir.HostFragment) bool {
	if h.Restricts() {
		return true
	}
	for o := range c.view.List(v1alpha1.KindRoutePolicy) {
		if o.Namespace == c.object.Namespace {
			return true
		}
	}
	return false
}
