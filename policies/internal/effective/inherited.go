package effective

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// fieldSet has a bit for each element of inheritable.
type fieldSet uint64

// inheritable lists the fields of input.route that a RoutePolicy, AuthService, Host or BackendTLSPolicy can supply.
var inheritable = func() []string {
	fields := []string{"auth.external", "auth.client_certificate", "cleartext"} // No RoutePolicy supplies these.
	for _, f := range v1alpha1.Fields {
		fields = append(fields, f.Supplies...)
	}
	return sortedSet(fields)
}()

func (s fieldSet) has(field string) bool {
	i, found := slices.BinarySearch(inheritable, field)
	return found && s&(1<<i) != 0
}

// accessFields are the fields of input.route that guards supply. A rate limit rejects no client for good.
var accessFields = func() (fields []string) {
	for _, f := range v1alpha1.Fields {
		if f.Class == v1alpha1.ClassGuard {
			fields = append(fields, f.Supplies...)
		}
	}
	return slices.DeleteFunc(sortedSet(fields), func(field string) bool { return field == "rate_limit" })
}()

// controlsAccess reports whether a field of input.route describes who may use the route.
func controlsAccess(field string) bool {
	return strings.HasPrefix(field, "auth.") || slices.Contains(accessFields, field)
}

// inheritedFields returns the fields that the object leaves to others.
func (b *builder) inheritedFields(r builtRoute) (set fieldSet) {
	var rule sourceRule
	if r.source.api == gatewayAPI {
		rule = b.rule(r.source)
	}
	for i, field := range inheritable {
		if appliesTo(r, field) && !b.setsItself(r, rule, field) {
			set |= 1 << i
		}
	}
	return set
}

// appliesTo reports whether another object can change the field of the route. Most settings need a backend.
func appliesTo(r builtRoute, field string) bool {
	switch field {
	case "cleartext", "rate_limit", "header_changes", "error_pages", "access_log":
		return true
	}
	return controlsAccess(field) || r.Action == "forward"
}

// setsItself reports whether the route's object sets the field. Its value then takes precedence over those of other objects.
func (b *builder) setsItself(r builtRoute, rule sourceRule, field string) bool {
	m := b.mapping()
	switch field {
	case "timeout_ms", "timeout_omitted":
		singleTryTimeout := rule.Timeouts.BackendRequest != "" && rule.Retry == nil
		return m.Timeout != nil || rule.Timeouts.Request != "" || singleTryTimeout || r.source.timeout != ""
	case "idle_timeout_ms":
		return m.IdleTimeout != nil
	case "connect_timeout_ms":
		return m.ConnectTimeout != nil
	case "retries":
		return m.RetryPolicy != nil || rule.Retry != nil || r.source.attempts != ""
	case "circuit_breaker":
		return m.CircuitBreakers != nil
	case "load_balancer":
		return m.LoadBalancer != nil
	case "load_balancer.session_persistence":
		return rule.SessionPersistence != nil
	case "cors":
		return r.CORS != nil
	case "upgrades":
		return m.AllowUpgrade != nil
	case "rewrite":
		return r.Rewrite != nil && !b.hasDefaultRewrite(r)
	case "cleartext":
		return r.source.api == gatewayAPI // The route chooses its listeners.
	case "backends.health_check":
		return len(m.HealthChecks) > 0
	case "backends.idle_timeout_ms":
		return m.ClusterIdleTimeout != nil
	case "backends.tcp_keepalive":
		return m.KeepAlive != nil
	case "backends.tls", "backends.tls_verified":
		// A Gateway API route has no field for TLS.
		return r.source.api != gatewayAPI && slices.ContainsFunc(r.Backends, func(to Backend) bool { return to.TLS })
	}
	return strings.HasPrefix(field, "auth.") && r.Auth.Bypassed
}

// hasDefaultRewrite reports whether the route's only rewrite is the one to "/" that Mappings and Ingresses have by default.
func (b *builder) hasDefaultRewrite(r builtRoute) bool {
	toRoot := equals(r.Rewrite.Prefix, "/") && *r.Rewrite == Rewrite{Prefix: r.Rewrite.Prefix}
	return toRoot && r.source.api != gatewayAPI && b.mapping().Rewrite == nil
}

// Missing returns what another object could supply to change a policy's result, or 0. relevant selects the fields on which
// the result depends.
func (in *Input) Missing(relevant func(candidates []string, isCandidate func(path string) bool) []string) snapshot.Missing {
	candidates := slices.DeleteFunc(slices.Clone(inheritable), func(field string) bool { return !in.inherited.has(field) })
	if len(candidates) == 0 {
		return 0
	}
	fields := relevant(candidates, func(path string) bool {
		return slices.ContainsFunc(candidates, func(field string) bool { return in.Source.refersTo(path, field) })
	})
	switch {
	case slices.ContainsFunc(fields, controlsAccess):
		return snapshot.MissingGuard
	case len(fields) > 0:
		return snapshot.MissingSetting
	}
	return 0
}

// WithoutHeaderChanges returns the JSON of the input with an empty header_changes, or nil if the route changes no header.
func (in *Input) WithoutHeaderChanges() []byte {
	var document map[string]any
	_ = json.Unmarshal(in.JSON, &document) // This package has encoded it.
	route, _ := document["route"].(map[string]any)
	if changes, _ := route["header_changes"].([]any); len(changes) == 0 {
		return nil
	}
	route["header_changes"] = []any{}
	return marshal(document)
}

// refersTo reports whether the path of a result, a field of the input or of the source object, names the input field.
func (s Source) refersTo(path, field string) bool {
	if strings.HasPrefix(path, "spec") {
		own := s.Field(field)
		if ir.IsBelow(own, path) {
			return true
		}
		return own != s.Field("") && ir.IsBelow(path, own)
	}
	path = strings.TrimPrefix(strings.TrimPrefix(path, "input."), "route.")
	if list, _, indexed := strings.Cut(path, "["); indexed {
		path = list
	}
	return ir.IsBelow(path, field) || ir.IsBelow(field, path)
}
