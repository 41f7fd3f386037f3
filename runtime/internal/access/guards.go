package access

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"reflect"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// Guard names a kind of protection.
type Guard string

// The guards that are compared.
const (
	Authentication    Guard = "authentication"
	ClientCertificate Guard = "clientCertificate"
	IPRules           Guard = "ipRules"
	TLS               Guard = "tls"
	UpstreamTLS       Guard = "upstreamTLS"
	RateLimit         Guard = "rateLimit"
	Script            Guard = "script"
	CustomFilter      Guard = "customFilter"
	Upgrade           Guard = "upgrade"
	CORS              Guard = "cors"
	PathNormalization Guard = "pathNormalization"
)

// Weakening is one guard that lets more requests pass than in the baseline.
type Weakening struct {
	Guard  Guard  `json:"guard"`
	Detail string `json:"detail"`
	// Replaced means that a different guard took this one's place, so it cannot be shown which is stricter.
	Replaced bool `json:"replaced,omitempty"`
	// Origins are the objects that set the guard on either side.
	Origins []ir.Origin `json:"-"`

	client string // an address that only the weaker IP rules allow
}

// chainWeakenings compares the guards that apply to every request on the two chains.
func (c *connection) chainWeakenings() []Weakening {
	was, now := c.base.chain, c.next.chain
	if was == nil {
		return nil
	}
	out := c.tlsWeakenings(was.TLS, now.TLS)
	for i := range out {
		out[i].Origins = slices.Concat(was.Origins, now.Origins)
	}
	if was.HTTP == nil {
		return out
	}
	for _, f := range was.HTTP.Filters {
		other := filter(now, f.Name)
		w := Weakening{Origins: slices.Concat(f.Origins, other.Origins)}
		switch config := f.Config.(type) {
		case *ir.AddressRules:
			rules, _ := other.Config.(*ir.AddressRules)
			if w.client = newlyAllowed([]*ir.AddressRules{config}, addressRules(ir.Guards{Addresses: rules})); w.client != "" {
				w.Guard, w.Detail = IPRules, "client address "+w.client+" is no longer rejected"
			} else if rules != nil && c.clientAddressDiffers() {
				w.Guard, w.Detail, w.Replaced = IPRules, differentHop, true
				w.Origins = slices.Concat(w.Origins, was.Origins, now.Origins)
			}
		case *ir.Lua:
			// A changed script cannot be compared, so only a script that stops answering requests counts as weaker.
			if script, _ := other.Config.(*ir.Lua); answers(config) && (script == nil || script.Script != config.Script) {
				w.Guard, w.Detail, w.Replaced = Script, "a Lua script that can reject requests is removed or changed", answers(script)
			}
		}
		if w.Guard != "" {
			out = append(out, w)
		}
	}
	return out
}

const (
	differentHop  = "the client address is taken from a different proxy hop"
	noCertificate = "a client certificate is no longer required"
)

func (c *connection) clientAddressDiffers() bool {
	was, now := c.base.chain, c.next.chain
	if was != nil && was.TCP != nil {
		return c.base.listener.ProxyProtocol != c.next.listener.ProxyProtocol
	}
	return c.bothHTTP() && (was.HTTP.TrustedHops != now.HTTP.TrustedHops || settings(was).UseRemoteAddress != settings(now).UseRemoteAddress ||
		was.HTTP.TrustedProxies != now.HTTP.TrustedProxies || c.base.listener.ProxyProtocol != c.next.listener.ProxyProtocol)
}

func answers(l *ir.Lua) bool { return l != nil && strings.Contains(l.Script, "respond") }

