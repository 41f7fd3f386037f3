package api

import (
	"fmt"
	"maps"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	kinds "github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/destination"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
)

// The formats of a Tenant's fields. The CRD uses the same expressions.
var (
	exactHost    = regexp.MustCompile(`^[a-z0-9_-]+([.][a-z0-9_-]+)*$`)
	pathPrefix   = regexp.MustCompile(`^(/[.]?[A-Za-z0-9_~-][A-Za-z0-9_.~-]*)+/?$`)
	backendGrant = regexp.MustCompile(objectGrant.String() + `|^[0-9a-f.:]+/[0-9]{1,3}$|` + nameGrant.String())
	nameGrant    = regexp.MustCompile(`^([*]|[a-z0-9_-]+)([.][a-z0-9_-]+)*[.][a-z0-9_-]*[a-z][a-z0-9_-]*$`)
	objectGrant  = regexp.MustCompile(`^[a-z0-9-]+/([*]|[a-z0-9.-]+)$`)
)

func (w *World) checkGrants(t *Tenant) {
	check := func(format *regexp.Regexp, value, path, expected string) {
		if !format.MatchString(value) {
			w.fail(t.Object, codeValue, path, fmt.Sprintf("%q is not valid", value), "use "+expected)
		}
	}
	for i, p := range t.Spec.Paths {
		check(exactHost, p.Host, fmt.Sprintf("spec.paths[%d].host", i), "an exact lower-case name such as api.example.com")
		check(pathPrefix, p.Prefix, fmt.Sprintf("spec.paths[%d].prefix", i), "one or more plain segments such as /shop; spec.hosts grants a whole host")
	}
	for i, name := range t.Spec.Secrets {
		check(objectGrant, name, fmt.Sprintf("spec.secrets[%d]", i), "namespace/name or namespace/*")
	}
	for i, name := range t.Spec.Backends {
		if _, err := netip.ParsePrefix(name); err != nil && !nameGrant.MatchString(name) {
			check(objectGrant, name, fmt.Sprintf("spec.backends[%d]", i), "namespace/name, namespace/*, a lower-case DNS name such as api.example.com or *.example.com, or a CIDR range such as 192.0.2.7/32")
		}
	}
	for i, port := range t.Spec.Ports {
		if port < 1 || port > 65535 {
			w.fail(t.Object, codeValue, fmt.Sprintf("spec.ports[%d]", i), fmt.Sprintf("%d is not a valid port", port), "use 1 to 65535")
		}
	}
}

// addGrants removes the paths and ports that an older tenant has, and the invalid paths.
func (t *Tenancy) addGrants(one *Tenant, lost func(path, format string, args ...any)) {
	older, paths, ports := t.All(), one.Spec.Paths, one.Spec.Ports
	one.Spec.Paths, one.Spec.Ports = nil, nil
	for i, p := range paths {
		if !exactHost.MatchString(p.Host) || !pathPrefix.MatchString(p.Prefix) {
			continue
		}
		p.Prefix = strings.TrimSuffix(p.Prefix, "/")
		if at := slices.IndexFunc(older, func(other *Tenant) bool { return other.Spec.overlaps(p) }); at >= 0 {
			lost(fmt.Sprintf("spec.paths[%d]", i), "%s%s overlaps with the grant of %s", p.Host, p.Prefix, older[at].Object.Ref)
		} else if !one.Spec.includes(p) {
			one.Spec.Paths = append(one.Spec.Paths, p)
		}
	}
	for i, port := range ports {
		if at := slices.IndexFunc(older, func(other *Tenant) bool { return slices.Contains(other.Spec.Ports, port) }); at >= 0 {
			lost(fmt.Sprintf("spec.ports[%d]", i), "port %d already belongs to %s", port, older[at].Object.Ref)
		} else if port > 0 {
			one.Spec.Ports = append(one.Spec.Ports, port)
		}
	}
	t.checkLimits(one)
}

// CheckBackends warns about each DNS name in spec.backends that refers to Services of this cluster, because it has no effect.
func (t *Tenancy) CheckBackends(clusterDomain string) (found []snapshot.Diagnostic) {
	for _, one := range t.All() {
		for i, name := range one.Spec.Backends {
			// The added label completes "*.svc" and "NAMESPACE.svc".
			if destination.Parse("service."+name, clusterDomain).Form == destination.Qualified {
				found = append(found, one.Object.About(snapshot.Warning, codeValue, fmt.Sprintf("spec.backends[%d]", i),
					fmt.Sprintf("%q is a DNS name, which does not grant a Service", name), "use namespace/name or namespace/*"))
			}
		}
	}
	return found
}

func (s *TenantSpec) includes(p tenancy.Path) bool {
	return slices.Contains(s.Paths, p) || slices.ContainsFunc(s.Hosts, func(host string) bool { return HostCovers(host, p.Host) })
}

// overlaps ignores the case of paths, as some backends do.
func (s *TenantSpec) overlaps(p tenancy.Path) bool {
	return s.includes(p) || slices.ContainsFunc(s.Paths, func(own tenancy.Path) bool {
		a, b := strings.ToLower(own.Prefix)+"/", strings.ToLower(p.Prefix)+"/"
		return own.Host == p.Host && (strings.HasPrefix(a, b) || strings.HasPrefix(b, a))
	})
}

// checkLimits warns about a limit for a misspelled kind. Other unknown kinds may be those of a Wasm module.
func (t *Tenancy) checkLimits(one *Tenant) {
	var known []string
	for _, k := range kinds.Kinds() {
		known = append(known, k.Kind)
	}
	for _, kind := range slices.Sorted(maps.Keys(one.Spec.Limits)) {
		if help := kinds.DidYouMean(kind, known); help != "" && !slices.Contains(known, kind) {
			t.Findings = append(t.Findings, one.Object.About(snapshot.Warning, codeValue, "spec.limits."+kind, fmt.Sprintf("%q is not a built-in kind", kind), help))
		}
	}
}

// Grants returns the grants that the compiler enforces, or nil if there are no tenants.
func (t *Tenancy) Grants(mode tenancy.Mode, platformNamespaces []string) *tenancy.Grants {
	var tenants []*tenancy.Tenant
	for _, one := range t.All() {
		s := one.Spec
		hosts := slices.DeleteFunc(slices.Sorted(slices.Values(s.Hosts)), func(host string) bool {
			return !exactHost.MatchString(strings.TrimPrefix(host, "*."))
		})
		tenants = append(tenants, &tenancy.Tenant{Name: one.Object.Name, Namespaces: t.Namespaces(one.Object.Name), Hosts: slices.Compact(hosts),
			Paths: s.Paths, Ports: s.Ports, Secrets: s.Secrets, Backends: s.Backends, Limits: s.Limits})
	}
	if len(tenants) == 0 {
		return nil
	}
	return tenancy.New(mode, platformNamespaces, tenants)
}
