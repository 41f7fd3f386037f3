package routeheap_test

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/routeheap"
)

// unweighed has the lists that Envoy does not keep for each route. A key is a part of a list's path.
var unweighed = map[string]string{
	".Origins[]Ref":            "Envoy does not receive them",
	".Trusts[]Ref":             "Envoy does not receive them",
	".Audiences[]string":       "a slot has the filter",
	".From[]CredentialSource":  "a slot has the filter",
	".RequestHeaders[]string":  "a slot has the filter",
	".ExternalAuth.Context":    "a slot has the filter",
	".Headers[]IdentityCond":   "a slot has the rules on headers",
	".Addresses[]AddressRange": "they are part of a rule, which is in a slot or has its claims weighed",
	".Services[]Service":       "they only name clusters",
	"Attributes[]string":       "a cookie has only a few",
	".Discovery.URLs":          "a discovery document has only a few",
	".Encodings[]string":       "there are only three",
}

// TestEveryListOfARouteHasAWeight fails for a new list in ir.Route, until the estimate or unweighed has it.
func TestEveryListOfARouteHasAWeight(t *testing.T) {
	t.Parallel()
	roots := map[string]func(*ir.Route) any{"Route": func(r *ir.Route) any { return r }}
	for name, config := range map[string]any{
		ir.FilterExtAuthz: ir.ExtAuthzRoute{}, ir.FilterRateLimit: ir.RateLimitRoute{},
		ir.FilterCompressor: ir.CompressorRoute{}, ir.FilterCustomResponse: ir.ErrorResponses{},
	} {
		roots[name] = func(r *ir.Route) any {
			r.Filters = ir.RouteFilters{name: reflect.New(reflect.TypeOf(config)).Interface()}
			return r.Filters[name]
		}
	}
	for name, root := range roots {
		visitLists(reflect.TypeOf(root(&ir.Route{})), name, nil, func(path string, fields []int) {
			estimate := func(length int) int {
				r := &ir.Route{}
				fill(reflect.ValueOf(root(r)), fields, length)
				return routeheap.Of(r)
			}
			if estimate(3) <= estimate(1) {
				t.Errorf("%s has no weight", path)
			}
		})
	}
}

// visitLists calls visit with the field indexes of each slice and map below a type, except those in unweighed.
func visitLists(t reflect.Type, path string, fields []int, visit func(path string, fields []int)) {
	switch t.Kind() {
	case reflect.Pointer:
		visitLists(t.Elem(), path, fields, visit)
	case reflect.Slice, reflect.Map:
		if t.Kind() == reflect.Slice {
			path += "[]" + t.Elem().Name()
		}
		for part := range unweighed {
			if strings.Contains(path, part) {
				return
			}
		}
		// The caller has a root for each filter. A provider or a rule weighs only through its lists.
		isContainer := slices.Contains([]string{"JWTProvider", "AuthorizationRule", "IdentityCondition"}, t.Elem().Name())
		if t != reflect.TypeFor[ir.RouteFilters]() && !isContainer {
			visit(path, fields)
		}
		visitLists(t.Elem(), path, fields, visit)
	case reflect.Struct:
		for i := range t.NumField() {
			if f := t.Field(i); f.IsExported() && f.Tag.Get("json") != "-" {
				visitLists(f.Type, path+"."+f.Name, append(slices.Clip(fields), i), visit)
			}
		}
	}
}

// fill gives the list at the end of the fields a length, and each list above it one element.
func fill(v reflect.Value, fields []int, length int) {
	switch v.Kind() {
	case reflect.Pointer:
		if v.IsNil() {
			v.Set(reflect.New(v.Type().Elem()))
		}
		fill(v.Elem(), fields, length)
	case reflect.Struct:
		if len(fields) > 0 {
			fill(v.Field(fields[0]), fields[1:], length)
		}
	case reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
		for i := range length {
			v.SetMapIndex(reflect.ValueOf(strings.Repeat("k", i+1)), reflect.Zero(v.Type().Elem()))
		}
	case reflect.Slice:
		count := length
		if len(fields) > 0 {
			count = 1
		}
		v.Set(reflect.MakeSlice(v.Type(), count, count))
		for i := range count {
			fill(v.Index(i), fields, length)
		}
	}
}

func TestEstimateCountsWhatEnvoyKeepsForEachRoute(t *testing.T) {
	t.Parallel()
	removing := func(name string) *ir.Route {
		return &ir.Route{Features: []*ir.Feature{{ReservedHeaders: &ir.ReservedHeaders{Names: []string{name}}}}}
	}
	allowing := func(ranges int) *ir.Route {
		return &ir.Route{Features: []*ir.Feature{{Addresses: &ir.AddressRules{Allow: make([]ir.AddressRange, ranges)}}}}
	}
	paging := func(texts ...string) *ir.Route {
		pages := &ir.ErrorResponses{}
		for i, text := range texts {
			pages.Rules = append(pages.Rules, ir.ErrorResponse{Status: uint32(500 + i), Text: text, From: "Any"})
		}
		return &ir.Route{Filters: ir.RouteFilters{ir.FilterCustomResponse: pages}}
	}
	for name, c := range map[string]struct{ lighter, heavier *ir.Route }{
		"each spelling of a header":        {removing("xxauthxuser"), removing("x-auth-user")},
		"long names have fewer spellings":  {removing("x-a-b-c-d-e"), removing("x-a-b-c-dxe")},
		"long address lists are shared":    {allowing(33), allowing(32)},
		"the statuses of a page share it":  {paging("a", "a"), paging("a", "b")},
		"a wildcard origin is a regex too": {&ir.Route{CORS: &ir.CORS{Origins: []string{"a"}}}, &ir.Route{CORS: &ir.CORS{OriginRegex: []string{"a"}}}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if lighter, heavier := routeheap.Of(c.lighter), routeheap.Of(c.heavier); lighter >= heavier {
				t.Errorf("got %d bytes, want fewer than %d", lighter, heavier)
			}
		})
	}
}
