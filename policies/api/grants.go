package api

import (
	"fmt"
	"maps"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/chancery-gateway/chancery/snapshot"
	kinds "github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/destination"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
)

// The formats of a Tenant's fields. The CRD uses the same expressions.
var (
	exactHost     = regexp.MustCompile(`^[a-z0-9_-]+([.][a-z0-9_-]+)*$`)
	pathPrefix    = regexp.MustCompile(`^(/[.]?[A-Za-z0-9_~-][A-Za-z0-9_.~-]*)+/?$`)
	backendGrant  = regexp.MustCompile(objectGrant.String() + `|^[0-9a-f.:]+/[0-9]{1,3}$|` + nameGrant.String())
	nameGrant     = regexp.MustCompile(`^([*]|[a-z0-9_-]+)([.][a-z0-9_-]+)*[.][a-z0-9_-]*[a-z][a-z0-9_-]*$`)
	metadataGrant = regexp.MustCompile(`^([*]|[A-Za-z0-9][A-Za-z0-9._/-]*([*]|=.*)?)$`)
	objectGrant   = regexp.MustCompile(`^[a-z0-9-]+/([*]|[a-z0-9.-]+)$`)
)

func validHost(h string) bool {
	return h != "" && len(h) <= maxHost && h == strings.ToLower(h) && !strings.ContainsAny(strings.TrimPrefix(h, "*."), "* /:")
}

// IsGrantableHost reports whether a host pattern has an effect in spec.hosts of a Tenant.
func IsGrantableHost(h string) bool {
	return validHost(h) && exactHost.MatchString(strings.TrimPrefix(h, "*."))
}

// IsGrantablePath reports whether a path has an effect in spec.paths of a Tenant.
func IsGrantablePath(p tenancy.Path) bool { return validPath(p) }

func validPath(p tenancy.Path) bool {
	return exactHost.MatchString(p.Host) && pathPrefix.MatchString(p.Prefix)
}

func validPort(port int) bool { return port >= 1 && port <= 65535 }

func validBackend(name string) bool {
	_, err := netip.ParsePrefix(name)
	return err == nil || nameGrant.MatchString(name) || objectGrant.MatchString(name)
}

func filter[T any](list []T, keep func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(list), func(entry T) bool { return !keep(entry) })
}

// checkGrants reports the invalid entries of the grants.
func (w *World) checkGrants(t *Tenant) {
	check := func(valid bool, path string, i int, value any, expected string) {
		if !valid {
			w.fail(t.Object, codeValue, fmt.Sprintf(path, i), fmt.Sprintf("%#v is not valid", value), "use "+expected)
			w.Findings[len(w.Findings)-1].EntryOnly = true
		}
	}
	for i, name := range t.Spec.Namespaces {
		if validation.IsDNS1123Label(name) != nil {
			w.Findings = append(w.Findings, t.Object.About(snapshot.Warning, codeValue, fmt.Sprintf("spec.namespaces[%d]", i),
				fmt.Sprintf("%q is not a valid namespace name, so it matches no namespace", name), "use lower-case letters, digits and hyphens"))
		}
	}
	for i, host := range t.Spec.Hosts {
		check(validHost(host), "spec.hosts[%d]", i, host, "a lower-case name such as shop.example.com or *.shop.example.com")
	}
	for i, p := range t.Spec.Paths {
		check(exactHost.MatchString(p.Host), "spec.paths[%d].host", i, p.Host, "an exact lower-case name such as api.example.com")
		check(pathPrefix.MatchString(p.Prefix), "spec.paths[%d].prefix", i, p.Prefix, "a plain path such as /shop; spec.hosts grants a whole host")
	}
	for _, e := range t.Spec.exceptionErrors() {
		w.fail(t.Object, codeValue, e.path, e.message, e.help)
		w.Findings[len(w.Findings)-1].EntryOnly = true
	}
	for i, name := range t.Spec.Secrets {
		check(objectGrant.MatchString(name), "spec.secrets[%d]", i, name, "namespace/name or namespace/*")
	}
	for i, name := range t.Spec.Gateways {
		check(objectGrant.MatchString(name), "spec.gateways[%d]", i, name, "namespace/name or namespace/*")
	}
	for i, name := range t.Spec.Backends {
		check(validBackend(name), "spec.backends[%d]", i, name, "namespace/name, namespace/*, a lower-case DNS name such as api.example.com or *.example.com, or a CIDR range such as 192.0.2.7/32")
	}
	const metadata = "a key, key=value, or a prefix followed by *"
	for i, entry := range t.Spec.Infrastructure.Labels {
		check(metadataGrant.MatchString(entry), "spec.infrastructure.labels[%d]", i, entry, metadata)
	}
	for i, entry := range t.Spec.Infrastructure.Annotations {
		check(metadataGrant.MatchString(entry), "spec.infrastructure.annotations[%d]", i, entry, metadata)
	}
	for i, port := range t.Spec.Ports {
		check(validPort(port), "spec.ports[%d]", i, port, "a port from 1 to 65535")
	}
}

