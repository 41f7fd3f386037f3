package tenantreport

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/source/files"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
)

// reportedClients returns the settings for a tenant with these Gateways, if every ConfigMap has the same client.yaml.
func reportedClients(t *testing.T, clientYAML string, gateways []string) map[string]ClientSettings {
	t.Helper()
	text := "{apiVersion: v1, kind: Namespace, metadata: {name: shop}}\n"
	for name, namespace := range map[string]string{"public": "edge", "staff": "edge", "own": "bank", "chancery-defaults": "edge"} {
		metadata := fmt.Sprintf("metadata: {name: %s, namespace: %s}", name, namespace)
		text += fmt.Sprintf("---\n{apiVersion: v1, kind: ConfigMap, %s, data: {client.yaml: %q}}\n", metadata, clientYAML)
		if name != "chancery-defaults" {
			text += fmt.Sprintf(`---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, %s, spec: {gatewayClassName: c,
 listeners: [{name: a, port: 80, protocol: HTTP}], infrastructure: {parametersRef: {group: "", kind: ConfigMap, name: %s}}}}
`, metadata, name)
		}
	}
	s, err := files.Load([]string{"-"}, strings.NewReader("---\n"+text))
	if err != nil {
		t.Fatal(err)
	}
	grants := tenancy.New(tenancy.Enforce, []string{"edge"}, []*tenancy.Tenant{{Name: "shop", Namespaces: []string{"shop"}, Gateways: gateways}})
	r := Build(s, grants, Installation{Namespace: "edge"}, "edge")["shop"]
	return r.ClientSettings()
}

func TestReportHasOnlyTheSettingsThatGuardrailsRead(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		written, want string
		partial       bool
	}{
		"two documents": {"httpsRedirect: true\n---\nminTLSVersion: 1.0", `{"httpsRedirect":true,"minTLSVersion":"1.0"}`, false},
		"proxies":       {"trustedProxies: [10.0.0.0/8]\nclientAddressHeader: x-ip", `{}`, true},
		"port":          {"ports: {80: {mergeSlashes: false, trustedHops: 1}}", `{"ports":{"80":{"mergeSlashes":false}}}`, true},
		"CA": {"listeners: {a: {clientValidation: {caCertificateRefs: [{kind: Secret, name: partners}]}}}",
			`{"listeners":{"a":{"clientValidation":{"caCertificateRefs":[{"kind":"ConfigMap","name":"assumed"}]}}}}`, false},
		"misindented":  {written: "ciphers:\n  trustedProxies: [10.0.0.0/8]"},
		"syntax error": {written: "httpsRedirect: true\nports: ["},
	} {
		t.Run(name, func(t *testing.T) {
			if got := reportedClients(t, c.written, nil)["edge/public"]; string(got.Values) != c.want || got.Partial != c.partial {
				t.Errorf("got %s (partial: %t), want %s (%t)", got.Values, got.Partial, c.want, c.partial)
			}
		})
	}
}

func TestReportCoversOnlyGrantedGatewaysOfThePlatform(t *testing.T) {
	t.Parallel()
	for want, gateways := range map[string][]string{
		"edge/chancery-defaults edge/public edge/staff": nil,
		"edge/public edge/staff":                        {"edge/*"},
		"edge/public":                                   {"edge/public", "bank/own"},
		"":                                              {},
	} {
		if got := slices.Sorted(maps.Keys(reportedClients(t, "httpsRedirect: true", gateways))); strings.Join(got, " ") != want {
			t.Errorf("%v: got %v, want %s", gateways, got, want)
		}
	}
}
