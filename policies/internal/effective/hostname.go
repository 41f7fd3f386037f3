package effective

import (
	"regexp/syntax"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// servedHosts returns the host names for which requests reach a placement.
func (b *builder) servedHosts(p placement) []string {
	hosts := narrow(p.host.node.Domains, p.route.Match.Headers)
	withoutPorts := p.host.config.node.IgnorePort || slices.ContainsFunc(p.route.Match.Headers, func(c ir.ValueMatch) bool {
		return c.Name == ":authority" && !c.Invert && (c.Kind == ir.ValueExact || c.Kind == ir.ValueSuffix) && !strings.Contains(c.Value, ":")
	})
	if !withoutPorts { // a request with a port misses the narrower virtual host
		return hosts
	}
	return slices.DeleteFunc(hosts, func(name string) bool { return b.takenByOther(p.host, name) })
}

// takenByOther reports whether a narrower virtual host receives all requests for the name.
func (b *builder) takenByOther(h *virtualHost, name string) bool {
	for domain := range hostname.CoveringByLabel(name) {
		if h.config.domains[domain] == h || domain == "*" && name != "*" {
			break
		}
		b.reads = append(b.reads, Dependency{"domain", domain})
		if h.config.domains[domain] != nil {
			// Envoy prefers the longest suffix, which need not start at a dot.
			return domain == name || !slices.ContainsFunc(h.node.Domains, func(own string) bool { return len(own) > len(domain) && hostname.Covers(own, name) })
		}
	}
	return false
}

// narrow returns the host names that reach a route, given its virtual host's domains and its :authority conditions.
// It errs on the wide side where a wildcard cannot express the result.
func narrow(domains []string, conditions []ir.ValueMatch) []string {
	var hosts []string
	for _, d := range domains {
		hosts = append(hosts, hostname.WithoutPort(d))
	}
	for _, c := range conditions {
		if c.Name != ":authority" || c.Invert {
			continue
		}
		want := authorityHost(c)
		for i, h := range hosts {
			switch {
			case hostname.Covers(h, want):
				hosts[i] = want
			case hostname.Overlaps(h, want):
			case h == strings.Trim(want, "*"): // unlike a wildcard, a prefix or suffix condition also matches its own value
			default:
				hosts[i] = ""
			}
		}
		hosts = slices.DeleteFunc(hosts, func(h string) bool { return h == "" })
	}
	return hosts
}

// authorityHost returns a host name or wildcard that covers everything that a condition matches.
func authorityHost(c ir.ValueMatch) string {
	value := strings.ToLower(c.Value)
	switch name := hostname.WithoutPort(value); {
	case c.Kind == ir.ValueExact, c.Kind == ir.ValuePrefix && name != value:
		return name
	case c.Kind == ir.ValuePrefix:
		return name + "*"
	case c.Kind == ir.ValueSuffix:
		return "*" + name
	case c.Kind == ir.ValueRegex:
		return regexHost(c.Value)
	}
	return "*"
}

// regexHost returns the name that a regular expression spells, "*.suffix" if it ends in a literal domain, or "*".
func regexHost(pattern string) string {
	re, err := syntax.Parse(pattern, syntax.Perl)
	if err != nil {
		return "*"
	}
	parts := []*syntax.Regexp{re}
	if re.Op == syntax.OpConcat {
		parts = slices.DeleteFunc(re.Sub, func(p *syntax.Regexp) bool { return p.Op == syntax.OpBeginText || p.Op == syntax.OpEndText })
	}
	for len(parts) > 0 && isHostTrailer(parts[len(parts)-1]) {
		parts = parts[:len(parts)-1]
	}
	if len(parts) == 0 || parts[len(parts)-1].Op != syntax.OpLiteral {
		return "*"
	}
	name := hostname.WithoutPort(strings.ToLower(string(parts[len(parts)-1].Rune)))
	if len(parts) == 1 {
		return name
	}
	if i := strings.IndexByte(name, '.'); i >= 0 {
		return "*" + name[i:]
	}
	return "*"
}

// isHostTrailer reports whether the regular expression is a port or an optional trailing dot.
func isHostTrailer(re *syntax.Regexp) bool {
	if re.Op == syntax.OpQuest && re.Sub[0].Op == syntax.OpLiteral && string(re.Sub[0].Rune) == "." {
		return true
	}
	for re.Op == syntax.OpQuest || re.Op == syntax.OpCapture {
		re = re.Sub[0]
	}
	if re.Op == syntax.OpConcat {
		re = re.Sub[0]
	}
	return re.Op == syntax.OpLiteral && re.Rune[0] == ':'
}