// Retain returns t with the hosts, paths and ports of previous that an invalid entry may have replaced, and lists them. They must
// not become free for other namespaces. Those that an invalid entry misspells stay granted, and the others only stay reserved.
// The previous exceptions stay too.
func (t *Tenant) Retain(previous *Tenant) (_ *Tenant, retained []string) {
	out, old := *t, &previous.Spec
	out.Spec.Hosts, out.reserved.Hosts = retain(t.Spec.Hosts, old.Hosts, validHost, &retained)
	out.Spec.Paths, out.reserved.Paths = retain(t.Spec.Paths, old.Paths, validPath, &retained)
	out.Spec.Ports, out.reserved.Ports = retain(t.Spec.Ports, old.Ports, validPort, &retained)
	out.Spec.Except = t.Spec.retainExceptions(old, &retained)
	out.reserved.Except = old.Exceptions()
	return &out, retained
}

// decoration matches the scheme, port and punctuation of an entry.
var decoration = regexp.MustCompile(`^[a-z]+://|:[0-9]+$|[^a-z0-9*]`)

func retain[T comparable](list, previous []T, valid func(T) bool, retained *[]string) (granted, reserved []T) {
	spelling := func(entry T) string { return decoration.ReplaceAllString(strings.ToLower(fmt.Sprint(entry)), "") }
	invalid := map[string]bool{}
	for _, entry := range list {
		if !valid(entry) {
			invalid[spelling(entry)] = true
		}
	}
	granted = slices.Clip(list)
	for _, entry := range previous {
		switch {
		case len(invalid) == 0 || !valid(entry) || slices.Contains(list, entry):
		case invalid[spelling(entry)]:
			granted, *retained = append(granted, entry), append(*retained, fmt.Sprint(entry, " stays granted"))
		default:
			reserved, *retained = append(reserved, entry), append(*retained, fmt.Sprint(entry, " stays reserved"))
		}
	}
	return granted, reserved
}

// addHostsAndPaths removes the hosts and paths that an older tenant has, the invalid ones, and the exceptions without an effect.
func (t *Tenancy) addHostsAndPaths(one *Tenant) {
	written := one.Spec
	exceptions := effectiveExceptions(written.grants(), written.Exceptions())
	excepted := scopeSet(exceptions)
	lost := func(field string, p tenancy.Path, older heldGrant, message string) {
		t.Findings = append(t.Findings, one.Object.About(snapshot.Error, codeOverlap, field, message, overlapHelp(heldGrant{p, one}, older)))
	}
	one.writtenHosts = len(written.Hosts) + len(written.Paths)
	one.Spec.Hosts, one.Spec.Paths, one.Spec.Except = nil, nil, nil
	hosts := map[string]bool{}
	for i, host := range written.Hosts {
		p := tenancy.Path{Host: canonicalHost(host)}
		if !validHost(p.Host) || excepted[scopeOf(p)] {
			continue
		}
		if older, isTaken := t.grants.overlapping(p, excepted); isTaken {
			lost(fmt.Sprintf("spec.hosts[%d]", i), p, older, fmt.Sprintf("hostnames matching %q already belong to %s (%q)", p, older.tenant.Object.Ref, older.Path))
			continue
		}
		one.Spec.Hosts = append(one.Spec.Hosts, p.Host)
		hosts[p.Host] = true
	}
	for i, p := range written.Paths {
		if !validPath(p) {
			continue
		}
		p.Prefix = strings.TrimSuffix(p.Prefix, "/")
		switch older, isTaken := t.grants.overlapping(p, excepted); {
		case excepted[scopeOf(p)]:
		case isTaken:
			lost(fmt.Sprintf("spec.paths[%d]", i), p, older, fmt.Sprintf("%s overlaps with the grant of %s", p, older.tenant.Object.Ref))
		case !isInside(p, hosts, excepted) && !slices.Contains(one.Spec.Paths, p):
			one.Spec.Paths = append(one.Spec.Paths, p)
		}
	}
	for _, e := range effectiveExceptions(one.Spec.grants(), exceptions) { // A lost grant takes its exceptions with it.
		one.Spec.Except = append(one.Spec.Except, e.String())
	}
}

