package linker

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// topology holds the listeners, the hosts and TCP routes that attach to each, and the plans for their route configurations. It is
// rebuilt when a listener, host, section or TCP route changes, and when updateNames cannot apply an added or removed host pattern.
type topology struct {
	// claims are the listeners that hold their port. Sections cannot use these ports.
	claims []*ir.ListenerFragment

	listeners []*ir.Listener
	plans     []*configPlan
	sets      []*routeSet
	uses      map[*routeSet]int    // counts the calls of keep
	setOf     map[string]*routeSet // by host reference and domain
	configs   []*ir.RouteConfig
	// setsOfName has the sets of the hosts by server name, and sharedSets those that several names use.
	setsOfName        map[string][]*routeSet
	sharedSets        map[*routeSet]bool
	sectionUses       map[string][]sectionUse // by section name
	misdirectedRoutes map[string]*ir.Route    // by wildcard
	// proxied is true for the TCP routes that are in a filter chain. used has the objects with a host or TCP route on a listener, and
	// unused those with only other ones.
	proxied          map[*ir.TCPRouteFragment]bool
	used, unused     map[snapshot.Ref]bool
	diagnostics      []snapshot.Diagnostic
	rejectedSections []SectionRefusal
	lackingSettings  []*ir.SectionFragment
	// quic are the hosts that are served over HTTP/3, by address and port.
	quic map[port]map[*ir.HostFragment]bool
	// guardedOverTCP are the hosts with guards that a UDP listener's port has over TCP.
	guardedOverTCP map[*ir.ListenerFragment][]*ir.HostFragment

	// sharing is nil unless a Gateway shares the default listeners.
	sharing *sharing

	rejectedRoutes []RouteRefusal
	targeted       targetedHosts
	certificates   *validCertificates
	// parentGuards is nil without tenants. portHosts is nil for a listener on which no Host of the platform has guards.
	parentGuards parentGuards
	portHosts    map[*ir.ListenerFragment]hostIndex
}

// configPlan is one route configuration before its routes are filled in.
type configPlan struct {
	name  string
	hosts []*hostPlan
	// byKey holds the virtual hosts that further hosts may join.
	byKey map[virtualHostKey]*hostPlan
	// isolateHosts is set if a request that one host rejects must not reach a wider host by naming a port.
	isolateHosts bool
	// isShared has the same effect: "Host: a.test:1" must not miss the routes that a section has for a.test.
	isShared bool
	// hasPortDomain is set if a domain has a port, which makes ports significant. See ports.go.
	hasPortDomain bool
	// built has one virtual host for each element of hosts, unless resized is set. allPorts is the value that they were built with.
	built             *ir.RouteConfig
	allPorts, resized bool
}

// virtualHostKey is equal for hosts that can share a virtual host.
type virtualHostKey struct {
	set     *routeSet
	prelude prelude
	fixed   *ir.Route
	http3   uint32
	// separate is set for a Host with a RoutePolicy.
	separate  *snapshot.Object
	portOwner ir.PortOwner
}

// hostPlan is one virtual host: the hosts that share a route set and a prelude.
type hostPlan struct {
	domains []string
	// portDomains match the domains on other ports, if ports are significant. exclusions are 421 routes that precede all others.
	portDomains []string
	exclusions  []*ir.Route
	origins     []ir.Origin
	set         *routeSet
	prelude     prelude
	// redirect replaces the prelude, unless it is zero.
	redirect sectionRedirect
	// fixed is the only route of a virtual host that serves nothing: closed or misdirected.
	fixed *ir.Route
	// http3 is the port to advertise in Alt-Svc, or 0.
	http3 uint32
	// listener is the name of a Gateway's listener.
	listener  string
	portOwner ir.PortOwner
	// shared and parents are set on a default listener that a Gateway shares.
	shared  *sharedHost
	parents []ir.PortOwner
	// built is the last virtual host, or nil.
	built *ir.VirtualHost
}

