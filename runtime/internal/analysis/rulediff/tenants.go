package rulediff

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/labels"

	"github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
)

// loosenings has a row for each field of a Tenant that can change without an approval. Its function describes how the edit loosens
// the grant, or returns "" if the edit only tightens it. Any change of a field without a row needs an approval.
var loosenings = map[string]func(old, now *api.TenantSpec) string{
	"owner":    func(_, _ *api.TenantSpec) string { return "" },
	"hosts":    func(old, now *api.TenantSpec) string { return gains(old.Hosts, now.Hosts, api.HostCovers) },
	"paths":    gainedPaths,
	"ports":    func(old, now *api.TenantSpec) string { return gains(old.Ports, now.Ports, isSamePort) },
	"secrets":  func(old, now *api.TenantSpec) string { return gains(old.Secrets, now.Secrets, api.Glob) },
	"backends": func(old, now *api.TenantSpec) string { return gains(old.Backends, now.Backends, coversBackend) },
	"gateways": gainedGateways,

	"infrastructure.loadBalancer": gainedLoadBalancer,
	"infrastructure.labels": func(old, now *api.TenantSpec) string {
		return gains(old.Infrastructure.Labels, now.Infrastructure.Labels, coversMetadata)
	},
	"infrastructure.annotations": func(old, now *api.TenantSpec) string {
		return gains(old.Infrastructure.Annotations, now.Infrastructure.Annotations, coversMetadata)
	},

	"limits":           raisedCounts,
	"maxRouteSize":     func(old, now *api.TenantSpec) string { return raisedSize(old.MaxRouteSize, now.MaxRouteSize) },
	"maxBufferedBytes": func(old, now *api.TenantSpec) string { return raisedSize(old.MaxBufferedBytes, now.MaxBufferedBytes) },
	"maxPolicies":      func(old, now *api.TenantSpec) string { return raised(old.PolicyLimit(), now.PolicyLimit()) },
	"maxRouteHeapMiB": func(old, now *api.TenantSpec) string {
		return raised(tenancy.RouteHeapMiB(old.MaxRouteHeapMiB), tenancy.RouteHeapMiB(now.MaxRouteHeapMiB))
	},
}

// tenantsByName returns copies whose spec.namespaces also has the namespaces that the selector finds.
func tenantsByName(side Side) map[string]*api.Tenant {
	byName := map[string]*api.Tenant{}
	all := side.Admitter.Tenancy()
	if all == nil {
		return byName
	}
	for _, t := range all.All() {
		resolved := *t
		resolved.Spec.Namespaces = all.Namespaces(t.Object.Name)
		byName[t.Object.Name] = &resolved
	}
	return byName
}

func tenantSpec(t *api.Tenant) *api.TenantSpec {
	if t == nil {
		return nil
	}
	return &t.Spec
}

func (c *comparison) compareTenants() {
	old, now := tenantsByName(c.old), tenantsByName(c.now)
	for _, name := range keysOf(old, now) {
		was, is := tenantSpec(old[name]), tenantSpec(now[name])
		fields := changedFields(was, is, "infrastructure")
		if len(fields) == 0 {
			continue
		}
		change := c.changeOf(cmp.Or(now[name], old[name]).Object.Ref)
		change.Fields = fields
		was = cmp.Or(was, &api.TenantSpec{})
		if is == nil {
			c.checkRemovedTenant(change, was)
			continue
		}
		c.checkMembers(change, c.withoutRetired(was.Namespaces, is), is.Namespaces)
		checkGrants(change, was, is)
		checkExcepted(change, was, is)
		for _, namespace := range is.Namespaces {
			for _, e := range c.effects.byScope[scope{namespace: namespace}] {
				change.addEffect(e)
			}
		}
	}
}

// checkRemovedTenant ignores the grants and limits, because they apply to no namespace any more.
func (c *comparison) checkRemovedTenant(change *Change, old *api.TenantSpec) {
	c.checkMembers(change, old.Namespaces, nil)
	if len(old.NamespaceSelector) > 0 && len(old.Namespaces) == 0 {
		change.needApproval("its namespaceSelector may select namespaces that are not in the input")
	}
}

// withoutRetired leaves out the retired namespaces that the new Tenant would select if they were not pruned.
func (c *comparison) withoutRetired(namespaces []string, now *api.TenantSpec) []string {
	if len(now.NamespaceSelector) == 0 {
		return namespaces
	}
	selector := labels.ValidatedSetSelector(now.NamespaceSelector)
	return slices.DeleteFunc(slices.Clone(namespaces), func(namespace string) bool {
		_, isMember := slices.BinarySearch(now.Namespaces, namespace)
		return !isMember && c.isRetired(namespace) && selector.Matches(labels.Set(c.oldLabels[namespace]))
	})
}

// checkMembers takes sorted names. A namespace that leaves is unrestricted afterwards, and one that joins gains all grants.
func (c *comparison) checkMembers(change *Change, old, now []string) {
	for _, namespace := range now {
		if _, wasMember := slices.BinarySearch(old, namespace); !wasMember {
			change.needApproval("namespace " + namespace + " joins the Tenant")
		}
	}
	for _, namespace := range old {
		if _, isMember := slices.BinarySearch(now, namespace); !isMember && !c.losesLastRoute(namespace) {
			change.needApproval("namespace " + namespace + " leaves the Tenant")
		}
	}
}

