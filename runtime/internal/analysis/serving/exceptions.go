package serving

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	policy "github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/access"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/certnames"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/abbreviate"
	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
)

var codeExceptionStops = snapshot.Forbidden.Code("CH-TENANT-040", "An exception would take away a certificate or listener in use",
	"A new entry in spec.except of a Tenant makes a host or wildcard shared, so the tenant's own certificate, listener or passthrough "+
		"for it no longer applies. Routes that the tenant keeps would stop on a port, or get a certificate that lacks their host. "+
		"The admission webhook rejects the edit until the platform confirms it, and `chancery review` asks for an approval.",
	"First serve the host with a listener and a certificate of the platform, and move the tenant's routes and guards there.")

// StoppedByExceptions returns an error for each Tenant whose new exceptions stop requests that the tenant keeps.
func StoppedByExceptions(before, after *translators.Result) (found []snapshot.Diagnostic) {
	grants := after.Intermediate.Grants
	gaining := withNewExceptions(before.Intermediate.Grants, grants)
	if len(gaining) == 0 {
		return nil
	}
	was, is := newPortIndex(before), newPortIndex(after)
	stopped := map[*tenancy.Tenant]map[string]bool{}
	for port, uses := range was.uses() {
		for use := range uses {
			tenant := grants.Owner(use.route.Namespace).Tenant
			remains := after.Snapshot.Get(use.route.GroupKind(), use.route.Namespace, use.route.Name) != nil
			isGenerated := before.Snapshot.Get(use.route.GroupKind(), use.route.Namespace, use.route.Name) == nil
			if !gaining[tenant] || !(remains || isGenerated) {
				continue
			}
			isLost := was.serves(port, use) && !is.serves(port, use)
			if !isLost || !isAffected(grants, tenant, use) {
				continue
			}
			if stopped[tenant] == nil {
				stopped[tenant] = map[string]bool{}
			}
			stopped[tenant][fmt.Sprintf("%s for %s on %s", use.route, use.Host, port)] = true
		}
	}
	for tenant, lines := range stopped {
		if o := after.Snapshot.Get(policy.KindTenant, "", tenant.Name); o != nil {
			message := "the new exceptions take away a certificate or listener in use, which stops " +
				abbreviate.List(slices.Sorted(maps.Keys(lines)), ", ", 3)
			found = append(found, o.About(snapshot.Error, codeExceptionStops, "spec.except", message,
				"first serve these routes with a listener and a certificate of the platform"))
		}
	}
	return snapshot.SortDiagnostics(found)
}

// withNewExceptions returns the tenants of after that have an exception which they lacked before. Either may be nil.
func withNewExceptions(before, after *tenancy.Grants) map[*tenancy.Tenant]bool {
	if !after.Enforced() {
		return nil
	}
	type entry struct {
		tenant    string
		exception tenancy.Path
	}
	known := map[entry]bool{}
	if before != nil {
		for _, t := range before.Tenants {
			for _, e := range t.Except {
				known[entry{t.Name, e}] = true
			}
		}
	}
	gaining := map[*tenancy.Tenant]bool{}
	for _, t := range after.Tenants {
		if slices.ContainsFunc(t.Except, func(e tenancy.Path) bool { return !known[entry{t.Name, e}] }) {
			gaining[t] = true
		}
	}
	return gaining
}

// isAffected reports whether the tenant keeps the requests, and a certificate or listener for their host can have become shared.
// That of *.apps.test also serves shop.apps.test.
func isAffected(grants *tenancy.Grants, t *tenancy.Tenant, use hostUse) bool {
	for pattern := range hostname.CoveringByLabel(use.Host) {
		if owner, isReserved := grants.Host(pattern); isReserved && owner == nil {
			return t.Has(use.Path)
		}
	}
	return false
}

// servedPort is a socket of Envoy, for connections either with or without TLS.
type servedPort struct {
	service, address string
	number           uint32
	hasTLS           bool
}

func (p servedPort) String() string {
	if p.hasTLS {
		return fmt.Sprint("TLS port ", p.number)
	}
	return fmt.Sprint("port ", p.number)
}

