package gatewayapi

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/internal/traffic"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// translateRules makes the routes of an HTTPRoute or GRPCRoute on every listener that it is attached to. read returns a rule, its
// matches and the number of its backends.
func translateRules[Rule any](t *translation, parents *gw.CommonRouteSpec, hostnames []gw.Hostname, rules []Rule,
	read func(gateway *snapshot.Object, path string, from *Rule) (*rule, []rankedMatch, int)) bool {
	attachments, owned := t.parents(parents, hostnames)
	if !owned {
		return false
	}
	t.reportHTTPSAnnotations(attachments)
	if len(rules) == 0 {
		rules = make([]Rule, 1) // the default is one rule that matches every request
	}
	// Listeners of one Gateway share a rule's routes, except for redirects, which depend on the protocol and port.
	type ruleKey struct {
		gateway *snapshot.Object
		index   int
	}
	var key ruleKey
	var matches []rankedMatch
	var routes [][]*ir.Route
	t.forEachRule(attachments, len(rules), func(a *attachment, path string, i int) {
		if key != (ruleKey{a.gateway, i}) || slices.ContainsFunc(routes, hasRedirect) {
			r, found, backends := read(a.gateway, path, &rules[i])
			key = ruleKey{a.gateway, i}
			matches = found
			routes = routes[:0]
			for j := range matches {
				name := fmt.Sprintf("%s/%s-%d-%d", t.object.Namespace, t.object.Name, i, j)
				routes = append(routes, t.routes(r, &matches[j], a, name, backends))
			}
		}
		for j := range matches {
			t.emitMatch(a, routes[j], &matches[j], i, j)
		}
	})
	return true
}

func hasRedirect(routes []*ir.Route) bool {
	return slices.ContainsFunc(routes, func(r *ir.Route) bool { return r.Redirect != nil })
}

// emitMatch emits the routes of match j of rule i for each hostname of the attachment.
func (t *translation) emitMatch(a *attachment, routes []*ir.Route, m *rankedMatch, i, j int) {
	for _, route := range routes {
		route.Rule = uint32(i + 1)
		route.Defaults = ir.TrafficDefaults{Backends: true, Retry: true}
	}
	for _, host := range a.names {
		k := 0 // the position among the routes of this match
		for _, route := range routes {
			for _, variant := range t.withRedirectPort(route, host, a) {
				t.fragment(a, host, variant, &m.rank, i, j, k)
				k++
			}
		}
	}
}

// httpRule returns an HTTPRoute rule, its matches and the number of its backends.
func (t *translation) httpRule(gateway *snapshot.Object, path string, from *gw.HTTPRouteRule) (*rule, []rankedMatch, int) {
	r := &rule{path: path, noBackend: statusInvalidRoute, upgrades: []string{"websocket"}}
	r.effect = t.filters(gateway, path, from.Filters, protocolHTTP)
	refs := make([]backendRef, len(from.BackendRefs))
	for i, b := range from.BackendRefs {
		refs[i] = backendRef{b.BackendRef, b.Filters}
	}
	t.branches(gateway, r, refs, protocolHTTP)
	t.timeoutsAndRetries(r, from)
	if r.effect.redirect != nil && !r.effect.rejected {
		t.ignoredByRedirect(path, from)
	}
	//lint:ignore SA1019 routes still use the field
	t.sessionPersistence(r, from.SessionPersistence)
	return r, t.httpMatches(path, from), len(refs)
}

