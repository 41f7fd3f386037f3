// The policy matrix tests each library policy on each route form. Its tests use the evaluator and the Wasm host as
// `chancery check --envoy none` does.

package endtoend

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/policies/library"
)

const denied, mutated, invalidBackend = "CH-POLICY-040", "CH-POLICY-064", "CH-GATEWAY-008"

const ownHost = "Host/shop/x"

// Groups of route forms.
const (
	mappings    = "Mapping Mapping-v2 annotation module-object ir-change"
	gatewayHTTP = "HTTPRoute GRPCRoute"
	gatewayL4   = "TLSRoute TCPRoute UDPRoute"
	gatewayAll  = gatewayHTTP + " " + gatewayL4
	streams     = "TCPMapping " + gatewayL4
)

// byForm has space-separated route forms as keys.
type byForm[T any] map[string]T

func (m byForm[T]) get(t *testing.T, form string) (value T, found bool) {
	for forms, v := range m {
		if slices.Contains(strings.Fields(forms), form) {
			if found {
				t.Fatalf("%s is listed twice", form)
			}
			value, found = v, true
		}
	}
	return value, found
}

// inputs are the two inputs of a cell.
type inputs struct {
	violating, correct traits
	// source is the route that an ir-phase Wasm module turns into the correct one; by default, the violating route.
	source *traits
	// parameters, match and options are added to the Policy.
	parameters, match, options string
	// code and object are those of the denial, if it is not the policy's denial of the route's own object.
	code, object string
}

// matrixRow is one library policy. Each form is in either fields or exempt.
type matrixRow struct {
	inputs
	// special replaces the inputs for some forms.
	special byForm[inputs]
	// fields are the source fields that the denial names.
	fields byForm[string]
	// exempt has the reason why the policy does not apply, and alwaysDenied the reason why there is no correct input.
	exempt, alwaysDenied byForm[string]
}

