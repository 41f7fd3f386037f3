package routetest

import (
	"slices"
	"strings"

	"sigs.k8s.io/yaml"

	"github.com/chancery-gateway/chancery/runtime/internal/input"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/translators/simulator"
)

// isConfinedElsewhere reports whether tenancy keeps the object of a gap from affecting a request.
func (p *Predictor) isConfinedElsewhere(g input.Gap, t *simulator.Trace) bool {
	grants := p.result.Intermediate.Grants
	if !grants.Enforced() {
		return false
	}
	if g.OtherTenants {
		return slices.ContainsFunc(grants.Tenants, func(tenant *tenancy.Tenant) bool { return owns(tenant, t) })
	}
	tenant := grants.Owner(g.Object.Namespace).Tenant
	// In the strict mode, a namespace has a nameless tenant if the input lacks its Tenant.
	if tenant == nil || tenant.Name == "" || mayReceive(tenant, t) {
		return false
	}
	return g.Object.IsRoute() || p.isPolicyForRoutes(g.Object)
}

func hostOf(t *simulator.Trace) string {
	return strings.TrimSuffix(hostname.WithoutPort(strings.ToLower(t.Request.Host)), ".")
}

func coversHostOf(t *simulator.Trace) func(pattern string) bool {
	host := hostOf(t)
	return func(pattern string) bool { return hostname.Covers(pattern, host) }
}

// owns reports whether no other tenant may receive the request.
func owns(tenant *tenancy.Tenant, t *simulator.Trace) bool {
	covers := coversHostOf(t)
	requested, _, _ := strings.Cut(t.Request.Path, "?")
	hasPath := slices.ContainsFunc(tenant.Paths, func(path tenancy.Path) bool {
		return covers(path.Host) && strings.HasPrefix(requested+"/", strings.TrimSuffix(path.Prefix, "/")+"/")
	})
	isGranted := hasPath || slices.ContainsFunc(tenant.Hosts, covers)
	return isGranted && !tenant.Excepts(tenancy.Path{Host: hostOf(t), Prefix: requested})
}

// mayReceive reports whether the tenant's grant has the request's host or port.
func mayReceive(tenant *tenancy.Tenant, t *simulator.Trace) bool {
	covers := coversHostOf(t)
	sharesHost := slices.ContainsFunc(tenant.Paths, func(path tenancy.Path) bool { return covers(path.Host) })
	return sharesHost || tenant.Has(tenancy.Path{Host: hostOf(t)}) || slices.Contains(tenant.Ports, int(t.Request.Port))
}

// isPolicyForRoutes reports whether an object is a RoutePolicy that targets only routes. The guards of a tenant's Gateway also apply
// to other owners' routes.
func (p *Predictor) isPolicyForRoutes(ref snapshot.Ref) bool {
	if ref.GroupKind() != v1alpha1.KindRoutePolicy {
		return false
	}
	var text []byte
	rejection := snapshot.NewView(p.result.Snapshot).Refusal(ref.GroupKind(), ref.Namespace, ref.Name)
	if rejection != nil {
		text = []byte(rejection.Document)
	} else if o := p.object(ref); o != nil {
		text = o.Raw
	}
	var policy struct {
		Spec struct {
			TargetRefs      []v1alpha1.TargetRef
			TargetSelectors []any
		}
	}
	if len(text) == 0 || yaml.Unmarshal(text, &policy) != nil {
		return false
	}
	if rejection != nil && len(policy.Spec.TargetRefs)+len(policy.Spec.TargetSelectors) == 0 {
		return false // The misspelled field may be targetRefs.
	}
	isParent := func(target v1alpha1.TargetRef) bool { return !snapshot.Ref{Kind: target.Kind}.IsRoute() }
	return !slices.ContainsFunc(policy.Spec.TargetRefs, isParent)
}
