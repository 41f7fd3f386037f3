package translators_test

import (
	"testing"

	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/frontend/gatewayapi"
)

const internalOnGKE = "networking.gke.io/load-balancer-type: Internal"

func gatewayWithAnnotation(annotation, listeners string) string {
	return manifestOf("Gateway", "g", "gatewayClassName: chancery, infrastructure: {annotations: {"+annotation+"}}, listeners: ["+listeners+"]")
}

func mainServiceOf(serviceType, annotation string) string {
	return manifestOf("Service", "edge/main, labels: {app.kubernetes.io/component: ambassador-service}, annotations: {"+annotation+"}",
		"type: "+serviceType+", ports: [{name: http, port: 80, targetPort: http}]")
}

func TestPrivateGatewayDoesNotShareAPublicService(t *testing.T) {
	t.Parallel()
	const beta = "service.beta.kubernetes.io/"
	for _, c := range []struct {
		name, ofGateway, ofMain string
		shares                  bool
	}{
		{name: "Google Cloud", ofGateway: internalOnGKE},
		{name: "AWS scheme", ofGateway: beta + "aws-load-balancer-scheme: internal", ofMain: beta + "aws-load-balancer-scheme: internet-facing"},
		{name: "AWS range", ofGateway: beta + "aws-load-balancer-internal: 0.0.0.0/0"},
		{name: "Azure", ofGateway: beta + "azure-load-balancer-internal: 'true'"},
		{name: "Alibaba", ofGateway: beta + "alibaba-cloud-loadbalancer-address-type: intranet"},
		{name: "internal main Service", ofGateway: internalOnGKE, ofMain: internalOnGKE, shares: true},
		{name: "switched off", ofGateway: beta + "azure-load-balancer-internal: 'false'", shares: true},
		{name: "public scheme", ofGateway: beta + "aws-load-balancer-scheme: internet-facing", shares: true},
		{name: "a team's own annotation", ofGateway: "example.com/internal: 'true'", shares: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			r := compileAsInstalled(t, gatewayWithAnnotation(c.ofGateway, "{name: web, port: 8080, protocol: HTTP}")+mainServiceOf("LoadBalancer", c.ofMain))
			if got := statusOf(t, r, "Gateway", "app", "g").Service.Shared; got != c.shares {
				t.Errorf("the Gateway shares the main Service: %t, want %t", got, c.shares)
			}
		})
	}
}

func TestPrivateGatewayWithoutServicesLosesItsPublicListener(t *testing.T) {
	t.Parallel()
	gateway := gatewayWithAnnotation(internalOnGKE, port80+", {name: published, port: 8080, protocol: HTTP}")
	for name, c := range map[string]struct{ main, want string }{
		"public":    {mainServiceOf("LoadBalancer", ""), "!g g@:80"},
		"internal":  {mainServiceOf("LoadBalancer", internalOnGKE), "g@:80 g@:8080"},
		"ClusterIP": {mainServiceOf("ClusterIP", ""), "g@:80 g@:8080"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := emissary.New(emissary.Options{Namespace: "edge"})
			compiler := translators.New(translators.Options{FrontEnds: []translators.FrontEnd{f, gatewayapi.New(f, gatewayapi.Options{})}})
			if got := socketsAndErrors(compiler.Compile(load(t, "in.yaml", gatewayBase+gateway+c.main))); got != c.want {
				t.Errorf("got %s, want %s", got, c.want)
			}
		})
	}
}
