package main

import (
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/wasm/abi"
)

//go:generate go test -run TestReadmeListsTheTable . -update

var update = flag.Bool("update", false, "rewrite the table in README.md")

const (
	authRef      = "group: '', kind: Service, name: auth, namespace: shop, port: 80"
	weightedRef  = authRef + ", weight: 1"
	secret       = "{group: '', kind: Secret, name: client, namespace: shop}"
	keysAt       = "uri: 'http://auth.shop.svc/k', cacheDuration: 1m"
	providerURLs = "issuer: 'http://auth', authorizationEndpoint: 'http://auth/a', tokenEndpoint: 'http://auth/t', endSessionEndpoint: 'http://auth/e'"
)

// samples are specs that together have each translated field, and get no warning.
var samples = map[string][]string{
	kindSecurityPolicy: {
		"basicAuth: {users: " + secret + ", forwardUsernameHeader: u}, cors: {allowCredentials: true, allowHeaders: [a], " +
			"allowMethods: [GET], allowOrigins: ['https://a'], exposeHeaders: [a], maxAge: 1s}",
		"extAuth: {failOpen: true, headersToExtAuth: [a], statusOnError: 503, timeout: 1s, bodyToExtAuth: {maxRequestBytes: 1}, " +
			"http: {backendRefs: [{" + weightedRef + "}], headersToBackend: [u], path: /a}}, " +
			"authorization: {defaultAction: Deny, rules: [{name: a, action: Allow, principal: {clientCIDRs: [10.0.0.0/8], headers: [{name: u, values: [a]}]}}]}",
		"extAuth: {http: {backendRef: {" + authRef + "}, pathOverride: /a}}",
		"extAuth: {grpc: {backendRef: {" + authRef + "}}, contextExtensions: [{name: a, type: Value, value: b}]}",
		"extAuth: {grpc: {backendRefs: [{" + weightedRef + "}]}}",
		"jwt: {optional: true, providers: [{name: a, issuer: a, audiences: [a], localJWKS: {type: Inline, inline: k}, " +
			"claimToHeaders: [{claim: a, header: a}, {claimPath: [b], header: b}], " +
			"extractFrom: {cookies: [a], params: [a], headers: [{name: a, valuePrefix: b}]}}]}, " +
			"authorization: {defaultAction: Allow, rules: [{action: Deny, " +
			"principal: {jwt: {provider: a, scopes: [a], claims: [{name: a, valueType: String, values: [a]}]}}}]}",
		"jwt: {providers: [{remoteJWKS: {" + keysAt + ", backendRef: {" + authRef + "}}}, {remoteJWKS: {" + keysAt + ", backendRefs: [{" + weightedRef + "}]}}]}",
		"oidc: {provider: {" + providerURLs + ", backendRef: {" + authRef + "}}, clientID: a, clientSecret: " + secret + ", cookieDomain: a.test, " +
			"forwardAccessToken: true, logoutPath: /a, passThroughAuthHeader: false, postLogoutRedirect: {uri: 'https://a/'}, " +
			"redirectURL: 'https://shop.test/b', scopes: [a]}",
		"oidc: {provider: {" + providerURLs + ", backendRefs: [{" + weightedRef + "}]}, clientIDRef: " + secret + ", clientSecret: " + secret + "}",
	},
	kindTrafficPolicy: {
		"circuitBreaker: {maxConnections: 1, maxParallelRequests: 1, maxParallelRetries: 1, maxPendingRequests: 1}, compression: [{type: Gzip}], " +
			"httpUpgrade: [{type: websocket}], proxyProtocol: {version: V1}, requestBuffer: {limit: 1Ki, mode: BufferAndLimit}, routingType: Service, " +
			"tcpKeepalive: {idleTime: 1s, interval: 1s, probes: 1}, useClientProtocol: true, " +
			"timeout: {tcp: {connectTimeout: 1s}, http: {connectionIdleTimeout: 1s, requestTimeout: 1s, streamIdleTimeout: 1s}}, " +
			"retry: {numRetries: 1, perRetry: {timeout: 1s, backOff: {baseInterval: 1s}}, retryOn: {httpStatusCodes: [500], triggers: [reset]}}",
		"compressor: [{type: Gzip}], healthCheck: {panicThreshold: 1, active: {type: HTTP, healthyThreshold: 1, unhealthyThreshold: 1, " +
			"interval: 1s, timeout: 1s, http: {expectedStatuses: [200], hostname: a, method: GET, path: /}}, " +
			"passive: {alwaysEjectOneEndpoint: true, baseEjectionTime: 1s, consecutive5XxErrors: 1, interval: 1s, maxEjectionPercent: 1}}",
		"healthCheck: {active: {type: GRPC, grpc: {service: a}}}, loadBalancer: {type: RoundRobin, slowStart: {window: 1s}}",
		"loadBalancer: {type: ConsistentHash, consistentHash: {type: Cookie, cookie: {name: a}}}",
		"loadBalancer: {type: ConsistentHash, consistentHash: {type: Header, header: {name: a}}}",
		"loadBalancer: {type: ConsistentHash, consistentHash: {type: Headers, headers: [{name: a}]}}",
		"rateLimit: {type: Local, local: {rules: [{" + limit + ", " + perClient + "}]}}",
		"responseOverride: [{source: Local, match: {statusCodes: [{value: 404}, {type: Range, range: {start: 500, end: 501}}]}, " +
			"response: {contentType: a/b, statusCode: 500, body: {type: Inline, inline: a}}}]",
	},
	kindClientPolicy: {
		"clientIPDetection: {xForwardedFor: {numTrustedHops: 1}}, connection: {bufferLimit: 1Ki, connectionLimit: {}}, healthCheck: {path: /a}, " +
			"headers: {withUnderscoresAction: Allow, host: {stripTrailingHostDot: true}, earlyRequestHeaders: {remove: [a], mutations: [{remove: b}]}}, " +
			"http2: {onInvalidMessage: TerminateStream}, http3: {}, path: {disableMergeSlashes: true, escapedSlashesAction: KeepUnchanged}, " +
			"timeout: {http: {idleTimeout: 1s, streamIdleTimeout: 1s}}",
		"clientIPDetection: {xForwardedFor: {trustedCIDRs: [10.0.0.0/8]}}, proxyProtocol: {}, enableProxyProtocol: true",
		"clientIPDetection: {directSourceIP: {}}, tls: {alpnProtocols: [h2], ciphers: [A], minVersion: '1.2', maxVersion: '1.3', " +
			"clientValidation: {caCertificateRefs: [" + secret + "], mode: RequireAndVerify, optional: false, subjectAltNames: {" +
			"dnsNames: [{type: Exact, value: a}], ipAddresses: [{type: Exact, value: 10.0.0.1}], uris: [{type: Exact, value: 'a:b'}]}}}",
	},
}

