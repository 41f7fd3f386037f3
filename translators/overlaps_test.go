package translators_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/simulator"
)

func TestAddedGuardOpensNoPathOfAnotherRule(t *testing.T) {
	t.Parallel()
	const (
		beta, web = "headers: [{name: x-beta, value: '1'}]", "backendRefs: [{name: web, port: 80}]"
		strip     = "filters: [{type: URLRewrite, urlRewrite: {path: {type: ReplacePrefixMatch, replacePrefixMatch: /}}}], "
	)
	rules := []string{
		"matches: [{path: {value: /admin}}], backendRefs: [{name: web, port: 80}, {name: next, port: 80}]",
		"matches: [{path: {value: /admin/keys}}], " + web,
		"matches: [{path: {value: /}}], " + web,
		"matches: [{path: {value: /admin}, " + beta + "}], " + web,
		"matches: [{path: {value: /admin}, headers: [{name: x-canary-key, value: '1'}]}], backendRefs: [{name: next, port: 80}]",
		`matches: [{path: {type: RegularExpression, value: '.*\.js'}}], ` + web,
		"matches: [{path: {value: /shop}}], " + strip + web,
		"matches: [{path: {value: /shop}, " + beta + "}], " + strip + web,
	}
	for i := range rules {
		rules[i] = fmt.Sprintf("{name: r%d, %s}", i, rules[i])
	}
	site := objecttest.GuardSecret("app") + objecttest.Manifest("GatewayClass", "/c", "controllerName: chancery.dev/gateway-controller") +
		objecttest.Manifest("Gateway", "g", "gatewayClassName: c, listeners: [{name: http, port: 8080, protocol: HTTP}]") +
		objecttest.Manifest("Service", "web", "ports: [{port: 80}]") + objecttest.Manifest("Service", "next", "ports: [{port: 80}]") +
		objecttest.Manifest("HTTPRoute", "r", "parentRefs: [{name: g}], rules: ["+strings.Join(rules, ", ")+"]")

	random := rand.New(rand.NewPCG(1, 2))
	inherited := 0
	for range testenv.Effort(40, 200, 1000) {
		input, guards := site, map[string]objecttest.Guard{}
		// The table of guards is the oracle, and not the compiler's model of them.
		passes := func(p *ir.Program, path, header string) bool {
			request := simulator.Request{Method: "GET", Scheme: "http", Port: 8080, Host: "a.test", Path: path}
			if header != "" {
				request.Headers = []simulator.Header{{Name: header, Value: "1"}}
			}
			rejects := func(f *ir.Feature) bool { return !guards[f.Origins[0].Name].AdmitsStrangers }
			return slices.ContainsFunc(simulator.Simulate(p, request).Outcomes, func(o simulator.Outcome) bool {
				return o.Kind == simulator.Forwarded && !slices.ContainsFunc(o.Matched.Features, rejects)
			})
		}
		compiler := newCompiler()
		before := compiler.Compile(load(t, "in.yaml", input)).Program
		for step := range 5 {
			name, rule := fmt.Sprint("p", step), random.IntN(len(rules))
			if step == 0 {
				rule = random.IntN(2)
			}
			guards[name] = objecttest.Guards[random.IntN(len(objecttest.Guards))]
			input += objecttest.Manifest("RoutePolicy", name,
				fmt.Sprintf("targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: r, sectionName: r%d}], %s", rule, guards[name].Spec))
			after := compiler.Compile(load(t, "in.yaml", input)).Program
			for _, path := range []string{"/admin/a.js", "/admin/keys/a.js", "/admin/a"} {
				for _, way := range [][2]string{{"", "x-beta"}, {"", "x-canary-key"}, {"/shop", ""}, {"/shop", "x-beta"}, {"", ""}} {
					ownRuleRejects := !passes(after, strings.TrimSuffix(path, ".js"), "")
					if !ownRuleRejects || passes(before, way[0]+path, way[1]) {
						continue
					}
					inherited++
					if passes(after, way[0]+path, way[1]) {
						t.Fatalf("%s opens %s%s with the header %q:%s", name, way[0], path, way[1], strings.TrimPrefix(input, site))
					}
				}
			}
			before = after
		}
	}
	if inherited < 100 {
		t.Errorf("only %d requests were rejected", inherited)
	}
}

func TestHostsShareTheCopiesOfAWildcardHost(t *testing.T) {
	t.Parallel()
	const web = "backendRefs: [{name: web, port: 80}]"
	route := func(name, host, rule string) string {
		return objecttest.Manifest("HTTPRoute", name, fmt.Sprintf("parentRefs: [{name: g}], hostnames: [%q], rules: [{%s, %s}]", host, rule, web))
	}
	input := objecttest.Manifest("GatewayClass", "/c", "controllerName: chancery.dev/gateway-controller") +
		objecttest.Manifest("Gateway", "g", "gatewayClassName: c, listeners: [{name: http, port: 8080, protocol: HTTP}]") +
		objecttest.Manifest("Service", "web", "ports: [{port: 80}]") +
		route("admin", "*.shop.test", "matches: [{path: {value: /admin}}, {path: {value: /keys}}]") +
		objecttest.Manifest("RoutePolicy", "p", "targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: admin}], ipAllow: [192.0.2.0/24]") +
		route("en", "*.shop.test", "matches: [{path: {value: /en}}], filters: [{type: URLRewrite, urlRewrite: {path: {type: ReplacePrefixMatch, replacePrefixMatch: /}}}]")
	compiler := newCompiler()
	for hosts := range 4 {
		input += route(fmt.Sprint("c", hosts), fmt.Sprint("c", hosts, ".shop.test"), "matches: [{path: {value: /}}]")
		r := compiler.Compile(load(t, "in.yaml", input))
		copies, uses := map[*ir.Route]bool{}, 0
		for _, host := range r.Program.RouteConfigs[0].VirtualHosts {
			for _, route := range host.Routes {
				if route.Role == ir.RoleCopy {
					copies[route] = true
					uses++
				}
			}
		}
		testenv.Equal(t, "copies, their uses and the notes", []int{len(copies), uses, len(r.Diagnostics)}, []int{1, hosts + 2, 1})
	}
}
