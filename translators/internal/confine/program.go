package confine

import (
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// hostName identifies a virtual host between compiles.
type hostName struct{ config, host string }

// hostInput is a virtual host and its version before Wasm modules ran, which is nil if they added it.
type hostInput struct{ host, linked *ir.VirtualHost }

// confinedHost is the cached result for one virtual host.
type confinedHost struct {
	hostInput
	result      *ir.VirtualHost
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
	out := *p
	pass := &programPass{Stage: s, linked: linked, program: &out}
	if p != linked {
		pass.confineClusters()
	}
	configs, hosts := make(map[*ir.RouteConfig]*ir.RouteConfig, len(s.configs)), make(map[hostName]*confinedHost, len(s.hosts))
	out.RouteConfigs = slices.Clone(p.RouteConfigs)
	for i, config := range p.RouteConfigs {
		before := find(linked.RouteConfigs, config.Name, func(c *ir.RouteConfig) string { return c.Name })
		confined := *config
		confined.VirtualHosts = slices.Clone(config.VirtualHosts)
		for j, host := range config.VirtualHosts {
			input := hostInput{host: host}
			if before == config {
				input.linked = host
			} else if before != nil {
				input.linked = find(before.VirtualHosts, host.Name, func(h *ir.VirtualHost) string { return h.Name })
			}
			name := hostName{config.Name, host.Name}
			h := pass.confineHost(input, s.hosts[name])
			hosts[name], confined.VirtualHosts[j] = h, h.result
			pass.diagnostics = append(pass.diagnostics, h.diagnostics...)
		}
		if !slices.Equal(confined.VirtualHosts, config.VirtualHosts) {
			out.RouteConfigs[i] = &confined
			if last := s.configs[config]; last != nil && slices.Equal(last.VirtualHosts, confined.VirtualHosts) {
				out.RouteConfigs[i] = last
			}
			configs[config] = out.RouteConfigs[i]
		}
	}
	s.configs, s.hosts = configs, hosts
	if len(configs) == 0 {
		out.RouteConfigs = p.RouteConfigs
	}
	if !s.grants.Enforced() {
		return p, pass.diagnostics
	}
	return &out, pass.diagnostics
}

// find returns the node with the name from a sorted list, or nil.
func find[T any](nodes []*T, name string, nameOf func(*T) string) *T {
	if i, ok := slices.BinarySearchFunc(nodes, name, func(n *T, name string) int { return strings.Compare(nameOf(n), name) }); ok {
		return nodes[i]
	}
	return nil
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
	h := &confinedHost{hostInput: input, result: host, backends: map[backendUse]violation{}, excluded: map[*ir.Route]*ir.Route{}}
	var reusable map[*ir.Route]*ir.Route
	if last != nil && slices.Equal(last.host.Domains, host.Domains) {
		reusable = last.excluded
	}
	originals := input.originals()
	routes := make([]*ir.Route, 0, len(host.Routes))
	for _, r := range host.Routes {
		switch owner := p.ownerOf(r.Origins); {
		case owner.Platform:
			routes = append(routes, r)
		case owner.Tenant == nil:
			copied, ok := reusable[r]
			if !ok {
				copied = p.excludeTenants(host, r)
			}
			if h.excluded[r] = copied; copied != nil {
				routes = append(routes, copied)
			}
		case host == input.linked && p.foreign[r.Origins[0]].in == nil:
			routes = append(routes, r)
		default:
			routes = append(routes, p.confineModuleRoute(h, r, owner, host == input.linked || sameMatch(originals[r.Name], r))...)
		}
	}
	if !slices.Equal(routes, host.Routes) {
		confined := *host
		confined.Routes, h.result = routes, &confined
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
	for _, m := range r.Match.Headers {
		if m.Name != ":authority" || m.Invert {
			continue
		}
		value := strings.ToLower(m.Value)
		switch name := hostname.WithoutPort(value); {
		case m.Kind == ir.ValueExact, m.Kind == ir.ValuePrefix && name != value:
			required = name
		case m.Kind == ir.ValueSuffix && strings.HasPrefix(name, "."):
			required = "*" + name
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
