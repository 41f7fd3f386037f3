package wasmoutput

import (
	"strings"
	"testing"

	_ "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/router/v3"

	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestParseAcceptsExtensionsThatAreNotLinked(t *testing.T) {
	t.Parallel()
	const (
		unlinked = `{"@type":"type.googleapis.com/example.v3.Filter","provider":{"@type":"type.googleapis.com/example.v3.Provider"}}`
		wrapped  = `{"@type":"type.googleapis.com/xds.type.v3.TypedStruct","typeUrl":"type.googleapis.com/example.v3.Filter",` +
			`"value":{"provider":{"@type":"type.googleapis.com/example.v3.Provider"}}}`
		router = `{"name":"router","typedConfig":{"@type":"type.googleapis.com/envoy.extensions.filters.http.router.v3.Router"}}`
	)
	manager := func(fields string) string {
		return `{"name":"l","address":{"socketAddress":{"address":"127.0.0.1","portValue":80}},"filterChains":[{"filters":[{"name":"m","typedConfig":{` +
			`"@type":"type.googleapis.com/envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager",` +
			`"statPrefix":"s","routeConfig":{},` + fields + `}}]}]}`
	}
	filter := `{"name":"f","typedConfig":CONFIG}`
	for _, c := range []struct{ name, url, text, wantError string }{
		{"HTTP filter", ir.TypeListener, manager(`"httpFilters":[` + filter + `,` + router + `]`), ""},
		{"logger, with protobuf names", ir.TypeListener, manager(`"httpFilters":[` + router + `],"access_log":[{"name":"f","typed_config":CONFIG}]`), ""},
		{"setting of a filter", ir.TypeRouteConfig, `{"name":"r","typedPerFilterConfig":{"f":CONFIG}}`, ""},
		{"optional setting", ir.TypeRouteConfig,
			`{"name":"r","typedPerFilterConfig":{"f":{"@type":"type.googleapis.com/envoy.config.route.v3.FilterConfig","config":CONFIG}}}`, ""},
		{"Structs stay as they are", ir.TypeCluster,
			`{"name":"c","filters":[` + filter + `,{"name":"g","typedConfig":` + wrapped + `}],"metadata":{"filterMetadata":{"m":{"typedConfig":` + unlinked + `}}}}`, ""},
		{"filter that Envoy may skip", ir.TypeListener,
			manager(`"httpFilters":[{"name":"f","isOptional":true,"typedConfig":CONFIG},` + router + `]`), "example.v3.Filter"},
		{"setting that Envoy may skip", ir.TypeRouteConfig,
			`{"name":"r","typedPerFilterConfig":{"f":{"@type":"type.googleapis.com/envoy.config.route.v3.FilterConfig","is_optional":true,"config":CONFIG}}}`,
			"example.v3.Filter"},
		{"typed metadata", ir.TypeCluster, `{"name":"c","metadata":{"typedFilterMetadata":{"m":CONFIG}}}`, "example.v3.Filter"},
		{"unknown field in addition", ir.TypeCluster, `{"name":"c","filters":[` + filter + `],"zilters":[]}`, `unknown field "zilters"`},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			got, violation, err := Parse(c.url, []byte(strings.ReplaceAll(c.text, "CONFIG", unlinked)), nil)
			if c.wantError != "" {
				if err == nil || !strings.Contains(err.Error(), c.wantError) {
					t.Fatalf("got the error %v, want %s", err, c.wantError)
				}
				return
			}
			if err != nil || violation != nil {
				t.Fatal(err, violation)
			}
			want, violation, err := Parse(c.url, []byte(strings.ReplaceAll(c.text, "CONFIG", wrapped)), nil)
			if err != nil || violation != nil {
				t.Fatal(err, violation)
			}
			if got.Version != want.Version {
				t.Errorf("got %q, want %q", got.Value, want.Value)
			}
		})
	}
}
