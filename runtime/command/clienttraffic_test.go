package command

import (
	"strings"
	"testing"
)

func TestCheckWarnsAboutLostClientValidation(t *testing.T) {
	const (
		adopt    = "--adopt-gateway-classes envoy "
		byName   = "targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: lan}], "
		required = "tls: {clientValidation: {caCertificateRefs: [{name: ca}]}}"
		frontend = "tls: {frontend: {default: {validation: {caCertificateRefs: [{group: '', kind: ConfigMap, name: ca}]}}}}"
	)
	for name, c := range map[string]struct {
		flags, policy, gateway string
		warns                  bool
	}{
		"adopted":        {adopt, byName + required, "", true},
		"selector":       {adopt, "targetSelectors: [{kind: Gateway, matchLabels: {a: b}}], " + required, "", true},
		"skipped class":  {"", byName + required, "", false},
		"replaced":       {adopt, byName + required, frontend, false},
		"optional":       {adopt, byName + "tls: {clientValidation: {optional: true}}", "", false},
		"other settings": {adopt, byName + "tls: {minVersion: '1.3'}", "", false},
	} {
		t.Run(name, func(t *testing.T) {
			enterRepository(t, "in.yaml", yamlObject(gatewayV1, "GatewayClass", "name: envoy", "spec: {controllerName: example.com/other}")+
				yamlObject(gatewayV1, "Gateway", "name: lan, labels: {a: b}", "spec: {gatewayClassName: envoy, listeners: [{name: l, port: 80, protocol: HTTP}], "+c.gateway+"}")+
				yamlObject("gateway.envoyproxy.io/v1alpha1", "ClientTrafficPolicy", "name: p", "spec: {"+c.policy+"}"))
			exit := exitOK
			if c.warns {
				exit = exitUsage
			}
			out := expectCommand(t, "", "check "+c.flags+"in.yaml", exit)
			if warns := strings.Contains(out, "Gateway/default/lan accepts clients without a certificate"); warns != c.warns {
				t.Errorf("warning = %t in\n%s", warns, out)
			}
		})
	}
}
