package gatewayapi

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
	"github.com/chancery-gateway/chancery/translators/ir"
)

const (
	customRef  = "{group: example.com, kind: Backend, name: nas}"
	skipVerify = `{"hostname": "nas.test", "insecureSkipVerify": true}`
)

// generatedService returns Service number i of the custom object app/nas. Without a host, it has endpoints.
func generatedService(i int, host string) *snapshot.Object {
	spec := &snapshot.Service{Ports: []snapshot.ServicePort{{Port: 5001, Protocol: "TCP"}}}
	if host != "" {
		spec.Type = "ExternalName"
		spec.ExternalName = host
	}
	o := objecttest.WithSpec(snapshot.KindService, fmt.Sprintf("nas:%d", i), spec)
	o.Parent = objecttest.WithSpec(snapshot.GroupKind{Group: "example.com", Kind: "Backend"}, "nas", nil)
	return o
}

// lowerBackends translates a route with these backendRefs, which is attached to a Gateway with a listener for each kind.
func lowerBackends(t *testing.T, o Options, kind, refs string, objects ...*snapshot.Object) *ir.Fragments {
	t.Helper()
	route := object(t, kind, "web", "parentRefs: [{name: edge}], rules: [{backendRefs: ["+refs+"]}]")
	gateway := ownGatewayWith(t, "edge", "listeners: ["+httpListener+", {name: tcp, port: 81, protocol: TCP}, {name: tls, port: 82, protocol: TLS, tls: {mode: Passthrough}}]")
	return lowerFirst(t, frontEndWith(o), append([]*snapshot.Object{route, gateway}, objects...)...)
}

func describeClusters(clusters []*ir.Cluster) string {
	var lines []string
	for _, c := range clusters {
		line := fmt.Sprintf("%s %s:%d", c.Discovery, c.Host, c.Port)
		if c.Discovery == ir.DiscoveryEDS {
			line = "endpoints"
		}
		for _, target := range c.More {
			line += fmt.Sprintf(" %s:%d", target.Host, target.Port)
		}
		if c.Service != "" {
			line += " of " + c.Namespace + "/" + c.Service
		}
		if c.TLS != nil {
			line += fmt.Sprintf(" TLS to %s, verified as %v", c.TLS.SNI, c.TLS.VerifySAN)
		}
		lines = append(lines, line)
	}
	return strings.Join(lines, "\n")
}

