package strength

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot/listutil"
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

	// Client is an address that only the weaker IP rules allow.
	Client Client `json:"-"`
	// Prefix has the paths that are no longer restricted.
	Prefix string `json:"-"`
	// Feature is the weakened one. Only CertainWidenings sets it.
	Feature *ir.Feature `json:"-"`
}

// Comparison finds the guards that may be weaker at one place than at another. It errs toward a weakening, so it suits a caller that
// fails a review, keeps a fallback closed or adds a rejection.
type Comparison struct {
	Base, Next Place
	// NewCredentials is the result of the function of that name.
	NewCredentials []string
	// Detailed adds the changes that need a review, but are no reason to close a route.
	Detailed bool

	// ignoresKeys takes the keys of a JWT provider for equal.
	ignoresKeys bool
}

// Place is a filter chain that serves routes. Without a Program, clusters are compared by name. Without a Chain, only OfFeatures works.
type Place struct {
	Program  *ir.Program
	Listener *ir.Listener
	Chain    *ir.FilterChain
}

var noProgram = &ir.Program{}

func (s Place) program() *ir.Program { return cmp.Or(s.Program, noProgram) }

func (s Place) cluster(name string) *ir.Cluster {
	return cmp.Or(ir.Find(s.program().Clusters, name), &ir.Cluster{})
}

func (s Place) secret(name string) *ir.Secret {
	return cmp.Or(ir.Find(s.program().Secrets, name), &ir.Secret{})
}

// trust identifies the content of a validation context.
func (s Place) trust(secret string) [3]string {
	x := s.secret(secret)
	return [3]string{string(x.CA), string(x.CRL), x.CAFile}
}

// OfChains compares the guards that apply to every request on the two chains.
func (c *Comparison) OfChains() []Weakening {
	was, now := c.Base.Chain, c.Next.Chain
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
		out = listutil.AppendFound(out, c.filterWeakening(*f, now.Filter(f.Name)))
	}
	return out
}

