package linker

import (
	"cmp"
	"fmt"
	"hash/fnv"
	"reflect"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// httpPlan plans the HTTP chains and route configurations of one listener.
type httpPlan struct {
	linker   *Linker
	topology *topology
	listener *ir.ListenerFragment
	out      *ir.Listener
	hosts    []*ir.HostFragment
	index    hostIndex       // of hosts, and for HTTP/3 of the port's guarded hosts over TCP
	tcpNames map[string]bool // server names that TCP routes use
}

// misdirected rejects a request whose host does not belong to the connection's certificate (RFC 9110, 15.5.20).
var misdirected = &ir.Route{Name: "misdirected", Own: true, Role: ir.RoleRejection, Match: ir.Match{PathKind: ir.PathPrefix, Path: "/"}, Direct: &ir.DirectResponse{Status: 421, Reason: ir.ReasonMisdirected}}

// closed is the only route of a host that fails closed (503).
var closed = (&ir.Route{Name: "closed", Role: ir.RoleRejection, Match: ir.Match{PathKind: ir.PathPrefix, Path: "/"}}).Closed(503, true).Because(ir.ReasonInvalidHost)

// tlsIdentity is equal for hosts with the same certificates and TLS settings. Such hosts may share connections.
func tlsIdentity(t *ir.DownstreamTLS) string {
	return strings.Join(t.Certificates, "+") + tlsSettings(t)
}

// tlsSettings formats the TLS settings other than the certificates. It returns "" for the defaults.
func tlsSettings(t *ir.DownstreamTLS) string {
	p := &t.Params
	if t.Validation == "" && !t.RequireClientCertificate && p.MinVersion == "" && p.MaxVersion == "" && p.CipherSuites == nil && p.Curves == nil && p.ALPN == nil {
		return ""
	}
	text := fmt.Sprintf("\x00%q %t %q %q %q %q %q", t.Validation, t.RequireClientCertificate, p.MinVersion, p.MaxVersion, p.CipherSuites, p.Curves, p.ALPN)
	if len(t.VerifySAN) > 0 { // The text names a route configuration, so it must not change for other hosts.
		text += fmt.Sprintf(" %q", t.VerifySAN)
	}
	return text
}

// tlsConfigName returns the name of the route configuration for all hosts with one TLS identity. The name contains the certificates,
// and a hash of any other settings.
func tlsConfigName(listener string, t *ir.DownstreamTLS) string {
	name := listener + "/tls/" + strings.Join(t.Certificates, "+")
	if settings := tlsSettings(t); settings != "" {
		h := fnv.New32a()
		h.Write([]byte(settings))
		name += fmt.Sprintf("/%08x", h.Sum32())
	}
	return name
}

// planTLS plans a filter chain for each server name, and one route configuration for all chains of a TLS identity.
func (p *httpPlan) planTLS(tlsOnly []*ir.HostFragment) {
	if !p.listener.TLS {
		return
	}
	type chain struct {
		hosts []*ir.HostFragment
	}
	chains := map[string]*chain{}
	byConfig := map[string][]*ir.HostFragment{}
	for _, h := range append(slices.Clip(p.hosts), tlsOnly...) {
		if h.TLS == nil || h.Closed != "" {
			continue
		}
		if p.tcpNames[h.SNI] {
			continue
		}
		if strings.Contains(h.SNI, "*") && h.SNI != "*" && !strings.HasPrefix(h.SNI, "*.") {
			p.report(h, snapshot.Error, codeWildcardSNI, "spec.hostname", fmt.Sprintf("%q cannot be matched as a TLS server name", h.SNI),
				`use an exact hostname, "*.suffix" or "*"`)
			continue
		}
		if reason := quicObstacle(h.TLS); reason != "" && p.listener.UDP {
			p.report(h, snapshot.Warning, codeNotOverQUIC, "spec.tls", fmt.Sprintf("not served over HTTP/3 on listener %s: %s", p.listener.Name, reason),
				"serve the host only on a TCP listener, or remove the setting")
			continue
		}
		c := chains[h.SNI]
		if c == nil {
			c = &chain{}
			chains[h.SNI] = c
		} else if tlsIdentity(c.hosts[0].TLS) != tlsIdentity(h.TLS) {
			p.report(h, snapshot.Error, codeTLSConflict, "spec.tlsSecret",
				fmt.Sprintf("%s serves server name %q with another certificate or other TLS settings", nameOf(c.hosts[0].Origin), h.SNI),
				"give both hosts the same certificate and TLS settings")
			continue
		}
		c.hosts = append(c.hosts, h)
		name := tlsConfigName(p.listener.Name, h.TLS)
		byConfig[name] = append(byConfig[name], h)
	}
	for sni, c := range chains {
		transport, tls := "tls", p.withListenerTLS(c.hosts[0].TLS)
		if p.listener.UDP {
			transport, tls = "quic", quicTLS(tls)
		}
		p.addChain("tls/"+sni, ir.ChainMatch{ServerNames: serverNames(sni), Transport: transport}, c.hosts, tls, tlsConfigName(p.listener.Name, c.hosts[0].TLS))
	}
	guests := p.guestsByConfig(byConfig)
	for name, hosts := range byConfig {
		p.planTLSConfig(name, hosts, guests[name])
	}
}

// withListenerTLS adds the listener's TLS settings to those of a host. The host keeps its ciphers, and can raise the lowest version.
func (p *httpPlan) withListenerTLS(host *ir.DownstreamTLS) *ir.DownstreamTLS {
	shared := &p.listener.TLSParams
	if reflect.ValueOf(shared).Elem().IsZero() {
		return host
	}
	out := *host
	own := &out.Params
	own.MinVersion = max(own.MinVersion, shared.MinVersion)
	if highest := cmp.Or(own.MaxVersion, shared.MaxVersion); highest != "" {
		own.MaxVersion = max(highest, own.MinVersion)
	}
	if len(own.CipherSuites) == 0 {
		own.CipherSuites = shared.CipherSuites
	}
	if len(shared.ALPN) > 0 {
		own.ALPN = shared.ALPN
	}
	return &out
}

// tlsSources returns the sources of the result of withListenerTLS.
func (p *httpPlan) tlsSources(h *ir.HostFragment) *ir.Sources {
	shared := &p.listener.TLSParams
	sources := h.Sources.Above(p.listener.Sources)
	if shared.MinVersion > h.TLS.Params.MinVersion {
		sources = sources.With(recordOf(p.listener.Sources, "tls.minVersion"))
	}
	if len(shared.ALPN) > 0 {
		sources = sources.With(recordOf(p.listener.Sources, "tls.alpn"))
	}
	return sources
}

// recordOf returns the record of a field, or else a record that cancels earlier ones.
func recordOf(sources *ir.Sources, field string) ir.Source {
	record, _ := sources.Of(field)
	record.Field = field
	return record
}

// borrowsTLS reports whether a wider host may serve the names of this one over TLS.
func (t *topology) borrowsTLS(h *ir.HostFragment) bool {
	return h.TLS == nil && h.Closed == "" && !t.targeted.guarded(h)
}

func serverNames(sni string) []string {
	if sni == "*" {
		return nil
	}
	return []string{sni}
}

// planTLSConfig plans the route configuration for the hosts of one TLS identity. A request for another host, with or without a port,
// gets 421 instead of falling through to a wildcard host. guests have another TLS identity, and are served too.
func (p *httpPlan) planTLSConfig(name string, hosts, guests []*ir.HostFragment) {
	hosts = append(slices.Clip(hosts), guests...)
	plan := &configPlan{name: name}
	own := map[string]bool{}
	for _, h := range hosts {
		own[h.Domain] = true
		p.addHost(plan, h, true)
	}
	var foreign []string
	excluded := slices.Clone(guests) // "Host: a.guest.test:1" must not reach a wider host
	wide := slices.DeleteFunc(slices.Clone(hosts), func(m *ir.HostFragment) bool { return !strings.Contains(m.Domain, "*") })
	if len(wide) > 0 { // An exact name covers no other.
		seen := map[*ir.HostFragment]bool{}
		for _, m := range wide {
			for _, h := range p.index.Covered(m.SNI) {
				if seen[h] || own[h.Domain] {
					continue
				}
				if p.topology.borrowsTLS(h) {
					reserved := p.linker.unassignedHost(m) && p.linker.reserved(h.SNI)
					if !reserved {
						continue
					}
				}
				seen[h] = true
				foreign, excluded = append(foreign, h.Domain), append(excluded, h)
				if h.Domain != h.SNI {
					plan.hasPortDomain = true
					if !own[h.SNI] { // SNI has no port, so the host receives all connections for the name
						foreign = append(foreign, h.SNI)
					}
				}
			}
		}
	}
	onOnePort := filter(hosts, func(h *ir.HostFragment) bool {
		wider := p.widerOnOtherPorts(h)
		return wider != nil && own[wider.Domain] && p.topology.targeted.guarded(h)
	})
	foreign = append(foreign, namesOf(onOnePort)...)
	plan.isolateHosts = len(excluded) > 0
	if !own["*"] {
		foreign = append(foreign, "*")
	}
	slices.Sort(foreign)
	plan.addMisdirected(slices.Compact(foreign))
	p.share(plan, hosts, true)
	plan.addPortDomains()
	plan.excludeWildcards(excluded, func(h *hostPlan) bool { return h.fixed == nil }, p.linker, p.topology)
	p.protectGuarded(plan, hosts)
	p.topology.plans = append(p.topology.plans, plan)
}

// planClear plans the clear-text filter chain, with one route configuration for all hosts. A host that serves nothing in clear text
// still gets a virtual host, because a wider host would otherwise receive its requests.
func (p *httpPlan) planClear() {
	plan := &configPlan{name: p.listener.Name + "/clear"}
	var served []*ir.HostFragment
	for _, h := range p.hosts {
		switch {
		case p.listener.TLS && p.listener.Security == ir.SecuritySecure:
			if h.TLS == nil && h.Closed == "" {
				p.report(h, snapshot.Warning, codeSecureClearText, "spec.tlsSecret",
					fmt.Sprintf("listener %s terminates TLS and treats every request as secure, so a Host without TLS is not served there", p.listener.Name),
					"give the Host a tlsSecret, or the Listener securityModel XFP")
			}
		case p.listener.Security == ir.SecurityInsecure && h.Insecure == ir.InsecureReject && h.Closed == "" && !p.topology.hasChallenge(h):
			p.addHost(plan, h, false)
		default:
			served = append(served, h)
			p.addHost(plan, h, false)
		}
	}
	open := func(h *ir.HostFragment) bool { return h.Closed == "" && h.Insecure == ir.InsecureRoute }
	onOnePort := filter(p.hosts, p.losesGuardsInClearText)
	plan.addMisdirected(namesOf(onOnePort))
	p.share(plan, p.hosts, false)
	plan.addPortDomains()
	excluded := slices.DeleteFunc(slices.Clone(p.hosts), func(h *ir.HostFragment) bool {
		if h.Domain != h.SNI {
			return !slices.Contains(onOnePort, h)
		}
		return h.Closed == "" && preludeFor(p.listener.Security, h.Insecure, p.listener.Chain, false) == preludeNone
	})
	plan.excludeWildcards(excluded, func(h *hostPlan) bool { return h.set != nil && h.prelude == preludeNone }, p.linker, p.topology)
	plan.isolateHosts = slices.ContainsFunc(served, func(h *ir.HostFragment) bool { return open(h) && strings.Contains(h.Domain, "*") }) &&
		slices.ContainsFunc(p.hosts, func(h *ir.HostFragment) bool { return !open(h) })
	p.protectGuarded(plan, p.hosts)
	if len(served) == 0 {
		return
	}
	// As in Emissary, this chain also receives TLS with an unknown server name, and responds to the handshake with status 400.
	p.addChain("clear", ir.ChainMatch{}, nil, nil, plan.name)
	p.topology.plans = append(p.topology.plans, plan)
}

func (p *httpPlan) reportDropped() {
	for _, h := range p.hosts {
		if h.TLS == nil {
			p.report(h, snapshot.Warning, codeClearTextDropped, "",
				fmt.Sprintf("a TCP route receives every connection on port %d, so the host is not served there in clear text", p.listener.Port),
				"move the TCP route to a port of its own")
		}
	}
}

func (p *httpPlan) addChain(name string, m ir.ChainMatch, hosts []*ir.HostFragment, tls *ir.DownstreamTLS, config string) {
	http := *p.listener.Chain
	http.RouteConfig = config
	http.TLSTerminated = http.TLSTerminated && tls == nil
	c := &ir.FilterChain{Name: name, Match: m, TLS: tls, HTTP: &http, Origins: slices.Clone(p.out.Origins), Sources: p.listener.Sources}
	if tls != nil && len(hosts) > 0 {
		c.Sources = p.tlsSources(hosts[0])
	}
	for _, h := range hosts {
		if h.Origin != nil {
			c.Origins = append(c.Origins, h.Origin.Ref)
		}
	}
	if tls != nil && p.topology.shares(p.listener) {
		if s := p.topology.sharing.suppliers[hosts[0].SNI]; s != nil {
			c.Origins = slices.Insert(c.Origins, len(p.out.Origins), s.Origin.Ref)
		}
	}
	p.out.Chains = append(p.out.Chains, c)
}

// addHost adds the host to the plan. Hosts with the same virtualHostKey share a virtual host.
func (p *httpPlan) addHost(plan *configPlan, h *ir.HostFragment, tls bool) {
	set := p.topology.setOf[hostID(h)]
	plan.hasPortDomain = plan.hasPortDomain || h.Domain != h.SNI
	pre := preludeFor(p.listener.Security, h.Insecure, p.listener.Chain, tls)
	fixed := (*ir.Route)(nil)
	if h.Closed != "" && p.topology.hasChallenge(h) {
		pre = preludeClosed
	} else if h.Closed != "" {
		set, pre, fixed = nil, preludeNone, closed
	}
	key := virtualHostKey{set, pre, fixed, 0, p.topology.targeted.separate(h), p.portOwner(h)}
	if tls && fixed == nil {
		key.http3 = p.altSvcPort(h)
	}
	if have := plan.byKey[key]; have != nil {
		have.domains = append(have.domains, h.Domain)
		have.addOrigin(h)
		return
	}
	n := &hostPlan{domains: []string{h.Domain}, set: set, prelude: pre, fixed: fixed, http3: key.http3, portOwner: key.portOwner}
	if p.listener.HTTPSRedirect && !tls && pre == preludeNone {
		n.redirect = sectionRedirect{port: 443, conditional: !p.listener.Chain.OverwritesForwardedProto()}
	}
	n.addOrigin(h)
	plan.hosts = append(plan.hosts, n)
	if plan.byKey == nil {
		plan.byKey = map[virtualHostKey]*hostPlan{}
	}
	plan.byKey[key] = n
}

func (n *hostPlan) addOrigin(h *ir.HostFragment) {
	if h.Origin != nil {
		n.origins = append(n.origins, h.Origin.Ref)
	}
}

func (p *httpPlan) report(h *ir.HostFragment, s snapshot.Severity, c *snapshot.Code, path, message, help string) {
	if h.Origin != nil {
		p.topology.diagnostics = append(p.topology.diagnostics, h.Origin.About(s, c, cmp.Or(h.At, path), message, help))
	}
}
