package strength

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
func (c *Comparison) addressWeakening(was, now []*ir.AddressRules, origins []ir.Origin) *Weakening {
	if client := newlyAllowed(was, now); client.Exists() {
		return &Weakening{Guard: IPRules, Detail: "client address " + client.String() + " is no longer rejected", Origins: origins, Client: client}
	}
	if c.ClientAddressDiffers() {
		origins = slices.Concat(origins, c.Base.Chain.Origins, c.Next.Chain.Origins)
		return &Weakening{Guard: IPRules, Detail: differentHop, Replaced: true, Origins: origins}
	}
	return nil
}

// ClientAddressDiffers reports whether the two sides may find different client addresses for one request. Equal IP rules can then
// admit other clients: with one more trusted hop, any client can pass as 192.0.2.1 by sending "X-Forwarded-For: 192.0.2.1".
func (c *Comparison) ClientAddressDiffers() bool {
	was, now := c.Base.Chain, c.Next.Chain
	if was == nil {
		return false
	}
	proxyProtocolDiffers := c.Base.Listener.ProxyProtocol != c.Next.Listener.ProxyProtocol
	if was.TCP != nil {
		return proxyProtocolDiffers
	}
	if was.HTTP == nil || now.HTTP == nil {
		return false
	}
	usesRemoteAddress := func(c *ir.HTTPChain) bool { return c.Settings != nil && c.Settings.UseRemoteAddress }
	return proxyProtocolDiffers ||
		was.HTTP.TrustedHops != now.HTTP.TrustedHops ||
		was.HTTP.TrustedProxies != now.HTTP.TrustedProxies ||
		usesRemoteAddress(was.HTTP) != usesRemoteAddress(now.HTTP)
}

// Contains reports whether each address of narrow is in one of the ranges of wide.
func Contains(wide, narrow []ir.AddressRange) bool {
	return !newlyAllowed(only(wide), only(narrow)).Exists()
}

// only returns rules that allow the ranges, and no client if there are none.
func only(ranges []ir.AddressRange) []*ir.AddressRules {
	if len(ranges) == 0 {
		return noClient
	}
	return []*ir.AddressRules{{Allow: ranges}}
}

// routeKeepsAddressRules reports whether the route's own IP rules reject the clients that its listener now admits. If an allow list
// moves from the listener to a RoutePolicy for /admin, GET /admin is as protected as before.
func (c *Comparison) routeKeepsAddressRules(was, now ir.Guards) bool {
	if len(now.Features) == 0 || c.ClientAddressDiffers() {
		return false
	}
	was, now = knownAddressGuards(was, now)
	return !newlyAllowed(was.AddressRules(), now.AddressRules()).Exists()
}

// AllowsSomeClient is false if the route's IP rules leave no address, as two disjoint allow lists do. Such a route opens nothing.
func AllowsSomeClient(g ir.Guards) bool {
	return len(g.Features) == 0 || newlyAllowed(noClient, withoutAwaitedLists(g).AddressRules()).Exists()
}

func isIPRules(w Weakening) bool { return w.Guard == IPRules }

// Client is the address of a client, and that of the connection's peer, which differs behind a proxy.
type Client struct{ Remote, peer netip.Addr }

// Exists is false for the result of a search that has found no client.
func (c Client) Exists() bool { return c.Remote.IsValid() }

func (c Client) String() string {
	if c.Remote == c.peer {
		return c.Remote.String()
	}
	return fmt.Sprintf("%s via %s", c.Remote, c.peer)
}

// searchNewlyAllowed is newlyAllowed without the cache. The answer changes only at the boundaries of
// ranges, so those are the only addresses to test.
func searchNewlyAllowed(was, now []*ir.AddressRules) Client {
	if reflect.DeepEqual(was, now) {
		return Client{}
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
			return Client{a, a}
		}
	}
	for _, peer := range peers {
		for _, remote := range remotes {
			if widens(peer, remote) {
				return Client{remote, peer}
			}
		}
	}
	return Client{}
}
