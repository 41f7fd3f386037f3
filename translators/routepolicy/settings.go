package routepolicy

import (
	"strings"
	"time"

	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func (t *translation) settings(spec *v1alpha1.RoutePolicySpec) {
	s := &t.policy.Settings
	if c := spec.Timeouts; c != nil {
		timeout := func(path string, value *string) *int64 { return t.millis(path, *value, 0) }
		s.TimeoutMillis = setting(t, "spec.timeouts.request", &c.Request, timeout)
		s.IdleTimeoutMillis = setting(t, "spec.timeouts.idle", &c.Idle, timeout)
	}
	s.Retry = setting(t, "spec.retry", spec.Retry, t.retry)
	s.LoadBalancer = setting(t, "spec.loadBalancer", spec.LoadBalancer, t.loadBalancer)
	s.SessionPersistence = setting(t, "spec.sessionPersistence", spec.SessionPersistence, t.sessionPersistence)
	s.CircuitBreaker = setting(t, "spec.circuitBreaker", spec.CircuitBreaker, t.circuitBreaker)
	s.HealthCheck = setting(t, "spec.healthCheck", spec.HealthCheck, t.healthCheck)
	s.OutlierDetection = setting(t, "spec.outlierDetection", spec.OutlierDetection, t.outlierDetection)
}

// setting translates one traffic setting. It returns nil if the setting is absent or invalid.
func setting[From, To any](t *translation, path string, from *From, convert func(string, *From) *To) (to *To) {
	if from == nil || !t.dispensable(func() { to = convert(path, from) }) {
		return nil
	}
	return to
}

// settingPaths lists the traffic settings of a spec, in the units in which one policy overrides another.
func settingPaths(spec *v1alpha1.RoutePolicySpec) (paths []string) {
	add := func(path string, set bool) {
		if set {
			paths = append(paths, path)
		}
	}
	timeouts, breaker := valueOr(spec.Timeouts, v1alpha1.Timeouts{}), valueOr(spec.CircuitBreaker, v1alpha1.CircuitBreaker{})
	add("spec.timeouts.request", timeouts.Request != "")
	add("spec.timeouts.idle", timeouts.Idle != "")
	add("spec.retry", spec.Retry != nil)
	add("spec.loadBalancer", spec.LoadBalancer != nil)
	add("spec.sessionPersistence", spec.SessionPersistence != nil)
	add("spec.circuitBreaker.maxConnections", breaker.MaxConnections != nil)
	add("spec.circuitBreaker.maxPendingRequests", breaker.MaxPendingRequests != nil)
	add("spec.circuitBreaker.maxRequests", breaker.MaxRequests != nil)
	add("spec.circuitBreaker.maxRetries", breaker.MaxRetries != nil)
	add("spec.healthCheck", spec.HealthCheck != nil)
	add("spec.outlierDetection", spec.OutlierDetection != nil)
	return paths
}

var retryConditions = strings.Fields(`5xx gateway-error reset reset-before-request connect-failure retriable-4xx refused-stream
	cancelled deadline-exceeded internal resource-exhausted unavailable`)

func (t *translation) retry(path string, c *v1alpha1.Retry) *ir.RetryPolicy {
	on := each(t, path+".conditions", c.Conditions, func(path, value string) string { return t.oneOf(path, value, retryConditions...) })
	if on == nil {
		on = []string{"connect-failure", "refused-stream", "reset"}
	}
	if len(c.Codes) > 0 {
		on = append(on, "retriable-status-codes")
	}
	return &ir.RetryPolicy{
		On:                  strings.Join(on, ","),
		NumRetries:          t.number(path+".attempts", c.Attempts, 0, 1000),
		StatusCodes:         each(t, path+".codes", c.Codes, func(path string, code int64) uint32 { return *t.number(path, &code, 400, 599) }),
		PerTryTimeoutMillis: t.millis(path+".perTryTimeout", c.PerTryTimeout, time.Millisecond),
		BackoffMillis:       t.millis(path+".backoff", c.Backoff, time.Millisecond),
	}
}

var balancers = map[string]string{"RoundRobin": "round_robin", "LeastRequest": "least_request", "RingHash": "ring_hash", "Maglev": "maglev"}

func (t *translation) loadBalancer(path string, c *v1alpha1.LoadBalancer) *ir.LoadBalancer {
	out := &ir.LoadBalancer{Policy: balancers[t.oneOf(path+".type", c.Type, "RoundRobin", "LeastRequest", "RingHash", "Maglev")]}
	key := ir.HashPolicy{Header: optional(t.header, path+".header", c.Header), SourceIP: c.ClientAddress}
	if c.Cookie != "" {
		key.Cookie = &ir.HashCookie{Name: t.token(path+".cookie", c.Cookie)}
	}
	if c.Type == "RingHash" || c.Type == "Maglev" {
		t.exactlyOne(path, "header, cookie and clientAddress", c.Header != "", c.Cookie != "", c.ClientAddress)
		out.Hash = []ir.HashPolicy{key}
	} else if out.Policy != "" && key != (ir.HashPolicy{}) {
		t.invalid(path+".type", c.Type+" does not use a hash key", "use RingHash or Maglev, or remove header, cookie and clientAddress")
	}
	return out
}

func (t *translation) sessionPersistence(path string, c *v1alpha1.SessionPersistence) *ir.Feature {
	t.exactlyOne(path, "cookie and header", c.Cookie != "", c.Header != "")
	if c.Header != "" && c.Path+c.TTL != "" {
		t.invalid(path+".header", "path and ttl apply only to a cookie", "remove them, or use a cookie")
	}
	return &ir.Feature{Origins: []ir.Origin{t.object.Ref}, At: path, SessionPersistence: &ir.SessionPersistence{
		Cookie:     optional(t.token, path+".cookie", c.Cookie),
		Header:     optional(t.header, path+".header", c.Header),
		Path:       optional(t.urlPath, path+".path", c.Path),
		TTLSeconds: valueOr(t.millis(path+".ttl", c.TTL, time.Second), 0) / 1000,
	}}
}

func (t *translation) circuitBreaker(path string, c *v1alpha1.CircuitBreaker) *ir.CircuitBreaker {
	return &ir.CircuitBreaker{
		MaxConnections:     t.number(path+".maxConnections", c.MaxConnections, 1, maxCount),
		MaxPendingRequests: t.number(path+".maxPendingRequests", c.MaxPendingRequests, 1, maxCount),
		MaxRequests:        t.number(path+".maxRequests", c.MaxRequests, 1, maxCount),
		MaxRetries:         t.number(path+".maxRetries", c.MaxRetries, 0, maxCount),
	}
}

// minInterval keeps one policy from occupying the main thread of the shared Envoy.
const minInterval = 100 * time.Millisecond

func (t *translation) healthCheck(path string, c *v1alpha1.HealthCheck) *ir.HealthCheck {
	t.exactlyOne(path, "http and grpc", c.HTTP != nil, c.GRPC != nil)
	out := &ir.HealthCheck{
		IntervalMillis:     valueOr(t.millis(path+".interval", c.Interval, minInterval), 5000),
		TimeoutMillis:      valueOr(t.millis(path+".timeout", c.Timeout, time.Millisecond), 3000),
		HealthyThreshold:   valueOr(t.number(path+".healthyThreshold", c.HealthyThreshold, 1, maxCount), 1),
		UnhealthyThreshold: valueOr(t.number(path+".unhealthyThreshold", c.UnhealthyThreshold, 1, maxCount), 2),
	}
	if c.GRPC != nil {
		out.GRPC = &ir.GRPCHealthCheck{Service: c.GRPC.Service}
	}
	if h := c.HTTP; h != nil {
		out.HTTP = &ir.HTTPHealthCheck{Path: t.urlPath(path+".http.path", h.Path), Host: optional(t.text, path+".http.host", h.Host)}
		out.HTTP.ExpectedStatuses = each(t, path+".http.expectedStatuses", h.ExpectedStatuses, func(path string, code int64) ir.StatusRange {
			t.number(path, &code, 200, 599)
			return ir.StatusRange{From: code, To: code + 1}
		})
	}
	return out
}

func (t *translation) outlierDetection(path string, c *v1alpha1.OutlierDetection) *ir.OutlierDetection {
	return &ir.OutlierDetection{
		Consecutive5xx:     valueOr(t.number(path+".consecutive5xx", c.Consecutive5xx, 1, maxCount), 0),
		IntervalMillis:     valueOr(t.millis(path+".interval", c.Interval, minInterval), 0),
		BaseEjectionMillis: valueOr(t.millis(path+".baseEjectionTime", c.BaseEjectionTime, time.Millisecond), 0),
		MaxEjectionPercent: valueOr(t.number(path+".maxEjectionPercent", c.MaxEjectionPercent, 1, 100), 0),
	}
}
