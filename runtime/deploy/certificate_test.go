package deploy_test

import (
	"encoding/pem"
	"fmt"
	"slices"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

func TestPreviousCertificateShowsOnItsUsers(t *testing.T) {
	p, ports := startReplicas(t, kubetest.GatewayAPI(t, "gatewayclasses", "gateways")), porttest.Free(t, 2)
	cert, key := testenv.Certificate{Names: []string{"example.com"}}.Issue()
	setCertificate := func(text []byte) {
		p.client.Apply(fmt.Sprintf("{apiVersion: v1, kind: Secret, metadata: {name: site, namespace: %s}, type: kubernetes.io/tls, stringData: {tls.crt: %q, tls.key: %q}}",
			p.ns, text, key))
	}
	setCertificate(cert)
	p.client.Apply(fmt.Sprintf(`
{apiVersion: getambassador.io/v3alpha1, kind: Listener, metadata: {name: tls, namespace: %[1]s}, spec: {port: %[2]d, protocol: HTTPS, securityModel: SECURE, hostBinding: {namespace: {from: SELF}}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Host, metadata: {name: site, namespace: %[1]s}, spec: {hostname: example.com, tlsSecret: {name: site}}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: i, namespace: %[1]s, annotations: {kubernetes.io/ingress.class: ambassador}},
 spec: {tls: [{hosts: [i.test], secretName: site}], rules: [{host: i.test}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: %[1]s}, spec: {controllerName: chancery.dev/gateway-controller}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: g, namespace: %[1]s},
 spec: {gatewayClassName: %[1]s, listeners: [{name: a, port: %[3]d, protocol: HTTPS, tls: {certificateRefs: [{name: site}]}}]}}
`, p.ns, ports[0], ports[1]))
	p.awaitText("gateway.networking.k8s.io/v1", "Gateway", "", "all references are resolved", true)

	notice := "Secret/" + p.ns + "/site: the previous version is served"
	empty := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE"})
	for _, text := range [][]byte{empty, cert} {
		setCertificate(text)
		p.awaitText("getambassador.io/v3alpha1", "Host", "", notice, slices.Equal(text, empty))
		p.awaitText("gateway.networking.k8s.io/v1", "Gateway", "", notice, slices.Equal(text, empty))
		p.awaitText("v1", "Event", "involvedObject.kind=Ingress", notice, true)
	}
}
