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
func translateRules[Rule any](l *translation, parents *gw.CommonRouteSpec, hostnames []gw.Hostname, rules []Rule,
	read func(gateway *snapshot.Object, path string, from *Rule) (*rule, []rankedMatch, int)) bool {
	at, owned := l.parents(parents, hostnames)
	if !owned {
		return false
	}
	if len(rules) == 0 {
		rules = make([]Rule, 1)
	}
	// Listeners of one Gateway share a rule's routes, except for redirects, which depend on the protocol and port.
	type ruleKey struct {
		gateway *snapshot.Object
		index   int
	}
	var key ruleKey
	var matches []rankedMatch
	var routes [][]*ir.Route
	l.forEachRule(at, len(rules), func(a *attachment, path string, i int) {
		if key != (ruleKey{a.gateway, i}) || slices.ContainsFunc(routes, hasRedirect) {
			r, found, backends := read(a.gateway, path, &rules[i])
			key, matches, routes = ruleKey{a.gateway, i}, found, routes[:0]
			for j := range matches {
				routes = append(routes, l.routes(r, &matches[j], a, fmt.Sprintf("%s/%s-%d-%d", l.o.Namespace, l.o.Name, i, j), backends))
			}
		}
		for j := range matches {
			l.emitMatch(a, routes[j], &matches[j], i, j)
		}
	})
	return true
}

func hasRedirect(routes []*ir.Route) bool {
	return slices.ContainsFunc(routes, func(r *ir.Route) bool { return r.Redirect != nil })
}

// emitMatch emits the routes of match j of rule i for each hostname of the attachment.
func (l *translation) emitMatch(a *attachment, routes []*ir.Route, m *rankedMatch, i, j int) {
	for _, route := range routes {
		route.Rule = uint32(i + 1)
	}
	for _, host := range a.names {
		k := 0
		for _, route := range routes {
			for _, variant := range withRedirectPort(route, host, a.spec) {
				l.fragment(a, host, variant, &m.rank, i, j, k)
				k++
			}
		}
	}
}

func (l *translation) httpRule(g *snapshot.Object, path string, from *gw.HTTPRouteRule) (*rule, []rankedMatch, int) {
	r := &rule{path: path, effect: l.filters(g, path, from.Filters, protocolHTTP), noBackend: statusInvalidRoute, upgrades: []string{"websocket"}}
	refs := make([]backendRef, len(from.BackendRefs))
	for i, b := range from.BackendRefs {
		refs[i] = backendRef{b.BackendRef, b.Filters}
	}
	l.branches(g, r, refs, protocolHTTP)
	l.timeoutsAndRetries(r, from)
	if r.effect.redirect != nil && !r.effect.rejected {
		l.ignoredByRedirect(path, from)
	}
	l.sessionPersistence(r, from.SessionPersistence)
	return r, l.httpMatches(path, from), len(refs)
}

// timeoutsAndRetries translates timeouts and retries. Without retries, the shorter of the two timeouts applies.
func (l *translation) timeoutsAndRetries(r *rule, from *gw.HTTPRouteRule) {
	reject := func(field, message, help string) {
		r.effect.rejected = true
		l.invalid.fail(string(gw.RouteReasonUnsupportedValue), r.path+field+": "+message)
		l.fail(codeValue, r.path+field, message+"; requests of the rule get status 500", help)
	}
	parseMillis := func(field string, d *gw.Duration) int64 {
		if d == nil {
			return 0
		}
		t, err := time.ParseDuration(string(*d))
		if err != nil || t < 0 || t > 100_000*time.Hour {
			reject(field, fmt.Sprintf("%q is not a valid duration", *d), "use a duration such as 500ms, 10s or 1m30s")
		}
		return t.Milliseconds()
	}
	var perTry int64
	if t := from.Timeouts; t != nil {
		r.timeout, perTry = parseMillis(".timeouts.request", t.Request), parseMillis(".timeouts.backendRequest", t.BackendRequest)
		if r.timeout > 0 && perTry > r.timeout {
			reject(".timeouts.backendRequest", "is longer than the request timeout", "use a value no greater than timeouts.request")
		}
	}
	written := from.Timeouts != nil && (from.Timeouts.Request != nil || from.Timeouts.BackendRequest != nil)
	if global := l.f.emissary.RequestTimeout(l.v); global != nil && !written {
		r.timeout, written = *global, true
	}
	if written && r.timeout == 0 && perTry == 0 {
		r.idle = new(int64) // A timeout of 0s also disables the idle timeout.
	}
	retry := from.Retry
	if retry == nil {
		if from.Timeouts != nil && from.Timeouts.BackendRequest != nil {
			l.limitInheritedTries(r, from.Timeouts, perTry)
		}
		return
	}
	// Gateway API: any retry configuration also retries connections that fail or close without a response.
	r.retry = &ir.RetryPolicy{On: "connect-failure,refused-stream,reset"}
	if perTry > 0 {
		r.retry.PerTryTimeoutMillis = &perTry
	}
	for i, code := range retry.Codes {
		if code < 400 || code > 599 {
			reject(fmt.Sprintf(".retry.codes[%d]", i), fmt.Sprintf("%d is not an error status code", code), "400 to 599")
			continue
		}
		r.retry.StatusCodes = append(r.retry.StatusCodes, uint32(code))
	}
	if len(r.retry.StatusCodes) > 0 {
		r.retry.On += ",retriable-status-codes"
	}
	if retry.Attempts != nil {
		if n := *retry.Attempts; n < 0 || n > 1000 {
			reject(".retry.attempts", fmt.Sprintf("%d is not a valid number of attempts", n), "0 to 1000")
		} else {
			attempts := uint32(n)
			r.retry.NumRetries = &attempts
		}
	}
	if ms := parseMillis(".retry.backoff", retry.Backoff); ms > 0 {
		r.retry.BackoffMillis = &ms
		l.warn(codeUnsupported, r.path+".retry.backoff", fmt.Sprintf("Envoy cannot enforce a minimum delay: the first retry waits a random time of up to %s, and the limit grows with each retry", *retry.Backoff),
			"do not rely on a minimum delay, or remove backoff")
	}
}

// limitInheritedTries applies backendRequest to a rule without retries of its own. The attach stage does the same for the retries of
// a RoutePolicy.
func (l *translation) limitInheritedTries(r *rule, timeouts *gw.HTTPRouteTimeouts, perTry int64) {
	global := l.f.emissary.RetryPolicy(l.v)
	if global == nil {
		r.timeout = cmp.Or(perTry, r.timeout)
		return
	}
	retry, timeout := traffic.LimitEachTry(timeouts, global, nil)
	r.retry, r.timeout = retry, *timeout
}
