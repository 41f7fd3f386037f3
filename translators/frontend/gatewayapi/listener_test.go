package gatewayapi

import (
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/secretreach"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestDiagnosticsOfListeners(t *testing.T) {
	t.Parallel()
	const validation = "tls: {frontend: {default: {validation: {" + caRefs + "}}}}, "
	for _, c := range []struct{ name, spec, want string }{
		{"selector in use", "listeners: [{name: a, port: 80, protocol: HTTP, allowedRoutes: {namespaces: {from: Selector, selector: {}}}}]", ""},
		{"default listener", withClients + "listeners: [" + httpsListener("a", 443) + "]", ""},
		{"hostname on UDP", "listeners: [{name: a, port: 53, protocol: UDP, hostname: a.*}]", "spec.listeners[0].hostname: ignored: protocol UDP has no host names"},
		{"certificate in a ConfigMap", "listeners: [{name: a, port: 443, protocol: HTTPS, tls: {certificateRefs: [{kind: ConfigMap, name: cert}]}}]",
			"spec.listeners[0].tls.certificateRefs[0]: a certificate must be in a Secret, not in a ConfigMap"},
		{"TLS without settings on a validated port", validation + "listeners: [{name: a, port: 443, protocol: TLS}]", "spec.listeners[0].tls: protocol TLS needs tls"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			out := lowerFirst(t, frontEndWith(Options{}), ownGatewayWith(t, "edge", c.spec), certificateSecret(t), clients("defaultListener: a"))
			testenv.Equal(t, "diagnostics", messagesOf(out.Diagnostics), c.want)
		})
	}
}

// The section keeps the hostname, which would otherwise fall through to a wildcard listener.
func TestListenerWithoutCAStaysAsClosedSection(t *testing.T) {
	t.Parallel()
	gateway := ownGatewayWith(t, "edge", "listeners: ["+httpsListener("a", 443)+"], "+
		"tls: {frontend: {default: {validation: {caCertificateRefs: [{kind: ConfigMap, name: absent}]}}}}")
	out := lowerFirst(t, frontEndWith(Options{}), gateway, certificateSecret(t))
	testenv.Equal(t, "reason", out.Sections[0].Closed, "no valid CA certificate for client validation")
	testenv.Equal(t, "TLS", out.Sections[0].TLS, nil)
	testenv.Equal(t, "condition", conditionOf(out.Status.Conditions, "Programmed"), "Invalid: not accepted: a")
}

func TestUnknownAddressFieldRejectsGateway(t *testing.T) {
	t.Parallel()
	gateway := ownGatewayWith(t, "edge", "addresses: [{value: 192.0.2.1, routability: Private}], listeners: ["+httpListener+"]")
	out := lowerFirst(t, frontEndWith(Options{}), gateway)
	testenv.Equal(t, "condition", conditionOf(out.Status.Conditions, "Accepted"), "Invalid: spec.addresses[0].routability is not supported and could restrict access")
	testenv.Equal(t, "served and rejected listeners", []int{len(out.Sections), len(out.RejectedSections)}, []int{0, 1})
	testenv.Equal(t, "addresses", out.Status.Addresses, nil)
}

func TestOwnServiceHasOnlyPortsOfListeners(t *testing.T) {
	t.Parallel()
	gateway := ownGatewayWith(t, "edge", withClients+"listeners: ["+httpsListener("a", 443)+", {name: b, port: 8080, protocol: HTTP}]")
	out := lowerFirst(t, frontEndWith(Options{Services: mainService()}), gateway, certificateSecret(t), clients("forwardedHeaders: true"))
	testenv.Equal(t, "ports", out.Status.Service.Ports, []ir.PortMapping{{Port: 443, Protocol: "TCP"}, {Port: 8080, Protocol: "TCP"}})
	testenv.Equal(t, "forwarded port", out.Sections[1].Settings.ForwardedPort, 8080)
}

func TestCASecretMustBeInReach(t *testing.T) {
	t.Parallel()
	f := New(emissary.New(emissary.Options{CertsSingleNamespace: true}), Options{})
	policy := object(t, "BackendTLSPolicy", "web", "validation: {hostname: a.test, "+caRefs+"}")
	unbound := secretreach.Record("", "chancery-secrets", secretreach.Unbound)
	testenv.Equal(t, "diagnostics", messagesOf(lowerFirst(t, f, policy, certificateSecret(t), unbound).Diagnostics), "spec.validation.caCertificateRefs[0]: "+
		"the Secret app/cert is out of reach: namespace app has no RoleBinding chancery-secrets; "+
		"create it, for the ClusterRole chancery-secrets and Chancery's ServiceAccount")
}

func TestRouteOfForeignClassIsIgnored(t *testing.T) {
	t.Parallel()
	out := lowerFirst(t, frontEndWith(Options{}), object(t, "HTTPRoute", "web", "parentRefs: [{name: edge}]"),
		object(t, "Gateway", "edge", "gatewayClassName: other, listeners: ["+httpListener+"]"), object(t, "GatewayClass", "/other", "controllerName: example.com/other"))
	testenv.Equal(t, "is ignored", out == nil, true)
}

func TestSameBackendTLSNeedsPolicyOnBothOrNeither(t *testing.T) {
	t.Parallel()
	v := viewOf(t, object(t, "BackendTLSPolicy", "a", `targetRefs: [{group: "", kind: Service, name: a}, {group: "", kind: Service, name: b, sectionName: tls}], `+
		"validation: {hostname: a.test, wellKnownCACertificates: System}"))
	a, b := snapshot.Ref{Kind: "Service", Namespace: "app", Name: "a"}, snapshot.Ref{Kind: "Service", Namespace: "app", Name: "b"}
	testenv.Equal(t, "both", SameBackendTLS(v, a, "http", b, "tls"), true)
	testenv.Equal(t, "only the first", SameBackendTLS(v, a, "http", b, "http"), false)
	testenv.Equal(t, "only the second", SameBackendTLS(v, b, "http", a, "http"), false)
}
