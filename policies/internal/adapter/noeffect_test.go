package adapter_test

import (
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

func TestObjectsThatCannotApplyGetAWarning(t *testing.T) {
	matching := func(groups, kinds string) string {
		return constraint("Always", "match: {kinds: [{apiGroups: ["+groups+"], kinds: ["+kinds+"]}]}")
	}
	object := func(apiVersion, kind string) string {
		return constraint("Always", "") + "---\n{apiVersion: " + apiVersion + ", kind: " + kind + ", metadata: {name: a}, spec: {}}\n"
	}
	for text, want := range map[string]string{
		matching("''", "HTTPRoute"):                                            "none of these API groups has the kind HTTPRoute",
		matching("extensions, networking.k8s.io", "Ingress"):                   "",
		matching("'', gateway.networking.k8s.io", "Service, HTTPRoute"):        "",
		matching("networking.istio.io", "Gateway"):                             "",
		matching("'*'", "'*'"):                                                 "",
		constraint("Always", "parameters: {txet: a}"):                          `does not declare the parameter "txet"`,
		constraint("Always", "parameters: {text: a}"):                          "",
		object("admissionregistration.k8s.io/v1", "ValidatingAdmissionPolicy"): "does not run the kind ValidatingAdmissionPolicy",
		object("kyverno.io/v1", "Policy"):                                      "does not run the kind Policy of kyverno.io",
		object("networking.k8s.io/v1", "NetworkPolicy"):                        "",
	} {
		_, found := admitter(read(t, "a.yaml", always+text)).Admit(snapshot.Empty())
		isWanted := len(found) == 1 && found[0].Severity == snapshot.Warning && strings.Contains(found[0].Message, want)
		if isWanted != (want != "") || len(found) > 1 {
			t.Errorf("%s\ngot %v, want %q", text, found, want)
		}
	}
}

func TestConstraintSelectsNamespaces(t *testing.T) {
	a := admitter(read(t, "a.yaml", always+constraint("Always", "match: {namespaceSelector: {matchLabels: {env: prod}}}")))
	a.Admit(snapshot.Empty())
	for env, want := range map[string]bool{"prod": true, "dev": false} {
		testenv.Same(t, env, a.Policies()[0].SelectsNamespace("shop", map[string]string{"env": env}), want)
	}
}
