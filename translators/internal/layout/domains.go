package layout

import (
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// domainIndex has the virtual host of each domain. prefixDomains means that a domain such as "www.*" exists.
type domainIndex struct {
	indexed                *ir.RouteConfig
	owners                 map[string]*ir.VirtualHost
	invalid, prefixDomains bool
	// splits holds the last split of each virtual host by its first domain, while the domains stay the same.
	splits map[string]*lastSplit
}

// indexDomains returns false for duplicate or unusual domains. The back end may omit those, so c must stay as it is.
func (x *domainIndex) indexDomains(c *ir.RouteConfig) bool {
	last := x.indexed
	if last == c {
		return !x.invalid
	}
	sameDomains := func(a, b *ir.VirtualHost) bool { return a == b || slices.Equal(a.Domains, b.Domains) }
	x.indexed = c
	if last != nil && slices.EqualFunc(last.VirtualHosts, c.VirtualHosts, sameDomains) {
		for i, v := range c.VirtualHosts {
			if v != last.VirtualHosts[i] {
				for _, d := range v.Domains {
					x.owners[d] = v
				}
			}
		}
		return !x.invalid
	}
	x.owners, x.invalid, x.prefixDomains = make(map[string]*ir.VirtualHost, len(c.VirtualHosts)), false, false
	x.splits = nil
	for _, v := range c.VirtualHosts {
		for _, d := range v.Domains {
			fixed, suffixDomain := strings.CutPrefix(d, "*")
			if !suffixDomain {
				fixed = strings.TrimSuffix(d, "*")
			}
			x.invalid = x.invalid || d == "" || x.owners[d] != nil || !consistsOf(fixed, ":[]")
			prefixDomain := !suffixDomain && fixed != d && !strings.HasSuffix(d, ir.AnyPort)
			x.prefixDomains = x.prefixDomains || prefixDomain
			x.owners[d] = v
		}
	}
	return !x.invalid
}