// losesLastRoute is false for a namespace that had no route in the input either, because its routes may be in another repository.
func (c *comparison) losesLastRoute(namespace string) bool {
	return c.hadRoutes[namespace] && !c.hasRoutes[namespace]
}

func checkGrants(change *Change, old, now *api.TenantSpec) {
	for _, f := range change.Fields {
		switch describe := loosenings[f.Name]; {
		case f.Name == "namespaces": // checkMembers compares those.
		case f.Name == "except": // checkExcepted compares those.
		case describe == nil:
			change.needApproval(f.Name + " changes")
		default:
			if loosening := describe(old, now); loosening != "" {
				change.needApproval(f.Name + " " + loosening)
			}
		}
	}
}

// checkExcepted finds the requests that the Tenant gets back, by losing an exception or through a new grant within one.
func checkExcepted(change *Change, old, now *api.TenantSpec) {
	if len(old.Except) == 0 {
		return
	}
	was := &tenancy.Tenant{Hosts: old.Hosts, Paths: old.Paths, Except: old.Exceptions()}
	is := &tenancy.Tenant{Hosts: now.Hosts, Paths: now.Paths, Except: now.Exceptions()}
	var regained []string
	for _, p := range slices.Concat(was.Except, is.HostsAndPaths()) {
		if was.Excepts(p) && is.Has(p) {
			regained = append(regained, p.String())
		}
	}
	if len(regained) > 0 {
		slices.Sort(regained)
		change.needApproval("except no longer withholds " + strings.Join(slices.Compact(regained), ", "))
	}
}

func gains[T comparable](old, now []T, covers func(wide, narrow T) bool) string {
	var names []string
	for _, entry := range uncovered(old, now, covers) {
		names = append(names, fmt.Sprint(entry))
	}
	if len(names) == 0 {
		return ""
	}
	return "gains " + strings.Join(names, ", ")
}

func isSamePort(a, b int) bool { return a == b }

// gainedPaths also counts the old hosts, because a host includes all of its paths.
func gainedPaths(old, now *api.TenantSpec) string {
	covers := func(wide, narrow tenancy.Path) bool {
		return wide.Host == narrow.Host && coversPrefix(wide.Prefix, narrow.Prefix)
	}
	var added []string
	for _, p := range uncovered(old.Paths, now.Paths, covers) {
		if !slices.ContainsFunc(old.Hosts, func(host string) bool { return api.HostCovers(host, p.Host) }) {
			added = append(added, p.Host+p.Prefix)
		}
	}
	return gains(nil, added, nil)
}

func gainedGateways(old, now *api.TenantSpec) string {
	switch {
	case old.Gateways == nil:
		return ""
	case now.Gateways == nil:
		return "no longer restricts the Gateways"
	}
	return gains(old.Gateways, now.Gateways, api.Glob)
}

func gainedLoadBalancer(_, now *api.TenantSpec) string {
	if now.Infrastructure.LoadBalancer {
		return "is granted"
	}
	return ""
}

// coversBackend compares CIDR ranges, Services and DNS names, each only with its own form.
func coversBackend(wide, narrow string) bool {
	wideRange, errWide := netip.ParsePrefix(wide)
	narrowRange, errNarrow := netip.ParsePrefix(narrow)
	switch {
	case errWide == nil || errNarrow == nil: // An invalid range contains nothing, and is in no other.
		return wideRange.Bits() <= narrowRange.Bits() && wideRange.Contains(narrowRange.Addr())
	case strings.Contains(narrow, "/"):
		namespace, _, _ := strings.Cut(narrow, "/")
		return wide == namespace+"/*"
	}
	return api.HostCovers(wide, narrow)
}

// coversMetadata compares the patterns of tenancy.Lists.
func coversMetadata(wide, narrow string) bool {
	key, _, _ := strings.Cut(narrow, "=")
	return !strings.Contains(wide, "=") && tenancy.Lists([]string{wide}, key, "")
}

// raisedCounts compares spec.limits, in which a kind without an entry is unlimited.
func raisedCounts(old, now *api.TenantSpec) string {
	var kinds []string
	for _, kind := range slices.Sorted(maps.Keys(old.Limits)) {
		if limit, isLimited := now.Limits[kind]; !isLimited || limit > old.Limits[kind] {
			kinds = append(kinds, kind)
		}
	}
	if len(kinds) == 0 {
		return ""
	}
	return "allows more of " + strings.Join(kinds, ", ")
}

// raisedSize compares limits that apply only if they are positive.
func raisedSize[T int | int64](old, now *T) string {
	switch {
	case old == nil || *old <= 0:
		return ""
	case now == nil || *now <= 0:
		return "becomes unlimited"
	}
	return raised(*old, *now)
}

func raised[T int | int64](old, now T) string {
	if now > old {
		return "is raised"
	}
	return ""
}
