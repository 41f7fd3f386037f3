package tenancy

import (
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot/hostname"
)

// An exception is a part of a tenant's grant that the tenant does not have, so that another tenant can. With the grant *.apps.test
// and the exception blog.apps.test, the wildcard is "divided": the tenant keeps shop.apps.test, but nobody owns all of *.apps.test.

// String returns the form of spec.except, such as "www.test/blog".
func (p Path) String() string { return p.Host + p.Prefix }

// Contains reports whether p has all requests of other. It ignores the case of paths, as some backends do.
func (p Path) Contains(other Path) bool {
	if !hostname.Covers(p.Host, other.Host) {
		return false
	}
	return strings.HasPrefix(strings.ToLower(other.Prefix)+"/", strings.ToLower(p.Prefix)+"/")
}

// HostsAndPaths returns the tenant's Hosts, followed by its Paths.
func (t *Tenant) HostsAndPaths() []Path {
	all := make([]Path, 0, len(t.Hosts)+len(t.Paths))
	for _, host := range t.Hosts {
		all = append(all, Path{Host: host})
	}
	return append(all, t.Paths...)
}

// Excepts reports whether an exception keeps p from the tenant. A narrower grant within that exception takes precedence.
func (t *Tenant) Excepts(p Path) bool {
	for _, exception := range t.Except {
		if !exception.Contains(p) {
			continue
		}
		regains := func(grant Path) bool { return exception.Contains(grant) && grant.Contains(p) }
		if !slices.ContainsFunc(t.HostsAndPaths(), regains) {
			return true
		}
	}
	return false
}

// Has reports whether p is within one of the tenant's hosts and paths, and not within an exception. p may contain exceptions.
func (t *Tenant) Has(p Path) bool {
	isGranted := slices.ContainsFunc(t.HostsAndPaths(), func(grant Path) bool { return grant.Contains(p) })
	return isGranted && !t.Excepts(p)
}

// addException reserves the host of an exception, whether or not another tenant has it.
func (g *Grants) addException(e Path) {
	if _, isListed := g.hosts[e.Host]; !isListed {
		g.hosts[e.Host] = nil
	}
	if e.Prefix == "" {
		g.excepted[e.Host] = true
	} else {
		g.divided[e.Host] = true
	}
	// A Host can have a pattern such as *g.apps.test, which also contains blog.apps.test.
	for wider := range hostname.Covering(e.Host) {
		if wider != e.Host && strings.HasPrefix(wider, "*") {
			g.divided[wider] = true
		}
	}
}
