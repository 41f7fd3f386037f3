package ir_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"

	"github.com/chancery-gateway/chancery/translators/ir"
)

var withinShop = ir.ValueMatch{Name: ":path", Kind: ir.ValueRegex, Value: "/shop([/?].*)?", Cause: ir.CauseTenantPath, Within: "/shop"}

func routeWith(conditions ...ir.ValueMatch) *ir.Route {
	return &ir.Route{Match: ir.Match{PathKind: ir.PathPrefix, Path: "/", Headers: conditions}}
}

func TestRestoreGivesUnchangedConditionsTheirCauses(t *testing.T) {
	team := ir.ValueMatch{Name: "x-team", Kind: ir.ValueExact, Value: "red"}
	withinBlog := withinShop.WithoutCause()
	withinBlog.Value = "/blog([/?].*)?"
	for name, c := range map[string]struct{ original, returned []ir.ValueMatch }{
		"no edit":                        {[]ir.ValueMatch{team, withinShop}, []ir.ValueMatch{team, withinShop}},
		"an added condition":             {[]ir.ValueMatch{withinShop}, []ir.ValueMatch{team, withinShop}},
		"a changed condition":            {[]ir.ValueMatch{withinShop}, []ir.ValueMatch{withinBlog}},
		"a written and a generated twin": {[]ir.ValueMatch{withinShop.WithoutCause(), withinShop}, []ir.ValueMatch{withinShop.WithoutCause(), withinShop}},
	} {
		t.Run(name, func(t *testing.T) {
			text, err := json.Marshal(routeWith(c.returned...))
			if err != nil {
				t.Fatal(err)
			}
			var got ir.Route
			if err := json.Unmarshal(text, &got); err != nil {
				t.Fatal(err)
			}
			got.Restore(routeWith(c.original...))
			if !slices.Equal(got.Match.Headers, c.returned) {
				t.Errorf("got %+v, want %+v", got.Match.Headers, c.returned)
			}
		})
	}
}

func TestCauseDoesNotDecideWhetherARouteCoversAnother(t *testing.T) {
	generated, written := routeWith(withinShop), routeWith(withinShop.WithoutCause())
	for _, routes := range [][]*ir.Route{{generated, written}, {written, generated}} {
		if !routes[0].Match.Covers(&routes[1].Match) {
			t.Errorf("%+v does not cover its twin", routes[0].Match)
		}
		search := ir.NewShadowSearch(&ir.VirtualHost{Routes: routes}, true, func(*ir.Route) bool { return true })
		if by, _ := search.Find(1); by != routes[0] {
			t.Errorf("%+v does not shadow its twin", routes[0].Match)
		}
	}
}

func TestRouteWithManyConditionsCoversOnlyOneThatHasThemAll(t *testing.T) {
	for _, count := range []int{3, 100} {
		var written, generated []ir.ValueMatch
		for i := range count {
			c := ir.ValueMatch{Name: ir.HostHeader, Kind: ir.ValueExact, Value: fmt.Sprintf("h%d.test", i), Invert: true}
			written = append(written, c)
			c.Cause = ir.CauseHost
			generated = append(generated, c)
		}
		slices.Reverse(generated)
		search := ir.NewShadowSearch(&ir.VirtualHost{}, true, nil)
		for name, c := range map[string]struct {
			wide, narrow []ir.ValueMatch
			want         bool
		}{
			"the generated twin": {written, generated, true},
			"the written twin":   {generated, written, true},
			"one more":           {written[1:], generated, true},
			"one less":           {written, generated[1:], false},
		} {
			wide, narrow := routeWith(c.wide...), routeWith(c.narrow...)
			covers, shadows := wide.Match.Covers(&narrow.Match), search.Covers(wide, narrow)
			if covers != c.want || shadows != c.want {
				t.Errorf("%d conditions, %s: covers is %t and shadows %t, want %t", count, name, covers, shadows, c.want)
			}
		}
	}
}