// filterWeakening compares two versions of an HTTP filter that no route can turn off. now is zero if the filter was removed.
func (c *Comparison) filterWeakening(was, now ir.Filter) *Weakening {
	origins := slices.Concat(was.Origins, now.Origins)
	switch old := was.Config.(type) {
	case *ir.AddressRules:
		current, _ := now.Config.(*ir.AddressRules)
		oldRules := []*ir.AddressRules{old}
		if current == nil && !newlyAllowed(oldRules, nil).Exists() {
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

// filterOrigins returns the objects that configure an HTTP filter on either side.
func (c *Comparison) filterOrigins(name string) []ir.Origin {
	return slices.Concat(c.Base.Chain.Filter(name).Origins, c.Next.Chain.Filter(name).Origins)
}

// OfRoutes returns the guards of was that now may not match in strictness. It starts with ofChains, the result of OfChains.
func (c *Comparison) OfRoutes(ofChains []Weakening, was, now *ir.Route) []Weakening {
	old, current := ir.GuardsOf(c.Base.Chain, was), ir.GuardsOf(c.Next.Chain, now)
	out := slices.Clip(ofChains) // All routes of the chains share this list.
	if len(out) > 0 && c.routeKeepsAddressRules(old, current) {
		out = slices.DeleteFunc(slices.Clone(out), isIPRules)
	}
	out = append(out, c.OfFeatures(old, current, was, now)...)
	out = listutil.AppendFound(out, c.authServiceWeakening(old, current, was, now))
	return listutil.AppendFound(out, c.rateLimitServiceWeakening(old, current, was, now))
}

// authServiceWeakening compares the AuthService's part in the guards of two routes. The origins of the result are either the routes
// or the AuthServices, so that the evaluator withdraws the fallback of the right object.
func (c *Comparison) authServiceWeakening(old, current ir.Guards, was, now *ir.Route) *Weakening {
	if old.Auth == nil {
		return nil
	}
	ofService := func(detail string) *Weakening {
		return &Weakening{Guard: Authentication, Detail: detail, Origins: c.filterOrigins(ir.FilterExtAuthz)}
	}
	ofRoutes := func(detail string) *Weakening {
		return &Weakening{Guard: Authentication, Detail: detail, Origins: slices.Concat(was.Origins, now.Origins)}
	}
	chainHasService := c.Next.Chain.Filter(ir.FilterExtAuthz).Config != nil
	rejectedEverything := old.Auth.Closed != ""
	switch {
	case current.Auth == nil && chainHasService:
		// For example, GET /admin falls through to a Mapping for / with bypass_auth.
		return ofRoutes("authentication is bypassed")
	case current.Auth == nil || rejectedEverything:
		return ofService("authentication is no longer required")
	case current.Auth.FailureModeAllow && !old.Auth.FailureModeAllow:
		return ofService("requests pass while the authentication service is down")
	case !c.SameAuthService(old.Auth, current.Auth):
		return ofService("a different authentication service decides").replaced()
	case !maps.Equal(old.AuthContext, current.AuthContext):
		// The service may admit more users to GET /admin with the context "role: user" than with "role: admin".
		return ofRoutes("the authentication service receives a different context").replaced()
	case c.Detailed && !asksAuthServiceAlike(*old.Auth, *current.Auth):
		return ofService("the authentication service receives other headers, or another part of the body").replaced()
	case c.Detailed && c.losesServerTLS(old.Auth.Cluster, current.Auth.Cluster):
		return ofService("the connection to the authentication service is no longer encrypted or verified").replaced()
	case c.Detailed && !listutil.Subset(old.Auth.AnswerHeaders, current.Auth.AnswerHeaders):
		lost := slices.DeleteFunc(slices.Clone(old.Auth.AnswerHeaders), listutil.Membership(current.Auth.AnswerHeaders))
		return ofService("the authentication service no longer overwrites the client's request header " + strings.Join(lost, ", ")).replaced()
	}
	return nil
}

func (w *Weakening) replaced() *Weakening {
	w.Replaced = true
	return w
}

// SameAuthService reports whether both sides call the same endpoint. One server can decide differently on /staff and on /guests.
func (c *Comparison) SameAuthService(was, now *ir.ExtAuthz) bool {
	sameServer := c.Base.program().Target(was.Cluster) == c.Next.program().Target(now.Cluster)
	// AuthServices share the load, so a client can repeat GET /admin until an added, more lenient server decides.
	addsServer := !listutil.Subset(c.Next.cluster(now.Cluster).More, c.Base.cluster(was.Cluster).More)
	return sameServer && !addsServer && was.GRPC == now.GRPC && was.PathPrefix == now.PathPrefix
}

// rateLimitServiceWeakening is like authServiceWeakening for the RateLimitService.
func (c *Comparison) rateLimitServiceWeakening(old, current ir.Guards, was, now *ir.Route) *Weakening {
	if !IsMandatory(old.RateLimit) {
		return nil
	}
	service, _ := c.Next.Chain.Filter(ir.FilterRateLimit).Config.(*ir.RateLimit)
	switch {
	case !IsMandatory(service):
		return &Weakening{Guard: RateLimit, Detail: "rate limits are no longer mandatory", Origins: c.filterOrigins(ir.FilterRateLimit)}
	case current.RateLimit == nil:
		// For example, POST /login falls through to a Mapping without labels.
		return &Weakening{Guard: RateLimit, Detail: "the route is no longer rate limited", Origins: slices.Concat(was.Origins, now.Origins)}
	case !c.Detailed:
		return nil
	case !c.sameRateLimitService(*old.RateLimit, *current.RateLimit):
		const detail = "a different rate limit service or domain decides"
		return &Weakening{Guard: RateLimit, Detail: detail, Replaced: true, Origins: c.filterOrigins(ir.FilterRateLimit)}
	case !listutil.Every(old.Descriptors, func(d ir.RateLimitDescriptor) bool { return ir.ContainsEqual(current.Descriptors, d) }):
		// The service may have no limit for the new ones.
		const detail = "the rate limit service receives other descriptors"
		return &Weakening{Guard: RateLimit, Detail: detail, Replaced: true, Origins: slices.Concat(was.Policies, now.Policies, now.Origins)}
	}
	return nil
}

// IsMandatory reports whether requests fail while the rate limit service is down. A limit that fails open is not an access control.
func IsMandatory(service *ir.RateLimit) bool { return service != nil && service.FailureModeDeny }
