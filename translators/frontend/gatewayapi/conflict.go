package gatewayapi

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// socket is an address, port and transport protocol, which can be bound only once.
type socket struct {
	address string
	port    int32
	udp     bool
}

// reserved reports whether the installation itself needs the port on this address. Its own ports are on the loopback or the
// unspecified address, and never on an address of the Gateway range.
func (f *FrontEnd) reserved(address string, port int32) bool {
	ip, err := netip.ParseAddr(address)
	if err != nil {
		return false
	}
	if isFromRange := f.addresses.IsValid() && !ip.IsUnspecified() && !ip.IsLoopback(); isFromRange {
		return false
	}
	// These are the target ports of the Gateways' own Services.
	if f.services != nil && ir.IsBindPort(int(port)) {
		return true
	}
	own := []string{"8001", "8003", strconv.FormatUint(uint64(f.options.ReadyPort), 10)}
	if i := strings.LastIndexByte(f.options.DiagService, ':'); i >= 0 {
		own = append(own, f.options.DiagService[i+1:])
	}
	return slices.Contains(own, strconv.Itoa(int(port))) || slices.Contains(f.options.ControlPorts, uint32(port))
}

// findConflicts marks the listeners that conflict. Indistinguishable listeners of one object are all rejected. Between objects, a
// Gateway takes precedence over its ListenerSets, and an older object over a newer one (Gateway API: Gateway spec.listeners,
// ListenerSet). A listener that loses to another object causes no further conflicts.
//
// If a port is bound on both the unspecified address and a specific one, the kernel gives the connections to the latter.
// sharedAddresses is set if there is no Gateway address range. Such listeners of different namespaces then conflict, so that one
// cannot take the other's traffic.
func findConflicts(byAge []*gatewayPlan, sharedAddresses bool) {
	used := usedSockets{
		first:       map[socket]*listenerPlan{},
		byName:      map[serverName]*listenerPlan{},
		unspecified: map[socket][]*listenerPlan{},
		specific:    map[socket][]*listenerPlan{},
	}
	for _, group := range listenerGroups(byAge) {
		addresses, mayOverlap := group.gateway.addresses, sharedAddresses
		if service := group.gateway.service; service != "" {
			// A Gateway's own Service has target ports of its own, so its name serves as the address.
			addresses, mayOverlap = []string{service}, false
		}

		// Check against the objects that take precedence, and then within this object.
		var remaining []*listenerPlan
		for _, l := range group.listeners {
			for _, address := range addresses {
				used.check(l, address, mayOverlap)
			}
			if l.conflict.ok() {
				remaining = append(remaining, l)
			}
		}
		for _, l := range remaining {
			for _, address := range addresses {
				l.checkConflicts(address, remaining)
			}
		}

		for _, l := range remaining {
			if !l.conflict.ok() {
				continue
			}
			for _, address := range addresses {
				used.add(l, address, mayOverlap)
			}
		}
	}
}

// usedSockets indexes the listeners without a conflict, so that a new listener is compared with only a few of them.
type usedSockets struct {
	// Listeners on one socket conflict if either uses a protocol without hostnames, or if they have the same hostname. The
	// socket's first listener is enough to find the former, and byName finds the latter.
	first  map[socket]*listenerPlan
	byName map[serverName]*listenerPlan
	// unspecified and specific hold listeners on the two kinds of address, by their socket without its address.
	unspecified, specific map[socket][]*listenerPlan
}

// check marks a conflict if the listener cannot use the address.
func (u *usedSockets) check(l *listenerPlan, address string, mayOverlap bool) {
	l.checkConflicts(address, []*listenerPlan{u.first[l.socket(address)], u.byName[l.serverName(address)]})
	if !mayOverlap {
		return
	}
	port := l.socket("")
	if isUnspecified(address) {
		l.checkOverlappingAddresses(u.specific[port])
	} else {
		l.checkOverlappingAddresses(u.unspecified[port])
	}
}

func (u *usedSockets) add(l *listenerPlan, address string, mayOverlap bool) {
	if s := l.socket(address); u.first[s] == nil {
		u.first[s] = l
	}
	u.byName[l.serverName(address)] = l
	port := l.socket("")
	if isUnspecified(address) {
		u.unspecified[port] = keepTwoNamespaces(u.unspecified[port], l)
	} else if mayOverlap {
		u.specific[port] = keepTwoNamespaces(u.specific[port], l)
	}
}

