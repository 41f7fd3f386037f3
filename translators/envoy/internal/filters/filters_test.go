package filters

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	compressorv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/compressor/v3"
	authzv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/ext_authz/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	localv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/http/custom_response/local_response_policy/v3"
	"google.golang.org/protobuf/proto"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/build"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestMessageRejectsUnsupportedSettings(t *testing.T) {
	t.Parallel()
	fromFile := &ir.ErrorResponses{Rules: []ir.ErrorResponse{{Status: 404, File: "/dev/zero"}}}
	for want, filter := range map[string]ir.Filter{
		`"FAST" is not a valid strategy`:                       {Name: ir.FilterCompressor, Config: &ir.Compressor{Strategy: "FAST"}},
		`"MOST" is not a valid level`:                          {Name: ir.FilterCompressor, Config: &ir.Compressor{Level: "MOST"}},
		`the filter "pages" or its settings are not supported`: {Name: "pages", Config: &ir.ErrorResponses{}},
		"/dev/zero is not in an allowed directory":             {Name: ir.FilterCustomResponse, Config: fromFile},
	} {
		var f checks.Errors
		Message(&filter, nil, &f)
		if len(f) != 1 || f[0].Message != want {
			t.Errorf("got %v, want %s", f, want)
		}
	}
}

func TestErrorResponsesWithoutRulesHaveNoMatcher(t *testing.T) {
	t.Parallel()
	if got := customResponse(&ir.ErrorResponses{}, new(checks.Errors)); got.CustomResponseMatcher != nil {
		t.Errorf("got %v, and Envoy rejects an empty map", got)
	}
}

func TestErrorResponseWithJSONHasThatContentType(t *testing.T) {
	t.Parallel()
	got := localResponse(ir.ErrorResponse{JSON: map[string]string{"error": "gone"}}, new(checks.Errors))
	if got.BodyFormat.GetJsonFormat().AsMap()["error"] != "gone" || got.ResponseHeadersToAdd[0].Header.Value != "application/json" {
		t.Errorf("got %v", got)
	}
}

