package emissary

import (
	"cmp"
	"fmt"
	"net/netip"
	"strconv"
	"strings"

	api "github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/internal/clustername"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// tcpMapping translates a TCPMapping to one branch of a TCP route. It also synthesizes a listener, in case no Listener has
// the port.
func (l *translation) tcpMapping(spec *api.TCPMappingSpec) {
	if spec.Port < 1 || spec.Port > 65535 {
		l.fail(codeTCPValue, "spec.port", fmt.Sprintf("%d is not a valid port", spec.Port), "1 to 65535")
	}
	l.checkReservedPort(codeTCPValue, int(spec.Port))
	address := cmp.Or(spec.Address, l.f.options.BindAddress)
	if _, err := netip.ParseAddr(address); err != nil {
		l.fail(codeTCPValue, "spec.address", "\""+address+"\" is not a valid IP address", "use an address such as 0.0.0.0")
	}
	sni := strings.ToLower(spec.Host)
	if sni == "*" {
		sni = ""
	}
	if sni != "" {
		if err := checkGlob(sni); err != nil || partialGlob(sni) {
			l.fail(codeTCPValue, "spec.host", "\""+spec.Host+"\" is not a valid server name", "use an exact name or \"*.example.com\"")
		}
	}
	f := &ir.TCPRouteFragment{
		Origin: l.o, Address: address, Port: uint32(spec.Port), SNI: sni,
		Weight: l.weight(codeTCPValue, spec.Weight), IdleTimeoutMillis: l.idleTimeout(spec.IdleTimeoutMs),
	}
	c, _, _ := l.cluster(upstream{
		service: spec.Service, resolver: spec.Resolver, tls: spec.TLS, tag: spec.ClusterTag, statsName: spec.StatsName,
		ipv4: spec.EnableIPv4, ipv6: spec.EnableIPv6, breakers: spec.CircuitBreakers,
	})
	if sni != "" && !l.failed {
		f.TLS = l.serverTLS(sni)
	}
	if l.failed {
		l.out.Clusters, l.out.Secrets, l.out.EndpointSets = nil, nil, nil
		return
	}
	if c.DNSFamily == "" {
		l.warnIfSet(codeMappingNoEffect, "spec", spec, "enable_ipv4 enable_ipv6", withoutDNS)
	}
	c.UseStreamDefaults()
	c.Name = clustername.OfStream(c, l.o.Ref, spec.ClusterTag)
	f.Cluster = c.Name
	l.out.TCPRoutes = append(l.out.TCPRoutes, f)
	l.out.Listeners = append(l.out.Listeners, l.tcpListener(address, spec.Port))
}

func (l *translation) idleTimeout(text string) *int64 {
	if text == "" {
		return nil
	}
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil || n < 0 || n > maxMillis {
		l.fail(codeTCPValue, "spec.idle_timeout_ms", "\""+text+"\" is not a valid duration", "use a quoted number of milliseconds, or \"0\" for no timeout")
		return nil
	}
	return &n
}

// serverTLS returns the settings of the TLSContext that lists the server name, or nil if there is none. It also returns
// nil if a Host with TLS covers the name, because the linker then uses that Host's settings.
func (l *translation) serverTLS(sni string) *ir.DownstreamTLS {
	for _, o := range withServerName(l.v, api.KindHost, sni) {
		if h, ok := l.f.expanded(o).Spec.(*api.HostSpec); ok && l.f.Owns(o) && usesTLS(h) && coversServerName(h.Hostname, sni) {
			return nil
		}
	}
	for _, o := range withServerName(l.v, api.KindTLSContext, sni) {
		s, ok := l.f.expanded(o).Spec.(*api.TLSContextSpec)
		if !ok || !l.f.Owns(o) {
			continue
		}
		for _, name := range s.Hosts {
			if !strings.EqualFold(name, sni) {
				continue
			}
			t := l.contextSettings(o, s)
			tls, err := l.downstream("spec.host", &t, "", nil)
			if err != nil {
				l.fail(err.code, "spec.host", "TLSContext "+o.Namespace+"/"+o.Name+" cannot be used: "+err.text, "")
				return nil
			}
			return tls
		}
	}
	return nil
}

func usesTLS(h *api.HostSpec) bool {
	return h.TLSSecret != nil && h.TLSSecret.Name != "" || h.TLSContext != nil && h.TLSContext.Name != "" || h.TLS != nil
}

// coversServerName reports whether a Host's hostname covers the server name. "prefix*" does not, because SNI cannot match it.
func coversServerName(domain, sni string) bool {
	name, _, err := parseDomain(cmp.Or(domain, "*"))
	return err == nil && (name == "*" || !strings.HasSuffix(name, "*")) && hostname.Covers(name, sni)
}

// tcpListener synthesizes the listener for an address and port. All TCPMappings on that port produce the same listener,
// which uses TLS if any of them has a server name.
func (l *translation) tcpListener(address string, port int64) *ir.ListenerFragment {
	tls := false
	number := strconv.FormatInt(port, 10)
	for o := range l.v.Lookup(tlsMappingsByPort, number) {
		s, ok := l.f.expanded(o).Spec.(*api.TCPMappingSpec)
		if ok && l.f.Owns(o) && cmp.Or(s.Address, l.f.options.BindAddress) == address && s.Host != "" && s.Host != "*" {
			tls = true
			break
		}
	}
	prefix := "ingress_tcp_"
	if tls {
		prefix = "ingress_tls_"
	}
	return &ir.ListenerFragment{
		Origin: l.o, Name: "listener-" + address + "-" + number, Address: address, Port: uint32(port), TLS: tls,
		Security: ir.SecuritySecure, BufferLimit: l.set.bufferLimit, TCPStatPrefix: prefix + number, TCPAccessLogs: l.tcpAccessLogs(), Synthesized: true,
		LogFailedHandshakes: l.set.defaults.logFailedHandshakes,
	}
}