func (c *connection) tlsWeakenings(was, now *ir.DownstreamTLS) (out []Weakening) {
	if was == nil {
		return nil
	}
	if now == nil {
		return []Weakening{{Guard: TLS, Detail: "TLS is no longer terminated"}}
	}
	validates := func(t *ir.DownstreamTLS) bool { return t.Validation != "" && !t.AcceptUntrusted }
	switch {
	case was.RequireClientCertificate && !now.RequireClientCertificate:
		out = append(out, Weakening{Guard: ClientCertificate, Detail: noCertificate})
	case validates(was) && !validates(now):
		out = append(out, Weakening{Guard: ClientCertificate, Detail: "client certificates are no longer validated"})
	case validates(was) && c.base.trust(was.Validation) != c.next.trust(now.Validation):
		out = append(out, Weakening{Guard: ClientCertificate, Detail: "the trusted CAs or the revocation list changed", Replaced: true})
	}
	const envoyMinimum = "1.2"
	if minimum := cmp.Or(now.Params.MinVersion, envoyMinimum); minimum < cmp.Or(was.Params.MinVersion, envoyMinimum) {
		out = append(out, Weakening{Guard: TLS, Detail: "TLS " + minimum + " is accepted"})
	}
	if a, b := was.Params.CipherSuites, now.Params.CipherSuites; len(a) > 0 && (len(b) == 0 || !subset(b, a)) {
		out = append(out, Weakening{Guard: TLS, Detail: "more cipher suites are accepted", Replaced: true})
	}
	return out
}

// routeWeakenings compares the guards of two forwarding routes.
func (c *connection) routeWeakenings(was, now *ir.Route) []Weakening {
	out := slices.Clip(c.weakenings)
	ofRoutes := func(guard Guard, detail string, replaced bool) {
		out = append(out, Weakening{Guard: guard, Detail: detail, Replaced: replaced, Origins: slices.Concat(was.Origins, now.Origins)})
	}
	ofFilter := func(name string, guard Guard, detail string, replaced bool) {
		origins := slices.Concat(filter(c.base.chain, name).Origins, filter(c.next.chain, name).Origins)
		out = append(out, Weakening{Guard: guard, Detail: detail, Replaced: replaced, Origins: origins})
	}
	a, b := ir.GuardsOf(c.base.chain, was), ir.GuardsOf(c.next.chain, now)
	if len(out) > 0 && len(b.Features) > 0 && !c.clientAddressDiffers() && newlyAllowed(addressRules(a), addressRules(b)) == "" {
		// The route's own IP rules reject the clients that the listener now admits.
		out = slices.DeleteFunc(slices.Clone(out), func(w Weakening) bool { return w.Guard == IPRules })
	}
	out = append(out, c.featureWeakenings(a, b, was, now)...)
	switch {
	case a.Auth == nil:
	case b.Auth == nil && filter(c.next.chain, ir.FilterExtAuthz).Config != nil:
		ofRoutes(Authentication, "authentication is bypassed", false)
	case b.Auth == nil || a.Auth.Closed != "":
		ofFilter(ir.FilterExtAuthz, Authentication, "authentication is no longer required", false)
	case b.Auth.FailureModeAllow && !a.Auth.FailureModeAllow:
		ofFilter(ir.FilterExtAuthz, Authentication, "requests pass while the authentication service is down", false)
	case c.base.target(a.Auth.Cluster) != c.next.target(b.Auth.Cluster) || a.Auth.GRPC != b.Auth.GRPC || a.Auth.PathPrefix != b.Auth.PathPrefix:
		ofFilter(ir.FilterExtAuthz, Authentication, "a different authentication service decides", true)
	case !maps.Equal(a.AuthContext, b.AuthContext):
		ofRoutes(Authentication, "the authentication service receives a different context", true)
	}
	// A rate limit that fails open by its own setting is not an access control.
	if a.RateLimit != nil && a.RateLimit.FailureModeDeny {
		if service, _ := filter(c.next.chain, ir.FilterRateLimit).Config.(*ir.RateLimit); service == nil || !service.FailureModeDeny {
			ofFilter(ir.FilterRateLimit, RateLimit, "rate limits are no longer mandatory", false)
		} else if b.RateLimit == nil {
			ofRoutes(RateLimit, "the route is no longer rate limited", false)
		}
	}
	if !slices.Equal(was.Origins, now.Origins) {
		return out // the rest protects a backend, and this is another object's backend
	}
	if c.policyChanges {
		out = append(out, policyChanges(was, now)...)
	}
	if !subset(now.Forward.Upgrades, was.Forward.Upgrades) {
		origins := slices.Concat(now.Origins, was.Policies, now.Policies)
		out = append(out, Weakening{Guard: Upgrade, Detail: "more protocol upgrades are allowed", Origins: origins})
	}
	if moreOrigins(was.CORS, now.CORS) {
		ofRoutes(CORS, "more CORS origins are allowed", false)
	}
	for _, x := range was.Forward.Clusters {
		for _, y := range now.Forward.Clusters {
			if forwardsTo(was, y.Cluster) || c.base.service(x.Cluster) != c.next.service(y.Cluster) {
				continue
			}
			switch from, to := c.base.cluster(x.Cluster), c.next.cluster(y.Cluster); {
			case tlsStrength(to) < tlsStrength(from):
				ofRoutes(UpstreamTLS, "the connection to "+c.next.service(y.Cluster)+" is no longer encrypted or verified", false)
			case from.TLS != nil && from.TLS.Validation != "" && (c.base.trust(from.TLS.Validation) != c.next.trust(to.TLS.Validation) ||
				len(from.TLS.VerifySAN) > 0 && (len(to.TLS.VerifySAN) == 0 || !subset(to.TLS.VerifySAN, from.TLS.VerifySAN))):
				ofRoutes(TLS, "the certificate of "+c.next.service(y.Cluster)+" is verified against other CAs or names", true)
			}
		}
	}
	return out
}

