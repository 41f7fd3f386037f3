package confine

import (
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// hostInput is a virtual host and its version before Wasm modules ran, which is nil if they added it.
type hostInput struct{ host, linked *ir.VirtualHost }

// confinedHost is the cached result for one virtual host.
type confinedHost struct {
	hostInput
	routes      []*ir.Route
	diagnostics []snapshot.Diagnostic
	// backends are the decisions about clusters that the result depends on.
	backends map[backendUse]violation
	// excluded maps routes to their copies without the tenants' hosts.
	excluded map[*ir.Route]*ir.Route
}

// programPass is one run of Program.
type programPass struct {
	*Stage
	linked, program *ir.Program
	diagnostics     []snapshot.Diagnostic
}

// Program removes the routes of unassigned namespaces from the tenants' hosts, and confines the changes of Wasm modules to
// tenants' routes and clusters. linked is the program before those changes. Unchanged nodes keep their pointers.
func (s *Stage) Program(linked, p *ir.Program) (*ir.Program, []snapshot.Diagnostic) {
	pass := &programPass{Stage: s, linked: linked, program: new(*p)}
	if p != linked {
		pass.program.Clusters = ir.Replace(p.Clusters, pass.confineCluster)
	}
	out := s.tables.Routes(pass.program, func(t *ir.RouteTable[*confinedHost]) {
		input := hostInput{t.Host, t.Host}
		if p != linked {
			if before := ir.Find(linked.RouteConfigs, t.Config.Name); before == nil {
				input.linked = nil
			} else if before != t.Config {
				input.linked = ir.Find(before.VirtualHosts, t.Host.Name)
			}
		}
		t.State = pass.confineHost(input, t.State)
		t.Routes, pass.diagnostics = t.State.routes, append(pass.diagnostics, t.State.diagnostics...)
	})
	if !s.grants.Enforced() {
		return p, pass.diagnostics
	}
	return out, pass.diagnostics
}

// ownerOf returns the common owner of a node's origins. A node without one counts as the platform's.
func (s *Stage) ownerOf(origins []ir.Origin) tenancy.Owner {
	owner := tenancy.Owner{Platform: true}
	for i, o := range origins {
		if next := s.grants.Owner(o.Namespace); i == 0 {
			owner = next
		} else if next != owner {
			return tenancy.Owner{Platform: true}
		}
	}
	return owner
}

func (p *programPass) confineHost(input hostInput, last *confinedHost) *confinedHost {
	if last != nil && last.hostInput == input && p.sameDecisions(last.backends) {
		return last
	}
	host := input.host
	h := &confinedHost{hostInput: input, backends: map[backendUse]violation{}, excluded: map[*ir.Route]*ir.Route{}}
	var reusable map[*ir.Route]*ir.Route
	if last != nil && slices.Equal(last.host.Domains, host.Domains) {
		reusable = last.excluded
	}
	originals := input.originals()
	h.routes = make([]*ir.Route, 0, len(host.Routes))
	for _, r := range host.Routes {
		switch owner := p.ownerOf(r.Origins); {
		case owner.Platform:
			h.routes = append(h.routes, r)
		case owner.Tenant == nil:
			copied, ok := reusable[r]
			if !ok {
				copied = p.excludeTenants(host, r)
			}
			h.excluded[r] = copied
			if copied != nil {
				h.routes = append(h.routes, copied)
			}
		case host == input.linked && p.foreign[r.Origins[0]].in == nil:
			h.routes = append(h.routes, r)
		default:
			h.routes = append(h.routes, p.confineModuleRoute(h, r, owner, host == input.linked || sameMatch(originals[r.Name], r))...)
		}
	}
	if slices.Equal(h.routes, host.Routes) {
		h.routes = host.Routes // virtual hosts share these lists
	}
	return h
}

// excludeTenants returns the route without the reserved hosts, or nil if it serves no other.
func (p *programPass) excludeTenants(host *ir.VirtualHost, r *ir.Route) *ir.Route {
	names := servedHosts(host, r)
	reserved := p.reservedWithin(names...)
	switch {
	case len(reserved) == 0:
		return r
	case slices.ContainsFunc(names, func(name string) bool { return p.grants.MayClaim(tenancy.Owner{}, name) }):
		return withConditions(r, exclusions(reserved)...)
	}
	return nil
}

// servedHosts returns host patterns that cover all requests to a route of the virtual host.
func servedHosts(host *ir.VirtualHost, r *ir.Route) (out []string) {
	required := "*"
	for _, h := range r.Match.RequiredHosts() {
		// Grants have only these two forms. A route with a regular expression is confined as if it matched every host.
		isGrantable := h.Exact() || strings.HasPrefix(h.Name, "*.")
		if isGrantable && !h.Regex {
			required = h.Name
		}
	}
	for _, domain := range host.Domains {
		if name := hostname.WithoutPort(domain); hostname.Covers(name, required) {
			return []string{required}
		} else if hostname.Overlaps(name, required) {
			out = append(out, name)
		}
	}
	return out
}
