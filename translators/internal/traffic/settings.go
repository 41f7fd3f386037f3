package traffic

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/translators/internal/policyfield"
	"github.com/chancery-gateway/chancery/translators/ir"
)

var settings = []declaration{
	rewriteSetting, responseSetting, requestHeadersSetting, responseHeadersSetting, errorPagesSetting, upgradesSetting, grpcWebSetting,
	redirectSetting, logLevelSetting,
	&setting[string, int64]{
		path:      "spec.timeouts.request",
		from:      func(s *spec) *string { return nonEmpty(policyfield.ValueOr(s.Timeouts, v1alpha1.Timeouts{}).Request) },
		to:        func(s *values) **int64 { return &s.TimeoutMillis },
		translate: timeout,
		own:       func(r *Route, _ *int64) (*int64, bool) { return new(r.Forward.TimeoutMillis), HasOwnTimeout(r) },
		numbers:   func(millis *int64, f NumberFunc) { *millis = f("timeout_ms", *millis) },
		route:     setTimeout,
	},
	&setting[string, int64]{
		path:      "spec.timeouts.idle",
		from:      func(s *spec) *string { return nonEmpty(policyfield.ValueOr(s.Timeouts, v1alpha1.Timeouts{}).Idle) },
		to:        func(s *values) **int64 { return &s.IdleTimeoutMillis },
		translate: timeout,
		own: func(r *Route, _ *int64) (*int64, bool) {
			return r.Forward.IdleTimeoutMillis, r.Mapping.IdleTimeout != nil
		},
		numbers: func(millis *int64, f NumberFunc) { *millis = f("idle_timeout_ms", *millis) },
		route:   func(r *Route, millis *int64) { r.Forward.IdleTimeoutMillis = millis },
	},
	&setting[v1alpha1.Retry, ir.RetryPolicy]{
		path:      "spec.retry",
		from:      func(s *spec) *v1alpha1.Retry { return s.Retry },
		to:        func(s *values) **ir.RetryPolicy { return &s.Retry },
		translate: retry,
		own:       ownRetry,
		numbers: func(p *ir.RetryPolicy, f NumberFunc) {
			p.NumRetries = f.count("retry_policy.num_retries", cmp.Or(p.NumRetries, new(uint32(1)))) // Envoy's default
		},
		route: setRetry,
	},
	&setting[v1alpha1.LoadBalancer, ir.LoadBalancer]{
		path:      "spec.loadBalancer",
		from:      func(s *spec) *v1alpha1.LoadBalancer { return s.LoadBalancer },
		to:        func(s *values) **ir.LoadBalancer { return &s.LoadBalancer },
		translate: loadBalancer,
		own:       func(r *Route, _ *ir.LoadBalancer) (*ir.LoadBalancer, bool) { return nil, r.Mapping.LoadBalancer != nil },
		route:     setHash,
		cluster:   setLoadBalancer,
	},
	&setting[v1alpha1.SessionPersistence, ir.Feature]{
		path:      "spec.sessionPersistence",
		from:      func(s *spec) *v1alpha1.SessionPersistence { return s.SessionPersistence },
		to:        func(s *values) **ir.Feature { return &s.SessionPersistence },
		translate: sessionPersistence,
		own: func(r *Route, _ *ir.Feature) (*ir.Feature, bool) {
			return nil, slices.ContainsFunc(r.Features, func(f *ir.Feature) bool { return f.SessionPersistence != nil })
		},
		route:   addSession,
		cluster: func(r *Route, c *ir.Cluster, _ *ir.Feature) { r.needsEndpoints(c, "sessionPersistence") },
	},
	&setting[v1alpha1.CircuitBreaker, ir.CircuitBreaker]{
		path:      "spec.circuitBreaker",
		from:      func(s *spec) *v1alpha1.CircuitBreaker { return s.CircuitBreaker },
		to:        func(s *values) **ir.CircuitBreaker { return &s.CircuitBreaker },
		translate: circuitBreaker,
		merge:     overrideBreaker,
		fields: func(b *v1alpha1.CircuitBreaker) map[string]bool {
			return map[string]bool{"maxConnections": b.MaxConnections != nil, "maxPendingRequests": b.MaxPendingRequests != nil,
				"maxRequests": b.MaxRequests != nil, "maxRetries": b.MaxRetries != nil}
		},
		own: func(r *Route, inherited *ir.CircuitBreaker) (*ir.CircuitBreaker, bool) {
			return overrideBreaker(inherited, breakerOf(r.Cluster, r.Forward)), r.Mapping.CircuitBreakers != nil && inherited != nil
		},
		numbers: func(b *ir.CircuitBreaker, f NumberFunc) {
			b.MaxConnections = f.count("circuit_breakers.max_connections", b.MaxConnections)
			b.MaxPendingRequests = f.count("circuit_breakers.max_pending_requests", b.MaxPendingRequests)
			b.MaxRequests = f.count("circuit_breakers.max_requests", b.MaxRequests)
			b.MaxRetries = f.count("circuit_breakers.max_retries", b.MaxRetries)
		},
		cluster: func(r *Route, c *ir.Cluster, b *ir.CircuitBreaker) {
			c.CircuitBreakers = []ir.CircuitBreaker{*overrideBreaker(breakerOf(c, r.Forward), b)}
			c.CircuitBreakers[0].Priority = cmp.Or(r.Forward.Priority, "default")
		},
	},
	// The order matters: slow start depends on the load balancer, the HTTP version on TLS, and a health check on the HTTP version.
	backendConnectTimeout, backendIdleTimeout, backendKeepalive, backendSlowStart, backendProxyProtocol, backendTLS, backendHTTPVersion,
	backendRouting, backendStandby,
	&setting[v1alpha1.HealthCheck, ir.HealthCheck]{
		path:      "spec.healthCheck",
		from:      func(s *spec) *v1alpha1.HealthCheck { return s.HealthCheck },
		to:        func(s *values) **ir.HealthCheck { return &s.HealthCheck },
		translate: healthCheck,
		own:       func(r *Route, _ *ir.HealthCheck) (*ir.HealthCheck, bool) { return nil, len(r.Mapping.HealthChecks) > 0 },
		cluster:   addHealthCheck,
	},
	&setting[v1alpha1.OutlierDetection, ir.OutlierDetection]{
		path:      "spec.outlierDetection",
		from:      func(s *spec) *v1alpha1.OutlierDetection { return s.OutlierDetection },
		to:        func(s *values) **ir.OutlierDetection { return &s.OutlierDetection },
		translate: outlierDetection,
		own: func(r *Route, _ *ir.OutlierDetection) (*ir.OutlierDetection, bool) {
			return nil, r.Mapping.OutlierDetection != ""
		},
		cluster: func(_ *Route, c *ir.Cluster, d *ir.OutlierDetection) { c.OutlierDetection = d },
	},
	&setting[v1alpha1.CORS, ir.CORS]{
		path:      "spec.cors",
		from:      func(s *spec) *v1alpha1.CORS { return s.CORS },
		to:        func(s *values) **ir.CORS { return &s.CORS },
		translate: corsPolicy,
		own:       func(r *Route, _ *ir.CORS) (*ir.CORS, bool) { return nil, HasOwnCORS(r.Route) },
		route:     func(r *Route, c *ir.CORS) { r.CORS = c },
	},
	&setting[v1alpha1.Compression, ir.CompressorRoute]{
		path:      "spec.compression",
		from:      func(s *spec) *v1alpha1.Compression { return s.Compression },
		to:        func(s *values) **ir.CompressorRoute { return &s.Compression },
		translate: compression,
		own: func(r *Route, _ *ir.CompressorRoute) (*ir.CompressorRoute, bool) {
			return nil, r.Filters[ir.FilterCompressor] != nil
		},
		route: setCompression,
	},
	&setting[v1alpha1.BodyLimit, ir.Feature]{
		path:      "spec.bodyLimit",
		from:      func(s *spec) *v1alpha1.BodyLimit { return s.BodyLimit },
		to:        func(s *values) **ir.Feature { return &s.BodyLimit },
		translate: bodyLimit,
		own: func(r *Route, _ *ir.Feature) (*ir.Feature, bool) {
			return nil, slices.ContainsFunc(r.Features, r.isWrittenBodyLimit)
		},
		numbers: func(x *ir.Feature, f NumberFunc) {
			x.BodyLimit = &ir.BodyLimit{MaxBytes: f("max_body_bytes", x.BodyLimit.MaxBytes), Buffer: x.BodyLimit.Buffer}
		},
		route: setBodyLimit,
	},
}

