package filters

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	rulesv3 "github.com/envoyproxy/go-control-plane/envoy/config/common/mutation_rules/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	configv3 "github.com/envoyproxy/go-control-plane/envoy/config/rbac/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	rbacv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/rbac/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	earlyv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/http/early_header_mutation/header_mutation/v3"
	xffv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/http/original_ip_detection/xff/v3"
	matcherv3 "github.com/envoyproxy/go-control-plane/envoy/type/matcher/v3"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/build"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// edgeHeaders are the request headers that Envoy removes or overwrites only with use_remote_address.
var edgeHeaders = []string{"x-envoy-decorator-operation", "x-envoy-downstream-service-cluster", "x-envoy-downstream-service-node",
	"x-envoy-external-address", "x-envoy-original-host", "x-envoy-original-path"}

// TrustProxies takes the client address from a header if the peer is a trusted proxy. Envoy's extension for that excludes
// use_remote_address, so the protections of that setting are configured separately.
func TrustProxies(m *hcmv3.HttpConnectionManager, c *ir.HTTPChain, f *checks.Errors) {
	const path = "original_ip_detection_extensions"
	proxies := c.TrustedProxies
	ranges, err := proxyRanges(proxies)
	if err != nil {
		f.Add(checks.CodeValue, path, "%v", err)
		return
	}
	trusted := &xffv3.XffTrustedCidrs{Cidrs: ranges}
	m.UseRemoteAddress, m.XffNumTrustedHops = wrapperspb.Bool(false), 0
	m.OriginalIpDetectionExtensions = []*corev3.TypedExtensionConfig{{Name: "envoy.http.original_ip_detection.xff",
		TypedConfig: f.Pack(path, &xffv3.XffConfig{XffTrustedCidrs: trusted, SkipXffAppend: wrapperspb.Bool(false)})}}

	var early []*rulesv3.HeaderMutation
	// Envoy's extension for a named header trusts every peer, so the header takes the place of x-forwarded-for instead.
	if proxies.Header != "" {
		early = append(removals("x-forwarded-for"), build.SetHeader("x-forwarded-for", "%REQ("+proxies.Header+")%"))
	}
	early = append(early, removals(edgeHeaders...)...)
	if !m.PreserveExternalRequestId {
		early = append(early, removals("x-request-id")...)
	}
	first := []*hcmv3.HttpFilter{forwardedHeadersFilter(trusted.Cidrs, c.TLSTerminated, f)}
	if c.ProtectForwardingHeaders {
		early = slices.DeleteFunc(early, func(x *rulesv3.HeaderMutation) bool { return x.GetRemove() == peerHeader })
		early = append(early, build.SetHeader(peerHeader, remoteAddress))
		first = append(first, distrustOtherPeers(c, ranges, f)...)
	}
	MutateEarly(m, append(early, PlainAddresses(maxForwardedEntries)...), f)
	m.HttpFilters = slices.Concat(first, m.HttpFilters)
}

func proxyRanges(proxies ir.TrustedProxies) (ranges []*corev3.CidrRange, err error) {
	for text := range strings.SplitSeq(proxies.Ranges, ",") {
		prefix, err := netip.ParsePrefix(text)
		if err != nil {
			return nil, fmt.Errorf("%q is not a valid CIDR range", text)
		}
		ranges = append(ranges, &corev3.CidrRange{AddressPrefix: prefix.Addr().String(), PrefixLen: wrapperspb.UInt32(uint32(prefix.Bits()))})
	}
	return ranges, nil
}

func peersIn(ranges []*corev3.CidrRange) (peers []*configv3.Principal) {
	for _, cidr := range ranges {
		peers = append(peers, &configv3.Principal{Identifier: &configv3.Principal_DirectRemoteIp{DirectRemoteIp: cidr}})
	}
	return peers
}

// MutateEarly changes request headers before Envoy determines the client address.
func MutateEarly(m *hcmv3.HttpConnectionManager, mutations []*rulesv3.HeaderMutation, f *checks.Errors) {
	m.EarlyHeaderMutationExtensions = append(m.EarlyHeaderMutationExtensions, &corev3.TypedExtensionConfig{Name: "envoy.http.early_header_mutation.header_mutation",
		TypedConfig: f.Pack("early_header_mutation_extensions", &earlyv3.HeaderMutation{Mutations: mutations})})
}

// maxForwardedEntries bounds the entries of x-forwarded-for that PlainAddresses converts: the client's, and those of five proxies.
const maxForwardedEntries = 6

// ForwardedEntries returns how many entries at the end of x-forwarded-for a chain without trusted ranges can read.
func ForwardedEntries(c *ir.HTTPChain) int {
	entries := int(min(c.TrustedHops, maxForwardedEntries))
	if c.Settings != nil && !c.Settings.UseRemoteAddress {
		entries++
	}
	return entries
}

