package gatewayapi

import (
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators/ir"
)

const toWeb = "backendRefs: [{name: web, port: 80}]"

// lowerRules translates an HTTPRoute that can use the Service web.
func lowerRules(t *testing.T, rules string, extensions Extensions) *ir.Fragments {
	t.Helper()
	route := object(t, "HTTPRoute", "web", "parentRefs: [{name: edge}], rules: ["+rules+"]")
	v := viewOf(t, route, ownGatewayWith(t, "edge", "listeners: ["+httpListener+"]"), object(t, "Service", "web", "ports: [{port: 80}]"))
	return frontEndWith(Options{}).LowerWith(route, v, extensions)
}

func authFilter(fields string) string {
	return "{type: ExternalAuth, externalAuth: {backendRef: {name: web, port: 80}, " + fields + "}}"
}

func TestFilterBeforeExternalAuthIsReported(t *testing.T) {
	t.Parallel()
	const (
		http = "protocol: HTTP, http: {allowedResponseHeaders: [x-user]}"
		grpc = "protocol: GRPC, grpc: {allowedHeaders: [x-key]}"
	)
	headers := func(change string) string {
		return "{type: RequestHeaderModifier, requestHeaderModifier: {" + change + "}}"
	}
	for _, c := range []struct{ name, earlier, auth, header string }{
		{"host rewrite", "{type: URLRewrite, urlRewrite: {hostname: a.test}}", http, "host"},
		{"path rewrite", "{type: URLRewrite, urlRewrite: {path: {type: ReplaceFullPath, replaceFullPath: /a}}}", http, ""},
		{"another auth server", authFilter(http), http, ""},
		{"header that the server reads", headers("set: [{name: Authorization, value: a}]"), http, "authorization"},
		{"header that the server sets", headers("remove: [X-User]"), http, "x-user"},
		{"unrelated headers", headers("set: [{name: x-a, value: a}], remove: [x-b]"), http, ""},
		{"removal before a gRPC server, which can set any header", headers("remove: [x-b]"), grpc, "x-b"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			want := ""
			if c.header != "" {
				want = "spec.rules[0].filters[1].externalAuth: an earlier filter changes " + c.header +
					", but only after the call to the auth server; the server reads the client's value, and its own value is changed"
			}
			testenv.Equal(t, "diagnostics", messagesOf(lowerRules(t, "{filters: ["+c.earlier+", "+authFilter(c.auth)+"], "+toWeb+"}", nil).Diagnostics), want)
		})
	}
}

func TestExternalAuthOfBackendGuardsItsShare(t *testing.T) {
	t.Parallel()
	filter := authFilter(`protocol: GRPC, grpc: {allowedHeaders: ["x-*"]}, forwardBody: {maxSize: 0}`)
	out := lowerRules(t, "{backendRefs: [{name: web, port: 80, filters: ["+filter+"]}]}", nil)
	auth := out.Routes[0].Route.Features[0].ExternalAuth
	testenv.Equal(t, "headers, of which an empty list would send all", auth.RequestHeaders, []string{"authorization"})
	testenv.Equal(t, "body", auth.Body, nil)
}

func TestExtensionRef(t *testing.T) {
	t.Parallel()
	custom := snapshot.Ref{Group: "example.com", Kind: "Filter", Namespace: "app", Name: "a"}
	const filter = "filters: [{type: ExtensionRef, extensionRef: {group: example.com, kind: Filter, name: a}}]"
	for _, c := range []struct {
		name, rule string
		extensions Extensions
		resolved   string
		// awaitsModule is set if a Wasm module could still make the rule valid.
		isServed, awaitsModule bool
	}{
		{name: "applied", rule: filter + ", " + toWeb, extensions: Extensions{custom: ""}, resolved: "ResolvedRefs: " + messageResolved, isServed: true},
		{name: "unusable", rule: filter + ", " + toWeb, extensions: Extensions{custom: "it is invalid"}, resolved: "InvalidExtensionRef: it is invalid"},
		{name: "unclaimed", rule: filter + ", " + toWeb, awaitsModule: true,
			resolved: "InvalidKind: filters of kind Filter.example.com are not supported by any live Wasm module"},
		{name: "core kind", rule: strings.Replace(filter, "example.com", `""`, 1) + ", " + toWeb,
			resolved: "InvalidKind: filters of kind Filter are not supported by any live Wasm module"},
		{name: "on a backend", rule: "backendRefs: [{name: web, port: 80, " + filter + "}]", extensions: Extensions{custom: ""},
			resolved: "InvalidKind: ExtensionRef is supported only in the filters of a rule"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			out := lowerRules(t, "{"+c.rule+"}", c.extensions)
			testenv.Equal(t, "condition", conditionOf(out.Status.Parents[0].Conditions, "ResolvedRefs"), c.resolved)
			testenv.Equal(t, "is served", out.Routes[0].Route.Forward != nil, c.isServed)
			testenv.Equal(t, "awaits a Wasm module", len(out.Diagnostics) > 0 && out.Diagnostics[0].Missing == snapshot.MissingModule, c.awaitsModule)
		})
	}

	route := object(t, "HTTPRoute", "web", `rules: [{filters: [{type: ExtensionRef}, {type: CORS, extensionRef: {group: example.com, kind: Filter, name: b}},
		{type: ExtensionRef, extensionRef: {group: example.com, kind: Filter, name: a}}]}]`)
	testenv.Equal(t, "references of the rules", Rules(route), []Rule{{ExtensionRefs: []snapshot.Ref{{}, {}, custom}}})
}

