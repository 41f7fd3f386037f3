package envoy

import (
	"fmt"
	"slices"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/wire"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// cachedHost is the cached encoding of one virtual host.
type cachedHost struct {
	src  *ir.VirtualHost
	list *routeList
	// listHash is the value of list.hash that hash was computed from.
	listHash, hash uint64
	// head is the encoding of the virtual host without its routes. It is nil if the virtual host is omitted.
	head        []byte
	diagnostics []snapshot.Diagnostic
	// id is the ID of the validation unit.
	id uint64
	// assembled is the whole virtual host, as a slice of the last route configuration with guards or defaults that had it.
	assembled     []byte
	assembledFrom assemblyInputs
	// lacksDomains is set if other virtual hosts have taken some of its domains. It is then not in the routeCache.
	lacksDomains bool
	// uses counts the route configurations that have the virtual host.
	uses int
}

// appendHead starts the virtual host as a field of a route configuration. The caller appends rest more bytes.
func (h *cachedHost) appendHead(b []byte, rest int) []byte {
	b = protowire.AppendTag(b, wire.FieldVirtualHosts, protowire.BytesType)
	b = protowire.AppendVarint(b, uint64(len(h.head)+rest))
	return append(b, h.head...)
}

func (e *Emitter) encodeHostHead(v *ir.VirtualHost, domains []string, f *checks.Errors) []byte {
	m := &routev3.VirtualHost{Name: v.Name, Domains: domains, Metadata: e.hostAttribution(domains)}
	if v.HTTP3Port != 0 { // RFC 7838; a day, as in Emissary
		m.ResponseHeadersToAdd = []*corev3.HeaderValueOption{{Header: &corev3.HeaderValue{Key: "alt-svc", Value: fmt.Sprintf(`h3=":%d"; ma=86400`, v.HTTP3Port)},
			AppendAction: corev3.HeaderValueOption_ADD_IF_ABSENT}}
	}
	f.Check("", m)
	for _, d := range domains {
		checks.Domain("domains", d, f)
	}
	return f.Marshal("", m)
}

// unchangedHead returns the head of the previous version of v if it is still right, as after a route edit. previous may be nil.
func (m *routeCache) unchangedHead(previous *cachedHost, v *ir.VirtualHost) []byte {
	hadAllDomains := previous != nil && m.hosts[previous.src] == previous
	if hadAllDomains && previous.src.HTTP3Port == v.HTTP3Port && slices.Equal(previous.src.Domains, v.Domains) {
		return previous.head
	}
	return nil
}

// hostHead returns a virtual host without its routes, and submits it for validation. head is its encoding, or nil if that is unknown.
func (e *Emitter) hostHead(v *ir.VirtualHost, domains []string, head []byte) *cachedHost {
	u := &cachedHost{src: v, head: head}
	if len(domains) == 0 && len(v.Domains) > 0 {
		return u // Other virtual hosts have all its domains, which findDomainConflicts has reported.
	}
	var f checks.Errors
	if u.head == nil {
		u.head = e.encodeHostHead(v, domains, &f)
	}
	if len(f) == 0 {
		u.id = e.validation.submit(ir.UnitHost, v.Name, u.head, wire.Hash(u.head), v.Origins, &f)
	}
	if len(f) > 0 {
		u.head = nil
		u.diagnostics = f.Diagnostics(checks.UnitName("virtual host", v.Name), checks.EffectOmitted, v.Origins)
	}
	return u
}

// host returns the encoding of a virtual host without the lostDomains. Only a host that has all its domains is cached.
// previous is the last virtual host of that name in the route configuration, or nil.
func (e *Emitter) host(v *ir.VirtualHost, lostDomains []string, previous *cachedHost) *cachedHost {
	var hint *routeList
	if previous != nil {
		hint = previous.list
	}
	if len(lostDomains) > 0 {
		domains := slices.DeleteFunc(slices.Clone(v.Domains), func(d string) bool { return slices.Contains(lostDomains, d) })
		u := e.hostHead(v, domains, nil)
		u.lacksDomains = true
		u.list = e.routeList(v.Routes, hint)
		return u
	}
	u := previous // After an edit, this saves a lookup for each of the other hosts.
	if u == nil || u.src != v || u.lacksDomains || e.validation.isRejected(u.id) {
		u = e.routeCache.hosts[v]
	}
	if u == nil || e.validation.isRejected(u.id) {
		u = e.hostHead(v, v.Domains, e.routeCache.unchangedHead(previous, v))
		e.routeCache.hosts[v] = u
	}
	u.list = e.routeList(v.Routes, hint)
	return u
}

// refreshHost updates the host's hash if its route list has changed.
func (e *Emitter) refreshHost(h *cachedHost) {
	if h.hash != 0 && h.listHash == h.list.hash {
		return
	}
	e.units.VirtualHosts++
	hash := wire.NewHashCombiner()
	hash.Add(wire.Hash(h.head))
	hash.Add(h.list.hash)
	h.listHash, h.hash = h.list.hash, hash.Sum()|1
}