func forwardsTo(r *ir.Route, cluster string) bool {
	return slices.ContainsFunc(r.Forward.Clusters, func(w ir.WeightedCluster) bool { return w.Cluster == cluster })
}

func tlsStrength(c *ir.Cluster) int {
	switch {
	case c.TLS == nil:
		return 0
	case c.TLS.Validation == "":
		return 1
	}
	return 2
}

func moreOrigins(was, now *ir.CORS) bool {
	if now == nil || was == nil {
		return now != nil
	}
	return !slices.Contains(was.Origins, "*") && !(subset(now.Origins, was.Origins) && subset(now.OriginRegex, was.OriginRegex))
}

func subset[T comparable](part, all []T) bool {
	contains := membership(all)
	return !slices.ContainsFunc(part, func(x T) bool { return !contains(x) })
}

// membership returns a test for the elements of a list, for repeated use.
func membership[T comparable](list []T) func(T) bool {
	if len(list) <= 16 {
		return func(x T) bool { return slices.Contains(list, x) }
	}
	set := make(map[T]bool, len(list))
	for _, x := range list {
		set[x] = true
	}
	return func(x T) bool { return set[x] }
}

// newlyAllowed returns a client address that now allows and was rejects, or "". The answer changes only at the boundaries of
// ranges, so those are the only addresses to test.
func newlyAllowed(was, now []*ir.AddressRules) string {
	if reflect.DeepEqual(was, now) {
		return ""
	}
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
		*list = append(*list, prefix(r).Addr(), after(prefix(r)))
	}
	lowest := []netip.Addr{netip.IPv4Unspecified(), netip.IPv6Unspecified()}
	peers, remotes = append(peers, lowest...), append(remotes, lowest...)
	widens := func(peer, remote netip.Addr) bool {
		return peer.IsValid() && remote.IsValid() && allows(now, peer, remote) && !allows(was, peer, remote)
	}
	for _, a := range slices.Concat(peers, remotes) {
		if widens(a, a) {
			return a.String()
		}
	}
	for _, peer := range peers {
		for _, remote := range remotes {
			if widens(peer, remote) {
				return fmt.Sprintf("%s via %s", remote, peer)
			}
		}
	}
	return ""
}

func allows(all []*ir.AddressRules, peer, remote netip.Addr) bool {
	contains := func(r ir.AddressRange) bool {
		if r.Peer {
			return prefix(r).Contains(peer)
		}
		return prefix(r).Contains(remote)
	}
	return !slices.ContainsFunc(all, func(rules *ir.AddressRules) bool {
		return rules.Closed != "" || len(rules.Allow) > 0 && !slices.ContainsFunc(rules.Allow, contains) || slices.ContainsFunc(rules.Deny, contains)
	})
}

func prefix(r ir.AddressRange) netip.Prefix {
	address, _ := netip.ParseAddr(r.Prefix) // an invalid prefix contains nothing
	return netip.PrefixFrom(address, int(r.Bits)).Masked()
}

// after returns the first address above the prefix.
func after(p netip.Prefix) netip.Addr {
	bytes := p.Addr().AsSlice()
	for bit := max(p.Bits(), 0); bit < 8*len(bytes); bit++ {
		bytes[bit/8] |= 0x80 >> (bit % 8)
	}
	last, _ := netip.AddrFromSlice(bytes)
	return last.Next()
}
