package envoy

import (
	"testing"

	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestRulePath(t *testing.T) {
	for _, c := range []struct {
		kind, name string
		rule       uint32
		want       string
	}{
		{"Mapping", "app/web-1", 0, ""},
		{"HTTPRoute", "app/web-1-2-0", 3, "spec.rules[2]"},
		{"Ingress", "app/web-1-2-3", 0, "spec.rules[2].http.paths[3]"},
		{"Ingress", "app/web-1-2-3-0-1", 0, "spec.rules[2].http.paths[3]"}, // Knative
		{"Ingress", "app/web-1-default-backend-tls", 0, "spec.defaultBackend"},
		{"Ingress", "made-by-a-module", 0, ""},
	} {
		r := &ir.Route{Name: c.name, Rule: c.rule, Origins: []ir.Origin{{Kind: c.kind, Namespace: "app", Name: "web-1"}}}
		if got := RulePath(r); got != c.want {
			t.Errorf("%s %s: got %q, want %q", c.kind, c.name, got, c.want)
		}
	}
}

func TestGuardsThatShareAFilterAreAllNamed(t *testing.T) {
	found := rejections{}
	for _, name := range []string{"b", "a", "b"} {
		found.add("limit", "localRateLimit", []ir.Origin{{Kind: "RoutePolicy", Namespace: "app", Name: name}})
	}
	if got := found["limit"].fields(); got["guard"] != "localRateLimit" || got["policy"] != "RoutePolicy/app/a,RoutePolicy/app/b" {
		t.Errorf("got %v", got)
	}
}