func TestHeaderSessionHasNoLifetime(t *testing.T) {
	t.Parallel()
	out := lowerRules(t, "{sessionPersistence: {type: Header, sessionName: X-S, absoluteTimeout: 1h, cookieConfig: {lifetimeType: Permanent}}, "+toWeb+"}", nil)
	testenv.Equal(t, "session", out.Routes[0].Route.Features[0].SessionPersistence, &ir.SessionPersistence{Header: "x-s"})
}

func TestConditionListsEveryDroppedRule(t *testing.T) {
	t.Parallel()
	out := lowerRules(t, "{retry: {codes: [200]}}, {"+toWeb+"}, {retry: {codes: [300]}}", nil)
	testenv.Equal(t, "condition", conditionOf(out.Status.Parents[0].Conditions, "PartiallyInvalid"), "UnsupportedValue: Dropped Rule: "+
		"spec.rules[0].retry.codes[0]: 200 is not an error status code; spec.rules[2].retry.codes[0]: 300 is not an error status code")
}

func TestPrefixReplacementOfBackendNeedsPrefixMatch(t *testing.T) {
	t.Parallel()
	const path = "{path: {type: ReplacePrefixMatch, replacePrefixMatch: /b}}"
	for _, filter := range []string{"{type: URLRewrite, urlRewrite: " + path + "}", "{type: RequestRedirect, requestRedirect: " + path + "}"} {
		out := lowerRules(t, "{matches: [{path: {type: Exact, value: /a}}], backendRefs: [{name: web, port: 80, filters: ["+filter+"]}]}", nil)
		testenv.Equal(t, filter, messagesOf(out.Diagnostics),
			"spec.rules[0].backendRefs: a prefix can be replaced only where the match has a PathPrefix; its requests get status 500")
	}
}

func TestValidRulesHaveNoDiagnostics(t *testing.T) {
	t.Parallel()
	const extension = "{type: ExtensionRef, extensionRef: {group: example.com, kind: Filter, name: a}}"
	extensions := Extensions{{Group: "example.com", Kind: "Filter", Namespace: "app", Name: "a"}: ""}
	for name, rules := range map[string]string{
		"default rule":                    "",
		"two ExtensionRefs":               "{filters: [" + extension + ", " + extension + "], " + toWeb + "}",
		"header session with one backend": "{sessionPersistence: {type: Header}, " + toWeb + "}",
		"anchored regular expression":     `{matches: [{path: {type: RegularExpression, value: "^/a$"}}], ` + toWeb + "}",
	} {
		out := lowerRules(t, rules, extensions)
		testenv.Equal(t, "diagnostics of "+name, messagesOf(out.Diagnostics), "")
		testenv.Equal(t, "routes of "+name, len(out.Routes), 1)
	}
}

func TestBackendWithOwnRouteKeepsRewriteOfRule(t *testing.T) {
	t.Parallel()
	out := lowerRules(t, `{filters: [{type: URLRewrite, urlRewrite: {hostname: a.test}}],
		backendRefs: [{name: web, port: 80, filters: [{type: CORS, cors: {allowOrigins: ["*"]}}]}]}`, nil)
	testenv.Equal(t, "host", out.Routes[0].Route.Forward.HostRewrite, "a.test")
}

func TestExactQueryValueTakesPrecedence(t *testing.T) {
	t.Parallel()
	out := lowerRules(t, "{matches: [{queryParams: [{name: a, type: RegularExpression, value: b}]}, {queryParams: [{name: a, value: b}]}], "+toWeb+"}", nil)
	testenv.Equal(t, "the exact match comes first", out.Routes[1].Order > out.Routes[0].Order, true)
}