// keepTwoNamespaces appends l only if it is the first listener, or the first from a second namespace. Two namespaces are enough to
// find a conflict: for any later listener, at least one of them is not its own.
func keepTwoNamespaces(listeners []*listenerPlan, l *listenerPlan) []*listenerPlan {
	isSecondNamespace := len(listeners) == 1 && listeners[0].owner.Namespace != l.owner.Namespace
	if len(listeners) == 0 || isSecondNamespace {
		return append(listeners, l)
	}
	return listeners
}

// listenerGroup holds the listeners of one Gateway or ListenerSet, and the time since which they can be served.
type listenerGroup struct {
	gateway   *gatewayPlan
	listeners []*listenerPlan
	since     time.Time
}

// listenerGroups returns the groups in order of precedence. A new ListenerSet of an old Gateway counts as new.
func listenerGroups(byAge []*gatewayPlan) (groups []listenerGroup) {
	for _, g := range byAge {
		since := g.object.Created
		groups = append(groups, listenerGroup{g, g.listeners, since})
		for _, s := range g.sets { // oldest first
			if s.object.Created.After(since) {
				since = s.object.Created
			}
			groups = append(groups, listenerGroup{g, s.listeners, since})
		}
	}
	slices.SortStableFunc(groups, func(a, b listenerGroup) int {
		return cmp.Or(adoptedLast(a.gateway, b.gateway), a.since.Compare(b.since))
	})
	return groups
}

// isUnspecified reports whether an address is 0.0.0.0 or ::.
func isUnspecified(address string) bool {
	ip, err := netip.ParseAddr(address)
	return err == nil && ip.IsUnspecified()
}

// checkOverlappingAddresses marks a conflict if one of the others, which use l's port on an overlapping address, is in another namespace.
func (l *listenerPlan) checkOverlappingAddresses(others []*listenerPlan) {
	for _, other := range others {
		if other.owner.Namespace != l.owner.Namespace {
			message := fmt.Sprintf("%s uses port %d on an overlapping address", other.describe(), l.spec.Port)
			l.conflict.fail(string(gw.ListenerReasonPortUnavailable), message)
		}
	}
}

func (l *listenerPlan) socket(address string) socket {
	return socket{address, l.bound, l.spec.Protocol == gw.UDPProtocolType}
}

// serverName selects one listener of a socket.
type serverName struct {
	socket
	clearText bool
	hostname  string
}

func (l *listenerPlan) serverName(address string) serverName {
	return serverName{l.socket(address), l.spec.Protocol == gw.HTTPProtocolType, l.hostname}
}

// checkConflicts marks a conflict if l cannot share its socket on the address with one of the others.
func (l *listenerPlan) checkConflicts(address string, others []*listenerPlan) {
	for _, other := range others {
		if other == nil || other == l || other.socket(address) != l.socket(address) {
			continue
		}
		if reason, why := l.conflictWith(other); reason != "" {
			l.conflict.fail(reason, why)
			l.conflictsWithOther = other.owner != l.owner
		}
	}
}

// conflictWith returns why two listeners cannot share their port, or "" if they can. Clear text and TLS can share one.
func (l *listenerPlan) conflictWith(other *listenerPlan) (reason, why string) {
	// Both have the same transport protocol, so either both or neither use UDP.
	if !hasHostnames(l.spec) || other.spec.Protocol == gw.TCPProtocolType {
		why = fmt.Sprintf("%s has protocol %s on port %d, which cannot be distinguished from %s",
			other.describe(), other.spec.Protocol, other.spec.Port, l.spec.Protocol)
		return string(gw.ListenerReasonProtocolConflict), why
	}
	sameEncryption := (l.spec.Protocol == gw.HTTPProtocolType) == (other.spec.Protocol == gw.HTTPProtocolType)
	if sameEncryption && l.hostname == other.hostname {
		why = fmt.Sprintf("%s has hostname %q on port %d", other.describe(), l.hostname, other.spec.Port)
		return string(gw.ListenerReasonHostnameConflict), why
	}
	return "", ""
}
