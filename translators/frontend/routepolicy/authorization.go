package routepolicy

import (
	"fmt"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/translators/internal/policyfield"
	"github.com/chancery-gateway/chancery/translators/ir"
)

var codeSplitClaim = snapshot.Notice.Code("CH-ATTACH-503", "Name of a claim is split at a dot",
	"An allow rule of authorization names a claim such as example.com/role. A dot selects a nested claim, so the rule does not match a single claim with that name.",
	"Write a backslash before each dot that is part of the name.")

// authorization leaves out an invalid allow rule, which admits fewer requests. Any error in a deny rule makes the guard invalid.
func (t *translation) authorization(path string, c *v1alpha1.Authorization) *ir.Authorization {
	if c.Allow == nil && c.Deny == nil {
		t.invalid(path, "the guard has no rules", "set allow, deny or both")
	}
	return &ir.Authorization{
		Allow: alternatives(t, path+".allow", c.Allow, ruleReader{translation: t}.rule),
		Deny:  policyfield.Each(t.Checker, path+".deny", c.Deny, ruleReader{translation: t, denies: true}.rule),
	}
}

// ruleReader translates the rules of allow or of deny.
type ruleReader struct {
	*translation
	denies bool
}

func (r ruleReader) rule(path string, c v1alpha1.AuthorizationRule) ir.AuthorizationRule {
	if c.Claims == nil && c.Headers == nil && c.Addresses == nil {
		r.invalid(path, "the rule has no condition", "set claims, headers or addresses")
	}
	return ir.AuthorizationRule{
		Claims:    r.conditions(path+".claims", c.Claims, r.claim),
		Headers:   r.conditions(path+".headers", c.Headers, r.Header),
		Addresses: ruleValues(r, path+".addresses", c.Addresses, r.addressRange),
	}
}

func (r ruleReader) conditions(path string, list []v1alpha1.IdentityCondition, name func(path, value string) string) []ir.IdentityCondition {
	return policyfield.Each(r.Checker, path, list, func(path string, c v1alpha1.IdentityCondition) ir.IdentityCondition {
		if c.Values == nil && c.Suffixes == nil {
			r.invalid(path, "the condition has nothing to compare with", "set values, suffixes or both")
		}
		return ir.IdentityCondition{
			Name:     name(path+".name", c.Name),
			Values:   ruleValues(r, path+".values", c.Values, r.exactText),
			Suffixes: ruleValues(r, path+".suffixes", c.Suffixes, r.exactText),
		}
	})
}

// ruleValues converts a list of which one value must match. Only an allow rule works without an invalid value.
func ruleValues[To any](r ruleReader, path string, list []string, convert func(path, value string) To) []To {
	if r.denies {
		return policyfield.Each(r.Checker, path, list, convert)
	}
	return allowList(r.translation, path, list, convert)
}

func (r ruleReader) exactText(path, value string) string {
	if r.rejectsPattern(path, value) {
		return value
	}
	return r.literal(path, value)
}

func (r ruleReader) claim(path, name string) string {
	if r.rejectsPattern(path, name) {
		return name
	}
	keys := ir.ClaimPath(name)
	splitsDomain := len(keys) > 1 && strings.Contains(name, "/") && !strings.Contains(name, `\.`)
	if splitsDomain && !r.denies { // A deny rule reads both claims.
		r.report(snapshot.Warning, codeSplitClaim, path, fmt.Sprintf("%q selects a claim inside the object %q", name, keys[0]),
			"for a single claim with that name, write "+strings.ReplaceAll(name, ".", `\.`))
	}
	return r.claimName(path, name)
}

// rejectsPattern reports a pattern in a deny rule. If it compared "*@example.com" exactly, it would reject no user of that domain.
func (r ruleReader) rejectsPattern(path, value string) bool {
	if !r.denies || !readsAsPattern(value) {
		return false
	}
	r.invalid(path, "the value reads as a pattern, but rules have no patterns",
		`use suffixes or list the exact values, and write \* or \^ for the character itself`)
	return true
}
