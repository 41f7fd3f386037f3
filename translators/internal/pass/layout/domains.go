package layout

import (
	"maps"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// domainIndex has the virtual host of each domain. prefixDomains means that a domain such as "www.*" exists.
type domainIndex struct {
	indexed                *ir.RouteConfig
	owners                 map[string]*ir.VirtualHost
	invalid, prefixDomains bool
	// partialLabels means that a domain such as "*shop.test" exists.
	partialLabels bool
	// splits holds the last split of each virtual host by its first domain, while only exact names come and go.
	splits map[string]*lastSplit
	// generation changes whenever a domain may have come or gone.
	generation int
}

// indexDomains returns false for duplicate or unusual domains. The back end may omit those, so c must stay as it is.
func (x *domainIndex) indexDomains(c *ir.RouteConfig) bool {
	last := x.indexed
	if last == c {
		return !x.invalid
	}
	x.indexed = c
	if last != nil && !x.invalid && x.update(last.VirtualHosts, c.VirtualHosts) {
		return true
	}
	x.owners, x.invalid, x.prefixDomains = make(map[string]*ir.VirtualHost, len(c.VirtualHosts)), false, false
	x.partialLabels = false
	x.splits = nil
	x.generation++
	for _, v := range c.VirtualHosts {
		for _, d := range v.Domains {
			fixed, suffixDomain := strings.CutPrefix(d, "*")
			if !suffixDomain {
				fixed = strings.TrimSuffix(d, "*")
			}
			x.invalid = x.invalid || d == "" || x.owners[d] != nil || !consistsOf(fixed, ":[]")
			prefixDomain := !suffixDomain && fixed != d && !strings.HasSuffix(d, ir.AnyPort)
			x.prefixDomains = x.prefixDomains || prefixDomain
			if suffixDomain && fixed != "" && fixed[0] != '.' {
				x.partialLabels = true
			}
			x.owners[d] = v
		}
	}
	return !x.invalid
}

// update applies the changed virtual hosts. It returns false, maybe after some changes, if they differ in more than plain exact names.
func (x *domainIndex) update(old, now []*ir.VirtualHost) bool {
	removed := map[string]bool{}
	var added []*ir.VirtualHost
	for v, delta := range hostDeltas(ir.Changes(old, now)) {
		if delta > 0 {
			added = append(added, v)
			continue
		}
		for _, d := range v.Domains {
			removed[d] = true
			delete(x.owners, d)
		}
	}
	var changed []string
	for _, v := range added {
		for _, d := range v.Domains {
			if x.owners[d] != nil {
				return false
			}
			x.owners[d] = v
			if !removed[d] {
				changed = append(changed, d)
			}
			delete(removed, d)
		}
	}
	for _, d := range slices.AppendSeq(changed, maps.Keys(removed)) {
		if d == "" || !consistsOf(d, "") {
			return false
		}
		x.generation++
		for _, s := range x.splits {
			s.evict(d)
		}
	}
	return true
}
