package access

import (
	"maps"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file compares the guards of filter chains and routes. A change counts as a weakening unless the new guard is known to
// reject every request that the old one rejects.

// Guard names a kind of protection.
type Guard string

// The guards that are compared.
const (
	Authentication    Guard = "authentication"
	Authorization     Guard = "authorization"
	ClientCertificate Guard = "clientCertificate"
	IPRules           Guard = "ipRules"
	RestrictedPaths   Guard = "restrictedPaths"
	TLS               Guard = "tls"
	UpstreamTLS       Guard = "upstreamTLS"
	RateLimit         Guard = "rateLimit"
	Script            Guard = "script"
	CustomFilter      Guard = "customFilter"
	Upgrade           Guard = "upgrade"
	CORS              Guard = "cors"
	PathNormalization Guard = "pathNormalization"
	RequestHeaders    Guard = "requestHeaders"
	Patch             Guard = "patch"
)

// Weakening is one guard that lets more requests pass than in the baseline.
type Weakening struct {
	Guard  Guard  `json:"guard"`
	Detail string `json:"detail"`
	// Replaced means that a different guard took this one's place, so it cannot be shown which is stricter.
	Replaced bool `json:"replaced,omitempty"`
	// Origins are the objects that set the guard on either side.
	Origins []ir.Origin `json:"-"`

	client clientAddress // an address that only the weaker IP rules allow
	prefix string        // of the paths that are no longer restricted
}

// chainWeakenings compares the guards that apply to every request on the two chains.
func (c *connection) chainWeakenings() []Weakening {
	was, now := c.base.chain, c.next.chain
	if was == nil {
		return nil // The baseline refuses the connection, so its requests count as exposed.
	}
	out := c.tlsWeakenings(was.TLS, now.TLS)
	for i := range out {
		out[i].Origins = slices.Concat(was.Origins, now.Origins)
	}
	if was.HTTP == nil {
		return out
	}
	for _, f := range was.HTTP.Filters {
		out = appendFound(out, c.filterWeakening(*f, filter(now, f.Name)))
	}
	return appendFound(out, c.schemeWeakening())
}

func appendFound(list []Weakening, w *Weakening) []Weakening {
	if w == nil {
		return list
	}
	return append(list, *w)
}

// filterWeakening compares two versions of an HTTP filter that no route can turn off. now is zero if the filter was removed.
func (c *connection) filterWeakening(was, now ir.Filter) *Weakening {
	origins := slices.Concat(was.Origins, now.Origins)
	switch old := was.Config.(type) {
	case *ir.AddressRules:
		current, _ := now.Config.(*ir.AddressRules)
		oldRules := []*ir.AddressRules{old}
		if current == nil && !newlyAllowed(oldRules, nil).exists() {
			return nil // The removed rules rejected no address.
		}
		return c.addressWeakening(oldRules, ir.Guards{Addresses: current}.AddressRules(), origins)
	case *ir.Lua:
		// Scripts cannot be compared, so any edit of a script that can reject requests counts.
		current, _ := now.Config.(*ir.Lua)
		unchanged := current != nil && current.Script == old.Script
		if canReject(old) && !unchanged {
			const detail = "a Lua script that can reject requests is removed or changed"
			return &Weakening{Guard: Script, Detail: detail, Replaced: canReject(current), Origins: origins}
		}
	}
	return nil
}

// canReject reports whether a script may call Envoy's respond(), for example to return 403 for a request without a token.
func canReject(l *ir.Lua) bool { return l != nil && strings.Contains(l.Script, "respond") }

// routeWeakenings returns all guards that are weaker for a request that the forwarding route now takes in place of was.
func (c *connection) routeWeakenings(was, now *ir.Route) []Weakening {
	out := c.guardWeakenings(was, now)
	// If GET /chat falls through to another object's route, that route's WebSocket or CORS settings concern its own backend.
	if sameObject(was, now) {
		out = append(out, c.forwardingWeakenings(was, now)...)
	}
	out = appendFound(out, secretHeaderWeakening(was, now))
	return appendFound(out, c.requestHeaderWeakening(was, now))
}

// isWeaker reports whether now has any weaker guard than was.
func (c *connection) isWeaker(was, now *ir.Route) bool { return len(c.routeWeakenings(was, now)) > 0 }

func sameObject(a, b *ir.Route) bool { return slices.Equal(a.Origins, b.Origins) }

func originsOf(was, now *ir.Route) []ir.Origin { return slices.Concat(was.Origins, now.Origins) }

// filterOrigins returns the objects that configure an HTTP filter on either side.
func (c *connection) filterOrigins(name string) []ir.Origin {
	return slices.Concat(filter(c.base.chain, name).Origins, filter(c.next.chain, name).Origins)
}

// guardWeakenings compares the guards that decide which clients pass, including those of the filter chain.
func (c *connection) guardWeakenings(was, now *ir.Route) []Weakening {
	old, current := ir.GuardsOf(c.base.chain, was), ir.GuardsOf(c.next.chain, now)
	out := slices.Clip(c.weakenings) // All routes of the connection share this list.
	if len(out) > 0 && c.routeKeepsAddressRules(old, current) {
		out = slices.DeleteFunc(slices.Clone(out), isIPRules)
	}
	out = append(out, c.featureWeakenings(old, current, was, now)...)
	out = appendFound(out, c.authServiceWeakening(old, current, was, now))
	if c.detailed && !slices.ContainsFunc(out, isAuthentication) {
		out = appendFound(out, c.serverTrustWeakening(was, now))
	}
	out = appendFound(out, c.patchWeakening(was, now))
	return appendFound(out, c.rateLimitServiceWeakening(old, current, was, now))
}

func isAuthentication(w Weakening) bool { return w.Guard == Authentication }

// authServiceWeakening compares the AuthService's part in the guards of two routes. The origins of the result are either the routes
// or the AuthServices, so that the evaluator withdraws the fallback of the right object.
func (c *connection) authServiceWeakening(old, current ir.Guards, was, now *ir.Route) *Weakening {
	if old.Auth == nil {
		return nil
	}
	ofService := func(detail string) *Weakening {
		return &Weakening{Guard: Authentication, Detail: detail, Origins: c.filterOrigins(ir.FilterExtAuthz)}
	}
	ofRoutes := func(detail string) *Weakening {
		return &Weakening{Guard: Authentication, Detail: detail, Origins: originsOf(was, now)}
	}
	chainHasService := filter(c.next.chain, ir.FilterExtAuthz).Config != nil
	rejectedEverything := old.Auth.Closed != ""
	switch {
	case current.Auth == nil && chainHasService:
		// For example, GET /admin falls through to a Mapping for / with bypass_auth.
		return ofRoutes("authentication is bypassed")
	case current.Auth == nil || rejectedEverything:
		return ofService("authentication is no longer required")
	case current.Auth.FailureModeAllow && !old.Auth.FailureModeAllow:
		return ofService("requests pass while the authentication service is down")
	case !c.sameAuthService(old.Auth, current.Auth):
		return ofService("a different authentication service decides").replaced()
	case !maps.Equal(old.AuthContext, current.AuthContext):
		// The service may admit more users to GET /admin with the context "role: user" than with "role: admin".
		return ofRoutes("the authentication service receives a different context").replaced()
	case c.detailed && !subset(old.Auth.AnswerHeaders, current.Auth.AnswerHeaders):
		lost := slices.DeleteFunc(slices.Clone(old.Auth.AnswerHeaders), membership(current.Auth.AnswerHeaders))
		return ofService("the authentication service no longer overwrites the client's request header " + strings.Join(lost, ", ")).replaced()
	}
	return nil
}

func (w *Weakening) replaced() *Weakening {
	w.Replaced = true
	return w
}

// sameAuthService reports whether both sides call the same endpoint. One server can decide differently on /staff and on /guests.
func (c *connection) sameAuthService(was, now *ir.ExtAuthz) bool {
	sameServer := c.base.target(was.Cluster) == c.next.target(now.Cluster)
	// AuthServices share the load, so a client can repeat GET /admin until an added, more lenient server decides.
	addsServer := !subset(c.next.cluster(now.Cluster).More, c.base.cluster(was.Cluster).More)
	return sameServer && !addsServer && was.GRPC == now.GRPC && was.PathPrefix == now.PathPrefix
}

// rateLimitServiceWeakening is like authServiceWeakening for the RateLimitService.
func (c *connection) rateLimitServiceWeakening(old, current ir.Guards, was, now *ir.Route) *Weakening {
	if !isMandatory(old.RateLimit) {
		return nil
	}
	service, _ := filter(c.next.chain, ir.FilterRateLimit).Config.(*ir.RateLimit)
	switch {
	case !isMandatory(service):
		return &Weakening{Guard: RateLimit, Detail: "rate limits are no longer mandatory", Origins: c.filterOrigins(ir.FilterRateLimit)}
	case current.RateLimit == nil:
		// For example, POST /login falls through to a Mapping without labels.
		return &Weakening{Guard: RateLimit, Detail: "the route is no longer rate limited", Origins: originsOf(was, now)}
	}
	return nil
}

// isMandatory reports whether requests fail while the rate limit service is down. A limit that fails open is not an access control.
func isMandatory(service *ir.RateLimit) bool { return service != nil && service.FailureModeDeny }

// forwardingWeakenings compares the settings with which two versions of a route protect their backend.
func (c *connection) forwardingWeakenings(was, now *ir.Route) (out []Weakening) {
	if c.policyChanges {
		out = policyChanges(was, now)
	}
	// After a request with "Upgrade: spdy/3.1", the client has a tunnel to the backend that no guard inspects.
	if !subset(now.Forward.Upgrades, was.Forward.Upgrades) {
		origins := slices.Concat(now.Origins, was.Policies, now.Policies)
		out = append(out, Weakening{Guard: Upgrade, Detail: "more protocol upgrades are allowed", Origins: origins})
	}
	if allowsMoreOrigins(was.CORS, now.CORS) {
		out = append(out, Weakening{Guard: CORS, Detail: "more CORS origins are allowed", Origins: originsOf(was, now)})
	}
	return append(out, c.upstreamWeakenings(was.Forward.Clusters, now.Forward.Clusters, now.Origins)...)
}

func hasCluster(clusters []ir.WeightedCluster, name string) bool {
	return slices.ContainsFunc(clusters, func(w ir.WeightedCluster) bool { return w.Cluster == name })
}

// allowsMoreOrigins reports whether the pages of a further site may read responses, as with "Origin: https://other.test".
func allowsMoreOrigins(was, now *ir.CORS) bool {
	switch {
	case now == nil:
		return false
	case was == nil:
		return true
	case slices.Contains(was.Origins, "*"):
		return false
	}
	return !subset(now.Origins, was.Origins) || !subset(now.OriginRegex, was.OriginRegex)
}