func matrixRows() map[string]matrixRow {
	const (
		notHTTP, noField, noHost = "not HTTP", "neither the API, a RoutePolicy nor the Module resource has such a field", "the route has no host name"
		noObject                 = "phase ir cannot write source objects"
		canary                   = "chancery.dev/canary: 'true'"
		rule, path               = "spec.rules[0]", "spec.rules[0].http.paths[0]"
		split                    = path + ".splits[0]"
	)
	tenant := func(limit int) string {
		return doc(chanceryV1, "Tenant", "/shop", fmt.Sprintf("owner: a, namespaces: [shop], hosts: [shop.test], limits: {Mapping: %[1]d, "+
			"TCPMapping: %[1]d, Ingress: %[1]d, HTTPRoute: %[1]d, GRPCRoute: %[1]d, TLSRoute: %[1]d, TCPRoute: %[1]d, UDPRoute: %[1]d}", limit))
	}
	aliased := func(to string) inputs {
		alias := doc("v1", "Service", "shop/alias", "type: ExternalName, externalName: "+to+", ports: [{name: tcp, port: 80}, {name: udp, port: 80, protocol: UDP}]")
		return inputs{violating: traits{backend: "alias", with: alias}, correct: traits{with: alias}}
	}
	var grant string
	for kind := range strings.FieldsSeq(gatewayAll) {
		grant += doc(gatewayV1, "ReferenceGrant", "bank/"+strings.ToLower(kind), "from: [{group: gateway.networking.k8s.io, kind: "+kind+", namespace: shop}], to: [{group: '', kind: Service}]")
	}
	ownGateway := func(minTLS string) traits {
		return traits{gateway: "name: own", with: "---\n{apiVersion: v1, kind: ConfigMap, metadata: {name: clients, namespace: shop}, data: {client.yaml: \"minTLSVersion: '" + minTLS + "'\"}}\n" +
			doc(gatewayV1, "Gateway", "shop/own", "gatewayClassName: c, infrastructure: {parametersRef: {group: '', kind: ConfigMap, name: clients}}, "+
				"listeners: [{name: tls, port: 9445, protocol: TLS, tls: {mode: Terminate, certificateRefs: [{name: cert}]}}]")}
	}
	auth := doc(emissaryV3, "AuthService", "platform/auth", "auth_service: auth")
	limiter := doc(emissaryV3, "RateLimitService", "platform/limit", "service: limit, protocol_version: v3, domain: ambassador")
	bypass := inputs{violating: traits{bypass: true, with: auth}, correct: traits{with: auth}}
	owner := traits{labels: "owner: a"}
	backendFields := byForm[string]{mappings + " TCPMapping": "spec.service", "Ingress": path + ".backend", "Knative": split + ".serviceName",
		gatewayAll: rule + ".backendRefs[0]", "module-fragment": "spec"}
	hostFields := byForm[string]{"Mapping annotation module-object ir-change": "spec.hostname", "Mapping-v2 TCPMapping": "spec.host", "Ingress": rule + ".host",
		"Knative": rule + ".hosts", gatewayHTTP + " TLSRoute": "spec.hostnames", "module-fragment": "spec"}
	ownerFields := maps.Clone(hostFields)
	ownerFields["TCPRoute UDPRoute"] = "metadata.namespace"
	bankRoot := doc(emissaryV3, "Mapping", "bank/root", "hostname: bank.test, prefix: /, service: web")
	// neighbor has a wider or newer route of another team for each listener.
	neighbor := func(sharedWith string) traits {
		id := "bank/wide, creationTimestamp: '2099-01-01T00:00:00Z', annotations: {chancery.dev/share-with: " + sharedWith + "}"
		with := doc(emissaryV3, "Mapping", id, "hostname: '*', prefix: /, precedence: -1, service: web") +
			doc(emissaryV3, "TCPMapping", id, "port: 8443, host: '*.test', service: web")
		for _, route := range [][2]string{{"HTTPRoute", "http}]"}, {"TLSRoute", "tls}], hostnames: ['*.test']"}, {"TCPRoute", "tcp}]"}, {"UDPRoute", "udp}]"}} {
			with += doc(gatewayV1, route[0], id, "parentRefs: [{name: gw, namespace: platform, sectionName: "+route[1]+", rules: [{backendRefs: [{name: web, port: 80}]}]")
		}
		return traits{with: with}
	}
	return map[string]matrixRow{
		"address_lists": {exempt: byForm[string]{strings.Join(slices.Collect(maps.Keys(routeForms)), " "): "it changes only RoutePolicies"}},
		"canary_weights": {
			inputs: inputs{violating: traits{labels: canary, weight: 80}, correct: traits{labels: canary, weight: 10}},
			// An Ingress has no weights, so it cannot be a canary.
			special: byForm[inputs]{"Ingress": {violating: traits{labels: canary}}},
			fields: byForm[string]{mappings + " TCPMapping": "spec.weight", "Ingress": path, "Knative": path + ".splits[1].percent",
				gatewayAll: rule + ".backendRefs", "module-fragment": "spec"},
		},
		"default_timeout": {
			inputs: inputs{correct: traits{timeout: 1}, code: mutated},
			fields: byForm[string]{"Mapping Mapping-v2 annotation module-object": "spec.timeout_ms",
				gatewayHTTP + " Ingress Knative": "metadata.annotations.chancery.dev/default-timeout-ms"},
			exempt: byForm[string]{streams: notHTTP, "module-fragment": "the Wasm module defines the fields of its kind", "ir-change": noObject},
		},
		"header_safety": {
			inputs: inputs{violating: traits{header: "X-Forwarded-For"}, correct: traits{header: "x-team"}},
			fields: byForm[string]{mappings: "spec.add_request_headers.X-Forwarded-For", "Ingress": path, "Knative": split + ".appendHeaders",
				gatewayHTTP: rule + ".filters[0].requestHeaderModifier", "module-fragment": "spec"},
			exempt: byForm[string]{streams: notHTTP},
		},
		"host_owner": {
			inputs:  inputs{violating: traits{host: "bank.test", with: tenant(9)}, correct: traits{with: tenant(9)}},
			special: byForm[inputs]{"TCPRoute UDPRoute": {correct: traits{with: tenant(9)}, parameters: "requireTenant: true"}},
			fields:  ownerFields,
		},
		"no_bypass_auth": {
			inputs: bypass,
			fields: byForm[string]{mappings: "spec.bypass_auth", "module-fragment": "spec"},
			exempt: byForm[string]{streams: notHTTP, "Ingress Knative " + gatewayHTTP: noField},
		},
		"no_cross_namespace_backend": {
			inputs: aliased("web.bank.svc.cluster.local"),
			// The front end requires the ReferenceGrant before the policy does.
			special: byForm[inputs]{gatewayAll: {violating: traits{backend: "web.bank"}, correct: traits{backend: "web.bank", with: grant}, code: invalidBackend}},
			fields:  backendFields,
		},
		"no_external_backend": {
			inputs: aliased("example.com"),
			// The front end rejects an ExternalName Service before the policy does.
			special: byForm[inputs]{gatewayAll: {violating: aliased("example.com").violating, code: invalidBackend}},
			fields:  backendFields,
		},
		"no_plaintext_upstream": {
			inputs:       inputs{correct: traits{upstreamTLS: true}},
			fields:       backendFields,
			alwaysDenied: byForm[string]{"Knative": "the front end ignores appProtocol and BackendTLSPolicy", "UDPRoute": "Envoy has no TLS for UDP"},
		},
		"no_wildcard_hosts": {
			// The policy also denies a wildcard that the source asks for, so the Wasm module starts from another name.
			inputs: inputs{violating: traits{host: "*.test"}, source: &traits{host: "other.test"}},
			fields: hostFields,
			exempt: byForm[string]{"TCPRoute UDPRoute": noHost},
		},
		"ownership_labels": {
			inputs: inputs{correct: owner},
			special: byForm[inputs]{
				"Knative":         {correct: owner, match: "kinds: [Ingress.networking.internal.knative.dev]"},
				"module-fragment": {correct: owner, match: "kinds: [" + pageKind + "]"},
			},
			fields: byForm[string]{"Mapping Mapping-v2 annotation module-object module-fragment TCPMapping Ingress Knative " + gatewayAll: "metadata.labels"},
			exempt: byForm[string]{"ir-change": noObject},
		},
		"rate_limit_labels": {
			inputs: inputs{violating: traits{with: limiter}, correct: traits{rateLimited: true, with: limiter}},
			fields: byForm[string]{mappings: "spec.labels", "Ingress": path, "Knative": split, gatewayHTTP: rule, "module-fragment": "spec"},
			exempt: byForm[string]{streams: notHTTP},
		},
		"require_auth": {
			inputs: inputs{correct: traits{with: auth}},
			special: byForm[inputs]{
				"TCPMapping": {correct: traits{with: host("platform/mutual", ", tls: {ca_secret: cert, cert_required: true}")}},
				"ir-change":  bypass,
			},
			fields: byForm[string]{"Mapping Mapping-v2 annotation module-object module-fragment TCPMapping": "spec", "ir-change": "spec.bypass_auth",
				"Ingress": path, "Knative": split, gatewayAll: rule},
			alwaysDenied: byForm[string]{gatewayL4: "a Gateway validates client certificates only on HTTPS listeners, and a RoutePolicy needs HTTP"},
		},
		"retries_bounded": {
			inputs: inputs{violating: traits{retries: 9}, correct: traits{retries: 2}},
			fields: byForm[string]{mappings: "spec.retry_policy.num_retries", "Ingress": path, "Knative": split, "HTTPRoute": rule + ".retry.attempts",
				"GRPCRoute": rule, "module-fragment": "spec"},
			exempt: byForm[string]{streams: notHTTP},
		},
		"route_consent": {
			inputs:  inputs{violating: neighbor("wiki"), correct: neighbor("shop"), options: "onDeny: remove"},
			special: byForm[inputs]{"ir-change": {violating: traits{host: "bank.test", with: bankRoot}, correct: traits{with: bankRoot}, options: "onDeny: remove"}},
			fields: byForm[string]{mappings: "spec.prefix", "Ingress Knative": path + ".path", gatewayHTTP: rule + ".matches",
				"TCPMapping": "spec.host", "TLSRoute": "spec.hostnames", "TCPRoute UDPRoute": "spec.parentRefs", "module-fragment": "spec"},
		},
		"safe_regex": {
			inputs: inputs{violating: traits{regex: "/a{120}"}, correct: traits{regex: "/a{2}"}},
			fields: byForm[string]{mappings: "spec.prefix", "HTTPRoute": rule + ".matches[0].path",
				"GRPCRoute": rule + ".matches[0].headers", "module-fragment": "spec"},
			exempt: byForm[string]{streams: notHTTP, "Ingress Knative": noField},
		},
		"tenant_limits": {
			inputs: inputs{violating: traits{with: tenant(0)}, correct: traits{with: tenant(1)}},
			fields: byForm[string]{"Mapping Mapping-v2 annotation module-object TCPMapping Ingress " + gatewayAll: "metadata"},
			exempt: byForm[string]{"Knative module-fragment": "the index does not count objects of this kind", "ir-change": noObject},
		},
		"timeouts_bounded": {
			inputs: inputs{violating: traits{timeout: 90000}, correct: traits{timeout: 5000}},
			fields: byForm[string]{mappings: "spec.timeout_ms", "Ingress": path, "Knative": path + ".timeout", "HTTPRoute": rule + ".timeouts.request",
				"GRPCRoute": rule, "module-fragment": "spec"},
			exempt: byForm[string]{streams: notHTTP},
		},
		"tls_floor": {
			// The platform's Host and the Gateway's HTTP listener forward clear text.
			inputs: inputs{correct: traits{https: true, minTLS: "1.2"}},
			special: byForm[inputs]{
				// A Mapping follows its Host.
				mappings:     {violating: traits{minTLS: "1.0"}, correct: traits{minTLS: "1.2"}, object: ownHost},
				"TCPMapping": {violating: traits{with: host("platform/weak", ", tls: {min_tls_version: v1.0}")}, correct: traits{minTLS: "1.2"}},
				"TLSRoute":   {violating: ownGateway("1.0"), correct: ownGateway("1.2"), object: "Gateway/shop/own"},
			},
			fields: byForm[string]{mappings: "spec.tls.min_tls_version", "TCPMapping": "spec.host", "Ingress": path, "Knative": split,
				gatewayHTTP: "spec.parentRefs", "TLSRoute": "spec.listeners[0].tls", "module-fragment": "spec"},
			exempt: byForm[string]{"TCPRoute UDPRoute": "the listener has neither a host name nor TLS settings"},
		},
	}
}

