package effective

import (
	"cmp"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
)

// fieldSet selects elements of inheritable.
type fieldSet uint16

const (
	authFields fieldSet = 1 << iota
	guardFields
	limitFields
	timeoutFields
	idleFields
	retryFields
	cleartextFields
	backendTLSFields
	breakerFields
	balancerFields
	corsFields
	bodyFields
)

// inheritable lists the fields of input.route that a RoutePolicy, AuthService, Host or BackendTLSPolicy can supply.
var inheritable = []struct {
	set     fieldSet
	missing snapshot.Missing
	fields  []string
}{
	{authFields, snapshot.MissingGuard, []string{"auth.required", "auth.methods", "auth.external", "auth.client_certificate", "auth.fail_open", "auth.optional"}},
	{guardFields, snapshot.MissingGuard, []string{"guards", "ip_rules"}},
	{limitFields, snapshot.MissingSetting, []string{"rate_limit"}},
	{timeoutFields, snapshot.MissingSetting, []string{"timeout_ms", "timeout_omitted"}},
	{idleFields, snapshot.MissingSetting, []string{"idle_timeout_ms"}},
	{retryFields, snapshot.MissingSetting, []string{"retries"}},
	{cleartextFields, snapshot.MissingSetting, []string{"cleartext"}},
	{backendTLSFields, snapshot.MissingSetting, []string{"backends.tls", "backends.tls_verified"}},
	{breakerFields, snapshot.MissingSetting, []string{"circuit_breaker"}},
	{balancerFields, snapshot.MissingSetting, []string{"load_balancer"}},
	{corsFields, snapshot.MissingSetting, []string{"cors"}},
	{bodyFields, snapshot.MissingSetting, []string{"compression", "body_limit_bytes", "error_pages", "grpc_web"}},
}

// inheritedFields returns the fields that the object leaves to others. A field that it sets takes precedence over theirs.
func (b *builder) inheritedFields(r builtRoute) fieldSet {
	set, m, isGatewayAPI := guardFields|limitFields, b.mapping(), r.source.api == gatewayAPI
	var rule sourceRule
	if isGatewayAPI {
		rule = b.rule(r.source)
	}
	add := func(fields fieldSet, inherited bool) {
		if inherited {
			set |= fields
		}
	}
	forwards := r.Action == "forward"
	singleTryTimeout := rule.Timeouts.BackendRequest != "" && rule.Retry == nil
	ownTimeout := m.Timeout != nil || rule.Timeouts.Request != "" || singleTryTimeout
	add(authFields, !r.Auth.Bypassed)
	add(timeoutFields, forwards && !ownTimeout && r.source.timeout == "")
	add(idleFields, forwards && m.IdleTimeout == nil)
	add(retryFields, forwards && m.RetryPolicy == nil && rule.Retry == nil && r.source.attempts == "")
	add(breakerFields, forwards && m.CircuitBreakers == nil)
	add(balancerFields, forwards && m.LoadBalancer == nil)
	add(corsFields, forwards && r.CORS == nil)
	add(bodyFields, forwards)
	add(cleartextFields, !isGatewayAPI) // a Gateway API route chooses its listeners
	add(backendTLSFields, isGatewayAPI)
	return set
}

// Missing returns what another object could supply to change a policy's result, or 0. relevant selects the fields on which
// the result depends.
func (in *Input) Missing(relevant func(candidates []string, isCandidate func(path string) bool) []string) (missing snapshot.Missing) {
	var candidates []string
	for _, group := range inheritable {
		if in.inherited&group.set != 0 {
			candidates = append(candidates, group.fields...)
		}
	}
	if candidates == nil {
		return 0
	}
	fields := relevant(candidates, func(path string) bool {
		return slices.ContainsFunc(candidates, func(field string) bool { return in.Source.refersTo(path, field) })
	})
	for _, group := range inheritable {
		if slices.ContainsFunc(group.fields, func(field string) bool { return slices.Contains(fields, field) }) {
			missing = cmp.Or(missing, group.missing)
		}
	}
	return missing
}

// refersTo reports whether the path of a result, a field of the input or of the source object, names the input field.
func (s Source) refersTo(path, field string) bool {
	within := func(inner, outer string) bool {
		return inner == outer || strings.HasPrefix(inner, outer+".") || strings.HasPrefix(inner, outer+"[")
	}
	if strings.HasPrefix(path, "spec") {
		own := s.Field(field)
		if within(own, path) {
			return true
		}
		return own != s.Field("") && within(path, own)
	}
	path = strings.TrimPrefix(strings.TrimPrefix(path, "input."), "route.")
	if list, _, indexed := strings.Cut(path, "["); indexed {
		path = list
	}
	return within(path, field) || within(field, path)
}
