package evaluate

import (
	"cmp"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/access"
	"github.com/chancery-gateway/chancery/runtime/internal/references"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/ingress"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// defaultedRequests returns the requests of rejected routes that would reach another team's default backend. defaulted are the
// widenings of default backends. Only the hosts that a route names count, so that a denied catch-all route closes nothing.
func (f *Fallback) defaultedRequests(in *round, drafted []*rejection, defaulted []access.Widening, intended, served *ir.Program) (closing []access.Widening) {
	if len(defaulted) == 0 {
		return nil
	}
	add := func(x *rejection, w access.Widening) {
		// These requests are not the default backend's, so a denied route may close them like an invalid one.
		if in.isOtherTeam(x.ref.Namespace, w.Origins[0].Namespace) && in.mayClose(&rejection{ref: x.ref, class: snapshot.Invalid, drafts: x.drafts}, &w) {
			w.Cause = x.ref
			x.noteClosed(&w)
			closing = append(closing, w)
		}
	}
	named := map[*rejection][]string{nil: nil}
	namedHosts := func(x *rejection) []string {
		if _, known := named[x]; !known {
			named[x] = x.namedHosts()
		}
		return named[x]
	}
	for _, w := range defaulted {
		for _, origin := range w.BaselineOrigins {
			x := f.rejectionOf(origin)
			covers := func(host string) bool {
				return hostname.Covers(host, hostname.WithoutPort(strings.ToLower(w.Request.Host)))
			}
			if slices.ContainsFunc(namedHosts(x), covers) {
				add(x, w)
			}
		}
	}
	// A default backend leaves out the hosts of other namespaces. It must not gain a host because all its routes are rejected.
	before, after := access.Selector{Program: intended, Only: ingress.IsDefaultBackend}, access.Selector{Program: served, Only: ingress.IsDefaultBackend}
	for _, x := range drafted {
		for _, host := range namedHosts(x) {
			requests := ir.CloseHost(x.ref, host)
			wanted := map[string]bool{}
			for _, w := range before.Select(requests) {
				wanted[w.Route.Name] = true
			}
			for _, w := range after.Select(requests) {
				if !wanted[w.Route.Name] {
					add(x, w)
				}
			}
		}
	}
	return closing
}

// isOtherTeam reports whether the namespace of a default backend belongs neither to the owner of a route nor to the platform.
func (in *round) isOtherTeam(route, backend string) bool {
	tenant, platform := in.compiler.Owner(backend)
	return route != backend && !platform && (tenant == "" || tenant != in.tenant(route))
}

// namedHosts returns the host patterns of a rejected route in lower case, except for "*" and regular expressions.
func (x *rejection) namedHosts() (hosts []string) {
	for _, d := range x.drafts {
		if d.object == nil || !d.object.IsRoute() {
			continue
		}
		if m, ok := d.object.Spec.(*v3alpha1.MappingSpec); !ok {
			hosts = slices.Concat(hosts, references.Names(d.object, "hostnames"), references.Names(d.object, "rules.host"))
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
