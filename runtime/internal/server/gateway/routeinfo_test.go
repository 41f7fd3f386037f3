package gateway

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestRouteInfoHidesMatchValues(t *testing.T) {
	t.Parallel()
	exact := func(name, value string) ir.ValueMatch {
		return ir.ValueMatch{Name: name, Kind: ir.ValueExact, Value: value}
	}
	proto := exact("x-forwarded-proto", "https")
	present := ir.ValueMatch{Name: "x-present", Kind: ir.ValuePresent}
	route := &ir.Route{Match: ir.Match{
		PathKind: ir.PathPrefix, Path: "/",
		Headers: []ir.ValueMatch{exact(":authority", "a.test"), exact(":method", "PUT"), proto, present, exact("x-key", "TOKEN")},
		Query:   []ir.ValueMatch{{Name: "key", Kind: ir.ValueRegex, Value: "TOKEN.*"}},
	}}
	info := describeRoute(&ir.VirtualHost{Domains: []string{"*"}}, route, snapshot.Empty())
	text, err := json.Marshal(info)
	if err != nil || strings.Contains(string(text), "TOKEN") {
		t.Errorf("%v: %s", err, text)
	}
	want := []ir.ValueMatch{proto, present, exact("x-key", "(hidden)")}
	if info.Host != "a.test" || info.Method != "PUT" || !slices.Equal(info.Headers, want) {
		t.Errorf("got %s", text)
	}
	if route.Match.Query[0].Value != "TOKEN.*" {
		t.Error("the served route has changed")
	}
}
