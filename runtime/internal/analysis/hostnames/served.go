package hostnames

import (
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/simulator"
)

// Served is ir.Match.HostsOn without the names that the match excludes. A Tenant's route for *.test is also in the virtual host
// of blog.test, with a condition that excludes this name if the Tenant has excepted it.
func Served(m *ir.Match, domains []string) []string {
	names := m.HostsOn(domains)
	excluded := exclusions{}
	for i := range m.Headers {
		if c := &m.Headers[i]; c.Name == ir.HostHeader && c.Invert {
			pattern := strings.TrimSuffix(c.Host().Name, ".")
			excluded[pattern] = append(excluded[pattern], c)
		}
	}
	if len(excluded) == 0 {
		return names
	}
	return slices.DeleteFunc(names, func(name string) bool { return excluded.reject(name, "") && excluded.reject(name, ":1") })
}

// exclusions has the inverted conditions on the host by their host patterns, because a default backend can have thousands.
type exclusions map[string][]*ir.ValueMatch

// reject reports whether the requests for a host pattern, with a port or without, fail one of the conditions.
func (x exclusions) reject(name, port string) bool {
	// The wildcard of an Ingress excludes only names with one further label, and so not all of *.test.
	host := strings.Replace(name, "*", "*.*", 1) + port
	for pattern := range hostname.CoveringByLabel(strings.TrimSuffix(name, ".")) {
		if slices.ContainsFunc(x[pattern], func(c *ir.ValueMatch) bool { return !simulator.MatchesValue(c, host) }) {
			return true
		}
	}
	return false
}
