package confine

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func (c *confinement) addHost(h *ir.HostFragment) {
	if !c.grants.MayClaim(c.owner, h.SNI) {
		v := c.hostViolation(c.owner, c.field("spec.hostname", ""), h.SNI)
		if guard := c.guardOf(h); guard != "" && c.closeSharedHost(h.SNI) {
			v.message += "; the tenant's routes there respond with 503, because this object " + guard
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

// guardOf describes a guard that the routes of a host get from its object, or returns "". A new pod knows no lost targets.
func (c *confinement) guardOf(h *ir.HostFragment) string {
	if h.Demanding {
		return "requires client certificates"
	}
	o := c.object
	isTarget := func(t v1alpha1.TargetRef) bool { return t.Kind == o.Kind && t.Name == o.Name }
	named := strings.Split(strings.ReplaceAll(o.Annotations[v1alpha1.AnnotationRoutePolicies], " ", ""), ",")
	for p := range c.view.List(v1alpha1.KindRoutePolicy) {
		spec, isDecoded := p.Spec.(*v1alpha1.RoutePolicySpec)
		if !isDecoded || p.Namespace != o.Namespace {
			continue
		}
		isAttached := slices.ContainsFunc(spec.TargetRefs, isTarget) || slices.Contains(named, p.Name)
		if isAttached && api.HasGuard(p) {
			return "has the guard of a RoutePolicy"
		}
	}
	return ""
}

// closeSharedHost closes the tenant's routes on a host that an exception has made shared, and reports whether it is such a host.
// The platform's host would serve them without the guards of the tenant's own.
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
