package wasmoutput

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestSecretsCanNeitherBeReadNorWritten(t *testing.T) {
	t.Parallel()
	_, err := Text(&ir.Resource{Type: ir.TypeSecret})
	if want := "resources of type " + ir.TypeSecret + " are not shown"; fmt.Sprint(err) != want {
		t.Errorf("Text: got %v, want %s", err, want)
	}
	_, _, err = Parse(ir.TypeSecret, []byte("{}"), nil)
	if want := "resources of type " + ir.TypeSecret + " cannot be written"; fmt.Sprint(err) != want {
		t.Errorf("Parse: got %v, want %s", err, want)
	}
}

func TestParseFindsTheEndpointSetOfACluster(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		`{"name": "a"}`:                "",
		`{"name": "a", "type": "EDS"}`: "a",
		`{"name": "a", "type": "EDS", "edsClusterConfig": {"serviceName": "b"}}`: "b",
	} {
		r, violation, err := Parse(ir.TypeCluster, []byte(text), nil)
		if violation != nil || err != nil {
			t.Fatal(text, violation, err)
		}
		if r.EndpointSet != want {
			t.Errorf("%s: got %q, want %q", text, r.EndpointSet, want)
		}
	}
}

func TestParseNamesTheFieldButNotItsValue(t *testing.T) {
	t.Parallel()
	for fields, want := range map[string]string{
		`"requestHeadersToAdd": [{"header": "Bearer s3cret"}]`:             "/requestHeadersToAdd/0/header: the value has the wrong type",
		`"validateClusters": "s3cret"`:                                     "/validateClusters: invalid value for bool field value",
		`"virtualHosts": [{"routes": [{"route": {"timeout": "s3cret"}}]}]`: "/virtualHosts/0/routes/0/route/timeout: invalid google.protobuf.Duration value",
		`"virtualHost": []`: `/virtualHost: unknown field "virtualHost"`,
	} {
		_, _, err := Parse(ir.TypeRouteConfig, []byte(`{"name": "größe", `+fields+`}`), nil)
		if err == nil || err.Error() != want {
			t.Errorf("%s: got %v", fields, err)
		}
	}
}

func TestParseReportsAnObjectInPlaceOfAString(t *testing.T) {
	t.Parallel()
	_, _, err := Parse(ir.TypeCluster, []byte(`{"name": {}}`), nil)
	if err == nil || !strings.Contains(err.Error(), "invalid value for string field name") {
		t.Errorf("got %v", err)
	}
}

func TestParseRejectsAnExtensionWithoutAType(t *testing.T) {
	t.Parallel()
	_, _, err := Parse(ir.TypeCluster, []byte(`{"name": "a", "transportSocket": {"name": "b", "typedConfig": {"sni": "c"}}}`), nil)
	if err == nil || !strings.Contains(err.Error(), `missing "@type" field`) {
		t.Errorf("got %v", err)
	}
}

func TestPiecesAreThePartsThatEnvoyValidates(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		resource *ir.Resource
		want     []ir.UnitKind
	}{
		"routes": {configWithRoutes("shop: a b"), []ir.UnitKind{ir.UnitHost, ir.UnitRoute, ir.UnitRoute}},
		"settings of a route configuration": {resourceFromJSON(t, ir.TypeRouteConfig, "a", `{"name": "a", "requestHeadersToRemove": ["x"]}`),
			[]ir.UnitKind{ir.UnitRouteConfig}},
		"listener": {listenerWithChains("a"), []ir.UnitKind{ir.UnitListener, ir.UnitChain}},
		"QUIC listener": {resourceFromJSON(t, ir.TypeListener, "a", `{"name": "a", "udpListenerConfig": {"quicOptions": {}}, "filterChains": [{"name": "c"}]}`),
			[]ir.UnitKind{ir.UnitChain}},
		"QUIC listener without chains": {resourceFromJSON(t, ir.TypeListener, "a", `{"name": "a", "udpListenerConfig": {"quicOptions": {}}}`),
			[]ir.UnitKind{ir.UnitListener}},
		"undecodable routes":   {&ir.Resource{Type: ir.TypeRouteConfig, Value: append(configWithRoutes("shop: a").Value, 0x80)}, nil},
		"undecodable listener": {&ir.Resource{Type: ir.TypeListener, Value: []byte{0x80}}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var got []ir.UnitKind
			for _, unit := range Pieces(tc.resource) {
				got = append(got, unit.Kind)
			}
			if !slices.Equal(got, tc.want) {
				t.Errorf("got %v, want %v", got, tc.want)
			}
		})
	}
}

// Envoy can accept a chain on one listener and reject it on another, so they must not share a validation result.
func TestIDOfAChainDependsOnItsListener(t *testing.T) {
	t.Parallel()
	chainID := func(listener string) uint64 {
		return Pieces(resourceFromJSON(t, ir.TypeListener, listener, `{"name": "`+listener+`", "filterChains": [{"name": "chain"}]}`))[1].ID
	}
	if chainID("a") == chainID("b") {
		t.Error("the chains of two listeners have one ID")
	}
}
