package routetest

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/simulator"
)

// client is the sender of a request, as the guards see it.
type client struct {
	request *simulator.Request
	// removedHeaders are removed from the request before any guard reads it.
	removedHeaders []string
	// path is the normalized path, and query the text after its "?".
	path, query string
	// peer is the address of the connection, and address the one that trusted proxies report.
	peer, address netip.Addr
	// identity is nil for a client without credentials.
	identity *Identity
	// authStatus is Request.AuthStatus, and authRequest the last call to an HTTP auth server.
	authStatus  uint32
	authRequest string
	// ignoresResponseFilters is that of the Predictor.
	ignoresResponseFilters bool
	// unknownLists is that of the Predictor too.
	unknownLists map[snapshot.Ref]bool
}

// clientsOf returns the client of a request. Without a client address, it returns one for each part of the address space that
// the guards could treat differently.
func clientsOf(r *Request, t *simulator.Trace, chain *ir.FilterChain) (clients []client) {
	c := client{request: &t.Request, identity: r.As, authStatus: r.AuthStatus}
	c.path, c.query, _ = strings.Cut(t.Path, "?")
	if chain.HTTP != nil {
		c.removedHeaders = chain.HTTP.HeadersRemovedEarly()
	}
	given, _ := netip.ParseAddr(t.Request.Client)
	peers := []netip.Addr{given}
	if !given.IsValid() {
		peers = boundaries(addressRanges(t, chain))
	}
	for _, peer := range peers {
		c.peer = peer
		c.address = c.reportedAddress(chain.HTTP)
		clients = append(clients, c)
	}
	return clients
}

// addressRanges returns every range with which the request's address can be compared.
func addressRanges(t *simulator.Trace, chain *ir.FilterChain) (ranges []netip.Prefix) {
	add := func(lists ...[]ir.AddressRange) {
		for _, r := range slices.Concat(lists...) {
			ranges = append(ranges, r.CIDR())
		}
	}
	for _, o := range t.Outcomes {
		guards := ir.GuardsOf(chain, cmp.Or(o.Matched, &ir.Route{}))
		if rules := guards.Addresses; rules != nil {
			add(rules.Allow, rules.Deny)
		}
		for _, f := range guards.Features {
			add(f.SkipFrom)
			for _, list := range f.Traits().Addresses {
				add(list.Ranges)
			}
		}
	}
	return append(ranges, trustedProxies(chain.HTTP)...)
}

// boundaries returns the addresses at which membership in one of the ranges can change.
func boundaries(ranges []netip.Prefix) []netip.Addr {
	addresses := []netip.Addr{netip.IPv4Unspecified()}
	if len(ranges) > 0 {
		addresses = append(addresses, netip.IPv6Unspecified())
	}
	for _, r := range ranges {
		addresses = append(addresses, r.Masked().Addr(), ir.AddressAfter(r))
	}
	// The range 0.0.0.0/32 admits no client. The address after it stands for the lowest part of the address space.
	hasPlaceholder := slices.Contains(ranges, netip.PrefixFrom(netip.IPv4Unspecified(), 32))
	addresses = slices.DeleteFunc(addresses, func(a netip.Addr) bool {
		isPlaceholder := hasPlaceholder && a == netip.IPv4Unspecified()
		return isPlaceholder || !a.IsValid()
	})
	slices.SortFunc(addresses, netip.Addr.Compare)
	return slices.Compact(addresses)
}

// trustedProxies returns the ranges of a chain, which may be nil.
func trustedProxies(chain *ir.HTTPChain) (ranges []netip.Prefix) {
	if chain == nil {
		return nil
	}
	for text := range strings.SplitSeq(chain.TrustedProxies.Ranges, ",") {
		if prefix, err := netip.ParsePrefix(text); err == nil {
			ranges = append(ranges, prefix)
		}
	}
	return ranges
}

func inRanges(ranges []netip.Prefix, address netip.Addr) bool {
	return slices.ContainsFunc(ranges, func(r netip.Prefix) bool { return r.Contains(address) })
}

// reportedAddress returns the address that Envoy takes for the client's (Envoy docs: x-forwarded-for).
func (c *client) reportedAddress(chain *ir.HTTPChain) netip.Addr {
	if chain == nil {
		return c.peer
	}
	// The nearest proxy's entry comes first. An entry that is not an address counts as the peer.
	var reported []netip.Addr
	for _, entry := range slices.Backward(strings.Split(c.header(cmp.Or(chain.TrustedProxies.Header, "x-forwarded-for")), ",")) {
		reported = append(reported, cmp.Or(parseForwarded(entry), c.peer))
	}
	if proxies := trustedProxies(chain); proxies != nil {
		address := c.peer
		for _, next := range reported {
			if !inRanges(proxies, address) {
				break
			}
			address = next
		}
		return address
	}
	hops := int(chain.TrustedHops)
	if !chain.Settings.UseRemoteAddress {
		hops++
	}
	if hops == 0 || hops > len(reported) {
		return c.peer
	}
	return reported[hops-1]
}

func parseForwarded(entry string) netip.Addr {
	entry = strings.TrimSpace(entry)
	if withPort, err := netip.ParseAddrPort(entry); err == nil {
		return withPort.Addr().Unmap()
	}
	address, _ := netip.ParseAddr(entry)
	return address.Unmap()
}

// isIn reports whether one of the ranges contains the client.
func (c *client) isIn(ranges []ir.AddressRange) bool {
	return ir.InRanges(ranges, c.peer, c.address)
}

// header returns the values of a request header, joined with commas.
func (c *client) header(name string) string {
	if slices.Contains(c.removedHeaders, strings.ToLower(name)) {
		return ""
	}
	var values []string
	for _, h := range c.request.Headers {
		if strings.EqualFold(h.Name, name) {
			values = append(values, h.Value)
		}
	}
	return strings.Join(values, ",")
}

func (c *client) headerStartsWith(name, prefix string) bool {
	return strings.HasPrefix(strings.ToLower(c.header(name)), prefix)
}
