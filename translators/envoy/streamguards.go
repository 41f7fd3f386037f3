package envoy

import (
	"net/netip"
	"slices"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	networkrbacv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/rbac/v3"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/guards"
	"github.com/chancery-gateway/chancery/translators/ir"
)

var allAddresses = []netip.Prefix{netip.MustParsePrefix("0.0.0.0/0"), netip.MustParsePrefix("::/0")}

// guardStream adds the IP lists of a TCP chain. An RBAC filter decides only when the client sends data, and by then the TCP proxy has
// forwarded the backend's greeting, such as an SSH banner. So the chain also matches only the allowed clients. Protobuf merges that
// match with the one in chainHeader, and Envoy tries no chain of a wider server name for the other clients.
func guardStream(out *listenerv3.FilterChain, features []*ir.Feature, f *checks.Errors) {
	var rejected []netip.Prefix
	for _, x := range features {
		_, config := x.Config()
		rules, ok := config.(*ir.AddressRules)
		if !ok {
			f.Add(checks.CodeValue, "filters", "a feature of a TCP chain must be a list of address ranges")
			continue
		}
		if x.KeepsConnections {
			out.Filters = append(out.Filters, denyListFilter(x))
			continue
		}
		filter := f.Pack("filters", streamRules(rules, f))
		out.Filters = append(out.Filters, &listenerv3.Filter{Name: guards.AddressFilter, ConfigType: &listenerv3.Filter_TypedConfig{TypedConfig: filter}})
		rejected = append(rejected, prefixesOf(rules.Deny)...)
		if len(rules.Allow) > 0 {
			rejected = append(rejected, subtractRanges(allAddresses, prefixesOf(rules.Allow))...)
		}
	}
	if !slices.ContainsFunc(features, isInChain) {
		return
	}
	allowed := subtractRanges(allAddresses, rejected)
	if len(allowed) == 0 {
		allowed = append(allowed, netip.MustParsePrefix("0.0.0.0/32")) // An empty list would match every client.
	}
	match := &listenerv3.FilterChainMatch{}
	for _, p := range allowed {
		match.SourcePrefixRanges = append(match.SourcePrefixRanges, &corev3.CidrRange{AddressPrefix: p.Addr().String(), PrefixLen: wrapperspb.UInt32(uint32(p.Bits()))})
	}
	out.FilterChainMatch = match
}

func streamRules(rules *ir.AddressRules, f *checks.Errors) *networkrbacv3.RBAC {
	return &networkrbacv3.RBAC{StatPrefix: "addresses", Rules: guards.AddressRules(rules, f).Rules}
}

// isInChain reports whether the ranges of an IP list are part of its filter chain. denylists.go delivers the other lists.
func isInChain(list *ir.Feature) bool { return list == nil || !list.KeepsConnections }

// needsSourceMatch reports whether a chain depends on the match from guardStream, which a filter_chain_matcher would override.
// With TLS passthrough, the RBAC filter is enough, because the client sends first.
func needsSourceMatch(parts chainParts) bool {
	c := parts.body.src
	if c == nil || c.TCP == nil || !slices.ContainsFunc(c.TCP.Features, isInChain) {
		return false
	}
	return c.TLS != nil || c.Match.Transport != "tls"
}

func prefixesOf(ranges []ir.AddressRange) (out []netip.Prefix) {
	for _, r := range ranges {
		out = append(out, r.CIDR())
	}
	return out
}

// subtractRanges returns the parts of the ranges that are in none of the holes. It halves each range that contains a hole.
func subtractRanges(ranges, holes []netip.Prefix) (rest []netip.Prefix) {
	for _, p := range ranges {
		var overlapping []netip.Prefix
		covered := false
		for _, hole := range holes {
			if hole.Overlaps(p) {
				overlapping = append(overlapping, hole)
				covered = covered || hole.Bits() <= p.Bits()
			}
		}
		if len(overlapping) == 0 {
			rest = append(rest, p)
		} else if !covered {
			rest = append(rest, subtractRanges(halvesOf(p), overlapping)...)
		}
	}
	return rest
}

func halvesOf(p netip.Prefix) []netip.Prefix {
	octets := p.Addr().AsSlice()
	octets[p.Bits()/8] |= 0x80 >> (p.Bits() % 8)
	middle, _ := netip.AddrFromSlice(octets)
	return []netip.Prefix{netip.PrefixFrom(p.Addr(), p.Bits()+1), netip.PrefixFrom(middle, p.Bits()+1)}
}