func TestCustomBackend(t *testing.T) {
	t.Parallel()
	const (
		mixed   = "the endpoints of Backend/app/nas differ in TLS or protocol, or are not all external"
		missing = "backends of kind Backend.example.com need a Wasm module, and none generates a Service from app/nas"
	)
	inCluster := func(o *snapshot.Object) { o.Parent.UID = "1" }
	withTLS := func(text string) func(*snapshot.Object) {
		return func(o *snapshot.Object) { o.Annotations = map[string]string{annotationTLS: text} }
	}
	for _, c := range []struct {
		name  string
		hosts []string
		// edit changes the first Service. refs defaults to customRef.
		edit                    func(*snapshot.Object)
		refs, clusters, message string
		isDisabled              bool
	}{
		{name: "names", hosts: []string{"a.example.com", "192.0.2.1"}, clusters: "strict_dns a.example.com:5001 192.0.2.1:5001"},
		{name: "addresses", hosts: []string{"192.0.2.1", "192.0.2.2"}, clusters: "static 192.0.2.1:5001 192.0.2.2:5001"},
		{name: "two references", hosts: []string{"192.0.2.1"}, refs: customRef + ", " + customRef, clusters: "static 192.0.2.1:5001"},
		{name: "name of a Service", hosts: []string{"db.data.svc"}, clusters: "strict_dns db.data.svc:5001 of data/db"},
		{name: "name of a Service among others", hosts: []string{"db.data.svc", "192.0.2.1"}, clusters: "strict_dns db.data.svc:5001 192.0.2.1:5001"},
		{name: "name of a pod", hosts: []string{"db-0.db.data.svc"}, clusters: "strict_dns db-0.db.data.svc:5001"},
		{name: "name with two labels", hosts: []string{"example.com"}, clusters: "strict_dns example.com:5001"},
		{name: "endpoints", hosts: []string{""}, clusters: "endpoints of app/nas:0"},
		{name: "endpoints and a name", hosts: []string{"", "a.example.com"}, message: mixed},
		{name: "different TLS", hosts: []string{"a.example.com", "b.example.com"}, edit: withTLS(skipVerify), message: mixed},
		{name: "different protocols", hosts: []string{"a.example.com", "b.example.com"}, message: mixed,
			edit: func(o *snapshot.Object) { o.Spec.(*snapshot.Service).Ports[0].AppProtocol = "h2c" }},
		{name: "unverified TLS", hosts: []string{"192.0.2.1"}, edit: withTLS(skipVerify), clusters: "static 192.0.2.1:5001 TLS to nas.test, verified as []"},
		{name: "unknown TLS field", hosts: []string{"192.0.2.1", "192.0.2.2"}, edit: withTLS(`{"pin": "a"}`),
			message: "Backend app/nas cannot be used, so its backend receives no requests: " +
				"the annotation chancery.dev/backend-tls of its Service is invalid JSON, or has an unknown field"},
		{name: "loopback in a file", hosts: []string{"127.0.0.1"}, clusters: "static 127.0.0.1:5001"},
		{name: "loopback in a cluster", hosts: []string{"127.0.0.1"}, edit: inCluster,
			message: "Backend/app/nas has a loopback address, which would reach the gateway's own pod"},
		{name: "other address in a cluster", hosts: []string{"192.0.2.1"}, edit: inCluster, clusters: "static 192.0.2.1:5001"},
		{name: "without the flag", hosts: []string{"192.0.2.1"}, isDisabled: true, message: "backends of kind Backend.example.com are disabled"},
		{name: "without a grant", hosts: []string{"192.0.2.1"}, refs: "{group: example.com, kind: Backend, name: nas, namespace: other}",
			edit:    func(o *snapshot.Object) { o.Namespace, o.Parent.Namespace = "other", "other" },
			message: "no ReferenceGrant in namespace other allows HTTPRoutes in namespace app to refer to Backend nas"},
		{name: "generated in another namespace", hosts: []string{"192.0.2.1"}, edit: func(o *snapshot.Object) { o.Namespace = "other" }, message: missing},
		{name: "reference to the generated name", hosts: []string{""}, refs: `{name: "nas:0", port: 5001}`, message: "there is no Service app/nas:0"},
		{name: "generated with an ordinary name", hosts: []string{""}, refs: "{name: nas, port: 5001}",
			edit: func(o *snapshot.Object) { o.Name = "nas" }, clusters: "endpoints of app/nas"},
		{name: "embedded in a known kind", hosts: []string{""}, refs: "{group: getambassador.io, kind: Mapping, name: nas}",
			edit:    func(o *snapshot.Object) { o.Parent.Group, o.Parent.Kind = "getambassador.io", "Mapping" },
			message: "backends of kind Mapping.getambassador.io need a Wasm module, and none generates a Service from app/nas"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			var services []*snapshot.Object
			for i, host := range c.hosts {
				services = append(services, generatedService(i, host))
			}
			if c.edit != nil {
				c.edit(services[0])
			}
			out := lowerBackends(t, Options{ExternalNameBackends: !c.isDisabled}, "HTTPRoute", cmp.Or(c.refs, customRef), services...)
			testenv.Equal(t, "clusters", describeClusters(out.Clusters), c.clusters)
			testenv.Equal(t, "diagnostics", strings.TrimPrefix(messagesOf(out.Diagnostics), "spec.rules[0].backendRefs[0]: "), c.message)
		})
	}
}

// Each TCPRoute and TLSRoute counts its connections separately, so it must not share the cluster of an HTTPRoute.
func TestStreamRoutesHaveOwnClusterOfCustomBackend(t *testing.T) {
	t.Parallel()
	names := map[string]bool{}
	for _, kind := range []string{"HTTPRoute", "TCPRoute", "TLSRoute"} {
		names[lowerBackends(t, Options{ExternalNameBackends: true}, kind, customRef, generatedService(0, "192.0.2.1")).Clusters[0].Name] = true
	}
	testenv.Equal(t, "clusters", len(names), 3)
}

func TestBackendTLSPolicyOfCustomBackend(t *testing.T) {
	t.Parallel()
	const cluster = "static 192.0.2.1:5001 TLS to nas.test, verified as [nas.test]"
	for _, target := range []string{customRef, `{group: "", kind: Service, name: "nas:0"}`} {
		policy := object(t, "BackendTLSPolicy", "nas", "targetRefs: ["+target+"], validation: {hostname: nas.test, wellKnownCACertificates: System}")
		service, options := generatedService(0, "192.0.2.1"), Options{ExternalNameBackends: true}
		testenv.Equal(t, "cluster for "+target, describeClusters(lowerBackends(t, options, "HTTPRoute", customRef, service, policy).Clusters), cluster)
		testenv.Equal(t, "passthrough for "+target, describeClusters(lowerBackends(t, options, "TLSRoute", customRef, service, policy).Clusters), "static 192.0.2.1:5001")
		if out := lowerFirst(t, frontEndWith(options), policy, service); out != nil {
			t.Errorf("the policy for %s has the diagnostics %v", target, out.Diagnostics)
		}
	}
}
