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
		"hash of cookies and the address": {ir.Route{Match: root, Forward: &ir.Forward{Clusters: to, Hash: []ir.HashPolicy{
			{Cookie: &ir.HashCookie{Name: "a"}}, {Cookie: &ir.HashCookie{Name: "b", TTLSeconds: new(int64(60))}}, {SourceIP: true},
		}}}, `"route": {"cluster": "web", "timeout": "0s",
			"hashPolicy": [{"cookie": {"name": "a"}}, {"cookie": {"name": "b", "ttl": "60s"}}, {"connectionProperties": {"sourceIp": true}}]}`},
		"one backend with its own headers": {ir.Route{Match: root, Forward: &ir.Forward{
			Clusters: []ir.WeightedCluster{{Cluster: "web", RequestHeaders: ir.HeaderChanges{Remove: []string{"x-a"}}}}, Hash: []ir.HashPolicy{{Header: "x-b"}},
		}}, `"route": {"timeout": "0s", "hashPolicy": [{"header": {"headerName": "x-b"}}],
			"weightedClusters": {"clusters": [{"name": "web", "weight": 1, "requestHeadersToRemove": ["x-a"]}]}}`},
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

func TestOnlyAnExplicitRetryKeepsABufferedBody(t *testing.T) {
	t.Parallel()
	const buffered = 10 << 20
	for name, tc := range map[string]struct {
		forward ir.Forward
		want    uint64 // 0 for Envoy's default
	}{
		"default retries":               {ir.Forward{}, 64 << 10},
		"default retries with a mirror": {ir.Forward{Mirrors: []ir.Mirror{{}}}, 0},
		"explicit retry":                {ir.Forward{Retry: &ir.RetryPolicy{}}, 2 * buffered},
		"explicit retry with a limit":   {ir.Forward{Retry: &ir.RetryPolicy{MaxBodyBytes: 1000}}, 1000},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			buffer := &ir.Feature{BodyLimit: &ir.BodyLimit{MaxBytes: buffered, Buffer: true}}
			r := &ir.Route{Forward: &tc.forward, Defaults: ir.TrafficDefaults{Retry: true}, Features: []*ir.Feature{buffer}}
			if got := retryBufferLimit(r, r.EffectiveForward()); got != tc.want {
				t.Errorf("got %d, want %d", got, tc.want)
			}
		})
	}
}

func TestCopyWithoutARequestTimeoutIsLimited(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		forward ir.Forward
		header  string // the route's own x-envoy-upstream-rq-timeout-ms
		want    string
	}{
		"no idle timeout":        {ir.Forward{}, "", "300000"},
		"disabled idle timeout":  {ir.Forward{IdleTimeoutMillis: new(int64(0))}, "", "300000"},
		"idle timeout":           {ir.Forward{IdleTimeoutMillis: new(int64(3_600_000))}, "", "3600000"},
		"request timeout":        {ir.Forward{TimeoutMillis: 600_000, IdleTimeoutMillis: new(int64(1000))}, "", ""},
		"timeout in a header":    {ir.Forward{}, "1000", "1000"},
		"no timeout in a header": {ir.Forward{}, "0", "300000"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			got := ""
			headers := []ir.HeaderValue{{Name: "X-Envoy-Upstream-Rq-Timeout-Ms", Value: tc.header}}
			for _, m := range mirrorPolicy(&ir.Mirror{Cluster: "next"}, &tc.forward, headers, new(checks.Errors)).RequestHeadersMutations {
				if h := m.GetAppend().GetHeader(); h.GetKey() == "x-envoy-upstream-rq-timeout-ms" {
					got = h.GetValue()
				}
			}
			if got != tc.want {
				t.Errorf("got the timeout %q, want %q", got, tc.want)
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

func TestIdleTimeoutOutlastsAllTriesOfARequest(t *testing.T) {
	t.Parallel()
	perTry := new(int64(200_000))
	for name, tc := range map[string]struct {
		forward ir.Forward
		want    int64 // 0 for Envoy's default
	}{
		"disabled":                 {ir.Forward{IdleTimeoutMillis: new(int64(0))}, 24 * 86_400_000},
		"long timeout":             {ir.Forward{TimeoutMillis: 600_000}, 601_000},
		"two tries by default":     {ir.Forward{Retry: &ir.RetryPolicy{PerTryTimeoutMillis: perTry}}, 403_000},
		"three tries":              {ir.Forward{Retry: &ir.RetryPolicy{PerTryTimeoutMillis: perTry, NumRetries: new(uint32(2))}}, 604_000},
		"tries in a short timeout": {ir.Forward{TimeoutMillis: 3000, Retry: &ir.RetryPolicy{PerTryTimeoutMillis: perTry}}, 0},
	} {
		if got, set := idleTimeout(&tc.forward); set != (tc.want > 0) || set && got != tc.want {
			t.Errorf("%s: got %d and %v, want %d", name, got, set, tc.want)
		}
	}
}

func TestRemovalOfASegmentPrefixKeepsTheCaseRuleOfItsMatch(t *testing.T) {
	t.Parallel()
	for ignoreCase, want := range map[bool]string{false: `^/v1\.0/*`, true: `(?i)^/v1\.0/*`} {
		match := &ir.Match{PathKind: ir.PathSegments, Path: "/v1.0/", IgnoreCase: ignoreCase}
		if _, got := rewrite(&ir.Forward{PrefixRewrite: new("/")}, match, new(checks.Errors)); got.GetPattern().GetRegex() != want {
			t.Errorf("got %v, want %s", got, want)
		}
	}
}