// hostUse is a host pattern that a route object serves, with the start of the paths of one rule.
type hostUse struct {
	route snapshot.Ref
	tenancy.Path
}

// portIndex finds the filter chain and the virtual host that get the requests for a host.
type portIndex struct {
	result  *translators.Result
	chains  map[servedPort]map[string]*ir.FilterChain
	domains map[string]map[string]*ir.VirtualHost // by route configuration
	byHost  map[*ir.VirtualHost]map[hostUse]bool
}

func newPortIndex(r *translators.Result) *portIndex {
	x := &portIndex{result: r, chains: map[servedPort]map[string]*ir.FilterChain{},
		domains: map[string]map[string]*ir.VirtualHost{}, byHost: map[*ir.VirtualHost]map[hostUse]bool{}}
	for _, l := range r.Program.Listeners {
		if l.UDP { // QUIC has the hosts of its TCP port.
			continue
		}
		for _, c := range l.Chains {
			names := c.Match.ServerNames
			port := servedPort{l.Service, l.Address, l.Port, c.TLS != nil || len(names) > 0}
			if x.chains[port] == nil {
				x.chains[port] = map[string]*ir.FilterChain{}
			}
			if len(names) == 0 {
				names = []string{"*"}
			}
			for _, name := range names {
				x.chains[port][name] = c
			}
		}
	}
	for _, config := range r.Program.RouteConfigs {
		x.domains[config.Name] = map[string]*ir.VirtualHost{}
		for _, v := range config.VirtualHosts {
			for _, domain := range v.Domains {
				x.domains[config.Name][hostname.WithoutPort(domain)] = v
			}
		}
	}
	return x
}

// uses returns all that each port may serve.
func (x *portIndex) uses() map[servedPort]map[hostUse]bool {
	all := map[servedPort]map[hostUse]bool{}
	for port, chains := range x.chains {
		all[port] = map[hostUse]bool{}
		configs := map[string]bool{}
		for name, c := range chains {
			if c.HTTP != nil {
				configs[c.HTTP.RouteConfig] = true
				continue
			}
			for _, origin := range c.Origins {
				if origin.IsRoute() {
					all[port][hostUse{origin, tenancy.Path{Host: name}}] = true
				}
			}
		}
		for config := range configs {
			for _, v := range x.domains[config] {
				maps.Copy(all[port], x.usesOf(v))
			}
		}
	}
	return all
}

func (x *portIndex) usesOf(v *ir.VirtualHost) map[hostUse]bool {
	if uses, isKnown := x.byHost[v]; isKnown {
		return uses
	}
	uses := map[hostUse]bool{}
	for _, r := range v.Routes {
		if r.Rejects() || r.Own || len(r.Origins) == 0 {
			continue
		}
		for _, host := range r.Match.HostsOn(v.Domains) {
			uses[hostUse{r.Origins[0], tenancy.Path{Host: host, Prefix: strings.TrimSuffix(r.Match.CommonPrefix(), "/")}}] = true
		}
	}
	x.byHost[v] = uses
	return uses
}

// serves reports whether a client that verifies the certificate reaches the route.
func (x *portIndex) serves(port servedPort, use hostUse) bool {
	chain := hostname.Lookup(x.chains[port], use.Host)
	switch {
	case chain == nil || access.ClosesConnections(chain):
		return false
	case chain.TLS != nil && certnames.Lacks(x.result, chain, strings.Replace(use.Host, "*", "any", 1)):
		return false
	case chain.HTTP == nil:
		return slices.Contains(chain.Origins, use.route)
	}
	v := hostname.Lookup(x.domains[chain.HTTP.RouteConfig], use.Host)
	if v == nil {
		return false
	}
	// The host can lose its own virtual host, and still be served by the same rule for a wildcard.
	for pattern := range hostname.CoveringByLabel(use.Host) {
		use.Host = pattern
		if x.usesOf(v)[use] {
			return true
		}
	}
	return false
}
