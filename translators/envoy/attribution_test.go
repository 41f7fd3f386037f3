package envoy

import (
	"maps"
	"slices"
	"strings"
	"testing"

	filev3 "github.com/envoyproxy/go-control-plane/envoy/extensions/access_loggers/file/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/internal/irname"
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

func TestAttributionLogFieldsAreReserved(t *testing.T) {
	t.Parallel()
	manager, file := &hcmv3.HttpConnectionManager{}, &filev3.FileAccessLog{}
	attributeRequests(manager, nil, rejectionExpression(nil), new(checks.Errors))
	if err := manager.AccessLog[0].GetTypedConfig().UnmarshalTo(file); err != nil {
		t.Fatal(err)
	}
	delete(file.GetLogFormat().GetJsonFormat().Fields, irname.GRPCStatusField) // A user's field replaces it.
	if got := slices.Sorted(maps.Keys(file.GetLogFormat().GetJsonFormat().Fields)); !slices.Equal(got, irname.AttributionLogFields) {
		t.Errorf("irname.AttributionLogFields must be %q", got)
	}
}

func TestOlderRemoteProxyLacksRouteMetrics(t *testing.T) {
	t.Parallel()
	chain := &ir.FilterChain{Name: "c", HTTP: &ir.HTTPChain{StatPrefix: "c", RouteConfig: "r", Settings: &ir.HTTPSettings{}}}
	e := NewEmitter(Options{})
	e.Attribute(nil, nil)
	e.CountRoutes(nil, nil)
	out := e.Emit(&ir.Program{RouteConfigs: []*ir.RouteConfig{{Name: "r"}},
		Listeners: []*ir.Listener{{Name: "l", Address: "127.0.0.1", Port: 8080, Chains: []*ir.FilterChain{chain}}}})
	if len(out.Diagnostics) > 0 {
		t.Fatal(out.Diagnostics)
	}
	fit, lacks := Fit("1.36.4")(out.Resources[ir.TypeListener][0])
	if lacks != noRouteMetrics(36) || strings.Contains(string(fit.Value), "access_loggers.stats") {
		t.Errorf("the listener lacks %q, and is %q", lacks, fit.Value)
	}
}
