package simulator

import (
	"fmt"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// bestDomain returns the most specific domain that matches a lower-case host, or "" (Envoy docs: config.route.v3.VirtualHost domains).
func bestDomain(domains []string, host string) (best string) {
	for _, d := range domains {
		if hostname.Covers(strings.ToLower(d), host) && isMoreSpecific(d, best) {
			best = d
		}
	}
	return best
}

func isMoreSpecific(domain, than string) bool { return hostname.Rank(domain) > hostname.Rank(than) }

// routedHost returns the name by which Envoy selects the virtual host.
func routedHost(rc *ir.RouteConfig, authority string) string {
	if rc.IgnorePort {
		authority, _ = splitPort(authority)
	}
	return strings.ToLower(authority)
}

// bestVirtualHost returns the virtual host with the most specific domain for a lower-case host, or nil.
func bestVirtualHost(rc *ir.RouteConfig, host string) (best *ir.VirtualHost, domain string) {
	for _, v := range rc.VirtualHosts {
		if d := bestDomain(v.Domains, host); isMoreSpecific(d, domain) {
			best = v
			domain = d
		}
	}
	return best, domain
}

// pickVirtualHost finds the virtual host for the authority, and records near misses as candidates.
func pickVirtualHost(rc *ir.RouteConfig, authority string, t *Trace) *ir.VirtualHost {
	host := routedHost(rc, authority)
	best, bestName := bestVirtualHost(rc, host)
	if best != nil {
		t.VirtualHost = &Step{Name: best.Name, Why: fmt.Sprintf("domain %q", bestName), Origins: best.Origins}
	}
	if t.Request.Brief {
		return best
	}
	bare, port := splitPort(host)
	for _, v := range rc.VirtualHosts {
		if v == best {
			continue
		}
		c := Candidate{Kind: "virtual host", Name: v.Name, Origins: v.Origins}
		if d := bestDomain(v.Domains, host); d != "" {
			c.Match, c.Reason = fmt.Sprintf("domain %q", d), fmt.Sprintf("domain %q is more specific", bestName)
		} else if d := bestDomain(v.Domains, bare); port != "" && isMoreSpecific(d, bestName) {
			c.Match, c.Reason = fmt.Sprintf("domain %q", d), fmt.Sprintf("the request's host %q has a port, the domain has none", host)
			if port == fmt.Sprint(t.Request.Port) {
				c.Reason += "; strip_matching_host_port: true in the Module resource removes it"
			}
		} else if d := bestDomain(v.Domains, fmt.Sprintf("%s:%d", host, t.Request.Port)); port == "" && isMoreSpecific(d, bestName) {
			c.Match, c.Reason = fmt.Sprintf("domain %q", d), fmt.Sprintf("the domain has a port, the request's host %q has none", host)
		} else {
			continue
		}
		t.addCandidate(c)
	}
	return best
}
