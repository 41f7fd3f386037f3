package command

import (
	"strings"
	"testing"
)

// copiedSite has a route on an adopted Gateway and on its copy, which has the client settings.
func copiedSite(settings string) string {
	gateway := func(name, port, parameters string) string {
		return yamlObject(gatewayV1, "Gateway", "name: "+name,
			"spec: {gatewayClassName: "+name+", listeners: [{name: l, port: "+port+", protocol: HTTP}], infrastructure: {parametersRef: {name: p, "+parameters+"}}}")
	}
	return yamlObject(gatewayV1, "GatewayClass", "name: eg", "spec: {controllerName: gateway.envoyproxy.io/gatewayclass-controller}") +
		yamlObject(gatewayV1, "GatewayClass", "name: own", "spec: {controllerName: chancery.dev/gateway-controller}") +
		gateway("eg", "80", "group: gateway.envoyproxy.io, kind: EnvoyProxy") + gateway("own", "8080", "group: '', kind: ConfigMap") +
		yamlObject("v1", "ConfigMap", "name: p", "data: {client.yaml: '{"+settings+"}'}") + yamlObject("v1", "Service", "name: web", "spec: {ports: [{port: 80}]}") +
		yamlObject(gatewayV1, "HTTPRoute", "name: web", "spec: {parentRefs: [{name: eg}, {name: own}], rules: [{backendRefs: [{name: web, port: 80}]}]}")
}

func TestCheckWarnsAboutTheCopyOfAGateway(t *testing.T) {
	const envoyGateway, onCopy = "gateway.envoyproxy.io/v1alpha1", "targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: own}], "
	balancer := func(fields string) string {
		return yamlObject("v1", "Service", "name: main, labels: {app.kubernetes.io/component: ambassador-service}", "spec: {type: LoadBalancer, ports: [{port: 80}], "+fields+"}")
	}
	proxy := func(fields string) string {
		return yamlObject(envoyGateway, "EnvoyProxy", "name: p", "spec: {provider: {kubernetes: {envoyService: {"+fields+"}}}}")
	}
	guard := func(fields string) string {
		return yamlObject("chancery.dev/v1alpha1", "RoutePolicy", "name: p", "spec: {"+onCopy+fields+"}")
	}
	office := guard("ipAllow: [10.0.0.0/8]")
	login := guard("oidc: {authorizationUrl: 'https://id.test/a', token: {url: 'https://id.test/t'}, clientId: a, clientSecretRef: {name: s}}") +
		yamlObject("v1", "Secret", "name: s", "stringData: {client-secret: a-long-enough-secret-for-the-test}") +
		yamlObject(envoyGateway, "SecurityPolicy", "name: p", "spec: {"+onCopy+"oidc: {redirectURL: 'https://a.test/oauth2/callback'}}")
	for name, c := range map[string]struct{ settings, objects, want string }{
		"traffic policy Cluster": {"", office + balancer(""), "105"},
		"traffic policy Local":   {"", office + balancer("externalTrafficPolicy: Local"), ""},
		"trusted proxies":        {"trustedHops: 1", office + balancer(""), ""},
		"PROXY protocol":         {"proxyProtocol: true", office + balancer(""), ""},
		"no address guard":       {"", balancer(""), ""},
		"private type":           {"", proxy("type: ClusterIP"), "106"},
		"private annotation":     {"", proxy("annotations: {example.com/scheme: internal}"), "106"},
		"lost class":             {"", proxy("loadBalancerClass: vpn") + balancer(""), "106"},
		"kept class":             {"", proxy("loadBalancerClass: vpn") + balancer("loadBalancerClass: vpn"), ""},
		"public original":        {"", proxy("type: LoadBalancer"), ""},
		"http callback":          {"", login, "107"},
		"terminated TLS":         {"tlsTerminatedPorts: [8080]", login, ""},
	} {
		t.Run(name, func(t *testing.T) {
			enterRepository(t, "in.yaml", copiedSite(c.settings)+c.objects)
			exit := exitOK
			if c.want == "106" {
				exit = exitUsage
			}
			out := expectCommand(t, "", "check --namespace default --adopt-gateway-classes eg in.yaml", exit)
			for _, code := range []string{"105", "106", "107"} {
				if strings.Contains(out, "CH-ATTACH-"+code) != (code == c.want) {
					t.Errorf("want only %q in\n%s", c.want, out)
				}
			}
		})
	}
}

func TestAccessDiffFollowsNormalization(t *testing.T) {
	for _, c := range []struct {
		from, to string
		exit     int
		want     string
	}{
		{"mergeSlashes: true", "", 1, "no longer merged"},
		{"escapedSlashes: UnescapeAndRedirect", "escapedSlashes: Keep", 1, "no longer redirected"},
		{"escapedSlashes: Reject", "escapedSlashes: UnescapeAndRedirect", 0, "does not widen"},
		{"headersWithUnderscores: Drop", "", 1, "underscores"},
		{"keepForwardingHeaders: false", "keepForwardingHeaders: true", 1, "X-Real-IP"},
		{"keepForwardingHeaders: true", "", 0, "does not widen"},
		{"removeRequestHeaders: [x-role]", "", 1, "x-role is no longer removed"},
		{"headersWithUnderscores: Reject", "headersWithUnderscores: Drop", 0, "does not widen"},
	} {
		t.Run(c.from, func(t *testing.T) {
			enterRepository(t, "old/a.yaml", copiedSite(c.from), "new/a.yaml", copiedSite(c.to))
			expectCommand(t, "", "diff --access --adopt-gateway-classes eg old new", c.exit, c.want)
		})
	}
}
