package translators_test

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	upstreamv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/upstreams/http/v3"
	"google.golang.org/protobuf/proto"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// trafficOf describes the Envoy route of the object app/web, and its cluster.
func trafficOf(t *testing.T, result *translators.Result) string {
	t.Helper()
	decode := func(value []byte, m proto.Message) {
		if err := proto.Unmarshal(value, m); err != nil {
			t.Fatal(err)
		}
	}
	var config routev3.RouteConfiguration
	decode(result.Resources[ir.TypeRouteConfig][0].Value, &config)
	for _, host := range config.VirtualHosts {
		for _, r := range host.Routes {
			action := r.GetRoute()
			if action == nil || !strings.HasPrefix(r.Name, "app/web") {
				continue
			}
			cluster, options := &clusterv3.Cluster{}, &upstreamv3.HttpProtocolOptions{}
			decode(ir.Find(result.Resources[ir.TypeCluster], action.GetCluster()).Value, cluster)
			decode(cluster.TypedExtensionProtocolOptions[string(proto.MessageName(options))].GetValue(), options)
			retry := cmp.Or(action.RetryPolicy, host.RetryPolicy)
			limits := cmp.Or(cluster.CircuitBreakers.GetThresholds()...)
			return fmt.Sprintf("endpoints=%t total=%v try=%v retries=%d body=%d idle=%v breaker=%d requests=%d pending=%d connections=%d",
				cluster.EdsClusterConfig != nil, action.Timeout.AsDuration(),
				retry.GetPerTryTimeout().AsDuration(), retry.GetNumRetries().GetValue(), r.RequestBodyBufferLimit.GetValue(),
				options.CommonHttpProtocolOptions.GetIdleTimeout().AsDuration(),
				limits.GetMaxRetries().GetValue(), limits.GetMaxRequests().GetValue(),
				limits.GetMaxPendingRequests().GetValue(), limits.GetMaxConnections().GetValue())
		}
	}
	t.Fatalf("there is no route: %v", result.Diagnostics)
	return ""
}

