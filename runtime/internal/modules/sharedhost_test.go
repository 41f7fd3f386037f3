package modules

import (
	"maps"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/wasm"
	"github.com/chancery-gateway/chancery/wasm/abi"
)

func TestScopedModuleAppliesToItsRoutesOnASharedHost(t *testing.T) {
	s := spec(t, "header", `{"label": "team", "header": "x-team"}`)
	s.Grant.Namespaces = []string{"red"}
	r := newCompiler(start(t, s)).Compile(snapshotOf(t, base+mapping("red", "a", "/a")+mapping("blue", "b", "/b")+mapping("red", "c", "/c")))
	expectErrorsOn(t, r)
	expectStatus(t, r, map[string]uint32{"/a": 200, "/b": 200, "/c": 200, "/m/": 200})
	changed := map[string]bool{}
	for _, route := range shopRoutes(t, r) {
		if len(route.ResponseHeadersToAdd) > 0 {
			changed[route.Match.GetPrefix()] = true
		}
	}
	if !maps.Equal(changed, map[string]bool{"/a": true, "/c": true}) {
		t.Errorf("changed routes: %v", changed)
	}
}

func TestScopedModuleLeavesOtherNamespacesAlone(t *testing.T) {
	add := func(path, value string) string {
		return operations(`{"op":"patch","kind":"ir/VirtualHost","name":"shop.example.com","reason":"test","patch":[{"op":"add","path":"` + path + `","value":` + value + `}]}`)
	}
	deny := func(prefix string) string {
		return add("/routes/0", `{"name":"deny","match":{"pathKind":"prefix","path":"`+prefix+
			`","headers":[{"name":":authority","kind":"exact","value":"shop.example.com"}]},"direct":{"status":403}}`)
	}
	for name, c := range map[string]struct {
		answer, prefix string
		policy         wasm.FailurePolicy
		status         uint32
	}{
		"narrower route": {answer: deny("/red/admin"), prefix: "/red/", status: 403},
		"wider route":    {answer: deny("/"), prefix: "/red/", status: 503},
		"wider segments": {answer: strings.Replace(deny("/red/"), `"prefix"`, `"segments"`, 1), prefix: "/red/", status: 503}, // they match /red
		"host field":     {answer: add("/domains/-", `"other.test"`), prefix: "/red/", status: 503},
		"trap":           {prefix: "/boom/red/", status: 503},
		"skip":           {answer: deny("/"), prefix: "/red/", policy: wasm.OnFailureSkip, status: 200},
	} {
		t.Run(name, func(t *testing.T) {
			s := guestSpec(t, fragileGuest(abi.IR, c.answer, kindVirtualHost))
			s.Grant.Namespaces, s.Failure = []string{"red"}, c.policy
			// The guest would trap if it saw the other namespace's route.
			r := newCompiler(start(t, s)).Compile(snapshotOf(t, base+mapping("red", "own", c.prefix)+mapping("blue", "boom", "/x")))
			expectStatus(t, r, map[string]uint32{c.prefix + "admin": c.status, "/x": 200, "/m/": 200})
			if c.status == 503 {
				expectErrorsOn(t, r, "own")
			}
		})
	}
}

func TestScopedModuleCannotWidenItsRoutes(t *testing.T) {
	host := func(m ir.Match) []abi.Item {
		return []abi.Item{{Kind: kindVirtualHost, Name: "h", Value: encode(ir.VirtualHost{Name: "h", Routes: []*ir.Route{{Name: "r", Match: m}}})}}
	}
	prefix := func(path string) ir.Match { return ir.Match{PathKind: ir.PathPrefix, Path: path} }
	for _, c := range []struct {
		given, result ir.Match
		allowed       bool
	}{
		{prefix("/a/"), prefix("/a/b"), true},
		{prefix("/a/"), prefix("/"), false},
		{prefix("/"), ir.Match{PathKind: ir.PathRegex, Path: "/a/[0-9]+"}, true},
		{prefix("/a/"), ir.Match{PathKind: ir.PathRegex, Path: "/a/x|/b"}, false},
		{prefix("/a/"), ir.Match{PathKind: ir.PathSegments, Path: "/a/"}, false}, // also matches /a
		{prefix("/a/"), ir.Match{PathKind: ir.PathPrefix, Path: "/a/", IgnoreCase: true}, false},
		{prefix("/"), ir.Match{PathKind: ir.PathPrefix, Path: "/a/", IgnoreCase: true}, true},
	} {
		err := divideRows(host(c.given), abi.Origin{Kind: kindVirtualHost, Name: "h"}, nil).Confined([]int{0}, host(c.result))
		if (err == nil) != c.allowed {
			t.Errorf("given %+v, the result %+v returns %v; want allowed = %t", c.given, c.result, err, c.allowed)
		}
	}
}
