package ir

import (
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
)

// Attachment applies a RoutePolicy to the routes of one object, or to the routes that a Host or Gateway serves.
type Attachment struct {
	Target Origin
	// Section names one rule or listener of the target; "" selects all.
	Section string
	Policy  *RoutePolicy
	Binding Binding
	// Source is set if the policy names the custom object from which Target is generated.
	Source Origin
}

// Binding is how a RoutePolicy is bound to its target.
type Binding uint8

// The bindings, from the narrowest to the widest.
const (
	// ByName means that the policy names the target, or that the target names the policy.
	ByName Binding = iota
	// BySelector means that the policy selects routes of its own namespace by their labels.
	BySelector
	// ByNamespace means that a policy of the platform selects routes by their namespace or tenant.
	ByNamespace
)

// RoutePolicy is a translated policy. Its attachments share it.
type RoutePolicy struct {
	Origin *snapshot.Object
	// Closed makes the targeted routes respond with 503. If some of Guards are Unusable, it spares the routes that skip all of those.
	Closed bool
	Guards []PolicyGuard
	// Unapplied are the guards of a policy that closes all its routes, as far as they could be read.
	Unapplied []PolicyGuard
	// Skip names the optional guards of wider policies to leave out.
	Skip     []string
	Settings TrafficSettings
	// Namespaces, if not nil, limits Settings to the routes of these namespaces.
	Namespaces []string
	// Platform means that the policy may select routes of other namespaces.
	Platform bool
	// Annotation is set if the policy is Closed and stands for an annotation. Origin is then the target.
	Annotation *GuardAnnotation
}

// GuardAnnotation is an annotation that can restrict access, and that Chancery does not apply.
type GuardAnnotation struct {
	// Key is "" if the absence of an annotation restricts access.
	Key string
	// Strength is the weakest guard that replaces it.
	Strength GuardStrength
	// Parts, if not nil, limits it to some parts of the target, such as "spec.rules[0]" or "spec.rules[0].http.paths[1]".
	Parts map[string]bool
	// Field, Problem and Help are for the diagnostic about the target.
	Field, Problem, Help string
}

// GuardStrength is what a guard asks of a client. Each one can replace the earlier ones. The package strength determines it.
type GuardStrength uint8

// The strengths.
const (
	NoGuard GuardStrength = iota
	DenyList
	AllowList
	Login
)

// Restricts reports whether the policy can reject requests.
func (p *RoutePolicy) Restricts() bool { return p.Closed || len(p.Guards) > 0 }

// HasUnusableGuard reports whether one of the policy's guards cannot be applied.
func (p *RoutePolicy) HasUnusableGuard() bool {
	return slices.ContainsFunc(p.Guards, func(g PolicyGuard) bool { return g.Unusable })
}

// Blocks reports whether the policy responds with a client error, such as 403 for /metrics. Like a guard, that keeps requests from
// a backend. A maintenance page with 503 does not count.
func (p *RoutePolicy) Blocks() bool {
	r := p.Settings.Response
	return r != nil && r.Direct.Status/100 == 4
}

// PolicyGuard is one guard of a RoutePolicy: a Feature, or Descriptors for the rate limit service.
type PolicyGuard struct {
	// Name is the guard's field in the spec.
	Name        string
	Optional    bool
	Feature     *Feature
	Descriptors []RateLimitDescriptor
	// Combined replaces this guard and the policy's guard with the name CombinesWith, on the routes that have both.
	Combined     *Feature
	CombinesWith string
	// Unusable marks the guards that cause a policy to be Closed. Only their identity headers may be used.
	Unusable bool
	// ForeignLogin marks a guard of another gateway's policy that asks clients for an identity. Such a guard has no Feature.
	ForeignLogin bool
}

// CombineGuards returns the guards of one policy in the form that a route uses. Two guards that have a Combined feature are
// replaced by that feature.
func CombineGuards(guards []PolicyGuard) []PolicyGuard {
	for i, g := range guards {
		if g.Combined == nil {
			continue
		}
		if other := slices.IndexFunc(guards, func(x PolicyGuard) bool { return x.Name == g.CombinesWith }); other >= 0 {
			guards = slices.Clone(guards)
			guards[i].Feature = g.Combined
			return slices.Delete(guards, other, other+1)
		}
	}
	return guards
}

// TrafficSettings are the defaults that a RoutePolicy gives a route and its backends. A nil field is not set.
type TrafficSettings struct {
	Rewrite, Redirect *RegexRewrite
	// Response has only Direct and the content type in ResponseHeaders.
	Response                        *Route
	RequestHeaders, ResponseHeaders *HeaderChanges
	ErrorPages                      *ErrorResponses
	Upgrades                        *[]string
	// GRPCWeb has no configuration if the policy turns the translation off.
	GRPCWeb *Feature
	// LogLevel has the values of the API.
	LogLevel *string

	TimeoutMillis, IdleTimeoutMillis *int64
	Retry                            *RetryPolicy
	CORS                             *CORS
	Compression                      *CompressorRoute
	BodyLimit                        *Feature
	BackendSettings
}

// BackendSettings are the traffic settings that change a route's clusters.
type BackendSettings struct {
	LoadBalancer       *LoadBalancer
	SessionPersistence *Feature
	CircuitBreaker     *CircuitBreaker
	HealthCheck        *HealthCheck
	OutlierDetection   *OutlierDetection

	// The fields of spec.backend. ProxyProtocol, HTTPVersion and Routing have the values of the API.
	ConnectTimeoutMillis, ConnectionIdleMillis, SlowStartMillis *int64
	Keepalive                                                   *Keepalive
	ProxyProtocol, HTTPVersion, Routing                         *string
	TLS                                                         *UpstreamTLS
	Standby                                                     *Standby
}

// LoadBalancer is a value of Cluster.LoadBalancer with the matching Forward.Hash.
type LoadBalancer struct {
	Policy string
	Hash   []HashPolicy
}

// PortOwner is the Host, Gateway or ListenerSet whose guards apply to a tenant's host on the same port.
type PortOwner struct {
	Object Origin
	// Listener is "" if only the guards of the whole object apply.
	Listener string
}
