package simulator

import "github.com/chancery-gateway/chancery/translators/ir"

// Trace records each step in the handling of one request.
type Trace struct {
	Request     Request `json:"request"`
	Listener    *Step   `json:"listener,omitempty"`
	Chain       *Step   `json:"filterChain,omitempty"`
	RouteConfig string  `json:"routeConfig,omitempty"`
	VirtualHost *Step   `json:"virtualHost,omitempty"`
	// Host and Path are the normalized authority and path that Envoy matches against the routes.
	Host string `json:"host,omitempty"`
	Path string `json:"path,omitempty"`
	// Outcomes are in the order in which routes were tried; their shares add up to 100. There is always at least one.
	Outcomes []Outcome `json:"outcomes"`
	// Candidates are the near misses, in the order of the steps from listener to route. MoreCandidates counts those that
	// were omitted.
	Candidates     []Candidate `json:"candidates,omitempty"`
	MoreCandidates int         `json:"moreCandidates,omitempty"`
	// ComparesClient is set if the choice of the route has compared a header that holds Request.Client.
	ComparesClient bool `json:"-"`
	// Unmet has the matches of the routes that were skipped only for a header or query parameter. Only a brief trace has them.
	Unmet []*ir.Match `json:"-"`
}

// Step is a selected listener, filter chain or virtual host.
type Step struct {
	Name string `json:"name"`
	// Why is the condition that selected it, for example `server name "*.example.com"`.
	Why     string      `json:"why,omitempty"`
	Origins []ir.Origin `json:"origins,omitempty"`
}

// OutcomeKind classifies how Envoy handles a share of the requests.
type OutcomeKind string

// The kinds of outcomes.
const (
	// Forwarded means that the request is sent to Clusters.
	Forwarded OutcomeKind = "forward"
	// Redirected means that Envoy responds with Status and Location.
	Redirected OutcomeKind = "redirect"
	// Answered means that Envoy sends the route's direct response.
	Answered OutcomeKind = "direct"
	// NotFound means that Envoy responds with 404, because no virtual host or route matches.
	NotFound OutcomeKind = "not found"
	// Intercepted means that Envoy responds with Status before the route's action. Reason explains why.
	Intercepted OutcomeKind = "intercepted"
	// Refused means that there is no HTTP response: no listener or filter chain matches, or the TLS handshake fails.
	Refused OutcomeKind = "refused"
	// Proxied means that the TCP connection is proxied to Clusters.
	Proxied OutcomeKind = "tcp"
)

// Outcome describes how Envoy handles a share of identical requests.
type Outcome struct {
	// Share is in percent.
	Share float64     `json:"share"`
	Kind  OutcomeKind `json:"kind"`
	// Route is the route's name, and Match describes its conditions.
	Route string `json:"route,omitempty"`
	Match string `json:"match,omitempty"`
	// Matched is the route itself, or nil.
	Matched *ir.Route `json:"-"`
	// Preempted is the route that Envoy had selected for a request that the path traversal filter rejects. Its error pages apply.
	Preempted *ir.Route `json:"-"`
	// Reason explains why no route action runs. It is set for NotFound, Intercepted and Refused.
	Reason   string         `json:"reason,omitempty"`
	Clusters []ClusterShare `json:"clusters,omitempty"`
	// Path and Host are the values that the upstream receives.
	Path string `json:"path,omitempty"`
	Host string `json:"host,omitempty"`
	// TimeoutMillis is the route's timeout; 0 means none. Set for Forwarded only.
	TimeoutMillis *int64 `json:"timeoutMillis,omitempty"`
	Priority      string `json:"priority,omitempty"`
	// Retry is nil if no object configures retries. DefaultRetry then applies, if the route has traffic defaults.
	Retry        *ir.RetryPolicy `json:"retry,omitempty"`
	DefaultRetry *ir.RetryPolicy `json:"defaultRetry,omitempty"`
	// HeadersTimeoutMillis replaces a TimeoutMillis that is only a default. It limits each try until the response headers arrive.
	HeadersTimeoutMillis *int64 `json:"headersTimeoutMillis,omitempty"`
	// Upgrades are the protocol upgrades that the route allows.
	Upgrades []string `json:"upgrades,omitempty"`
	// Status, Location and Body describe the response, if Envoy generates it.
	Status   uint32 `json:"status,omitempty"`
	Location string `json:"location,omitempty"`
	Body     string `json:"body,omitempty"`
	// RequestHeaders and ResponseHeaders are the route's header changes. Envoy's %COMMANDS% are not expanded.
	RequestHeaders  ir.HeaderChanges `json:"requestHeaders,omitzero"`
	ResponseHeaders ir.HeaderChanges `json:"responseHeaders,omitzero"`
	Mirrors         []MirrorShare    `json:"mirrors,omitempty"`
	// RoutePolicies apply to the route, or close it.
	RoutePolicies []ir.Origin `json:"routePolicies,omitempty"`
	// Filters act on the requests before the route does, in this order.
	Filters []FilterStep `json:"filters,omitempty"`
	Origins []ir.Origin  `json:"origins,omitempty"`
}

// ClusterShare is the share of all requests, in percent, that goes to a cluster.
type ClusterShare struct {
	Name  string  `json:"name"`
	Share float64 `json:"share"`
	// Target describes the location of the cluster's endpoints, for example "http://shop.default:8080".
	Target string `json:"target,omitempty"`
	// Settings describes the connection settings that differ from the defaults.
	Settings []string `json:"settings,omitempty"`
	// Host is the authority that this cluster sees when it differs from the outcome's (auto host rewrite).
	Host            string           `json:"host,omitempty"`
	RequestHeaders  ir.HeaderChanges `json:"requestHeaders,omitzero"`
	ResponseHeaders ir.HeaderChanges `json:"responseHeaders,omitzero"`
	Origins         []ir.Origin      `json:"origins,omitempty"`
}

// MirrorShare is the share of an outcome's requests, in percent, that is copied to a cluster.
type MirrorShare struct {
	Name    string      `json:"name"`
	Share   float64     `json:"share"`
	Origins []ir.Origin `json:"origins,omitempty"`
}

// Candidate is a listener, filter chain, virtual host or route that was considered but not selected.
type Candidate struct {
	// Kind is "listener", "filter chain", "virtual host" or "route".
	Kind string `json:"kind"`
	Name string `json:"name"`
	// Match describes its conditions.
	Match string `json:"match,omitempty"`
	// Reason explains why it was not selected.
	Reason  string      `json:"reason"`
	Origins []ir.Origin `json:"origins,omitempty"`
}

// maxCandidates bounds the candidates of one kind, so that a trace stays readable under large route tables.
const maxCandidates = 8

func (t *Trace) addCandidate(c Candidate) {
	if t.Request.Brief {
		return
	}
	n := 0
	for i := range t.Candidates {
		if t.Candidates[i].Kind == c.Kind {
			n++
		}
	}
	if n >= maxCandidates {
		t.MoreCandidates++
		return
	}
	t.Candidates = append(t.Candidates, c)
}

// end completes the trace with a single outcome, for a request that reaches no route.
func (t *Trace) end(kind OutcomeKind, status uint32, reason string) Trace {
	t.Outcomes = append(t.Outcomes, Outcome{Share: 100, Kind: kind, Status: status, Reason: reason})
	return *t
}