// addGrants removes the ports that an older tenant has, and the invalid ones.
func (t *Tenancy) addGrants(one *Tenant, lost func(path, format string, args ...any)) {
	ports := one.Spec.Ports
	one.Spec.Ports = nil
	for i, port := range ports {
		if other := t.ports[port]; other != nil {
			lost(fmt.Sprintf("spec.ports[%d]", i), "port %d already belongs to %s", port, other.Object.Ref)
		} else if validPort(port) {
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

// checkLimits warns about a limit for a misspelled kind. Other unknown kinds may be those of a Wasm module.
func (t *Tenancy) checkLimits(one *Tenant) {
	var known []string
	for _, k := range kinds.Kinds() {
		known = append(known, k.Kind)
	}
	for _, kind := range slices.Sorted(maps.Keys(one.Spec.Limits)) {
		help := kinds.DidYouMean(kind, known)
		if kind == "maxRouteSize" || kind == "maxBufferedBytes" || kind == "maxRouteHeapMiB" {
			help = "move it out of limits, to spec." + kind
		}
		if help != "" && !slices.Contains(known, kind) {
			t.Findings = append(t.Findings, one.Object.About(snapshot.Warning, codeValue, "spec.limits."+kind, fmt.Sprintf("%q is not a built-in kind", kind), help))
		}
	}
}

// Grants returns the grants that the compiler enforces, or nil if there are no tenants and the mode is not strict.
func (t *Tenancy) Grants(mode tenancy.Mode, platformNamespaces []string) *tenancy.Grants {
	var tenants, reservations []*tenancy.Tenant
	for _, one := range t.All() {
		s := one.Spec
		hosts := slices.DeleteFunc(slices.Sorted(slices.Values(s.Hosts)), func(host string) bool {
			return !exactHost.MatchString(strings.TrimPrefix(host, "*."))
		})
		tenants = append(tenants, &tenancy.Tenant{Name: one.Object.Name, Namespaces: t.Namespaces(one.Object.Name), Hosts: slices.Compact(hosts),
			Except:           s.Exceptions(),
			HasRejectedHosts: len(hosts)+len(s.Paths) < one.writtenHosts,
			Paths:            s.Paths, Ports: s.Ports, Secrets: filter(s.Secrets, objectGrant.MatchString), Backends: filter(s.Backends, validBackend), Limits: s.Limits,
			MaxRouteSize: s.MaxRouteSize, MaxBufferedBytes: s.MaxBufferedBytes, MaxRouteHeapMiB: s.MaxRouteHeapMiB,
			Gateways: filter(s.Gateways, objectGrant.MatchString), Infrastructure: s.Infrastructure}) // an invalid entry matches no valid key
		reserved := one.reserved
		excepted := scopeSet(reserved.Except)
		reserved.Name, reserved.Hosts = one.Object.Name, filter(reserved.Hosts, func(host string) bool {
			_, isTaken := t.grants.overlapping(tenancy.Path{Host: host}, excepted)
			return !isTaken
		})
		reserved.Except = effectiveExceptions(reserved.HostsAndPaths(), reserved.Except)
		reservations = append(reservations, &reserved)
	}
	if len(tenants) == 0 && mode != tenancy.Strict {
		return nil
	}
	// A reservation is a tenant without namespaces. It comes first, so that a grant replaces it.
	g := tenancy.New(mode, platformNamespaces, append(reservations, tenants...))
	g.Tenants = tenants
	return g
}
