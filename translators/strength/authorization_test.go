package strength

import (
	"testing"

	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestEditsOfADomainSuffix(t *testing.T) {
	t.Parallel()
	suffix := func(text string) []ir.AuthorizationRule {
		return []ir.AuthorizationRule{{Claims: []ir.IdentityCondition{{Name: "email", Suffixes: []string{text}}}}}
	}
	value := func(text string) []ir.AuthorizationRule {
		return []ir.AuthorizationRule{{Claims: []ir.IdentityCondition{{Name: "email", Values: []string{text}}}}}
	}
	type rules = ir.Authorization
	for name, c := range map[string]struct {
		was, now rules
		widens   bool
	}{
		"the same domain":        {rules{Allow: suffix("example.com")}, rules{Allow: suffix("example.com")}, false},
		"a subdomain":            {rules{Allow: suffix("example.com")}, rules{Allow: suffix("eu.example.com")}, false},
		"only its addresses":     {rules{Allow: suffix("example.com")}, rules{Allow: suffix("@example.com")}, false},
		"one of its users":       {rules{Allow: suffix("example.com")}, rules{Allow: value("ann@example.com")}, false},
		"its subdomains too":     {rules{Allow: suffix("@example.com")}, rules{Allow: suffix("example.com")}, true},
		"a longer domain":        {rules{Allow: suffix("example.com")}, rules{Allow: suffix("notexample.com")}, true},
		"a longer domain's user": {rules{Allow: suffix("example.com")}, rules{Allow: value("eve@notexample.com")}, true},
		"a wider deny rule":      {rules{Deny: suffix("notexample.com")}, rules{Deny: suffix("example.com")}, false},
	} {
		t.Run(name, func(t *testing.T) {
			got := CertainlyHas([]*ir.Feature{{Authorization: &c.now}}, &ir.Feature{Authorization: &c.was}, nil)
			if got == c.widens {
				t.Errorf("the new rules reject as much: %t", got)
			}
		})
	}
}
