package gatewayapi

import (
	"fmt"
	"slices"
	"time"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// translateRules makes the routes of an HTTPRoute or GRPCRoute on every listener that it is attached to. read returns a rule, its
// matches and the number of its backends.
func translateRules[Rule any](l *lowering, parents *gw.CommonRouteSpec, hostnames []gw.Hostname, rules []Rule,
	read func(gateway *snapshot.Object, path string, from *Rule) (*rule, []matched, int)) bool {
	at, ours := l.parents(parents, hostnames)
	if !ours {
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
	var matches []matched
	var routes [][]*ir.Route
	l.lowerRules(at, len(rules), func(a *attachment, path string, i int) {
		if key != (ruleKey{a.gateway, i}) || slices.ContainsFunc(routes, hasRedirect) {
			r, found, backends := read(a.gateway, path, &rules[i])
			key, matches, routes = ruleKey{a.gateway, i}, found, routes[:0]
			for j := range matches {
				routes = append(routes, l.routes(r, &matches[j], a, fmt.Sprintf("%s/%s-%d-%d", l.o.Namespace, l.o.Name, i, j), backends))
			}
		}
		for j := range matches {
			l.place(a, routes[j], &matches[j], i, j)
		}
	})
	return true
}

func hasRedirect(routes []*ir.Route) bool {
	return slices.ContainsFunc(routes, func(r *ir.Route) bool { return r.Redirect != nil })
}

// place adds the routes of one match at every name of the listener.
func (l *lowering) place(a *attachment, routes []*ir.Route, m *matched, i, j int) {
	for _, route := range routes {
		route.Rule = uint32(i + 1)
	}
	for _, host := range a.names {
		k := 0
		for _, route := range routes {
			for _, one := range told(route, host, a.spec) {
				l.fragment(a, host, one, &m.rank, i, j, k)
				k++
			}
		}
	}
}

func (l *lowering) httpRule(g *snapshot.Object, path string, from *gw.HTTPRouteRule) (*rule, []matched, int) {
	r := &rule{path: path, effect: l.filters(g, path, from.Filters, speaksHTTP), noBackend: statusBroken, upgrades: []string{"websocket"}}
	refs := make([]backendRef, len(from.BackendRefs))
	for i, b := range from.BackendRefs {
		refs[i] = backendRef{b.BackendRef, b.Filters}
	}
	l.branches(g, r, refs, speaksHTTP)
	l.times(r, from)
	if r.effect.redirect != nil && !r.effect.refused {
		l.ignoredByRedirect(path, from)
	}
	l.sessionPersistence(r, from.SessionPersistence)
	return r, l.httpMatches(path, from), len(refs)
}

// times reads timeouts and retries. Without retries the backend has as long as the shorter of both timeouts.
func (l *lowering) times(r *rule, from *gw.HTTPRouteRule) {
	refuse := func(field, message, help string) {
		r.effect.refused = true
		l.invalid.fail(string(gw.RouteReasonUnsupportedValue), r.path+field+": "+message)
		l.fail(codeValue, r.path+field, message+"; requests of the rule get status 500", help)
	}
	span := func(field string, d *gw.Duration) int64 {
		if d == nil {
			return 0
		}
		t, err := time.ParseDuration(string(*d))
		if err != nil || t < 0 || t > 100_000*time.Hour {
			refuse(field, fmt.Sprintf("%q is not a valid duration", *d), "use a duration such as 500ms, 10s or 1m30s")
		}
		return t.Milliseconds()
	}
	var perTry int64
	if t := from.Timeouts; t != nil {
		r.timeout, perTry = span(".timeouts.request", t.Request), span(".timeouts.backendRequest", t.BackendRequest)
		if r.timeout > 0 && perTry > r.timeout {
			refuse(".timeouts.backendRequest", "is longer than the request timeout", "use a value no greater than timeouts.request")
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
		if perTry > 0 {
			r.timeout = perTry
		}
		return
	}
	// Gateway API: connections that fail or end without an answer are tried again whenever retries are asked for.
	r.retry = &ir.RetryPolicy{On: "connect-failure,refused-stream,reset"}
	if perTry > 0 {
		r.retry.PerTryTimeoutMillis = &perTry
	}
	for i, code := range retry.Codes {
		if code < 400 || code > 599 {
			refuse(fmt.Sprintf(".retry.codes[%d]", i), fmt.Sprintf("%d is not an error status code", code), "400 to 599")
			continue
		}
		r.retry.StatusCodes = append(r.retry.StatusCodes, uint32(code))
	}
	if len(r.retry.StatusCodes) > 0 {
		r.retry.On += ",retriable-status-codes"
	}
	if retry.Attempts != nil {
		if n := *retry.Attempts; n < 0 || n > 1000 {
			refuse(".retry.attempts", fmt.Sprintf("%d is not a valid number of attempts", n), "0 to 1000")
		} else {
			attempts := uint32(n)
			r.retry.NumRetries = &attempts
		}
	}
	if ms := span(".retry.backoff", retry.Backoff); ms > 0 {
		r.retry.BackoffMillis = &ms
		l.warn(codeUnsupported, r.path+".retry.backoff", fmt.Sprintf("Envoy cannot enforce a minimum delay: the first retry waits a random time of up to %s, and the limit grows with each retry", *retry.Backoff),
			"do not rely on a minimum delay, or remove backoff")
	}
}
