package main

import (
	"testing"
)

const (
	limit     = "limit: {requests: 5, unit: Hour}"
	perClient = "clientSelectors: [{sourceCIDR: {type: Distinct, value: 0.0.0.0/0, invert: false}}]"
)

func TestTrafficSettings(t *testing.T) {
	checkPolicies(t, kindTrafficPolicy, []policyCase{
		{
			name: "defaults",
			spec: "retry: {}, tcpKeepalive: {}, circuitBreaker: {}",
			want: "{timeouts: {request: 15s}, retry: {attempts: 2, codes: [503]}, backend: {tcpKeepalive: {}}, circuitBreaker: {maxRetries: 1024}}",
		},
		{
			name: "defaults of the API server",
			spec: "healthCheck: {passive: {alwaysEjectOneEndpoint: false, consecutiveLocalOriginFailures: 5, splitExternalLocalOriginErrors: false}}",
			want: "{outlierDetection: {interval: 3s}}",
		},
		{
			name: "codes without their trigger",
			spec: "retry: {numRetries: 0, retryOn: {triggers: [reset], httpStatusCodes: [500]}}",
			want: "{retry: {attempts: 0, conditions: [reset], codes: null}}",
		},
		{name: "cluster IP", spec: "routingType: Service", want: "{backend: {routing: Service}}"},
		{name: "default routing", spec: "routingType: Endpoint", want: "{backend: null}"},
		{
			name:  "overridden routing",
			spec:  "retry: {}",
			other: manifest(kindTrafficPolicy, "shop/a", "", onGateway+"routingType: Service"),
			want:  "{backend: {routing: Endpoints}}",
		},
		{
			name: "hash",
			spec: "loadBalancer: {type: ConsistentHash, consistentHash: {type: Headers, headers: [{name: a}], tableSize: 65537}}",
			want: "{loadBalancer: {type: Maglev, header: a}}",
		},
		{
			name: "probe",
			spec: "healthCheck: {active: {type: HTTP, http: {path: /up}}}",
			want: "{healthCheck: {http: {path: /up, host: shop.test}, panicThreshold: 50}}",
		},
		{
			name:    "probe on another port",
			spec:    "healthCheck: {active: {type: TCP, overrides: {port: 9}}}",
			want:    "{healthCheck: null}",
			reports: "warning healthCheck.active",
		},
		{name: "compressor", spec: "compressor: [{type: Gzip}, {type: Zstd, zstd: {}}]", want: "{compression: {algorithms: [Zstd]}}"},
		{name: "no limit", spec: "circuitBreaker: {maxConnections: 4294967295}", want: "{circuitBreaker: {maxConnections: 2147483647}}"},
		{
			name:    "short interval",
			spec:    "healthCheck: {passive: {interval: 2ms}}",
			want:    "{outlierDetection: {interval: 100ms}}",
			reports: "warning healthCheck.passive.interval",
		},
		{
			name: "defaults of Envoy Gateway 1.10",
			spec: "requestBuffer: {limit: 1Ki, mode: BufferAndLimit}, healthCheck: {active: {type: HTTP, http: {path: /up, protocol: Auto}}}",
			want: "{bodyLimit: {maxBytes: 1024}, healthCheck: {http: {path: /up}}}",
		},
		{name: "limit without a buffer", spec: "requestBuffer: {limit: 1Ki, mode: LimitOnly}", want: "{bodyLimit: {maxBytes: 1024}}", reports: "warning requestBuffer.mode"},
		{
			name:    "probe with its own protocol",
			spec:    "healthCheck: {active: {type: HTTP, http: {path: /up, protocol: HTTP2}}}",
			want:    "{healthCheck: {http: {path: /up}}}",
			reports: "warning healthCheck.active.http.protocol",
		},
		{name: "body limit", spec: "requestBuffer: {limit: 1.5Ki}", want: "{bodyLimit: {maxBytes: 1536}}"},
		{
			name:    "error pages",
			spec:    "responseOverride: [{redirect: {}}, {match: {statusCodes: [{type: Range, range: {start: 500, end: 501}}]}, response: {body: {inline: a}}}]",
			want:    "{errorPages: [{codes: [500, 501], from: Any, body: a}]}",
			reports: "warning responseOverride[0]",
		},
		{
			name:    "dropped and unknown",
			spec:    "dns: {respectDnsTtl: true}, retry: {limit: 1}",
			want:    "{retry: {}}",
			reports: "warning dns, warning retry.limit",
		},
		{
			name:    "error page for some requests",
			spec:    "responseOverride: [{match: {statusCodes: [{value: 500}], requestHeaders: [{name: a}]}, response: {body: {inline: a}}}]",
			want:    "{errorPages: null}",
			reports: "warning responseOverride[0]",
		},
		{
			name: "error page with an unused range",
			spec: "responseOverride: [{match: {statusCodes: [{value: 500, range: {start: 400, end: 499}}]}, response: {body: {inline: a}}}]",
			want: "{errorPages: [{codes: [500]}]}",
		},
		{name: "Backend", spec: "targetRef: {group: gateway.envoyproxy.io, kind: Backend, name: db}", reports: "warning targetRef.kind"},
		{name: "TCPRoute", spec: "targetRef: {kind: TCPRoute, name: db}", reports: "warning targetRef.kind"},
		{
			name:    "override",
			spec:    "useClientProtocol: true",
			other:   manifest(kindTrafficPolicy, "shop/a", "", onGateway+"retry: {}, responseOverride: [], proxyProtocol: {version: V1}, tcpKeepalive: {}, rateLimit: {}"),
			want:    "{retry: {attempts: 0}, errorPages: [], backend: {httpVersion: Client, proxyProtocol: None}, skipGuards: [localRateLimit]}",
			reports: "warning tcpKeepalive",
		},
		{
			name:  "merge",
			spec:  "mergeType: JSONMerge, retry: {numRetries: 4}",
			other: manifest(kindTrafficPolicy, "shop/a", "", onGateway+"retry: {perRetry: {timeout: 1s}}, timeout: {http: {requestTimeout: 9s}}, rateLimit: {}"),
			want:  "{retry: {attempts: 4, perTryTimeout: 1s}, timeouts: null, skipGuards: null}",
		},
		{
			name: "limit",
			spec: "rateLimit: {local: {rules: [{" + limit + "}]}}",
			want: "{}, {localRateLimit: {requests: 5, unit: Hour, perClientAddress: null}}",
		},
		{
			name:  "merged limits add up",
			spec:  "mergeType: StrategicMerge, rateLimit: {local: {rules: [{" + perClient + ", limit: {requests: 9, unit: Hour}}]}}",
			other: manifest(kindTrafficPolicy, "shop/a", "", onGateway+"rateLimit: {local: {rules: [{"+perClient+", "+limit+"}]}}"),
			want:  "{skipGuards: [localRateLimit]}, {localRateLimit: {requests: 9}}, {localRateLimit: {requests: 5, perClientAddress: true}}",
		},
		{
			name:    "limit per day",
			spec:    "rateLimit: {local: {rules: [{limit: {requests: 5, unit: Day}}]}}",
			want:    "{localRateLimit: null}",
			reports: "warning rateLimit.local.rules[0].limit",
		},
		{
			name:    "limit for one path",
			spec:    "rateLimit: {local: {rules: [{" + limit + ", clientSelectors: [{path: {value: /a}}]}]}}",
			want:    "{localRateLimit: null}",
			reports: "warning rateLimit.local.rules[0].clientSelectors",
		},
	})
}
