package routepolicy

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file finds the fields of another gateway's policy that can reject a request.

var (
	// securityPolicySettings are the fields of a SecurityPolicy that reject no request. Every other field is a guard.
	securityPolicySettings = []string{"targetRef", "targetRefs", "targetSelectors", "mergeType", "cors"}
	// trafficPolicyGuards are the fields of a TrafficPolicy that limit access, including the names in earlier releases.
	trafficPolicyGuards = []string{"acl", "apiKeyAuth", "apiKeyAuthentication", "basicAuth", "extAuth", "jwt", "jwtAuth", "oauth2", "rbac"}
)

// foreignGuards returns a guard for each of the policy's fields that limit access, sorted by name.
func foreignGuards(o *snapshot.Object) (guards []ir.PolicyGuard) {
	var doc struct{ Spec map[string]any }
	_ = json.Unmarshal(o.Raw, &doc) // a spec that is not an object has no targets
	spec := doc.Spec
	if o.GroupKind() == api.KindAuthorizationPolicy {
		if o.Annotations["istio.io/dry-run"] == "true" || !istioRejects(spec) {
			return nil
		}
		return []ir.PolicyGuard{{Name: "rules", ForeignLogin: istioNeedsIdentity(spec)}}
	}
	for _, name := range slices.Sorted(maps.Keys(spec)) {
		if isForeignGuard(o.GroupKind(), name, spec[name]) {
			guards = append(guards, ir.PolicyGuard{Name: name, ForeignLogin: isForeignLogin(name, spec[name])})
		}
	}
	return guards
}

// isForeignGuard reports whether a field of another gateway's policy can reject a request.
func isForeignGuard(kind snapshot.GroupKind, name string, value any) bool {
	fields, _ := value.(map[string]any)
	hasActions := name == "authorization" || name == "acl"
	if value == nil {
		return false
	}
	if hasActions && allowsEveryRequest(fields) {
		return false
	}
	if list, isList := value.([]any); isList && len(list) == 0 && api.IsEnvoyExtension(kind) {
		return false
	}
	if kind == api.KindSecurityPolicy || api.IsEnvoyExtension(kind) {
		return !slices.Contains(securityPolicySettings, name)
	}
	isDisabled := fields["disable"] != nil || fields["enablement"] == "DisableAll"
	return !isDisabled && slices.ContainsFunc(trafficPolicyGuards, func(guard string) bool { return strings.EqualFold(guard, name) })
}

// isForeignLogin reports whether a guard asks for an identity. An unknown field counts as a login, which is harder to replace.
func isForeignLogin(name string, value any) bool {
	switch name {
	case "acl", "csrf":
		return false
	case "authorization":
		return findKey(value, "jwt") != ""
	}
	return true
}

// allowsEveryRequest reports whether Envoy Gateway's authorization or kgateway's acl has only the action "allow". Envoy Gateway
// denies without a defaultAction.
func allowsEveryRequest(fields map[string]any) bool {
	allows := func(action any) bool { return action == "Allow" || action == "allow" }
	rules, isList := fields["rules"].([]any)
	if !isList && fields["rules"] != nil {
		return false
	}
	for key := range fields {
		// A misspelled "rules" could hold a denial.
		if key != "rules" && key != "defaultAction" && key != "denyResponse" {
			return false
		}
	}
	return allows(fields["defaultAction"]) && !slices.ContainsFunc(rules, func(rule any) bool {
		fields, _ := rule.(map[string]any)
		return !allows(fields["action"])
	})
}

// istioRejects reports whether an AuthorizationPolicy can reject a request. An empty rule matches every request.
func istioRejects(spec map[string]any) bool {
	rules, isList := spec["rules"].([]any)
	switch spec["action"] {
	case "AUDIT":
		return false
	case nil, "ALLOW":
		return !slices.ContainsFunc(rules, func(rule any) bool {
			fields, ok := rule.(map[string]any)
			return ok && len(fields) == 0
		})
	}
	isUnreadable := !isList && spec["rules"] != nil
	return len(rules) > 0 || isUnreadable
}

// istioNeedsIdentity reports whether an AuthorizationPolicy calls an auth server, or tests a token or a client certificate.
func istioNeedsIdentity(spec map[string]any) bool {
	rules, _ := json.Marshal(spec["rules"]) // It was decoded from JSON.
	testsClaims := strings.Contains(string(rules), `"request.auth.`)
	testsPrincipal := findKey(spec["rules"], "requestPrincipals", "notRequestPrincipals", "principals", "notPrincipals") != ""
	return spec["action"] == "CUSTOM" || testsClaims || testsPrincipal
}

// findKey returns one of the keys that a JSON value sets at any depth, or "". The values false and 0 do not count.
func findKey(value any, keys ...string) string {
	var children []any
	switch value := value.(type) {
	case []any:
		children = value
	case map[string]any:
		for _, key := range slices.Sorted(maps.Keys(value)) {
			isSet := value[key] != nil && value[key] != false && value[key] != 0.0
			if isSet && slices.Contains(keys, key) {
				return key
			}
			children = append(children, value[key])
		}
	}
	for _, child := range children {
		if key := findKey(child, keys...); key != "" {
			return key
		}
	}
	return ""
}