func nonEmpty(value string) *string {
	if value == "" {
		return nil
	}
	return &value
}

func timeout(t policyfield.Checker, path string, value *string) *int64 {
	return t.Millis(path, *value, 0)
}

// HasOwnTimeout reports whether the source object sets the request timeout. backendRequest counts unless the rule has retries,
// because it then limits the whole request.
func HasOwnTimeout(r *Route) bool {
	t := r.HTTPRule.Timeouts
	return r.Mapping.Timeout != nil || t != nil && (t.Request != nil || t.BackendRequest != nil && r.HTTPRule.Retry == nil)
}

func setTimeout(r *Route, millis *int64) {
	r.Forward.TimeoutMillis, r.Defaults.TimeoutMillis = *millis, 0
	if *millis == 0 { // the default idle timeout must not end such a request
		r.Forward.IdleTimeoutMillis = cmp.Or(r.Forward.IdleTimeoutMillis, millis)
	}
}

var retryConditions = strings.Fields(`5xx gateway-error reset reset-before-request connect-failure retriable-4xx refused-stream
	cancelled deadline-exceeded internal resource-exhausted unavailable`)

// maxRetryBody bounds the memory that one request can take in the Envoy that all routes share.
const maxRetryBody = 16 << 20

func retry(t policyfield.Checker, path string, c *v1alpha1.Retry) *ir.RetryPolicy {
	on := policyfield.Each(t, path+".conditions", c.Conditions, func(path, value string) string { return t.OneOf(path, value, retryConditions...) })
	hasDefaultConditions := on == nil
	if hasDefaultConditions { // After any other reset, the backend may have processed a POST.
		on = []string{"connect-failure", "refused-stream", "reset-before-request"}
	}
	if len(c.Codes) > 0 {
		on = append(on, "retriable-status-codes")
	}
	return &ir.RetryPolicy{
		On:                  strings.Join(on, ","),
		Idempotent:          hasDefaultConditions,
		NumRetries:          t.Number(path+".attempts", c.Attempts, 0, 1000),
		StatusCodes:         policyfield.Each(t, path+".codes", c.Codes, func(path string, code int64) uint32 { return *t.Number(path, &code, 400, 599) }),
		PerTryTimeoutMillis: t.Millis(path+".perTryTimeout", c.PerTryTimeout, time.Millisecond),
		BackoffMillis:       t.Millis(path+".backoff", c.Backoff, time.Millisecond),
		MaxBodyBytes:        policyfield.ValueOr(t.Number(path+".maxBodyBytes", c.MaxBodyBytes, 1, maxRetryBody), 0),
	}
}

