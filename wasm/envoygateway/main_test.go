package main

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/chancery-gateway/chancery/wasm/abi"
	"github.com/chancery-gateway/chancery/wasm/sdk"
)

func TestMain(m *testing.M) {
	err := sdk.Configure([]byte(`{"features": ["client-headers"], "settings": {"clientIds": {"shop/client": "from-settings"},
		"issuers": {"https://id": {"authorizationUrl": "https://id/auth", "tokenUrl": "https://id/token"}}}}`))
	if err != nil {
		panic(err)
	}
	m.Run()
}

const (
	onRoute    = "targetRefs: [{kind: HTTPRoute, name: web}], "
	onRule     = "targetRefs: [{kind: HTTPRoute, name: web, sectionName: admin}], "
	onGateway  = "targetRefs: [{kind: Gateway, name: edge}], "
	onListener = "targetRefs: [{kind: Gateway, name: edge, sectionName: http}], "
)

// manifest returns an item. Its id is NAMESPACE/NAME, and the other arguments are members in YAML.
func manifest(kind, id, metadata, spec string) abi.Item {
	if !strings.Contains(kind, ".") {
		kind += "." + groupGatewayAPI
	}
	namespace, name, _ := strings.Cut(id, "/")
	return abi.Item{Kind: kind, Namespace: namespace, Name: name, Value: toJSON("{metadata: {" + metadata + "}, spec: {" + spec + "}}")}
}

func toJSON(text string) []byte {
	converted, err := yaml.YAMLToJSON([]byte(text))
	if err != nil {
		panic(text + ": " + err.Error())
	}
	return converted
}

func decodeYAML(text string) (value any) {
	if err := json.Unmarshal(toJSON(text), &value); err != nil {
		panic(err)
	}
	return value
}

var site = []abi.Item{
	manifest("Gateway", "shop/edge", "labels: {tier: edge}", "listeners: [{name: http, protocol: HTTP}, {name: https, protocol: HTTPS},"+
		"{name: other, protocol: HTTP, hostname: '*.other'}, {name: db, protocol: TCP}]"),
	manifest("HTTPRoute", "shop/web", "labels: {tier: web}", "parentRefs: [{name: edge}], hostnames: [shop.test]"),
	manifest("Gateway", "shop/names", "", "listeners: [{name: http, protocol: HTTP}, {name: dns, protocol: UDP}]"),
	manifest("UDPRoute", "shop/dns", "labels: {tier: dns}", "parentRefs: [{name: names}]"),
	manifest("HTTPRoute", "shop/guest", "", "parentRefs: [{kind: ListenerSet, name: set, namespace: infra}]"),
	manifest("HTTPRoute", "infra/web", "labels: {tier: web}", ""),
	manifest("ListenerSet", "infra/set", "", "parentRef: {name: edge}"),
	manifest("ReferenceGrant", "infra/g", "", "from: [{group: gateway.envoyproxy.io, kind: SecurityPolicy, namespace: shop}], to: [{kind: Service, name: auth}]"),
	manifest("BackendTLSPolicy", "shop/tls", "", "targetRefs: [{kind: Service, name: secure}]"),
}

func respond(t *testing.T, request abi.Request) abi.Response {
	t.Helper()
	text, err := json.Marshal(request)
	if err != nil {
		t.Fatal(err)
	}
	var response abi.Response
	if err := yaml.Unmarshal(sdk.Run(text), &response); err != nil || response.Error != nil {
		t.Fatal(err, response.Error)
	}
	return response
}

// run returns the operations, and the diagnostics about the object p as "SEVERITY PATH".
func run(t *testing.T, request abi.Request) ([]abi.Operation, string) {
	t.Helper()
	response := respond(t, request)
	if len(response.Diagnostics) > maxDiagnostics {
		t.Errorf("the host would reject %d diagnostics", len(response.Diagnostics))
	}
	var reports []string
	for _, d := range response.Diagnostics {
		if d.Help == "" {
			t.Errorf("no fix for %+v", d)
		}
		if d.Item.Name == "p" {
			reports = append(reports, d.Severity+" "+strings.TrimPrefix(d.Path, "spec."))
		}
	}
	return response.Operations, strings.Join(slices.Compact(reports), ", ")
}

// policyCase translates the policy shop/p. Unless its spec starts with a target, it targets the route web.
type policyCase struct {
	name, spec string
	other      abi.Item
	// want lists the expected members of each generated spec, with null for an absent member.
	want, reports string
}

func checkPolicies(t *testing.T, kind string, cases []policyCase) {
	t.Parallel()
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			if !strings.HasPrefix(c.spec, "target") {
				c.spec = onRoute + c.spec
			}
			checkPolicy(t, kind, c, c.other)
		})
	}
}

func checkPolicy(t *testing.T, kind string, c policyCase, others ...abi.Item) {
	t.Helper()
	p := manifest(kind, "shop/p", "creationTimestamp: '2025-01-01T00:00:00Z'", c.spec)
	operations, reports := run(t, abi.Request{Phase: abi.Lower, Unit: kind, Items: slices.Concat(site, []abi.Item{p}, others)})
	if reports != c.reports {
		t.Errorf("the diagnostics are %q, want %q", reports, c.reports)
	}
	var specs []any
	for _, o := range operations {
		if o.Origin.Name == "p" {
			specs = append(specs, decodeYAML(string(o.Value)).(object)["spec"])
		}
	}
	if !includes(specs, decodeYAML("["+c.want+"]")) {
		t.Errorf("got %v\nwant %s", specs, c.want)
	}
}

// includes compares JSON values, and ignores the members that want lacks.
func includes(got, want any) bool {
	switch want := want.(type) {
	case object:
		members, ok := got.(object)
		for name, value := range want {
			ok = ok && includes(members[name], value)
		}
		return ok
	case []any:
		elements, ok := got.([]any)
		return ok && slices.EqualFunc(elements, want, includes)
	}
	return got == want
}