func TestTrafficDefaultsYieldToWrittenValues(t *testing.T) {
	t.Parallel()
	const backend = "defaultBackend: {service: {name: web, port: {number: 80}}}"
	const emissarys = "endpoints=false total=3s try=0s retries=0 body=0 idle=0s breaker=0"
	const likeHTTPRoute = "---\n{apiVersion: v1, kind: ConfigMap, metadata: {name: chancery-defaults, namespace: default}, " +
		"data: {defaults.yaml: 'ingressDefaults: HTTPRoute'}}\n"
	site := clearListener + servicesNamed("web") + manifestOf("IngressClass", "own", "controller: chancery.dev/ingress-controller")
	annotated := func(annotation string) string {
		return site + manifestOf("Ingress", "web, annotations: {"+annotation+"}", "ingressClassName: own, "+backend)
	}
	ingress, ofEmissary := annotated(""), annotated("kubernetes.io/ingress.class: ambassador")
	policy := func(spec string) string {
		return "---\n{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: p, namespace: app}, " +
			"spec: {targetRefs: [{group: networking.k8s.io, kind: Ingress, name: web}], " + spec + "}}\n"
	}
	module := func(config string) string { return manifestOf("Module", "default/ambassador", "config: {"+config+"}") }
	gatewayRoute := func(kind, fields string) string {
		return servicesNamed("web") + manifestOf("GatewayClass", "c", "controllerName: chancery.dev/gateway-controller") +
			manifestOf("Gateway", "g", "gatewayClassName: c, listeners: [{name: http, port: 8080, protocol: HTTP}]") +
			manifestOf(kind, "web", "parentRefs: [{name: g}], rules: [{backendRefs: [{name: web, port: 80}], "+fields+"}]")
	}
	path := func(prefix string) string {
		return "{path: " + prefix + ", pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}"
	}
	neighbor := manifestOf("Ingress", "other", "ingressClassName: own, rules: [{http: {paths: ["+path("/first")+", "+path("/second")+"]}}]")
	const mapping = "hostname: '*', prefix: /m, service: 'web.app:80'"
	const mirror = "filters: [{type: RequestMirror, requestMirror: {backendRef: {name: web, port: 80}}}]"
	external := strings.Replace(ingress, "ports:", "type: ExternalName, externalName: web.test, ports:", 1)
	compiler := newCompiler() // Each case is an edit of the one before it.
	for _, c := range []struct{ name, input, want string }{
		{"Mapping", site + manifestOf("Mapping", "web", mapping), emissarys},
		{"Emissary's class", ofEmissary, emissarys},
		{"Ingress", ingress, "total=0s try=30s retries=5 body=65536 idle=1s breaker=1024"},
		{"shared cluster", ingress + manifestOf("Mapping", "other", mapping), "idle=1s breaker=1024"},
		{"two Ingresses", ingress + neighbor, "total=0s try=30s retries=5 body=65536"},
		{"timeout next to defaults", ingress + neighbor + policy("timeouts: {request: 9s}"), "total=9s try=0s retries=5"},
		{"Mapping next to defaults", site + neighbor + manifestOf("Mapping", "web", mapping), "total=3s try=0s retries=0 body=0"},
		{"written timeout", ingress + policy("timeouts: {request: 3s}"), "total=3s try=0s retries=5"},
		{"global timeout", ingress + module("cluster_request_timeout_ms: 3000"), "total=3s try=0s retries=5"},
		{"annotated timeout", annotated("chancery.dev/default-timeout-ms: '3000'"), "total=3s try=0s retries=5"},
		{"timeout in a header", ingress + module("defaults: {add_request_headers: {x-envoy-upstream-rq-timeout-ms: {value: '9000'}}}"), "try=0s"},
		{"no timeout", ingress + policy("timeouts: {request: 0s, idle: 5m}"), "total=0s try=0s retries=5"},
		{"written retries", ingress + policy("retry: {attempts: 1}"), "total=0s try=30s retries=1 body=0"},
		{"conditions that repeat a slow POST", ingress + policy("retry: {conditions: [reset]}"), "total=0s try=0s"},
		{"other conditions", ingress + policy("retry: {conditions: [connect-failure], codes: [504]}"), "total=0s try=30s"},
		{"written 30 s", ingress + policy("timeouts: {request: 30s}, retry: {attempts: 1}"), "total=30s try=0s"},
		{"global retries", ingress + module("retry_policy: {retry_on: 5xx, num_retries: 4}"), "total=0s try=0s retries=4"},
		{"timeout of a try", ingress + policy("retry: {attempts: 1, perTryTimeout: 5s}"), "total=0s try=5s retries=1"},
		{"no retries", ingress + policy("retry: {attempts: 0}"), "total=0s try=30s retries=0"},
		{"written limits", ingress + policy("backend: {idleTimeout: 1h}, circuitBreaker: {maxRetries: 3}"), "idle=1h0m0s breaker=3"},
		{"other limit", ingress + policy("circuitBreaker: {maxRequests: 9}"), "try=30s retries=5 body=65536 idle=1s breaker=1024"},
		{"changed class", ofEmissary + policy("circuitBreaker: {maxRequests: 9}"), emissarys},
		{"TLS", strings.Replace(ingress, "port: 80}", "port: 80, appProtocol: https}", 1), "idle=0s breaker=1024"},
		{"default limits", ingress, "requests=8192 pending=8192 connections=4294967295"},
		{"written requests", ingress + policy("circuitBreaker: {maxRequests: 9}"), "requests=9 pending=8192 connections=4294967295"},
		{"written connections", ingress + policy("circuitBreaker: {maxConnections: 9}"), "requests=8192 pending=0 connections=9"},
		{"Emissary's limits", ofEmissary, "requests=0 pending=0 connections=0"},
		{"policy for endpoints", ingress + policy("backend: {routing: Endpoints}"), "endpoints=true total=0s try=30s retries=2"},
		{"ExternalName", external, "endpoints=false total=0s try=30s retries=2"},
		{"ingressDefaults", ingress + likeHTTPRoute, "endpoints=true total=0s try=0s retries=2 body=65536 idle=1s"},
		{"ingressDefaults removed", ingress, "endpoints=false total=0s try=30s retries=5"},
		{"ingressDefaults misspelled", ingress + strings.Replace(likeHTTPRoute, "HTTPRoute", "Route", 1), "endpoints=false total=0s try=30s"},
		{"ingressDefaults and ExternalName", external + likeHTTPRoute, "endpoints=false total=0s try=0s retries=2"},
		{"ingressDefaults and Emissary's class", ofEmissary + likeHTTPRoute, emissarys},
		{"ingressDefaults and a Mapping", site + manifestOf("Mapping", "web", mapping) + likeHTTPRoute, emissarys},
		{"ingressDefaults and a policy", ingress + likeHTTPRoute + policy("backend: {routing: Service}, timeouts: {request: 9s}"),
			"endpoints=false total=9s try=0s retries=5"},
		{"ingressDefaults and the Module resource", ingress + likeHTTPRoute + module("resolver: kubernetes-service, cluster_request_timeout_ms: 9000"),
			"endpoints=false total=9s try=0s retries=5"},
		{"HTTPRoute", gatewayRoute("HTTPRoute", ""), "total=0s try=0s retries=2 body=65536 idle=1s breaker=1024"},
		{"mirror", gatewayRoute("HTTPRoute", mirror), "retries=2 body=0"},
		{"GRPCRoute", gatewayRoute("GRPCRoute", ""), "retries=2 body=65536 idle=0s breaker=1024"},
	} {
		t.Run(c.name, func(t *testing.T) {
			result := compiler.Compile(load(t, "in.yaml", c.input))
			if got := trafficOf(t, result); !strings.Contains(got, c.want) {
				t.Errorf("got %s, want %s\n%v", got, c.want, result.Diagnostics)
			}
		})
	}
}

func TestOnlyZstdGetsANoteAboutStreams(t *testing.T) {
	t.Parallel()
	for algorithms, want := range map[string]bool{"Gzip, Zstd": true, "Gzip, Brotli": false} {
		input := "{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: p, namespace: app}, " +
			"spec: {compression: {algorithms: [" + algorithms + "]}}}"
		found := newCompiler().Compile(load(t, "in.yaml", input)).Diagnostics
		isNote := func(d snapshot.Diagnostic) bool { return d.Code.ID == "CH-ATTACH-052" && d.Severity == snapshot.Info }
		if slices.ContainsFunc(found, isNote) != want {
			t.Errorf("%s: got %v", algorithms, found)
		}
	}
}