func hasOwnRetry(r *Route) bool { return r.Mapping.RetryPolicy != nil || r.HTTPRule.Retry != nil }

// ownRetry keeps the policy's maxBodyBytes, because no route has a field for it.
func ownRetry(r *Route, policy *ir.RetryPolicy) (*ir.RetryPolicy, bool) {
	own := r.Forward.Retry
	if own != nil && policy != nil && policy.MaxBodyBytes > 0 {
		own = new(*own)
		own.MaxBodyBytes = policy.MaxBodyBytes
	}
	return own, hasOwnRetry(r)
}

var _ = snapshot.Notice.Code("CH-ATTACH-053", "retry cuts off the long responses of an Ingress",
	"This code is no longer reported. It meant that the default timeout of an Ingress with retries covered the whole response.",
	"Upgrade Chancery.")

// setRetry runs after setTimeout.
func setRetry(r *Route, p *ir.RetryPolicy) {
	r.Forward.Retry = p
	limit := r.EffectiveForward().TimeoutMillis
	if limit == 0 || hasOwnRetry(r) {
		return
	}
	const help = "use a shorter duration, or raise timeouts.request"
	if policyfield.ValueOr(p.PerTryTimeoutMillis, 0) >= limit && !r.HasBackendRequest() {
		r.ineffective("retry.perTryTimeout", fmt.Sprintf("the request timeout of %d ms ends the first try", limit), help)
	}
	if policyfield.ValueOr(p.BackoffMillis, 0) >= limit {
		r.ineffective("retry.backoff", fmt.Sprintf("the request timeout of %d ms can expire before the first retry", limit), help)
	}
}