func (l *Linker) rebuildTopology() {
	old := l.topology
	t := topology{setOf: map[string]*routeSet{}, proxied: map[*ir.TCPRouteFragment]bool{}, used: map[snapshot.Ref]bool{}, unused: map[snapshot.Ref]bool{}}
	t.targeted, t.parentGuards, t.portHosts = l.targetedHosts(), l.parentGuards(), map[*ir.ListenerFragment]hostIndex{}
	hosts, fallbacks := l.activeHosts(&t)
	hosts = limitToIngressRules(hosts)
	listeners := l.activeListeners(&t)
	t.claims = listeners
	l.planSharing(&t)
	pairCertificates(hosts, listeners)
	t.certificates = l.newValidCertificates(hosts)
	tcp := sortedFragments(l, func(f *ir.Fragments) []*ir.TCPRouteFragment { return f.TCPRoutes })
	bound, resolved := map[*ir.HostFragment]bool{}, make([][]*ir.HostFragment, len(listeners))
	active := map[*ir.HostFragment]bool{}
	var reserved, fallbackCopies []*ir.HostFragment
	tlsOnly := make([][]*ir.HostFragment, len(listeners))
	for i, lf := range listeners {
		resolved[i] = withFallbacks(l.resolveHosts(&t, lf, hosts, bound), fallbacks, lf)
		fallbackCopies = append(fallbackCopies, filter(resolved[i], func(h *ir.HostFragment) bool { return h.Fallback && h.IngressRulesOnly })...)
		if t.shares(lf) && !slices.ContainsFunc(resolved[i], func(h *ir.HostFragment) bool { return h.Domain == "*" }) {
			resolved[i], reserved = append(resolved[i], hostWithoutRoutes), append(reserved, hostWithoutRoutes)
		}
		unreserved := len(resolved[i])
		var added []*ir.HostFragment
		added, tlsOnly[i] = l.reservedHosts(&t, lf, hosts, resolved[i])
		reserved, resolved[i] = append(append(reserved, added...), tlsOnly[i]...), append(resolved[i], added...)
		for _, h := range resolved[i] {
			active[h] = true
		}
		resolved[i] = t.certificates.apply(resolved[i], lf)
		if t.shares(lf) && lf.TLS {
			resolved[i], tlsOnly[i] = l.addCertificates(&t, resolved[i], tlsOnly[i], resolved[i][:unreserved], hosts)
			reserved = append(reserved, tlsOnly[i]...)
		}
		t.portHosts[lf] = l.platformHosts(&t, lf, hosts)
		resolved[i], tlsOnly[i] = l.guardTenantHosts(&t, lf, resolved[i]), l.guardTenantHosts(&t, lf, tlsOnly[i])
	}
	t.planQUIC(listeners, resolved, tlsOnly)
	l.assignSets(&t, slices.DeleteFunc(slices.Concat(hosts, fallbacks, fallbackCopies, reserved), func(h *ir.HostFragment) bool { return (bound[h] || h.Fallback) && !active[h] }), old.setOf, tcp)
	for i, lf := range listeners {
		l.attachListener(&t, lf, resolved[i], tlsOnly[i], tcp)
	}
	l.dropUnusedSets(&t)
	markUsed := func(o *snapshot.Object, used bool) {
		switch {
		case o == nil || t.used[o.Ref]:
		case used:
			t.used[o.Ref] = true
			delete(t.unused, o.Ref)
		default:
			t.unused[o.Ref] = true
		}
	}
	for _, f := range tcp {
		markUsed(f.Origin, t.proxied[f])
	}
	for _, h := range hosts {
		markUsed(h.Origin, bound[h])
		if !bound[h] && h.Origin != nil && !h.Synthesized {
			message := fmt.Sprintf("no Listener selects the Host, so %q is not served", h.Domain)
			if h.Origin.Kind == "Ingress" && h.TLS != nil { // Another Host can still serve its rules.
				message = fmt.Sprintf("no Listener selects the Ingress, so its certificate for %q is not served", h.Domain)
			}
			t.diagnostics = append(t.diagnostics, h.Origin.About(snapshot.Warning, codeNoListener, h.At, message, "create a Listener whose hostBinding selects it"))
		}
	}
	slices.SortFunc(t.listeners, func(a, b *ir.Listener) int { return strings.Compare(a.Name, b.Name) })
	slices.SortFunc(t.plans, func(a, b *configPlan) int { return strings.Compare(a.name, b.name) })
	t.listeners = reuseListeners(old.listeners, t.listeners)
	t.configs = old.configs
	l.topology = t
}