// outcome is the result of translating one spec.
type outcome struct {
	generated   []string
	diagnostics []abi.Diagnostic
}

func translateSample(t *testing.T, kind string, spec object) (o outcome) {
	t.Helper()
	spec = maps.Clone(spec)
	spec["targetRef"] = object{"kind": "HTTPRoute", "name": "web"}
	if kind == kindClientPolicy {
		spec["targetRef"] = object{"kind": "Gateway", "name": "edge"}
	}
	value, err := json.Marshal(object{"spec": spec})
	if err != nil {
		t.Fatal(err)
	}
	item := abi.Item{Kind: kind, Namespace: "shop", Name: "p", Value: value}
	response := respond(t, abi.Request{Phase: abi.Lower, Unit: kind, Items: append(slices.Clone(site), item)})
	for _, operation := range response.Operations {
		o.generated = append(o.generated, string(operation.Value))
	}
	o.diagnostics = response.Diagnostics
	return o
}

// eachObject calls visit for each object in the samples of a kind, with its path in the table. visit must undo its edits.
func eachObject(kind string, visit func(spec, members object, at string)) {
	for _, sample := range samples[kind] {
		spec := decodeYAML("{" + sample + "}").(object)
		var walk func(value any, at string)
		walk = func(value any, at string) {
			switch value := value.(type) {
			case []any:
				for _, element := range value {
					walk(element, at)
				}
			case object:
				visit(spec, value, at)
				for _, name := range slices.Sorted(maps.Keys(value)) {
					walk(value[name], memberPath(at, name))
				}
			}
		}
		walk(spec, ".")
	}
}

func memberPath(at, name string) string { return strings.TrimPrefix(at+"."+name, "..") }

// classesOf returns the class of each field in the table of a kind.
func classesOf(t *testing.T, kind string) map[string]class {
	t.Helper()
	classes := map[string]class{}
	for _, row := range tables[kind].fields {
		for at := range strings.FieldsSeq(row.at) {
			for name := range strings.FieldsSeq(row.members) {
				if classes[memberPath(at, name)] != unknown {
					t.Errorf("%s has two rows for %s", kind, memberPath(at, name))
				}
				classes[memberPath(at, name)] = row.class
			}
		}
	}
	return classes
}