var balancers = map[string]string{"RoundRobin": "round_robin", "LeastRequest": "least_request", "RingHash": "ring_hash", "Maglev": "maglev"}

func loadBalancer(t policyfield.Checker, path string, c *v1alpha1.LoadBalancer) *ir.LoadBalancer {
	out := &ir.LoadBalancer{Policy: balancers[t.OneOf(path+".type", c.Type, "RoundRobin", "LeastRequest", "RingHash", "Maglev")]}
	key := ir.HashPolicy{Header: policyfield.Optional(t.Header, path+".header", c.Header), SourceIP: c.ClientAddress}
	if c.Cookie != "" {
		key.Cookie = &ir.HashCookie{Name: t.Token(path+".cookie", c.Cookie)}
	}
	if c.Type == "RingHash" || c.Type == "Maglev" {
		t.ExactlyOne(path, "header, cookie and clientAddress", c.Header != "", c.Cookie != "", c.ClientAddress)
		out.Hash = []ir.HashPolicy{key}
	} else if out.Policy != "" && key != (ir.HashPolicy{}) {
		t.Invalid(path+".type", c.Type+" does not use a hash key", "use RingHash or Maglev, or remove header, cookie and clientAddress")
	}
	return out
}

func setLoadBalancer(r *Route, c *ir.Cluster, b *ir.LoadBalancer) {
	c.LoadBalancer = b.Policy
	r.needsEndpoints(c, "loadBalancer")
}

func circuitBreaker(t policyfield.Checker, path string, c *v1alpha1.CircuitBreaker) *ir.CircuitBreaker {
	return &ir.CircuitBreaker{
		MaxConnections:     t.Number(path+".maxConnections", c.MaxConnections, 1, policyfield.MaxCount),
		MaxPendingRequests: t.Number(path+".maxPendingRequests", c.MaxPendingRequests, 1, policyfield.MaxCount),
		MaxRequests:        t.Number(path+".maxRequests", c.MaxRequests, 1, policyfield.MaxCount),
		MaxRetries:         t.Number(path+".maxRetries", c.MaxRetries, 0, policyfield.MaxCount),
	}
}

func overrideBreaker(defaults, b *ir.CircuitBreaker) *ir.CircuitBreaker {
	if defaults == nil || b == nil {
		return cmp.Or(b, defaults)
	}
	return &ir.CircuitBreaker{
		MaxConnections:     cmp.Or(b.MaxConnections, defaults.MaxConnections),
		MaxPendingRequests: cmp.Or(b.MaxPendingRequests, defaults.MaxPendingRequests),
		MaxRequests:        cmp.Or(b.MaxRequests, defaults.MaxRequests),
		MaxRetries:         cmp.Or(b.MaxRetries, defaults.MaxRetries),
	}
}

// breakerOf returns the circuit breaker that applies to the route's priority, or nil. c may be nil.
func breakerOf(c *ir.Cluster, f *ir.Forward) *ir.CircuitBreaker {
	if c != nil {
		for i, b := range c.CircuitBreakers {
			if b.Priority == cmp.Or(f.Priority, "default") {
				return &c.CircuitBreakers[i]
			}
		}
	}
	return nil
}

// minInterval keeps one policy from occupying the main thread of the shared Envoy.
const minInterval = 100 * time.Millisecond

