package ir

import (
	"cmp"
	"math"
	"slices"
	"strings"
)

// TrafficDefaults selects the defaults that the back end adds to a route. Mappings and Emissary's Ingress classes have none.
// They are not in the route's Forward, so that no policy denies a route for a value that its author did not write.
type TrafficDefaults struct {
	// Backends is the value of Cluster.TrafficDefaults for the route's own clusters.
	Backends bool
	// Retry tries other endpoints after a failed connection, if the route has no retry policy.
	Retry bool
	// ByClusterIP raises the number of those retries for an Ingress, because kube-proxy can choose the same dead pod again.
	ByClusterIP bool
	// NoTimeout is set for an Ingress that has no request timeout by default, like an HTTPRoute.
	NoTimeout bool
	// TimeoutMillis is a request timeout that no object has set, or 0. While the route has this value, it limits only the wait for
	// the response headers. It does not apply if the retries would then repeat a slow POST.
	TimeoutMillis int32
}

// defaultRetry repeats only requests that no backend has processed. Without its size limit, each upload would hold 1 MiB.
var defaultRetry = &RetryPolicy{On: "connect-failure,refused-stream", NumRetries: new(uint32(2)), MaxBodyBytes: 64 << 10}

// clusterIPRetry fails at most one request in 64 beside one dead pod of two.
var clusterIPRetry = &RetryPolicy{On: defaultRetry.On, NumRetries: new(uint32(5)), MaxBodyBytes: defaultRetry.MaxBodyBytes}

const (
	// defaultMaxRequests counts WebSockets too. With TLS, that many take about 480 MiB of the heap that all backends share.
	defaultMaxRequests uint32 = 8192
	// defaultMaxRetries equals Envoy's limit for requests. With its limit of 3 retries, a dead pod still fails concurrent requests.
	defaultMaxRetries uint32 = 1024
	// defaultIdleMillis is below the idle limits of common servers. The shortest is gunicorn's, with 2 s.
	defaultIdleMillis int64 = 1000
)

// EffectiveForward returns Forward with the route's traffic defaults.
func (r *Route) EffectiveForward() *Forward {
	if r.Forward == nil || !r.Defaults.Retry || slices.ContainsFunc(r.RequestHeaders.Add, instructsEnvoy) {
		return r.Forward
	}
	f := *r.Forward
	hasDefaultRetry := f.Retry == nil
	if hasDefaultRetry {
		f.Retry = r.Defaults.retryPolicy()
	}
	if hasDefaultRetry && len(f.Mirrors) > 0 { // Envoy would apply the size limit to the mirrors too.
		f.Retry = new(*f.Retry)
		f.Retry.MaxBodyBytes = 0
	}
	if f.TimeoutMillis == 0 || f.TimeoutMillis != int64(r.Defaults.TimeoutMillis) {
		return &f
	}
	// Unlike the request timeout, the timeout of a try ends with the response headers.
	limitsTries := f.Retry.PerTryTimeoutMillis != nil && *f.Retry.PerTryTimeoutMillis > 0
	if !limitsTries && !f.Retry.repeatsSlowPost() {
		f.Retry = new(*f.Retry)
		f.Retry.PerTryTimeoutMillis = new(f.TimeoutMillis)
	}
	f.TimeoutMillis = 0
	return &f
}

// repeatsSlowPost reports whether Envoy would send a POST again after the timeout of a try, which it treats as a reset.
func (p *RetryPolicy) repeatsSlowPost() bool {
	coversResets := func(condition string) bool {
		return condition == "reset" || condition == "5xx" || condition == "gateway-error"
	}
	return !isZero(p.NumRetries) && slices.ContainsFunc(strings.Split(p.On, ","), coversResets)
}

// BufferedBytes returns the route's lowest body limit if one of its limits buffers, and otherwise 0.
func (r *Route) BufferedBytes() int64 {
	lowest, buffers := int64(math.MaxInt64), false
	for _, f := range r.Features {
		if f != nil && f.BodyLimit != nil {
			lowest = min(lowest, f.BodyLimit.MaxBytes)
			buffers = buffers || f.BodyLimit.Buffer
		}
	}
	if !buffers {
		return 0
	}
	return lowest
}

func (d TrafficDefaults) retryPolicy() *RetryPolicy {
	if d.ByClusterIP {
		return clusterIPRetry
	}
	return defaultRetry
}

// instructsEnvoy is true for headers such as x-envoy-upstream-rq-timeout-ms, with which a route sets its own timeouts and retries.
func instructsEnvoy(h HeaderValue) bool {
	return strings.HasPrefix(strings.ToLower(h.Name), "x-envoy-")
}

func isZero(n *uint32) bool { return n != nil && *n == 0 }

// Effective returns the cluster with its traffic defaults.
func (c *Cluster) Effective() *Cluster {
	if !c.TrafficDefaults {
		return c
	}
	out := *c
	// HTTP/2 announces a close with GOAWAY, and frequent TLS handshakes would be expensive.
	if c.TLS == nil && !c.HTTP2 {
		out.IdleTimeoutMillis = cmp.Or(c.IdleTimeoutMillis, new(defaultIdleMillis))
	}
	limits := out.editableLimits()
	limits.MaxRetries = cmp.Or(limits.MaxRetries, new(defaultMaxRetries))
	limits.MaxRequests = cmp.Or(limits.MaxRequests, new(defaultMaxRequests))
	if limits.MaxConnections == nil {
		// At a limit for connections, a request would wait instead of getting 503.
		limits.MaxConnections = new(uint32(math.MaxUint32))
		// A request is pending while its connection opens, and all WebSockets of a backend can reconnect at once.
		limits.MaxPendingRequests = cmp.Or(limits.MaxPendingRequests, new(defaultMaxRequests))
	}
	return &out
}

// RaiseRetryLimit gives the cluster only one of the traffic defaults: the limit for retries in flight. A written limit stays.
func (c *Cluster) RaiseRetryLimit() {
	limits := c.editableLimits()
	limits.MaxRetries = cmp.Or(limits.MaxRetries, new(defaultMaxRetries))
}

// streamKeepalive ends an idle connection to a vanished pod after a minute.
var streamKeepalive = &Keepalive{Time: new(uint32(30)), Interval: new(uint32(10)), Probes: new(uint32(3))}

// UseStreamDefaults gives the cluster of a TCP or TLS route keepalive probes. Written settings stay.
func (c *Cluster) UseStreamDefaults() { c.Keepalive = cmp.Or(c.Keepalive, streamKeepalive) }

// editableLimits copies the circuit breakers, which clusters share, and returns the one for the default priority.
func (c *Cluster) editableLimits() *CircuitBreaker {
	c.CircuitBreakers = slices.Clone(c.CircuitBreakers)
	i := slices.IndexFunc(c.CircuitBreakers, func(b CircuitBreaker) bool { return b.Priority != "high" })
	if i < 0 {
		i = len(c.CircuitBreakers)
		c.CircuitBreakers = append(c.CircuitBreakers, CircuitBreaker{Priority: "default"})
	}
	return &c.CircuitBreakers[i]
}