// activeHosts drops synthesized hosts if there is a real one. A Shared host, which comes from an Ingress, replaces only the host of
// its name. Only the platform's hosts replace the default hosts of other tenants.
func (l *Linker) activeHosts(t *topology) (hosts, fallbacks []*ir.HostFragment) {
	hosts = sortedFragments(l, func(f *ir.Fragments) []*ir.HostFragment { return f.Hosts })
	hosts = l.resolveImplied(l.keepTLSSettings(t, hosts))
	named := map[string]bool{}
	var forAll, forUnreserved bool // whether the synthesized hosts are replaced
	for _, h := range hosts {
		if h.Fallback {
			fallbacks = append(fallbacks, h)
			continue
		}
		if l.replacesSynthesized(h) {
			forAll, forUnreserved = forAll || !l.unassigned(h.Origin), true
		}
		named[h.Domain] = named[h.Domain] || !h.Synthesized
	}
	return slices.DeleteFunc(hosts, func(h *ir.HostFragment) bool {
		if h.Fallback {
			return true
		}
		if !h.Synthesized {
			return false
		}
		if h.IngressRulesOnly {
			return named[h.Domain]
		}
		if forAll || named[h.Domain] {
			return true
		}
		return forUnreserved && !l.reserved(h.Domain)
	}), fallbacks
}

// replacesSynthesized reports whether the host also replaces synthesized hosts with other names.
func (l *Linker) replacesSynthesized(h *ir.HostFragment) bool {
	if h.Synthesized {
		return false
	}
	if h.Shared {
		enforcedCatchAll := l.grants.Enforced() && h.Domain == "*"
		if !enforcedCatchAll {
			return false
		}
	}
	return l.tenantOf(h.Origin) == nil
}

// activeListeners keeps one listener for each address, port and transport. A synthesized listener loses without a diagnostic.
func (l *Linker) activeListeners(t *topology) []*ir.ListenerFragment {
	all := l.listenerClaims(t)
	claims := map[string][]*ir.ListenerFragment{}
	var order []string
	for _, lf := range all {
		k := fmt.Sprintf("%s:%d/%t", lf.Address, lf.Port, lf.UDP)
		if claims[k] == nil {
			order = append(order, k)
		}
		claims[k] = append(claims[k], lf)
	}
	var out []*ir.ListenerFragment
	for _, k := range order {
		claim := claims[k]
		if slices.ContainsFunc(claim, func(lf *ir.ListenerFragment) bool { return !lf.Synthesized }) {
			claim = slices.DeleteFunc(claim, func(lf *ir.ListenerFragment) bool { return lf.Synthesized })
		}
		win := 0
		if len(claim) > 1 && !claim[0].Synthesized {
			win = oldest(claim, func(lf *ir.ListenerFragment) *snapshot.Object { return lf.Origin })
		}
		for i, lf := range claim {
			if i != win && lf.Origin != nil && !lf.Synthesized {
				t.diagnostics = append(t.diagnostics, lf.Origin.About(snapshot.Error, codeAddressTaken, "spec.port",
					fmt.Sprintf("%s already listens on %s:%d", nameOf(claim[win].Origin), lf.Address, lf.Port), "give the listener another port"))
			}
		}
		out = append(out, claim[win])
	}
	return out
}

func nameOf(o *snapshot.Object) string {
	if o == nil {
		return "another object"
	}
	return o.Ref.String()
}

func hostID(h *ir.HostFragment) string {
	if h.Origin == nil {
		return h.Domain
	}
	return h.Origin.Ref.String() + "\x00" + h.Domain
}

// assignSets finds or creates the route set of every host and section, and plans the sections.
func (l *Linker) assignSets(t *topology, hosts []*ir.HostFragment, last map[string]*routeSet, tcp []*ir.TCPRouteFragment) {
	keys := make([]string, len(hosts))
	buckets := make([][]*bucket, len(hosts))
	claimed := map[string]bool{}
	for i, h := range hosts {
		if h.Select == nil {
			buckets[i] = l.routes.bucketsOf(h.SNI)
		}
		keys[i] = setKey(h, buckets[i])
		claimed[keys[i]] = true
	}
	t.uses = map[*routeSet]int{}
	t.setsOfName, t.sharedSets, t.sectionUses = make(map[string][]*routeSet, len(hosts)), map[*routeSet]bool{}, map[string][]sectionUse{}
	for i, h := range hosts {
		s := l.routes.setFor(h, keys[i], buckets[i], last[hostID(h)], claimed)
		t.setOf[hostID(h)] = s
		if !slices.Contains(t.setsOfName[h.SNI], s) {
			t.setsOfName[h.SNI] = append(t.setsOfName[h.SNI], s)
			t.sharedSets[s] = t.uses[s] > 0 || s.host.SNI != h.SNI
		}
		t.keep(s)
	}
	l.planSections(t, tcp)
}