// names reports whether a diagnostic is about the field, or about a setting around it.
func names(d abi.Diagnostic, path string) bool {
	reported := strings.TrimPrefix(listIndex.ReplaceAllString(d.Path, ""), "spec.")
	return strings.HasPrefix(path+".", reported+".")
}

func TestEachFieldHasTheEffectOfItsClass(t *testing.T) {
	t.Parallel()
	for kind := range samples {
		classes, tested := classesOf(t, kind), map[string]bool{}
		eachObject(kind, func(spec, members object, at string) {
			if plain := translateSample(t, kind, spec); len(plain.diagnostics) > 0 || len(plain.generated) == 0 {
				t.Fatalf("%v is not translated: %+v", spec, plain.diagnostics)
			}
			for name := range members {
				tested[memberPath(at, name)] = classes[memberPath(at, name)] == translated
			}
			for path, c := range classes {
				name, isMember := strings.CutPrefix(path, memberPath(at, ""))
				if c == translated || !isMember || strings.Contains(name, ".") {
					continue
				}
				members[name] = "set"
				got := translateSample(t, kind, spec)
				delete(members, name)
				tested[path] = true
				isReported := slices.ContainsFunc(got.diagnostics, func(d abi.Diagnostic) bool { return names(d, path) })
				isClosed := kind == kindSecurityPolicy && len(got.generated) == 0
				if !isReported || isClosed != (c == closing && kind == kindSecurityPolicy) {
					t.Errorf("%s of %s: closed is %t, with %+v", path, kind, isClosed, got.diagnostics)
				}
			}
		})
		for path := range classes {
			// A limit for each value of a header always has a warning, so it is no sample.
			if !tested[path] && !strings.Contains(path, "clientSelectors.headers") {
				t.Errorf("no sample of %s covers %s", kind, path)
			}
		}
	}
}

func TestUnknownMemberChangesNoSettingSilently(t *testing.T) {
	t.Parallel()
	for kind := range samples {
		eachObject(kind, func(spec, members object, at string) {
			plain := translateSample(t, kind, spec)
			members["added"] = "set"
			got := translateSample(t, kind, spec)
			delete(members, "added")
			path := memberPath(at, "added")
			i := slices.IndexFunc(got.diagnostics, func(d abi.Diagnostic) bool { return names(d, path) })
			if i < 0 {
				t.Errorf("%s of %s is not reported: %+v", path, kind, got.diagnostics)
				return
			}
			d := got.diagnostics[i]
			namesSetting := !strings.HasSuffix(d.Path, "added") || strings.Contains(d.Message, "is left out")
			switch {
			case kind == kindSecurityPolicy && len(got.generated) > 0:
				t.Errorf("%s does not close the routes", path)
			case kind != kindSecurityPolicy && !namesSetting && !reflect.DeepEqual(got.generated, plain.generated):
				t.Errorf("%s of %s changes the translation, with only %+v", path, kind, d)
			}
		})
	}
}

func TestReadmeListsTheTable(t *testing.T) {
	t.Parallel()
	const header = "| Kind | Field | Ignored with a warning | Closing |\n|---|---|---|---|\n"
	var table strings.Builder
	for _, kind := range []string{kindSecurityPolicy, kindTrafficPolicy, kindClientPolicy, kindRouteFilter, kindBackend} {
		members := map[string]map[class][]string{}
		classes := classesOf(t, kind)
		for _, path := range slices.Sorted(maps.Keys(classes)) {
			at, name, _ := strings.CutLast("spec."+path, ".")
			if classes[path] == translated {
				continue
			}
			if members[at] == nil {
				members[at] = map[class][]string{}
			}
			members[at][classes[path]] = append(members[at][classes[path]], "`"+name+"`")
		}
		name, _, _ := strings.Cut(kind, ".")
		for _, at := range slices.Sorted(maps.Keys(members)) {
			fmt.Fprintf(&table, "| %s | `%s` | %s | %s |\n", name, strings.TrimPrefix(at, "spec."),
				strings.Join(members[at][ignored], ", "), strings.Join(members[at][closing], ", "))
		}
	}
	readme, err := os.ReadFile("README.md")
	if err != nil {
		t.Fatal(err)
	}
	text, written, _ := strings.Cut(string(readme), header)
	if *update {
		if err := os.WriteFile("README.md", []byte(text+header+table.String()), 0o600); err != nil {
			t.Fatal(err)
		}
	} else if written != table.String() {
		t.Error("the table in README.md is outdated; run make generate")
	}
}
