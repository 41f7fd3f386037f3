package evaluate

import (
	"cmp"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/access"
	"github.com/chancery-gateway/chancery/runtime/internal/input/references"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// closeDefaulted closes the requests of rejected routes that would reach another team's default backend. No guard is weaker there,
// but that team would receive GET shop.test/cart with the user's cookies. Only the hosts that a route names count, so that a denied
// catch-all route closes nothing.
func (c *comparison) closeDefaulted(widenings []access.Widening) {
	isDefaulted := func(w access.Widening) bool { return ingress.IsDefaultBackend(w.Route) }
	if !slices.ContainsFunc(widenings, isDefaulted) {
		return
	}
	hosts := hostCache{}
	for _, w := range widenings {
		if !isDefaulted(w) {
			continue
		}
		for _, origin := range w.BaselineOrigins {
			if x := c.rejectionOf(origin); x != nil && coversHost(hosts.namedBy(x), w.Request.Host) {
				c.closeDefaultBackend(x, w)
			}
		}
	}
	c.closeGainedHosts(hosts)
}

// closeGainedHosts closes the hosts that a default backend gains because all their routes are rejected. It normally leaves out the
// hosts of other namespaces, so it must not receive GET shop.test/other either, which no rejected route matches.
func (c *comparison) closeGainedHosts(hosts hostCache) {
	intended := access.Selector{Program: c.intended, Only: ingress.IsDefaultBackend}
	served := access.Selector{Program: c.served, Only: ingress.IsDefaultBackend}
	for _, x := range c.drafted {
		for _, host := range hosts.namedBy(x) {
			requests := ir.CloseHost(x.ref, host)
			isIntended := map[string]bool{}
			for _, w := range intended.Select(requests) {
				isIntended[w.Route.Name] = true
			}
			for _, w := range served.Select(requests) {
				if !isIntended[w.Route.Name] {
					c.closeDefaultBackend(x, w)
				}
			}
		}
	}
}

// closeDefaultBackend closes requests of the route x, unless the default backend belongs to the same team or to the platform.
func (c *comparison) closeDefaultBackend(x *rejection, w access.Widening) {
	backend := c.ownerOf(w.Origins[0])
	if backend.platform || backend.isSameTeam(c.ownerOf(x.ref)) {
		return
	}
	// These requests are not the default backend's, so the route may close them even if it is denied.
	c.closeFor(claimant{ref: x.ref, guessedMatch: x.hasGuessedMatch()}, w)
}

func coversHost(patterns []string, host string) bool {
	host = hostname.WithoutPort(strings.ToLower(host))
	return slices.ContainsFunc(patterns, func(pattern string) bool { return hostname.Covers(pattern, host) })
}

// hostCache holds the results of namedHosts, which decodes the object.
type hostCache map[*rejection][]string

func (c hostCache) namedBy(x *rejection) []string {
	if _, cached := c[x]; !cached {
		c[x] = x.namedHosts()
	}
	return c[x]
}

// namedHosts returns the host patterns of a rejected route in lower case, except for "*" and regular expressions.
func (x *rejection) namedHosts() (hosts []string) {
	for _, d := range x.drafts {
		if d.Object == nil || !d.Object.IsRoute() {
			continue
		}
		if m, ok := d.Object.Spec.(*v3alpha1.MappingSpec); !ok {
			hosts = slices.Concat(hosts, references.Names(d.Object, "hostnames"), references.Names(d.Object, "rules.host"))
		} else if !m.DeprecatedHostRegex {
			hosts = append(hosts, cmp.Or(m.Hostname, m.DeprecatedHost))
		}
	}
	for i, host := range hosts {
		hosts[i] = hostname.WithoutPort(strings.ToLower(host))
	}
	slices.Sort(hosts)
	return slices.DeleteFunc(slices.Compact(hosts), func(host string) bool { return host == "" || host == "*" })
}