// sourceObject returns the object that a denial of the route names.
func sourceObject(form string) string {
	switch {
	case slices.Contains(strings.Fields(mappings), form):
		form = "Mapping"
	case form == "Knative":
		form = "Ingress"
	case form == "module-fragment":
		form = "Page"
	}
	return form + "/shop/x"
}

func TestLibraryMatrix(t *testing.T) {
	f, rows := newFixture(t), matrixRows()
	if names := slices.Sorted(maps.Keys(rows)); !slices.Equal(names, library.Names()) {
		t.Fatalf("the rows are %v, but the library has %v", names, library.Names())
	}
	for _, name := range library.Names() {
		for _, form := range slices.Sorted(maps.Keys(routeForms)) {
			t.Run(name+"/"+form, func(t *testing.T) {
				t.Parallel()
				checkCell(t, f, name, form, rows[name])
			})
		}
	}
}

func checkCell(t *testing.T, f fixture, name, form string, row matrixRow) {
	field, applies := row.fields.get(t, form)
	reason, exempt := row.exempt.get(t, form)
	if applies == exempt {
		t.Fatal("the cell must have either a field or a reason")
	}
	if exempt {
		t.Log("does not apply:", reason)
		return
	}
	in, special := row.special.get(t, form)
	if !special {
		in = row.inputs
	}
	policy := shopPolicy("library: "+name+opt(", parameters: {%s}", in.parameters)+opt(", %s", in.options), in.match)

	r := f.route(t, policy, form, in.violating, in.correct)
	want := cmp.Or(in.code, denied) + " " + cmp.Or(in.object, sourceObject(form)) + " " + field
	if form == "module-object" && in.object == "" {
		// The diagnostic is on the Page, and its message has the field of the generated Mapping.
		want = cmp.Or(in.code, denied) + " Page/shop/x"
		if text := "the Mapping/shop/x that a Wasm module generates from it: " + field + ": "; !strings.Contains(diagnostics(r), text) {
			t.Errorf("no diagnostic contains %q\n%s", text, diagnostics(r))
		}
	}
	if got := decisions(r); got != want {
		t.Errorf("violating input: got %q, want %q\n%s", got, want, diagnostics(r))
	}
	switch {
	case in.code == mutated:
		if all := forwards(r.Program, "x"); len(all) == 0 || all[0].TimeoutMillis != 10000 {
			t.Error("the route does not have the default timeout")
		}
	case in.object == ownHost:
		// The Mapping moves to the platform's wildcard Host. That must not open it to clear text, which the denied Host redirects.
		if allowsOldTLS(r.Program) || reaches(t, r.Program, "http://shop.test:8080/a/") {
			t.Errorf("the route is served with TLS 1.0 or in clear text\n%s", diagnostics(r))
		}
	case served(r.Program):
		t.Errorf("the violating input is served\n%s", diagnostics(r))
	}

	if reason, found := row.alwaysDenied.get(t, form); found {
		// The input that satisfies the policy in other forms must not help, or the reason is outdated.
		if r := f.route(t, policy, form, in.correct, in.violating); served(r.Program) {
			t.Error("the correct input is served, but the cell is listed as always denied")
		}
		t.Log("always denied:", reason)
		return
	}
	r = f.route(t, policy, form, in.correct, *cmp.Or(in.source, &in.violating))
	if in.code == mutated && strings.HasPrefix(field, "metadata.annotations") {
		// The annotation is always set. An Ingress has its timeout from the Module resource, which the annotation overrides.
		if all := forwards(r.Program, "x"); len(all) == 0 || (all[0].TimeoutMillis == 1) == (form == "Ingress") {
			t.Errorf("the annotation has the wrong precedence\n%s", diagnostics(r))
		}
		return
	}
	if decisions(r) != "" || !served(r.Program) || in.object == ownHost && !reaches(t, r.Program, "https://shop.test:8443/a/") {
		t.Errorf("the correct input is not served as written\n%s", diagnostics(r))
	}
}
