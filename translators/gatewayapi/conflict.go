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
	if err != nil || f.addresses.IsValid() && !ip.IsUnspecified() && !ip.IsLoopback() {
		return false
	}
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
func (w *listenerPlanSet) findConflicts(byAge []*gatewayPlan, sharedAddresses bool) {
	// Listeners on one socket conflict if they have the same hostname, or if either uses a protocol without hostnames.
	first, byName := map[socket]*listenerPlan{}, map[serverName]*listenerPlan{}
	wide, narrow := map[socket][]*listenerPlan{}, map[socket][]*listenerPlan{} // by port: on the wildcard address, and on a specific address
	for _, group := range listenerGroups(byAge) {
		addresses, overlapping := group.gateway.addresses, sharedAddresses
		if service := group.gateway.service; service != "" {
			addresses, overlapping = []string{service}, false
		}
		var remaining []*listenerPlan
		for _, l := range group.listeners {
			for _, address := range addresses {
				l.checkConflicts(address, []*listenerPlan{first[l.socket(address)], byName[l.serverName(address)]})
				if overlapping && isUnspecified(address) {
					l.checkOverlappingAddresses(narrow[l.socket("")])
				} else if overlapping {
					l.checkOverlappingAddresses(wide[l.socket("")])
				}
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
				first[l.socket(address)], byName[l.serverName(address)] = cmp.Or(first[l.socket(address)], l), l
				if isUnspecified(address) {
					wide[l.socket("")] = keepTwoNamespaces(wide[l.socket("")], l)
				} else if overlapping {
					narrow[l.socket("")] = keepTwoNamespaces(narrow[l.socket("")], l)
				}
			}
		}
	}
}

// keepTwoNamespaces appends l only if it is the first listener, or the first from a second namespace. Two namespaces are enough to
// find a conflict: for any later listener, at least one of them is not its own.
func keepTwoNamespaces(listeners []*listenerPlan, l *listenerPlan) []*listenerPlan {
	if len(listeners) == 0 || len(listeners) == 1 && listeners[0].owner.Namespace != l.owner.Namespace {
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
			l.conflict.fail(string(gw.ListenerReasonPortUnavailable), fmt.Sprintf("%s listener %s uses port %d on an overlapping address", other.owner.Ref, other.spec.Name, l.spec.Port))
		}
	}
}

func (l *listenerPlan) socket(address string) socket {
	return socket{address, l.spec.Port, l.spec.Protocol == gw.UDPProtocolType}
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
	name := other.owner.Ref.String() + " listener " + string(other.spec.Name)
	if (l.spec.Protocol == gw.TCPProtocolType) || (other.spec.Protocol == gw.TCPProtocolType) || l.spec.Protocol == gw.UDPProtocolType {
		return string(gw.ListenerReasonProtocolConflict), fmt.Sprintf("%s has protocol %s on port %d, which cannot be distinguished from %s", name, other.spec.Protocol, l.spec.Port, l.spec.Protocol)
	}
	if (l.spec.Protocol == gw.HTTPProtocolType) == (other.spec.Protocol == gw.HTTPProtocolType) && l.hostname == other.hostname {
		return string(gw.ListenerReasonHostnameConflict), fmt.Sprintf("%s has hostname %q on port %d", name, l.hostname, l.spec.Port)
	}
	return "", ""
}
