package translators_test

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"sigs.k8s.io/gateway-api/pkg/features"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/frontend/gatewayapi"
)

// featureSample uses a feature, and names the part of the IR that shows its effect.
type featureSample struct{ input, effect string }

// samplesOf17 has the features that Gateway API 1.7 adds.
func samplesOf17() map[string]featureSample {
	route := func(kind, rule string) string {
		return gatewayWith(httpListener, "") + routeOf(kind, "r", "rules: [{"+rule+"}]")
	}
	auth := func(fields string) string {
		filter := "{type: ExternalAuth, externalAuth: {protocol: HTTP, backendRef: {name: next, port: 80}, " + fields + "}}"
		return route("HTTPRoute", "filters: ["+filter+"], "+forwardToWeb)
	}
	const (
		userHeader = "http: {allowedResponseHeaders: [X-User]}"
		setHeader  = "filters: [{type: RequestHeaderModifier, requestHeaderModifier: {set: [{name: x-a, value: modified}]}}], "
		rewrite    = "filters: [{type: URLRewrite, urlRewrite: {hostname: inner.test}}]"
	)
	return map[string]featureSample{
		"GRPCRouteRequestHeaderModifier":   {route("GRPCRoute", setHeader+forwardToWeb), "modified"},
		"HTTPRouteBackendURLRewrite":       {route("HTTPRoute", "backendRefs: [{name: web, port: 80, "+rewrite+"}]"), "inner.test"},
		"HTTPRouteRetryCodes":              {route("HTTPRoute", "retry: {codes: [507]}, "+forwardToWeb), "[507]"},
		"HTTPRouteExternalAuth":            {auth(userHeader), "x-user"},
		"HTTPRouteExternalAuthHTTP":        {auth("http: {path: /verify, allowedResponseHeaders: [X-User]}"), "/verify"},
		"HTTPRouteExternalAuthForwardBody": {auth(userHeader + ", forwardBody: {maxSize: 4321}"), ":4321"},
		"GatewayListenerFilters":           {gatewayWith("{name: l, port: 8080, protocol: HTTP, "+listenerFilter+"}", ""), ""},
		"GatewayAddressRoutability":        {gatewayWith(httpListener, "addresses: [{routability: example.com/vpc}]"), ""},
		"GatewayAddressRoutabilityCluster": {gatewayWith(httpListener, "addresses: [{routability: Cluster}]"), ""},
	}
}

func (s featureSample) works(t *testing.T) bool {
	r := newScenario(t, gatewayBase+s.input).last
	text, err := json.Marshal(r.Program.RouteConfigs)
	if err != nil {
		t.Fatal(err)
	}
	hasProblem := slices.ContainsFunc(r.Diagnostics, func(d snapshot.Diagnostic) bool { return d.Severity != snapshot.Info })
	return !hasProblem && strings.Contains(string(text), s.effect)
}

// The GatewayClass declares the features of 1.6 that the conformance suite tests, and a feature of 1.7 exactly if its sample works.
func TestDeclaredGatewayFeatures(t *testing.T) {
	t.Parallel()
	want := []string{"HTTPRouteRetry", "HTTPRouteRetryBackendTimeout"} // 1.7 has removed these.
	undeclared := []string{"GatewayInfrastructure", "ClusterTrustBundle", "GatewayRouteHostnameIntersectionPrecedence"}
	for f := range features.AllFeatures {
		isMesh := features.MeshCoreFeatures.Has(f) || features.MeshExtendedFeatures.Has(f)
		_, hasSample := samplesOf17()[string(f.Name)]
		if !isMesh && !hasSample && !slices.Contains(undeclared, string(f.Name)) {
			want = append(want, string(f.Name))
		}
	}
	for name, sample := range samplesOf17() {
		if sample.works(t) {
			want = append(want, name)
		}
	}
	for _, name := range gatewayapi.Features {
		if !slices.Contains(want, name) {
			t.Errorf("%s is declared, but is unknown or does not work", name)
		}
	}
	for _, name := range want {
		if !slices.Contains(gatewayapi.Features, name) {
			t.Errorf("%s is not declared", name)
		}
	}
	if !slices.IsSorted(gatewayapi.Features) {
		t.Error("the features are not sorted, which the API asks for")
	}
	if n := len(gatewayapi.Features); n > 64 {
		t.Errorf("there are %d features, and the CRD allows 64", n)
	}
}
