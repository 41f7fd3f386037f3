package command

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

// outputSettings are the flags that change the output of compile for settingsInput.
var outputSettings = []string{
	"--traffic-attribution", "--route-metrics", "--bind-address=::", "--admin-port=18001", "--ready-port=18006", "--health-port=18877", "--publish-diagnostics",
	"--max-connections=100", "--envoy-max-heap-mib=64", "--request-headers-timeout=5s", "--tls-handshake-timeout=5s",
	"--statsd --statsd-host=127.0.0.1", "--statsd --statsd-host=127.0.0.1 --dogstatsd --statsd-entity-id=pod --statsd-flush-interval=5s",
	"--gateway-addresses=127.9.0.0/24", "--external-name-backends", "--adopt-gateway-classes=other", "--adopt-ingress-classes=nginx",
	"--emissary-ingress-behavior", "--knative-support",
}

func settingsInput() string {
	cert, key := testenv.Certificate{Names: []string{"tls.test"}}.Issue()
	const gateway = "spec: {gatewayClassName: %[1]s, listeners: [{name: http, port: 808%[2]d, protocol: HTTP}, {name: tcp, port: 900%[2]d, protocol: TCP}]}"
	gatewayOf := func(class string, n int) string {
		return yamlObject(gatewayV1, "Gateway", "name: "+class, fmt.Sprintf(gateway, class, n))
	}
	ingressOf := func(class string) string {
		return yamlObject("networking.k8s.io/v1", "Ingress", "name: "+class, "spec: {ingressClassName: "+class+", rules: [{host: shop.example.com, "+
			"http: {paths: [{path: /"+class+", pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]}")
	}
	return working +
		yamlObject("v1", "Service", "name: web", "spec: {ports: [{port: 80}]}") +
		yamlObject("v1", "Service", "name: outside", "spec: {type: ExternalName, externalName: localhost, ports: [{port: 80}]}") +
		yamlObject("getambassador.io/v3alpha1", "Listener", "name: tls", "spec: {port: 8443, protocol: HTTPS, securityModel: XFP, hostBinding: {namespace: {from: ALL}}}") +
		yamlObject("getambassador.io/v3alpha1", "Host", "name: tls", "spec: {hostname: tls.test, tlsSecret: {name: tls}}") +
		yamlObject("v1", "Secret", "name: tls", fmt.Sprintf("type: kubernetes.io/tls\nstringData: {tls.crt: %q, tls.key: %q}", cert, key)) +
		yamlObject(gatewayV1, "GatewayClass", "name: chancery", "spec: {controllerName: chancery.dev/gateway-controller}") +
		yamlObject(gatewayV1, "GatewayClass", "name: other", "spec: {controllerName: example.com/other}") +
		gatewayOf("chancery", 1) + gatewayOf("other", 2) +
		yamlObject(gatewayV1, "HTTPRoute", "name: web", "spec: {parentRefs: [{name: chancery}, {name: other}], rules: [{backendRefs: [{name: web, port: 80}, {name: outside, port: 80}]}]}") +
		yamlObject(gatewayV1, "TCPRoute", "name: db", "spec: {parentRefs: [{name: chancery}], rules: [{backendRefs: [{name: web, port: 80}]}]}") +
		yamlObject("chancery.dev/v1alpha1", "RoutePolicy", "name: p", "spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web}], ipDeny: [192.0.2.1]}") +
		yamlObject("networking.k8s.io/v1", "IngressClass", "name: chancery", "spec: {controller: chancery.dev/ingress-controller}") +
		ingressOf("chancery") + ingressOf("nginx") +
		yamlObject("networking.internal.knative.dev/v1alpha1", "Ingress", "name: k", "spec: {rules: [{hosts: [tls.test], http: {paths: [{splits: [{serviceName: web, servicePort: 80}]}]}}]}")
}

// compileOn returns the static configuration. Errors in the input, such as the ExternalName backend without its flag, leave the rest.
func compileOn(t *testing.T, envoy, input, flags string) string {
	t.Helper()
	code, out, errs := call(t, input, append([]string{"compile", "-", "--envoy", envoy, "--state-dir", t.TempDir()}, strings.Fields(flags)...)...)
	if code > 1 || !strings.Contains(out, "shop.example.com") || strings.Contains(errs, "CH-PROOF-") {
		t.Errorf("compile %s exits with %d:\n%s", flags, code, errs)
	}
	return out
}

func TestCompileWithAttributionOnEnvoy(t *testing.T) {
	compileOn(t, testenv.Envoy(t), working, "--traffic-attribution")
}

func TestCompileWithEachSettingOnEnvoy(t *testing.T) {
	testenv.Integration(t)
	input, envoy := settingsInput(), testenv.Envoy(t)
	plain := compileOn(t, envoy, input, "")
	for _, flags := range outputSettings {
		if compileOn(t, envoy, input, flags) == plain {
			t.Errorf("%s does not change the output", flags)
		}
	}
	all := strings.Join(outputSettings, " ") + " --shared-route-configs=1"
	compileOn(t, envoy, input, all)
	compileOn(t, testenv.OldestEnvoy(t), input, all)
}