// keep records one use of a set.
func (t *topology) keep(s *routeSet) {
	if t.uses[s] == 0 {
		t.sets = append(t.sets, s)
	}
	t.uses[s]++
}

func (l *Linker) dropUnusedSets(t *topology) {
	for _, s := range l.routes.sets {
		if t.uses[s] == 0 {
			l.routes.drop(s)
		}
	}
	l.routes.prune()
}

func bindingSelects(b ir.HostBinding, h *ir.HostFragment) bool {
	if b.None {
		return false
	}
	if h.Origin == nil {
		return true
	}
	if b.Within != nil && !slices.Contains(b.Within, h.Origin.Namespace) {
		return false
	}
	return (b.Namespace == "" || b.Namespace == h.Origin.Namespace) && labelsMatch(b.Labels, h.Origin.Labels)
}

// attachListener plans one listener with its hosts and TCP routes. The hosts in tlsOnly are not served in clear text.
func (l *Linker) attachListener(t *topology, lf *ir.ListenerFragment, attached, tlsOnly []*ir.HostFragment, tcp []*ir.TCPRouteFragment) {
	out := &ir.Listener{Name: lf.Name, Address: lf.Address, Port: lf.Port, UDP: lf.UDP, ProxyProtocol: lf.ProxyProtocol,
		TLSInspector: lf.TLS && !lf.UDP, BufferLimit: lf.BufferLimit, LogFailedHandshakes: lf.LogFailedHandshakes}
	if lf.Origin != nil {
		out.Origins = []ir.Origin{lf.Origin.Ref}
	}
	if t.shares(lf) {
		out.SharingGateways = t.sharing.gateways
	}
	// Over HTTP/3, a wildcard must not serve a guarded host that only the TCP listener selects.
	index := indexHosts(slices.Concat(attached, t.guardedOverTCP[lf]))
	var catchAll bool
	var takenNames map[string]bool
	if !lf.UDP {
		catchAll, takenNames = l.attachTCP(t, lf, out, index, l.withoutGuardBypasses(t, lf, tcp))
	}
	if lf.HTTP {
		p := &httpPlan{linker: l, topology: t, listener: lf, out: out, hosts: attached, index: index, tcpNames: takenNames}
		p.planTLS(tlsOnly)
		switch {
		case lf.UDP: // QUIC is never clear text
		case !catchAll:
			p.planClear()
		case len(attached) > 0:
			p.reportDropped()
		}
		p.finishSharing()
	}
	if len(out.Chains) == 0 {
		if lf.Origin != nil && !lf.Synthesized {
			what, help := "no Host and no TCPMapping attaches", "create a Host that the hostBinding selects"
			if lf.UDP {
				what, help = "no Host that can be served over HTTP/3 attaches", "create a Host with a tlsSecret that the hostBinding selects; HTTP/3 requires TLS 1.3 and does not support client certificates"
			}
			t.diagnostics = append(t.diagnostics, lf.Origin.About(snapshot.Warning, codeNoHosts, "spec.hostBinding", fmt.Sprintf("%s to port %d, so nothing listens there", what, lf.Port), help))
		}
		return
	}
	slices.SortFunc(out.Chains, func(a, b *ir.FilterChain) int { return strings.Compare(a.Name, b.Name) })
	t.listeners = append(t.listeners, out)
}

