package ir

import (
	"strings"
	"testing"
)

func TestRouteComparerIgnoresSources(t *testing.T) {
	t.Parallel()
	inherited := &Route{Name: "a", Sources: new(Sources).With(Source{Field: "retry", Object: Origin{Name: "policy"}})}
	var comparer RouteComparer
	if !comparer.Equal(inherited, &Route{Name: "a"}) || comparer.Equal(inherited, &Route{Name: "b"}) {
		t.Error("only the names should decide")
	}
}

func TestFeatureStringHidesTheCredentialsOfURLs(t *testing.T) {
	t.Parallel()
	f := &Feature{ExternalAuth: &ExternalAuth{Service: Service{URL: "http://user:secret@auth/check?token=secret"}}}
	if got := f.String(); !strings.HasPrefix(got, "external auth by http://xxxxx@auth/check?xxxxx") {
		t.Errorf("got %q", got)
	}
}

func TestFeatureStringHidesTheHeaderValuesOfRules(t *testing.T) {
	t.Parallel()
	rule := AuthorizationRule{Headers: []IdentityCondition{{Name: "x-key", Values: []string{"secret"}}}}
	f := &Feature{Authorization: &Authorization{Allow: []AuthorizationRule{rule}}}
	if got := f.String(); got != "authorization: allow header x-key=xxxxx" || rule.Headers[0].Values[0] != "secret" {
		t.Errorf("got %q, and the rule %v", got, rule)
	}
}
