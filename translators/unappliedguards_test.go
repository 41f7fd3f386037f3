package translators_test

import (
	"fmt"
	"testing"

	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/frontend/routepolicy"
)

func TestClientTrafficPolicyClosesAListenerThatLacksItsCertificateCheck(t *testing.T) {
	t.Parallel()
	const (
		listener   = "{name: https, port: 8443, protocol: HTTPS, tls: {certificateRefs: [{name: cert}]}}"
		validation = "tls: {frontend: {default: {validation: {caCertificateRefs: [{group: '', kind: ConfigMap, name: ca}]}}}}"
	)
	withGateway := func(fields string) string { return tenantBase() + gatewayResource("shop/edge", listener, fields) }
	// The Gateway has no spec.tls. The program stands for the result of the Wasm module, with or without the check.
	objects := load(t, "in.yaml", withGateway(""))
	for name, c := range map[string]struct {
		compiled, target, ca string
		closes               bool
	}{
		"no check":                      {"", "name: edge", "ca", true},
		"a target in its own namespace": {"", "name: edge, namespace: shop", "ca", true},
		"a target in another namespace": {"", "name: edge, namespace: blog", "ca", false},
		"the policy's CA":               {validation, "name: edge", "ca", false},
		"another CA":                    {validation, "name: edge", "other", true},
	} {
		t.Run(name, func(t *testing.T) {
			program := newScenario(t, withGateway(c.compiled)).last.Program
			policies, _ := parse(t, "policy.yaml", fmt.Sprintf(`
apiVersion: gateway.envoyproxy.io/v1alpha1
kind: ClientTrafficPolicy
metadata: {name: clients, namespace: shop}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, %s}]
  tls: {clientValidation: {caCertificateRefs: [{kind: ConfigMap, name: %s}]}}
`, c.target, c.ca))
			f := routepolicy.New(emissary.New(emissary.Options{})).UnappliedGuards(policies, objects, program)[policies[0].Ref]
			if got := len(f.Attachments) == 1 && f.Attachments[0].Policy.Closed; got != c.closes {
				t.Errorf("got the attachments %v, want a closed listener: %t", f.Attachments, c.closes)
			}
		})
	}
}