// resolveHosts returns the listener's hosts, one for each domain. It adds all hosts that the listener selects to bound, including
// those that lose a conflict.
func (l *Linker) resolveHosts(t *topology, lf *ir.ListenerFragment, hosts []*ir.HostFragment, bound map[*ir.HostFragment]bool) []*ir.HostFragment {
	var attached []*ir.HostFragment
	claims := map[string][]*ir.HostFragment{}
	named := map[string][]*ir.HostFragment{} // Hosts, by server name
	for _, h := range hosts {
		if bindingSelects(lf.Hosts, h) {
			bound[h] = true
			attached = append(attached, h)
			claims[h.Domain] = append(claims[h.Domain], h)
		}
		if !h.Shared && !h.Synthesized && h.Origin != nil && t.portSelects(lf, h) {
			named[h.SNI] = append(named[h.SNI], h)
		}
	}
	out, winners := attached[:0:0], map[string]*ir.HostFragment{}
	suppliers := map[string]*ir.HostFragment{}
	for _, h := range attached {
		claim := claims[h.Domain]
		if d := clientCertificateHost(h, named); d != nil {
			t.diagnostics = append(t.diagnostics, h.Origin.About(snapshot.Error, codeClientCertificate, cmp.Or(h.At, "spec.hostname"),
				fmt.Sprintf("%s requires client certificates for %q on listener %s, so only that Host serves %q", nameOf(d.Origin), d.Domain, lf.Name, h.Domain),
				"remove the name from tls, or create a Host for it in the other Host's namespace"))
			continue
		}
		if len(claim) == 1 {
			out = append(out, h)
			continue
		}
		winner := winners[h.Domain]
		if winner == nil {
			winner = claim[oldest(claim, func(h *ir.HostFragment) *snapshot.Object { return h.Origin })]
			winners[h.Domain] = winner
			suppliers[h.Domain] = t.certificates.supplier(winner, lf)
		}
		if h == winner {
			out = append(out, h)
			continue
		}
		switch supplier := suppliers[h.Domain]; {
		case h.Origin == nil:
		case sharesHost(h, winner):
			if h.TLS != nil && !slices.Equal(h.TLS.Certificates, supplier.TLS.Certificates) {
				message := fmt.Sprintf("%q is served with the certificate of %s", h.Domain, nameOf(supplier.Origin))
				t.diagnostics = append(t.diagnostics, h.Origin.About(snapshot.Info, codeHostTaken, h.At, message, ""))
			}
		default:
			t.diagnostics = append(t.diagnostics, h.Origin.About(snapshot.Error, codeHostTaken, cmp.Or(h.At, "spec.hostname"),
				fmt.Sprintf("%s already claims %q on listener %s", nameOf(winner.Origin), h.Domain, lf.Name), "remove one of the two claims, or serve them on different listeners"))
		}
	}
	return out
}

// clientCertificateHost returns the Host of another namespace that covers a shared host and requires client certificates, or nil. Only
// the narrowest covering Hosts count. A shared host has the routes of all namespaces, and any namespace can supply its certificate, so
// serving it would bypass the client certificate check.
func clientCertificateHost(h *ir.HostFragment, named map[string][]*ir.HostFragment) *ir.HostFragment {
	if !h.Shared || h.Origin == nil {
		return nil
	}
	for name := range hostname.CoveringByLabel(h.SNI) {
		for _, o := range named[name] {
			if o.Demanding && o.Origin.Namespace != h.Origin.Namespace && o.Domain != h.Domain {
				return o
			}
		}
		if len(named[name]) > 0 {
			return nil
		}
	}
	return nil
}

// sameClaim reports whether two shared claims to one name differ only in their source objects.
func sameClaim(a, b *ir.HostFragment) bool {
	x, y := *a, *b
	x.Origin, y.Origin, x.At, y.At = nil, nil, "", ""
	if x.TLS != nil && y.TLS != nil { // Ingress classes differ in ALPN, which the oldest claim decides
		tls := *x.TLS
		tls.Params.ALPN = y.TLS.Params.ALPN
		x.TLS = &tls
	}
	return a.Shared && b.Shared && reflect.DeepEqual(&x, &y)
}

// reuseListeners keeps the pointers of unchanged listeners and chains, so that they are not emitted again.
func reuseListeners(old, now []*ir.Listener) []*ir.Listener {
	byName := make(map[string]*ir.Listener, len(old))
	for _, o := range old {
		byName[o.Name] = o
	}
	same := len(old) == len(now)
	for i, n := range now {
		o := byName[n.Name]
		if o == nil {
			same = false
			continue
		}
		chains := make(map[string]*ir.FilterChain, len(o.Chains))
		for _, c := range o.Chains {
			chains[c.Name] = c
		}
		for j, c := range n.Chains {
			if prev := chains[c.Name]; prev != nil && reflect.DeepEqual(prev, c) {
				n.Chains[j] = prev
			}
		}
		if slices.Equal(o.Chains, n.Chains) {
			head, prev := *n, *o
			head.Chains, prev.Chains = nil, nil
			if reflect.DeepEqual(head, prev) {
				now[i] = o
			}
		}
		same = same && now[i] == old[i]
	}
	if same {
		return old
	}
	return now
}
