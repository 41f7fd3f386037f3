package status_test

import (
	"fmt"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/evaluate"
	"github.com/chancery-gateway/chancery/runtime/internal/server/status"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestGatewayAPIReportsFallback(t *testing.T) {
	b := newGatewayFixture(t, status.Options{PublishAddresses: []string{"192.0.2.1"}})
	gateway, route := b.gateway(1), b.route("g")
	b.client.Apply(fmt.Sprintf(`
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: g, namespace: %[1]s}, spec: {gatewayClassName: %[1]s, listeners: [{name: http, port: 81, protocol: HTTP}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: r, namespace: %[1]s}, spec: {parentRefs: [{name: g}]}}
`, b.ns))
	all := []*ir.Status{b.class(), gateway, route}
	var diagnostics []snapshot.Diagnostic
	for _, s := range all[1:] {
		diagnostics = append(diagnostics,
			snapshot.Diagnostic{Severity: snapshot.Error, Code: &snapshot.Code{ID: "CH-TEST-001"}, Object: s.Object, Message: "denied"},
			snapshot.Diagnostic{Severity: snapshot.Info, Code: evaluate.CodePreviousServed, Object: s.Object})
	}
	b.observe(all, all, diagnostics...)
	b.until("the fallback conditions", func() []string {
		g, parent := b.read("Gateway", "g"), entry(b.read("HTTPRoute", "r"), "parents", "parentRef", "name:g")
		return []string{condition(parent, "Accepted"), condition(parent, "PartiallyInvalid"), condition(g, "Accepted"), condition(g, "Programmed")}
	}, "True Accepted 1", "True UnsupportedValue 2", "False Invalid 2", "True Programmed 1")
}
