package access

import (
	"fmt"
	"net/netip"
	"reflect"
	"slices"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file compares IP rules, and the settings that determine the client address.

const differentHop = "the client address is taken from a different proxy hop"

// noClient rejects every address.
var noClient = []*ir.AddressRules{{Closed: "no client"}}

// addressWeakening compares two sets of IP rules. The result has the given origins, and is nil if now is no weaker.
func (c *connection) addressWeakening(was, now []*ir.AddressRules, origins []ir.Origin) *Weakening {
	if client := newlyAllowed(was, now); client.exists() {
		return &Weakening{Guard: IPRules, Detail: "client address " + client.String() + " is no longer rejected", Origins: origins, client: client}
	}
	if c.clientAddressDiffers() {
		origins = slices.Concat(origins, c.base.chain.Origins, c.next.chain.Origins)
		return &Weakening{Guard: IPRules, Detail: differentHop, Replaced: true, Origins: origins}
	}
	return nil
}

// clientAddressDiffers reports whether the two sides may find different client addresses for one request. Equal IP rules can then
// admit other clients: with one more trusted hop, any client can pass as 192.0.2.1 by sending "X-Forwarded-For: 192.0.2.1".
func (c *connection) clientAddressDiffers() bool {
	was, now := c.base.chain, c.next.chain
	if was == nil {
		return false
	}
	proxyProtocolDiffers := c.base.listener.ProxyProtocol != c.next.listener.ProxyProtocol
	if was.TCP != nil {
		return proxyProtocolDiffers
	}
	if !c.bothHTTP() {
		return false
	}
	return proxyProtocolDiffers ||
		was.HTTP.TrustedHops != now.HTTP.TrustedHops ||
		was.HTTP.TrustedProxies != now.HTTP.TrustedProxies ||
		settings(was).UseRemoteAddress != settings(now).UseRemoteAddress
}

// routeKeepsAddressRules reports whether the route's own IP rules reject the clients that its listener now admits. If an allow list
// moves from the listener to a RoutePolicy for /admin, GET /admin is as protected as before.
func (c *connection) routeKeepsAddressRules(was, now ir.Guards) bool {
	if len(now.Features) == 0 || c.clientAddressDiffers() {
		return false
	}
	was, now = knownAddressGuards(was, now)
	return !newlyAllowed(was.AddressRules(), now.AddressRules()).exists()
}

// allowsSomeClient is false if the route's IP rules leave no address, as two disjoint allow lists do. Such a route opens nothing.
func allowsSomeClient(g ir.Guards) bool {
	return len(g.Features) == 0 || newlyAllowed(noClient, withoutAwaitedLists(g).AddressRules()).exists()
}

func isIPRules(w Weakening) bool { return w.Guard == IPRules }

// clientAddress is the address of a client, and that of the connection's peer, which differs behind a proxy.
type clientAddress struct{ remote, peer netip.Addr }

func (c clientAddress) exists() bool { return c.remote.IsValid() }

func (c clientAddress) String() string {
	if c.remote == c.peer {
		return c.remote.String()
	}
	return fmt.Sprintf("%s via %s", c.remote, c.peer)
}

// searchNewlyAllowed is newlyAllowed without the cache. The answer changes only at the boundaries of
// ranges, so those are the only addresses to test.
func searchNewlyAllowed(was, now []*ir.AddressRules) clientAddress {
	if reflect.DeepEqual(was, now) {
		return clientAddress{}
	}
	// A range applies to the peer of the connection, or to the remote address, which a trusted proxy can supply.
	// A documentation address comes first, because it makes the best example.
	remotes := []netip.Addr{netip.MustParseAddr("198.51.100.1")}
	peers := slices.Clone(remotes)
	var ranges []ir.AddressRange
	for _, rules := range slices.Concat(was, now) {
		ranges = slices.Concat(ranges, rules.Allow, rules.Deny)
	}
	for _, r := range ranges {
		list := &remotes
		if r.Peer {
			list = &peers
		}
		*list = append(*list, r.CIDR().Addr(), ir.AddressAfter(r.CIDR()))
	}
	lowest := []netip.Addr{netip.IPv4Unspecified(), netip.IPv6Unspecified()}
	peers, remotes = append(peers, lowest...), append(remotes, lowest...)
	before, after := indexRules(was), indexRules(now)
	widens := func(peer, remote netip.Addr) bool {
		return peer.IsValid() && remote.IsValid() && after.admit(peer, remote) && !before.admit(peer, remote)
	}
	// Prefer a client that connects directly to one behind a proxy.
	for _, a := range slices.Concat(peers, remotes) {
		if widens(a, a) {
			return clientAddress{a, a}
		}
	}
	for _, peer := range peers {
		for _, remote := range remotes {
			if widens(peer, remote) {
				return clientAddress{remote, peer}
			}
		}
	}
	return clientAddress{}
}

// exampleClient returns an address that only the weaker IP rules allow, or "".
func exampleClient(weakenings []Weakening) (address string) {
	for _, x := range weakenings {
		if x.client.exists() {
			address = x.client.remote.String()
		}
	}
	return address
}
