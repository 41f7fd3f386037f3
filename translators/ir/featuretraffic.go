package ir

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/chancery-gateway/chancery/translators/ir/sessions"
)

// String implements FeatureConfig.
func (c *AddressRules) String() string {
	return strings.TrimSpace("client addresses:" + describeRanges(" allow", c.Allow) + describeRanges(" deny", c.Deny) + " " + c.Closed)
}

// describeRanges returns the introduction and the ranges, or "" without ranges.
func describeRanges(introduction string, ranges []AddressRange) string {
	if len(ranges) == 0 {
		return ""
	}
	var list []string
	for _, r := range ranges {
		list = append(list, fmt.Sprintf("%s/%d", r.Prefix, r.Bits))
	}
	return introduction + " " + strings.Join(list, ", ")
}

func (c *AddressRules) traits() Traits {
	return Traits{Guard: GuardAddress}.withAddresses("allow", c.Allow).withAddresses("deny", c.Deny)
}

// LocalRateLimit is a token bucket for each route in each Envoy.
type LocalRateLimit struct {
	// Requests are allowed in each interval.
	Requests       uint32 `json:"requests"`
	IntervalMillis int64  `json:"intervalMillis"`
	// Burst is the size of the bucket; 0 means Requests.
	Burst uint32 `json:"burst,omitempty"`
	// PerClientAddress and PerHeader give each address or header value its own bucket. Requests without the header share a bucket.
	PerClientAddress bool   `json:"perClientAddress,omitempty"`
	PerHeader        string `json:"perHeader,omitempty"`
	// PerTarget makes the routes with the same origins of the feature and the same Target share their buckets.
	PerTarget bool   `json:"perTarget,omitempty"`
	Target    string `json:"target,omitempty"`
	// Status is the response above the limit; 0 means 429.
	Status uint32 `json:"status,omitempty"`
}

// String implements FeatureConfig.
func (c *LocalRateLimit) String() string {
	text := fmt.Sprintf("local rate limit of %d requests in %s", c.Requests, time.Duration(c.IntervalMillis)*time.Millisecond)
	if c.PerClientAddress {
		text += " per client address"
	}
	if c.PerHeader != "" {
		text += " per " + c.PerHeader
	}
	if c.PerTarget {
		text += " for all routes of " + cmp.Or(c.Target, "its policy")
	}
	return text
}

func (c *LocalRateLimit) traits() Traits { return Traits{Guard: GuardRateLimit} }

// BodyLimit rejects larger request bodies with 413.
type BodyLimit struct {
	MaxBytes int64 `json:"maxBytes"`
	// Buffer holds the request in memory until its body has ended, and then sends it with a Content-Length.
	Buffer bool `json:"buffer,omitempty"`
}

// String implements FeatureConfig.
func (c *BodyLimit) String() string {
	if c.Buffer {
		return fmt.Sprintf("request body limit of %d bytes, with buffering", c.MaxBytes)
	}
	return fmt.Sprintf("request body limit of %d bytes", c.MaxBytes)
}

func (c *BodyLimit) traits() Traits { return Traits{} }

// GRPCWeb translates gRPC-Web requests to gRPC, after authentication.
type GRPCWeb struct{}

// String implements FeatureConfig.
func (*GRPCWeb) String() string { return "translation of gRPC-Web to gRPC" }

func (*GRPCWeb) traits() Traits { return Traits{} }

// SessionPersistence sends the requests of a session to one endpoint. The route's clusters must list the endpoints (EDS).
// Exactly one of Cookie and Header is set.
type SessionPersistence struct {
	Cookie string `json:"cookie,omitempty"`
	Header string `json:"header,omitempty"`
	// Path is the cookie's path; "" means "/".
	Path string `json:"path,omitempty"`
	// TTLSeconds is the cookie's lifetime; 0 makes a session cookie.
	TTLSeconds int64 `json:"ttlSeconds,omitempty"`
	// Attributes are further cookie attributes, such as "Secure" or "SameSite=Lax".
	Attributes []string `json:"attributes,omitempty"`
	// HTTPSAttributes, if set, replace Attributes for HTTPS requests.
	HTTPSAttributes []string `json:"httpsAttributes,omitempty"`
	// Drain is the field of a RoutePolicy. It takes effect through the endpoint sets of the route's clusters.
	Drain bool `json:"-"`
	// Group is set by the compiler for the back end, after all Wasm modules have changed the program.
	Group *sessions.Group `json:"-"`
}

// String implements FeatureConfig.
func (c *SessionPersistence) String() string {
	if c.Header != "" {
		return "session persistence by header " + c.Header
	}
	return "session persistence by cookie " + c.Cookie
}

func (c *SessionPersistence) traits() Traits { return Traits{} }

// FilterPosition places a CustomFilter among a route's features.
type FilterPosition string

// The filter positions. Filters at one position run in the order of Route.Features.
const (
	BeforeAuth FilterPosition = "beforeAuth"
	AfterAuth  FilterPosition = "afterAuth"
)

// CustomFilter is any HTTP filter of the running Envoy. It runs only on routes that have the feature.
type CustomFilter struct {
	// Name identifies the filter, such as "envoy.filters.http.csrf".
	Name string `json:"name"`
	// Position defaults to AfterAuth.
	Position FilterPosition `json:"position,omitempty"`
	// Config is the filter's configuration as protobuf JSON with "@type". The type need not be linked into Chancery.
	Config json.RawMessage `json:"config"`
	// RouteConfig is the filter's optional per-route configuration, in the same format.
	RouteConfig json.RawMessage `json:"routeConfig,omitempty"`
	// Guard declares that the filter restricts access, so that removing or changing it counts as widening access.
	Guard bool `json:"guard,omitempty"`
	// ResponseOnly declares that the filter never rejects, changes or routes a request, so that a replay can decide its requests.
	ResponseOnly bool `json:"responseOnly,omitempty"`
	// Services lists the clusters that the configuration names. The route fails closed if one is missing.
	Services []Service `json:"services,omitempty"`
	// IdentityHeaders are removed from the client's request first.
	IdentityHeaders []string `json:"identityHeaders,omitempty"`
}

// String implements FeatureConfig.
func (c *CustomFilter) String() string { return "filter " + c.Name }

func (c *CustomFilter) traits() Traits {
	t := Traits{IdentityHeaders: c.IdentityHeaders}
	if c.Guard {
		t.Guard = GuardCustom
	}
	for i := range c.Services {
		t.Services = append(t.Services, &c.Services[i])
	}
	return t
}
