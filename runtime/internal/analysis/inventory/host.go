package inventory

import (
	"cmp"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/system/listset"
	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/simulator"
)

// HostFilter selects the rows that serve one host name, on any port.
type HostFilter struct {
	name    string
	serving map[rowID]bool
}

// rowID identifies the rows of an HTTP route. Its pointer cannot, because equal rows of several hosts share one.
type rowID struct {
	host, path string
	origin     ir.Origin
}

// NewHostFilter takes the lower-case value of a Host header.
func NewHostFilter(p *ir.Program, authority string) *HostFilter {
	f := &HostFilter{name: strings.TrimSuffix(hostname.WithoutPort(authority), "."), serving: map[rowID]bool{}}
	for _, config := range p.RouteConfigs {
		domain, hosts := closestHosts(config, f.name)
		for _, v := range hosts {
			routes := slices.DeleteFunc(slices.Clone(v.Routes), func(r *ir.Route) bool { return !acceptsHost(&r.Match, f.name) })
			// Mappings for shop.test and for * can share a virtual host, where the first takes all of its requests.
			search := ir.NewShadowSearch(&ir.VirtualHost{Domains: []string{f.name, authority}, Routes: routes}, config.IgnorePort, isListed)
			for i, r := range routes {
				if _, isShadowed := search.Find(i); isShadowed {
					continue
				}
				for _, name := range hostNames(r, &ir.VirtualHost{Domains: []string{domain}}) {
					f.serving[rowID{name, r.Match.Path, cmp.Or(r.Origins...)}] = true
				}
			}
		}
	}
	return f
}

// Selects reports whether the row serves the host. For a stream or an invalid object, only its host names decide.
func (f *HostFilter) Selects(r Route) bool {
	if r.compiled != nil {
		return f.serving[rowID{r.Host, r.Path, cmp.Or(r.compiled.Origins...)}]
	}
	return slices.ContainsFunc(r.Hosts(), func(pattern string) bool { return hostname.Covers(pattern, f.name) })
}

// closestHosts returns the most specific domain for a name, and its virtual hosts. Each port of a domain can have its own.
func closestHosts(config *ir.RouteConfig, name string) (best string, hosts []*ir.VirtualHost) {
	for _, v := range config.VirtualHosts {
		for _, domain := range v.Domains {
			domain = hostname.WithoutPort(domain)
			switch {
			case domain == best:
				hosts = listset.Union(hosts, v)
			case hostname.Covers(domain, name) && hostname.Rank(domain) > hostname.Rank(best):
				best = domain
				hosts = []*ir.VirtualHost{v}
			}
		}
	}
	return best, hosts
}

// acceptsHost reports whether a name meets the match's conditions on the host, such as those for the hosts that a Tenant excepts.
func acceptsHost(m *ir.Match, name string) bool {
	authority := name
	for _, required := range m.RequiredHosts() {
		if required.Possible == ir.WithPort { // as in a Mapping for shop.test:8080
			authority = name + required.Port
		}
	}
	return !slices.ContainsFunc(m.Headers, func(c ir.ValueMatch) bool {
		return c.Name == ir.HostHeader && !simulator.MatchesValue(&c, authority)
	})
}
