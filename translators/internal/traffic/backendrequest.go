package traffic

import (
	"cmp"
	"time"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/translators/internal/policyfield"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// HasBackendRequest reports whether the route's rule has a timeout for each try.
func (r *Route) HasBackendRequest() bool {
	return r.HTTPRule.Timeouts != nil && r.HTTPRule.Timeouts.BackendRequest != nil
}

// useBackendRequest lets the rule's backendRequest override the inherited timeouts. inherited may be nil.
func (r *Route) useBackendRequest(s *values, inherited *int64) {
	retry := cmp.Or(s.Retry, r.Forward.Retry)
	mayRaiseTimeout := inherited != nil && millisOf(r.HTTPRule.Timeouts.BackendRequest) > 0
	switch {
	case retry == nil: // backendRequest limits the only try, and with it the request.
	case r.HTTPRule.Retry != nil && !mayRaiseTimeout: // The front end has limited each try.
	default:
		s.Retry, s.TimeoutMillis = LimitEachTry(r.HTTPRule.Timeouts, retry, inherited)
	}
}

// LimitEachTry returns the retries and the request timeout of a rule that has backendRequest. inherited is the request timeout of
// a RoutePolicy, or nil.
func LimitEachTry(rule *gw.HTTPRouteTimeouts, retry *ir.RetryPolicy, inherited *int64) (limited *ir.RetryPolicy, requestMillis *int64) {
	perTry := millisOf(rule.BackendRequest)
	limited = new(*retry)
	limited.PerTryTimeoutMillis = nil
	if perTry > 0 {
		limited.PerTryTimeoutMillis = &perTry
	}
	switch {
	case rule.Request != nil:
		return limited, new(millisOf(rule.Request))
	case inherited == nil, perTry == 0:
		return limited, new(longestRequest(limited))
	case *inherited == 0:
		return limited, inherited
	}
	return limited, new(max(*inherited, perTry)) // An inherited timeout must not end the first try.
}

// longestRequest returns the time in which all tries and the pauses between them fit, or 0 for no limit. Envoy's timeout for
// a try ends with the response headers, so without this limit a response body could take forever.
func longestRequest(retry *ir.RetryPolicy) (millis int64) {
	if retry.PerTryTimeoutMillis == nil {
		return 0
	}
	// These are Envoy's defaults.
	const backoffMillis, maxBackoffFactor = 25, 10
	retries := int64(policyfield.ValueOr(retry.NumRetries, 1))
	longestPause := maxBackoffFactor * policyfield.ValueOr(retry.BackoffMillis, backoffMillis)
	perTry := *retry.PerTryTimeoutMillis
	return (retries+1)*perTry + retries*longestPause
}

// millisOf ignores errors, because the front end rejects a rule with an invalid duration.
func millisOf(d *gw.Duration) int64 {
	parsed, _ := time.ParseDuration(string(*d))
	return parsed.Milliseconds()
}
