package effective

import (
	"fmt"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// policySettings maps fields of input.route to the RoutePolicy fields that can supply them.
var policySettings = []struct {
	set          fieldSet
	input, field string
	isSet        func(*ir.TrafficSettings) bool
}{
	{timeoutFields, "timeout_ms", "spec.timeouts.request", func(s *ir.TrafficSettings) bool { return s.TimeoutMillis != nil }},
	{idleFields, "idle_timeout_ms", "spec.timeouts.idle", func(s *ir.TrafficSettings) bool { return s.IdleTimeoutMillis != nil }},
	{retryFields, "retries", "spec.retry", func(s *ir.TrafficSettings) bool { return s.Retry != nil }},
	{corsFields, "cors", "spec.cors", func(s *ir.TrafficSettings) bool { return s.CORS != nil }},
	{breakerFields, "circuit_breaker", "spec.circuitBreaker", func(s *ir.TrafficSettings) bool { return s.CircuitBreaker != nil }},
	{bodyFields, "body_limit_bytes", "spec.bodyLimit", func(s *ir.TrafficSettings) bool { return s.BodyLimit != nil }},
}

// settingPolicies returns the RoutePolicies whose traffic settings apply to a route of the object.
func (b *builder) settingPolicies(node *ir.Route) (policies []*ir.RoutePolicy) {
	for _, ref := range node.Policies {
		own := b.fragments[ref]
		if own == nil || own.Policy == nil {
			continue
		}
		if p := own.Policy; p.Namespaces == nil || slices.Contains(p.Namespaces, b.object.Namespace) {
			policies = append(policies, p)
		}
	}
	return policies
}

// Help names the field to change for a policy's result, or returns "". Rules name fields of the input, such as timeout_ms, which
// the route's API may spell differently or leave to a RoutePolicy. d.Path must be the rule's own path.
func (in *Input) Help(d *snapshot.Diagnostic) string {
	const annotation = "a RoutePolicy, and name that policy in the route's annotation " + v1alpha1.AnnotationRoutePolicies
	path := strings.TrimPrefix(strings.TrimPrefix(d.Path, "input."), "route.")
	name, _, _ := strings.Cut(path, ".")
	field := in.Source.Field(path)
	hasField := field != in.Source.Field("")
	for _, setting := range policySettings {
		if setting.input != name || in.inherited&setting.set == 0 {
			continue
		}
		var setters []string
		for _, p := range in.policies {
			if setting.isSet(&p.Settings) {
				setters = append(setters, p.Origin.Ref.String())
			}
		}
		if len(setters) > 0 {
			return fmt.Sprintf("the value comes from %s of %s", setting.field, strings.Join(setters, " or "))
		}
		if !hasField {
			return fmt.Sprintf("set %s in %s", setting.field, annotation)
		}
	}
	if d.Missing == snapshot.MissingGuard {
		return "set the required guard in " + annotation
	}
	// A name without an underscore, such as "hosts", may be an ordinary word of the message.
	quotesInput := strings.Contains(path, "_") && strings.Contains(d.Message, path)
	if quotesInput && hasField && !strings.HasSuffix(field, path) {
		return fmt.Sprintf("in this object, %s is the field %s", path, field)
	}
	return ""
}
