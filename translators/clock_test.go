package translators_test

import (
	"slices"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/frontend/gatewayapi"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
)

func TestCertificateWarningsFollowTheClock(t *testing.T) {
	s := load(t, "input.yaml", `
{apiVersion: v1, kind: Secret, metadata: {name: site}, type: kubernetes.io/tls, data: {tls.crt: $CERT, tls.key: $KEY}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Host, metadata: {name: h}, spec: {hostname: a.example.com, tlsSecret: {name: site}}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: i, annotations: {kubernetes.io/ingress.class: ambassador}}, spec: {tls: [{hosts: [b.example.com], secretName: site}],
 rules: [{host: b.example.com, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: c}, spec: {controllerName: chancery.dev/gateway-controller}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: g}, spec: {gatewayClassName: c, listeners: [{name: l, port: 9443, protocol: HTTPS, tls: {certificateRefs: [{name: site}]}}]}}
`)
	now := time.Now().AddDate(-1, 0, 0)
	clock := func() time.Time { return now }
	f := emissary.New(emissary.Options{Now: clock})
	c := translators.New(translators.Options{FrontEnds: []translators.FrontEnd{f, ingress.New(f), gatewayapi.New(f, gatewayapi.Options{})}, Now: clock})
	all := []string{"Gateway", "Host", "Ingress"}
	for i, want := range [][]string{all, nil, all} { // not yet valid, valid, expired
		r := c.Compile(s)
		var warned []string
		for _, d := range r.Diagnostics {
			if d.Code.ID == "CH-TLS-005" {
				warned = append(warned, d.Object.Kind)
			}
		}
		if slices.Sort(warned); !slices.Equal(warned, want) {
			t.Errorf("at %s: warnings for %v, want %v", now, warned, want)
		}
		if n := c.Compile(s).Counts.Lowered; n != 0 {
			t.Errorf("at %s: %d objects are translated again without a change", now, n)
		}
		if now = r.Intermediate.Expiry; now.IsZero() != (i == 2) {
			t.Fatalf("step %d: the result expires at %s", i, now)
		}
	}
}