func TestOnlyEqualErrorPagesShareACase(t *testing.T) {
	t.Parallel()
	pages := &ir.ErrorResponses{Rules: []ir.ErrorResponse{
		{Status: 404, Text: "missing", From: "Any"}, {Status: 502, Text: "down", From: "Any"}, {Status: 503, Text: "down", From: "Any"},
	}}
	var got []string
	for _, c := range routeResponses(pages, false, new(checks.Errors)).CustomResponseMatcher.GetMatcherList().Matchers {
		page := &localv3.LocalResponsePolicy{}
		if err := c.OnMatch.GetAction().TypedConfig.UnmarshalTo(page); err != nil {
			t.Fatal(err)
		}
		got = append(got, page.BodyFormat.GetTextFormatSource().GetInlineString())
	}
	if want := []string{"missing", "down"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestUnusableAuthServiceFailsClosed(t *testing.T) {
	t.Parallel()
	present := func(cluster string) bool { return cluster != "gone" }
	for name, tc := range map[string]struct {
		auth ir.ExtAuthz
		want bool
	}{
		"usable":          {ir.ExtAuthz{Cluster: "auth"}, false},
		"no cluster":      {ir.ExtAuthz{}, true},
		"missing cluster": {ir.ExtAuthz{Cluster: "gone"}, true},
		"closed":          {ir.ExtAuthz{Cluster: "auth", Closed: "invalid"}, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			chain := &ir.FilterChain{HTTP: &ir.HTTPChain{Filters: []*ir.Filter{{Name: ir.FilterExtAuthz, Config: &tc.auth}}}}
			_, _, usesUnavailable := MissingServices(chain, present)
			if closed := failsClosed(&tc.auth, present); closed != tc.want || usesUnavailable != tc.want {
				t.Errorf("closed is %v and usesUnavailable is %v, want %v", closed, usesUnavailable, tc.want)
			}
		})
	}
}

func TestOwnResponseSkipsTheAuthServiceDespiteItsContext(t *testing.T) {
	t.Parallel()
	r := &ir.Route{Own: true, Filters: ir.RouteFilters{ir.FilterExtAuthz: &ir.ExtAuthzRoute{Context: map[string]string{"a": "b"}}}}
	got := &authzv3.ExtAuthzPerRoute{}
	if err := OfRoute(r, Global{Auth: true}, nil, new(checks.Errors))[ir.FilterExtAuthz].UnmarshalTo(got); err != nil || !got.GetDisabled() {
		t.Errorf("got %v and the error %v", got, err)
	}
}

func TestZstdTakesTheBrotliFilterOnlyInAVariantOfItsOwn(t *testing.T) {
	t.Parallel()
	for encodings, want := range map[string]string{"zstd": "br=zstd", "zstd gzip": "gzip=", "br zstd": "br="} {
		var got []string
		var f checks.Errors
		compressorRoute(&ir.CompressorRoute{Encodings: strings.Fields(encodings)}, func(filter string, config checks.Validated) {
			if setting, ok := config.(*compressorv3.CompressorPerRoute); ok {
				got = append(got, strings.TrimPrefix(filter, routeCompressorPrefix)+"="+setting.GetOverrides().CompressorLibrary.GetName())
			}
		}, &f)
		if len(f) > 0 || strings.Join(got, " ") != want {
			t.Errorf("%s: got %q with the errors %v, want %s", encodings, got, f, want)
		}
	}
}

func TestFixedResponseHasOnlyTheCORSValuesThatAreSet(t *testing.T) {
	t.Parallel()
	for want, policy := range map[string]ir.CORS{
		"map[]":                 {},
		"map[credentials:true]": {Credentials: new(true)},
		"map[expose:x-a]":       {Credentials: new(false), ExposeHeaders: "x-a"},
	} {
		metadata := WithCORSValues(nil, &ir.Route{CORS: &policy, Direct: &ir.DirectResponse{FromPolicy: true}})
		if got := fmt.Sprint(metadata.FilterMetadata[FixedCORSFilter].AsMap()); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestFixedCORSWithoutOriginsAllowsNone(t *testing.T) {
	t.Parallel()
	got := allowedOrigins(&ir.CORS{}, new(checks.Errors)).XdsMatcher.GetMatcherList().Matchers[0]
	want := &build.FieldMatcher{Predicate: build.Negation(build.When(build.HeaderEquals("origin", ""), nil).Predicate), OnMatch: build.Skip()}
	if !proto.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestForwardedPortComesOnlyFromTrustedProxies(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		chain ir.HTTPChain
		want  []string
	}{
		"edge":           {ir.HTTPChain{Settings: &ir.HTTPSettings{UseRemoteAddress: true}}, nil},
		"terminated TLS": {ir.HTTPChain{TrustedHops: 1, TLSTerminated: true}, nil},
		"trusted hop":    {ir.HTTPChain{TrustedHops: 1}, []string{"chancery.forwarded_port"}},
		"trusted ranges": {ir.HTTPChain{TrustedProxies: ir.TrustedProxies{Ranges: "192.0.2.0/24"}}, []string{"chancery.trusted_proxy", "chancery.forwarded_port"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := &hcmv3.HttpConnectionManager{}
			ForwardHostAndPort(m, &tc.chain, new(checks.Errors))
			var got []string
			for _, filter := range m.HttpFilters {
				got = append(got, filter.Name)
			}
			if !slices.Equal(got, tc.want) {
				t.Errorf("got the filters %q, want %q", got, tc.want)
			}
		})
	}
}

func TestChainWithoutSettingsReadsOnlyItsTrustedHops(t *testing.T) {
	t.Parallel()
	if got := ForwardedEntries(&ir.HTTPChain{TrustedHops: 2}); got != 2 {
		t.Errorf("got %d entries", got)
	}
}