// timeoutsAndRetries translates timeouts and retries. Without retries, the shorter of the two timeouts applies.
func (t *translation) timeoutsAndRetries(r *rule, from *gw.HTTPRouteRule) {
	timeouts := value(from.Timeouts, gw.HTTPRouteTimeouts{})
	r.timeout = t.parseMillis(r, ".timeouts.request", timeouts.Request)
	perTry := t.parseMillis(r, ".timeouts.backendRequest", timeouts.BackendRequest)
	if r.timeout > 0 && perTry > r.timeout {
		t.rejectField(r, ".timeouts.backendRequest", "is longer than the request timeout", "use a value no greater than timeouts.request")
	}
	isSet := timeouts.Request != nil || timeouts.BackendRequest != nil
	if global := t.frontEnd.emissary.RequestTimeout(t.view); global != nil && !isSet {
		r.timeout = *global
		isSet = true
	}
	if isSet && r.timeout == 0 && perTry == 0 {
		r.idle = new(int64) // A timeout of 0s also disables the idle timeout.
	}
	switch {
	case from.Retry != nil:
		r.retry = t.retryPolicy(r, from.Retry, perTry)
	case timeouts.BackendRequest != nil:
		t.limitInheritedTries(r, from.Timeouts, perTry)
	}
}

// rejectField reports an invalid value in a field below the rule.
func (t *translation) rejectField(r *rule, field, message, help string) {
	t.rejectRule(r.effect, codeValue, gw.RouteReasonUnsupportedValue, r.path+field, message, help)
}

// parseMillis returns a duration of the rule in milliseconds, or 0 if it is nil.
func (t *translation) parseMillis(r *rule, field string, text *gw.Duration) int64 {
	if text == nil {
		return 0
	}
	d, err := time.ParseDuration(string(*text))
	if err != nil || d < 0 || d > 100_000*time.Hour {
		t.rejectField(r, field, fmt.Sprintf("%q is not a valid duration", *text), "use a duration such as 500ms, 10s or 1m30s")
	}
	return d.Milliseconds()
}

// retryPolicy translates a rule's own retries. perTry is the timeout of each try in milliseconds, or 0.
func (t *translation) retryPolicy(r *rule, from *gw.HTTPRouteRetry, perTry int64) *ir.RetryPolicy {
	// Gateway API: any retry configuration also retries connections that fail or close without a response.
	// The backend may have processed a POST by then. Envoy treats the timeout of a try as a reset.
	retry := &ir.RetryPolicy{On: "connect-failure,refused-stream,reset-before-request", Idempotent: true}
	if perTry > 0 {
		retry.PerTryTimeoutMillis = &perTry
	}
	for i, code := range from.Codes {
		if code < 400 || code > 599 {
			t.rejectField(r, fmt.Sprintf(".retry.codes[%d]", i), fmt.Sprintf("%d is not an error status code", code), "400 to 599")
			continue
		}
		retry.StatusCodes = append(retry.StatusCodes, uint32(code))
	}
	if len(retry.StatusCodes) > 0 {
		retry.On += ",retriable-status-codes"
	}
	if from.Attempts != nil {
		if n := *from.Attempts; n < 0 || n > 1000 {
			t.rejectField(r, ".retry.attempts", fmt.Sprintf("%d is not a valid number of attempts", n), "0 to 1000")
		} else {
			retry.NumRetries = new(uint32(n))
		}
	}
	if ms := t.parseMillis(r, ".retry.backoff", from.Backoff); ms > 0 {
		retry.BackoffMillis = &ms
		const format = "Envoy cannot enforce a minimum delay: the first retry waits a random time of up to %s, and the limit grows with each retry"
		t.warn(codeUnsupported, r.path+".retry.backoff", fmt.Sprintf(format, *from.Backoff), "do not rely on a minimum delay, or remove backoff")
	}
	return retry
}

// limitInheritedTries applies backendRequest to a rule without retries of its own. The attach stage does the same for the retries of
// a RoutePolicy.
func (t *translation) limitInheritedTries(r *rule, timeouts *gw.HTTPRouteTimeouts, perTry int64) {
	global := t.frontEnd.emissary.RetryPolicy(t.view)
	if global == nil {
		r.timeout = cmp.Or(perTry, r.timeout)
		return
	}
	retry, timeout := traffic.LimitEachTry(timeouts, global, nil)
	r.retry, r.timeout = retry, *timeout
}