func healthCheck(t policyfield.Checker, path string, c *v1alpha1.HealthCheck) *ir.HealthCheck {
	t.ExactlyOne(path, "http, grpc and tcp", c.HTTP != nil, c.GRPC != nil, c.TCP != nil)
	out := &ir.HealthCheck{
		TCP:                c.TCP != nil,
		IntervalMillis:     policyfield.ValueOr(t.Millis(path+".interval", c.Interval, minInterval), 5000),
		TimeoutMillis:      policyfield.ValueOr(t.Millis(path+".timeout", c.Timeout, time.Millisecond), 3000),
		HealthyThreshold:   policyfield.ValueOr(t.Number(path+".healthyThreshold", c.HealthyThreshold, 1, policyfield.MaxCount), 1),
		UnhealthyThreshold: policyfield.ValueOr(t.Number(path+".unhealthyThreshold", c.UnhealthyThreshold, 1, policyfield.MaxCount), 2),
		// By default, failing endpoints get requests only if all fail, which usually means that the probe is wrong.
		PanicThreshold: cmp.Or(t.Number(path+".panicThreshold", c.PanicThreshold, 0, 100), new(uint32(1))),
	}
	if c.GRPC != nil {
		out.GRPC = &ir.GRPCHealthCheck{Service: c.GRPC.Service}
	}
	if h := c.HTTP; h != nil {
		out.HTTP = &ir.HTTPHealthCheck{Path: t.URLPath(path+".http.path", h.Path), Host: policyfield.Optional(t.Text, path+".http.host", h.Host), CountStatuses: true}
		out.HTTP.ExpectedStatuses = policyfield.Each(t, path+".http.expectedStatuses", h.ExpectedStatuses, func(path string, code int64) ir.StatusRange {
			t.Number(path, &code, 200, 599)
			return ir.StatusRange{From: code, To: code + 1}
		})
	}
	return out
}

var codeHealthCheck = snapshot.Notice.Code("CH-ATTACH-008", "gRPC health check needs an HTTP/2 backend",
	"A RoutePolicy sets a gRPC health check for a route whose backend uses HTTP/1.1. The backend is not checked.",
	"Use an HTTP health check, or configure the backend for gRPC.")

func addHealthCheck(r *Route, c *ir.Cluster, h *ir.HealthCheck) {
	if h.GRPC != nil && !c.HTTP2 {
		r.Diagnostics = append(r.Diagnostics, r.Source.About(snapshot.Warning, codeHealthCheck, "",
			"the gRPC health check of a RoutePolicy is ignored, because the backend uses HTTP/1.1", codeHealthCheck.Cure))
		return
	}
	check := *h
	// A backend that needs another Host for requests needs it for probes too.
	switch host := r.Forward.HostRewrite; {
	case h.TCP:
	case h.GRPC != nil:
		check.GRPC = &ir.GRPCHealthCheck{Service: h.GRPC.Service, Authority: host}
	case h.HTTP.Host == "":
		check.HTTP = new(*h.HTTP)
		check.HTTP.Host = host
	case strings.ContainsAny(h.HTTP.Host, "/ "):
		r.ineffective("healthCheck.http.host", fmt.Sprintf("%q is not a valid host", h.HTTP.Host), "use a name such as shop.example.com")
	}
	c.HealthChecks = []ir.HealthCheck{check}
}

func outlierDetection(t policyfield.Checker, path string, c *v1alpha1.OutlierDetection) *ir.OutlierDetection {
	return &ir.OutlierDetection{
		Consecutive5xx:     policyfield.ValueOr(t.Number(path+".consecutive5xx", c.Consecutive5xx, 1, policyfield.MaxCount), 0),
		IntervalMillis:     policyfield.ValueOr(t.Millis(path+".interval", c.Interval, minInterval), 0),
		BaseEjectionMillis: policyfield.ValueOr(t.Millis(path+".baseEjectionTime", c.BaseEjectionTime, time.Millisecond), 0),
		MaxEjectionPercent: policyfield.ValueOr(t.Number(path+".maxEjectionPercent", c.MaxEjectionPercent, 1, 100), 0),
	}
}
