package linker

import (
	"fmt"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file keeps tenants from bypassing the platform's guards on a port with a host, section or TCP route of their own.

var codePortGuard = snapshot.Notice.Code("CH-TENANT-012", "Guards of a shared port apply",
	"A tenant's listener or host shares a port with the platform, and inherits its guards and client certificate check. It is not served if they cannot be applied. "+
		"That affects a TLS listener, TCPMapping or TLS passthrough that would inherit a mandatory guard other than a rate limit. "+
		"If the port requires client certificates, it also affects a Host or listener that trusts another CA or does not terminate TLS. "+
		"If several Gateways could supply the guards, the oldest one with guards does. "+
		"If the platform has no Gateway on the port, the tenant inherits from the Gateways there that belong to no tenant.",
	"To serve the name without these guards, use a port from spec.ports of the Tenant, or let the platform serve the name without them, for example on a listener of its own.")

// reportPortGuard reports the effect of a port's guards on a tenant's object, and returns whether to enforce it.
func (l *Linker) reportPortGuard(t *topology, o *snapshot.Object, severity snapshot.Severity, path, message string) bool {
	if !l.grants.Enforced() {
		severity, message = snapshot.Warning, "with --tenancy=enforce: "+message
	}
	t.diagnostics = append(t.diagnostics, o.About(severity, codePortGuard, path, message, codePortGuard.Cure))
	return l.grants.Enforced()
}

func (l *Linker) ofTenant(o *snapshot.Object) bool {
	return o != nil && l.grants.Owner(o.Namespace).Tenant != nil
}

// parentGuards holds the RoutePolicies that restrict each Host, Gateway, ListenerSet and listener.
type parentGuards map[ir.PortOwner][]*ir.RoutePolicy

func (l *Linker) parentGuards() parentGuards {
	if l.grants == nil {
		return nil
	}
	guards := parentGuards{}
	for _, attachments := range l.hostPolicies {
		for _, a := range attachments {
			if at := (ir.PortOwner{Object: a.Target, Listener: a.Section}); a.Policy.Restricts() {
				guards[at] = append(guards[at], a.Policy)
			}
		}
	}
	return guards
}

// needsHTTP reports whether a policy has a guard that a tenant cannot skip. Rate limits do not count.
func needsHTTP(p *ir.RoutePolicy) bool {
	isWhollyClosed := p.Closed && !p.HasUnusableGuard()
	return isWhollyClosed || slices.ContainsFunc(p.Guards, func(g ir.PolicyGuard) bool { return !g.Optional && g.Feature.ControlsAccess() })
}

// withClientCheck returns a tenant's TLS settings with the owner's client certificate check. It returns nil if the owner's
// settings are unusable, or if the tenant trusts another CA, because Envoy has one list of CAs for a filter chain.
// If both list the names of clients, only the common names remain, and there must be one.
func withClientCheck(own, owner *ir.DownstreamTLS) *ir.DownstreamTLS {
	if own == nil || owner == nil {
		return nil
	}
	if own.Validation != "" && own.Validation != owner.Validation {
		return nil
	}
	out := *own
	out.Validation, out.RequireClientCertificate, out.AcceptUntrusted = owner.Validation, true, false
	switch {
	case len(own.VerifySAN) == 0:
		out.VerifySAN = owner.VerifySAN
	case len(owner.VerifySAN) > 0:
		out.VerifySAN = filter(own.VerifySAN, func(name string) bool { return slices.Contains(owner.VerifySAN, name) })
		if len(out.VerifySAN) == 0 { // An empty list would admit every name.
			return nil
		}
	}
	return &out
}

// platformHosts returns the platform's Hosts of a listener, including those that lost their name to an older claim. It returns nil if
// none of them has a guard.
func (l *Linker) platformHosts(t *topology, lf *ir.ListenerFragment, all []*ir.HostFragment) hostIndex {
	if l.grants == nil {
		return nil
	}
	platform := filter(all, func(h *ir.HostFragment) bool {
		return h.Origin != nil && h.Origin.Kind == "Host" && !h.Synthesized && l.grants.Owner(h.Origin.Namespace).Platform && t.portSelects(lf, h)
	})
	if !slices.ContainsFunc(platform, func(h *ir.HostFragment) bool { return h.Demanding || t.targeted.guarded(h) }) {
		return nil
	}
	return indexHosts(platform)
}

// guardTenantHosts returns the listener's hosts with the client certificate checks of the platform.
func (l *Linker) guardTenantHosts(t *topology, lf *ir.ListenerFragment, hosts []*ir.HostFragment) []*ir.HostFragment {
	platform := t.portHosts[lf]
	if platform == nil {
		return hosts
	}
	return ir.Replace(hosts, func(h *ir.HostFragment) *ir.HostFragment {
		owner := narrowest(platform, h.SNI)
		if !l.ofTenant(h.Origin) || owner == nil || h.Closed != "" {
			return h
		}
		if !owner.Demanding && !t.targeted.guarded(owner) {
			return h
		}
		out, severity := h, snapshot.Info
		message := fmt.Sprintf("the guards of %s apply to %q on port %d", owner.Origin.Ref, h.SNI, lf.Port)
		if owner.Demanding {
			out = new(*h)
			out.TLS, out.Demanding = withClientCheck(h.TLS, owner.TLS), true
			if h.Insecure == ir.InsecureRoute {
				out.Insecure = owner.Insecure
			}
			incompatibleTLS := h.TLS != nil && out.TLS == nil
			if owner.Closed != "" || incompatibleTLS {
				message = fmt.Sprintf("%q is not served on port %d, because the client certificate check of %s cannot be applied to it", h.SNI, lf.Port, owner.Origin.Ref)
				out.Closed, out.TLS, severity = message, nil, snapshot.Warning
			}
		}
		if l.reportPortGuard(t, h.Origin, severity, h.At, message) {
			return out
		}
		return h
	})
}

// portOwner returns the platform's Host whose RoutePolicies apply to a tenant's host, or the zero value.
func (p *httpPlan) portOwner(h *ir.HostFragment) ir.PortOwner {
	if platform := p.topology.portHosts[p.listener]; platform != nil && p.linker.tenantOf(h.Origin) != nil {
		if owner := narrowest(platform, h.SNI); owner != nil && p.topology.targeted.guarded(owner) {
			return ir.PortOwner{Object: owner.Origin.Ref}
		}
	}
	return ir.PortOwner{}
}

// withoutGuardBypasses removes tenants' TCP routes that would take a server name from a guarded Host of the platform.
func (l *Linker) withoutGuardBypasses(t *topology, lf *ir.ListenerFragment, tcp []*ir.TCPRouteFragment) []*ir.TCPRouteFragment {
	platform := t.portHosts[lf]
	if platform == nil {
		return tcp
	}
	return ir.Replace(tcp, func(f *ir.TCPRouteFragment) *ir.TCPRouteFragment {
		passesThrough := f.Passthrough && lf.TLS && lf.HTTP
		onPort := f.Port == lf.Port || passesThrough
		onListener := f.Section == "" && onPort
		if !onListener || f.SNI == "" || !l.ofTenant(f.Origin) {
			return f
		}
		owner := narrowest(platform, f.SNI)
		if owner == nil {
			return f
		}
		clientCheckClosed := owner.Demanding && owner.Closed != ""
		bypasses := clientCheckClosed || slices.ContainsFunc(t.parentGuards[ir.PortOwner{Object: owner.Origin.Ref}], needsHTTP)
		if bypasses && l.reportPortGuard(t, f.Origin, snapshot.Warning, "",
			fmt.Sprintf("%q is not served on port %d, because the guards of %s cannot be applied to a TCP route", f.SNI, lf.Port, owner.Origin.Ref)) {
			return nil
		}
		return f
	})
}

// guardTenantSections gives tenants' sections the guards of their ports.
func (l *Linker) guardTenantSections(plans []*sectionPlan) {
	if l.grants == nil {
		return
	}
	isOwner := func(s *ir.SectionFragment) bool {
		return s.Origin != nil && !s.UDP && !isForbidden(s) && !l.ofTenant(s.Origin) && l.grants.Owner(s.Gateway.Namespace).Tenant == nil
	}
	rejected := filter(sortedFragments(l, func(f *ir.Fragments) []*ir.SectionFragment { return f.RejectedSections }), isOwner)
	byPlan, byPort := map[*sectionPlan][]*ir.SectionFragment{}, map[uint32][]*ir.SectionFragment{}
	for _, p := range plans {
		for _, s := range p.sections {
			if isOwner(s) {
				byPlan[p], byPort[s.Port] = append(byPlan[p], s), append(byPort[s.Port], s)
			}
		}
	}
	type scope struct {
		plan    *sectionPlan // nil for all addresses
		port    uint32
		service string
	}
	platform := map[scope]*platformSections{}
	for _, p := range plans {
		p.portOwners = map[string]ir.PortOwner{}
		p.sections = ir.Replace(p.sections, func(s *ir.SectionFragment) *ir.SectionFragment {
			if !l.ofTenant(s.Origin) {
				return s
			}
			others, granted := byPlan[p], l.grants.Port(int(s.Port)) == l.grants.Owner(s.Origin.Namespace).Tenant
			at := scope{p, s.Port, s.Service}
			if len(others) == 0 && !granted { // the Gateway may use the port only because others do
				others, at = byPort[s.Port], scope{port: s.Port}
			}
			if platform[at] == nil {
				platform[at] = l.platformSections(others, filter(rejected, func(r *ir.SectionFragment) bool {
					sharesAddress := r.Service == s.Service && !r.Apart
					inScope := at.plan == nil || sharesAddress
					return r.Port == s.Port && inScope
				}))
			}
			if owners, covered := platform[at].owning(s); len(owners) > 0 {
				return p.guardSection(s, owners, covered)
			}
			return s
		})
	}
}

// platformSections are the sections of a port whose guards tenants inherit.
type platformSections struct {
	all       []*ir.SectionFragment
	byName    *hostname.Index[*ir.SectionFragment]
	byGateway map[snapshot.Ref][]*ir.SectionFragment
}

// platformSections includes a rejected section unless a served one has its name.
func (l *Linker) platformSections(served, rejected []*ir.SectionFragment) *platformSections {
	names := map[sectionName]bool{}
	for _, s := range served {
		names[sectionName{s.ReadTLS, s.Hostname}] = true
	}
	all := slices.Concat(served, filter(rejected, func(s *ir.SectionFragment) bool { return !names[sectionName{s.ReadTLS, s.Hostname}] }))
	all = preferring(all, func(s *ir.SectionFragment) bool { return l.grants.Owner(s.Origin.Namespace).Platform })
	p := &platformSections{all, hostname.NewIndex(all, func(s *ir.SectionFragment) string { return s.Hostname }), map[snapshot.Ref][]*ir.SectionFragment{}}
	for _, s := range all {
		p.byGateway[s.Gateway] = append(p.byGateway[s.Gateway], s)
	}
	return p
}

// preferring returns the sections that meet the condition, or all of them if none does.
func preferring(sections []*ir.SectionFragment, condition func(*ir.SectionFragment) bool) []*ir.SectionFragment {
	if some := filter(sections, condition); len(some) > 0 {
		return some
	}
	return sections
}

// owning returns the sections that would serve the hostname of a tenant's section without it. There can be one for each
// address. If no hostname covers the tenant's, covered is false, and all sections of the Gateway or else of the port count.
func (p *platformSections) owning(s *ir.SectionFragment) (owners []*ir.SectionFragment, covered bool) {
	covering := p.byName.Covering(s.Hostname)
	if len(covering) == 0 {
		if own := p.byGateway[s.Gateway]; own != nil {
			return own, false
		}
		return p.all, false
	}
	covering = preferring(covering, func(o *ir.SectionFragment) bool { return o.ReadTLS == s.ReadTLS })
	narrowest := slices.MaxFunc(covering, func(a, b *ir.SectionFragment) int {
		return len(strings.TrimPrefix(a.Hostname, "*")) - len(strings.TrimPrefix(b.Hostname, "*"))
	})
	return filter(covering, func(o *ir.SectionFragment) bool { return o.Hostname == narrowest.Hostname }), true
}

// guardSection returns a tenant's section with the guards of the oldest guarded owner, or nil if they cannot be applied.
func (p *sectionPlan) guardSection(s *ir.SectionFragment, owners []*ir.SectionFragment, covered bool) *ir.SectionFragment {
	l, t := p.linker, p.topology
	target := func(o *ir.SectionFragment) ir.PortOwner {
		if covered {
			return ir.PortOwner{Object: o.Origin.Ref, Listener: o.Listener}
		}
		return ir.PortOwner{Object: o.Gateway}
	}
	policiesOf := func(o *ir.SectionFragment) []*ir.RoutePolicy {
		at := target(o)
		return slices.Concat(t.parentGuards[ir.PortOwner{Object: o.Gateway}], t.parentGuards[ir.PortOwner{Object: at.Object}], t.parentGuards[at])
	}
	demands := func(o *ir.SectionFragment) bool {
		demandReaches := covered || !o.DemandsForHostname
		return o.Demanding && demandReaches
	}
	owners = filter(owners, func(o *ir.SectionFragment) bool { return len(policiesOf(o)) > 0 || demands(o) })
	if len(owners) == 0 {
		return s
	}
	owner := owners[oldest(owners, func(o *ir.SectionFragment) *snapshot.Object { return o.Origin })]
	guarded := len(policiesOf(owner)) > 0
	demanding := demands(owner)
	httpOnly := slices.ContainsFunc(policiesOf(owner), needsHTTP)
	if owner.HTTP == nil { // Only a policy that names a TCP or TLS listener guards it.
		httpOnly = covered && slices.ContainsFunc(t.parentGuards[target(owner)], needsHTTP)
	}
	out := s
	if demanding && s.Closed == "" {
		out = new(*s)
		out.TLS = withClientCheck(s.TLS, owner.TLS)
	}
	guards := fmt.Sprintf("the guards of %s on port %d", target(owner).Object, s.Port)
	bypassesHTTPGuards := httpOnly && s.HTTP == nil
	bypassesClientCheck := out != s && out.TLS == nil
	inheritsHTTPGuards := guarded && s.HTTP != nil
	switch {
	case bypassesHTTPGuards || bypassesClientCheck:
		reason := fmt.Sprintf("listener %s is not served, because %s cannot be applied to it", s.Listener, guards)
		if l.reportPortGuard(t, s.Origin, snapshot.Warning, s.At, reason) {
			t.rejectedSections = append(t.rejectedSections, SectionRefusal{Section: s, Why: reason})
			return nil
		}
	case demanding || inheritsHTTPGuards:
		if !l.reportPortGuard(t, s.Origin, snapshot.Info, s.At, fmt.Sprintf("%s apply to listener %s", guards, s.Listener)) {
			return s
		}
		if guarded {
			p.portOwners[s.Name] = target(owner)
		}
		return out
	}
	return s
}
