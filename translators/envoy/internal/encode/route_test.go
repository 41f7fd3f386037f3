package encode

import (
	"errors"
	"testing"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestRouteEncodesItsSettings(t *testing.T) {
	t.Parallel()
	root := ir.Match{PathKind: ir.PathSegments, Path: "/"}
	to := []ir.WeightedCluster{{Cluster: "web"}}
	withCORS := func(name, value string) ir.Route {
		return ir.Route{Match: root, Redirect: &ir.Redirect{}, CORS: &ir.CORS{}, ResponseHeaders: ir.HeaderChanges{Add: []ir.HeaderValue{{Name: name, Value: value, Append: true}}}}
	}
	const varyOrigin = `{"header": {"key": "vary", "value": "Origin"}}`
	for name, tc := range map[string]struct {
		route ir.Route
		want  string // the fields other than the match
	}{
		"empty rewrite of the root": {ir.Route{Match: root, Forward: &ir.Forward{Clusters: to, PrefixRewrite: new("")}},
			`"route": {"cluster": "web", "timeout": "0s", "prefixRewrite": "/"}`},
		"hash of a query parameter": {ir.Route{Match: root, Forward: &ir.Forward{Clusters: to, Hash: []ir.HashPolicy{{Query: "user"}}}},
			`"route": {"cluster": "web", "timeout": "0s", "hashPolicy": [{"queryParameter": {"name": "user"}}]}`},
		"redirect without the query": {ir.Route{Match: root, Redirect: &ir.Redirect{StripQuery: true}}, `"redirect": {"stripQuery": true}`},
		"CORS with its own Vary: Origin": {withCORS("Vary", "origin"),
			`"redirect": {}, "responseHeadersToAdd": [{"header": {"key": "Vary", "value": "origin"}}]`},
		"CORS with another Vary": {withCORS("vary", "Accept"),
			`"redirect": {}, "responseHeadersToAdd": [{"header": {"key": "vary", "value": "Accept"}}, ` + varyOrigin + `]`},
		"CORS with another header": {withCORS("x-a", "Origin"),
			`"redirect": {}, "responseHeadersToAdd": [{"header": {"key": "x-a", "value": "Origin"}}, ` + varyOrigin + `]`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var w Writer
			var f checks.Errors
			w.Route(&tc.route, func(string) bool { return true }, nil, nil, &f)
			got, want := &routev3.Route{}, &routev3.Route{}
			if err := errors.Join(proto.Unmarshal(w.Buffer, got), protojson.Unmarshal([]byte(`{"match": {"prefix": "/"}, `+tc.want+`}`), want)); err != nil {
				t.Fatal(err)
			}
			if len(f) > 0 || !proto.Equal(got, want) {
				t.Errorf("got %v with the errors %v, want %v", got, f, want)
			}
		})
	}
}

func TestMissingDenominatorIsReportedOnce(t *testing.T) {
	t.Parallel()
	var f checks.Errors
	runtimeFraction("", &ir.Fraction{Numerator: 1}, &f)
	if len(f) != 1 || f[0].Message != "denominator 0 must be one of 100, 10000, 1000000" {
		t.Errorf("got %v", f)
	}
}

func TestProbesComeOnlyFromEmissarysModuleResource(t *testing.T) {
	t.Parallel()
	module := ir.Origin{Group: "getambassador.io", Kind: "Module"}
	for name, tc := range map[string]struct {
		origins []ir.Origin
		want    bool
	}{
		"Module resource": {[]ir.Origin{module}, true},
		"other group":     {[]ir.Origin{{Group: "example.com", Kind: "Module"}}, false},
		"other kind":      {[]ir.Origin{{Group: module.Group, Kind: "Mapping"}}, false},
		"further origin":  {[]ir.Origin{module, {Kind: "Ingress"}}, false},
	} {
		if got := IsProbe(&ir.Route{Origins: tc.origins}); got != tc.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