// PlainAddresses removes the port and the "::ffff:" prefix from the last entries of x-forwarded-for that have them. Envoy would use
// the peer's address in place of the first form, and matches no IPv4 range with the second. Each mutation converts one entry. Envoy
// compiles the expression for each request, so cheaper conditions come first. Unlike a dot, \C also matches invalid UTF-8.
func PlainAddresses(entries int) []*rulesv3.HeaderMutation {
	const (
		header = `request.headers['x-forwarded-for']`
		needed = header + `.contains(':') && (` + header + `.contains(']') || ` + header + `.contains('.') && ` + header + `.matches(r'(?i)ffff:|\.[0-9]+:'))`
		entry  = `\[?::ffff:([0-9.]+)\]?(?::[0-9]+)?|([0-9.]+):[0-9]+|\[([0-9a-f:.]+)\](?::[0-9]+)?`
		last   = `(?i)^(\C*[, \t])?(?:` + entry + `)([, \t].*)?$`
		plain  = `re.extract(` + header + `, r'` + last + `', r'\1\2\3\4\5')`
		// The second alternative keeps a header in which no further entry needs a conversion.
		twice = `re.extract(` + plain + `, r'` + last + `|^(\C*)$', r'\1\2\3\4\5\6')`
	)
	convert := func(result string) []*rulesv3.HeaderMutation {
		return []*rulesv3.HeaderMutation{build.SetHeader("x-forwarded-for", `%CEL(`+needed+` ? `+result+` : '')%`)}
	}
	if entries < maxForwardedEntries {
		return slices.Repeat(convert(plain), entries)
	}
	// Each mutation costs every request about 3%, even if its condition is false. Few requests need the last two, so they share one.
	return append(slices.Repeat(convert(plain), entries-2), convert(twice)...)
}

// forwardedHeadersFilter denies clear-text requests that claim HTTPS unless they come from a trusted proxy. They would otherwise skip
// the redirect to HTTPS, and with it the check of a client certificate. It also denies the requests that hidesClient matches.
func forwardedHeadersFilter(trusted []*corev3.CidrRange, tlsTerminated bool, f *checks.Errors) *hcmv3.HttpFilter {
	clearText := build.HasHeader("x-forwarded-proto", build.Exactly("http"))
	allowed := []*configv3.Principal{
		clearText,
		{Identifier: &configv3.Principal_Authenticated_{Authenticated: &configv3.Principal_Authenticated{}}}, // any TLS connection
	}
	allowed = append(allowed, peersIn(trusted)...)
	condition := build.Not(hidesClient(trusted))
	if !tlsTerminated { // Otherwise the header is Envoy's own, and is https for every peer.
		condition = build.AllOf([]*configv3.Principal{build.AnyOf(allowed), condition})
	}
	policies := build.Policy("forwarded-proto", []*configv3.Principal{condition})
	return build.HTTPFilter("chancery.forwarded_proto", &rbacv3.RBAC{RulesStatPrefix: "forwarded_proto", Rules: &configv3.RBAC{Policies: policies}}, f)
}

// hidesClient matches a request that has the address of a proxy because its x-forwarded-for has more than 20 entries. Envoy ignores
// such a header. To shorten the header instead, Envoy would have to compile a regular expression for ordinary requests too.
func hidesClient(trusted []*corev3.CidrRange) *configv3.Principal {
	var proxies []*configv3.Principal
	for _, cidr := range trusted {
		proxies = append(proxies, &configv3.Principal{Identifier: &configv3.Principal_RemoteIp{RemoteIp: cidr}})
	}
	// Envoy has appended the peer's address, so 21 entries have 21 commas. No character class matches invalid UTF-8, so the entries
	// of such a header cannot be counted.
	tooLong := forwardedForMatches(`(?:[\t-~]*,){21}[\t-~]*`)
	notASCII := build.Not(forwardedForMatches(`[\t-~]*`))
	return build.AllOf([]*configv3.Principal{build.AnyOf(proxies), build.AnyOf([]*configv3.Principal{tooLong, notASCII})})
}

func forwardedForMatches(pattern string) *configv3.Principal {
	value := &matcherv3.StringMatcher{MatchPattern: &matcherv3.StringMatcher_SafeRegex{SafeRegex: &matcherv3.RegexMatcher{Regex: pattern}}}
	header := &routev3.HeaderMatcher{
		Name: "x-forwarded-for", HeaderMatchSpecifier: &routev3.HeaderMatcher_StringMatch{StringMatch: value}, TreatMissingHeaderAsEmpty: true,
	}
	return &configv3.Principal{Identifier: &configv3.Principal_Header{Header: header}}
}
