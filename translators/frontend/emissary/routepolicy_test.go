package emissary

import (
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestGuardServerUsesEndpointsOnlyIfItsServiceHasThePort(t *testing.T) {
	t.Parallel()
	const module = "{kind: Module, metadata: {name: ambassador, namespace: gw}, spec: {config: {resolver: endpoint}}}"
	service := func(spec string) string {
		return "\n---\n{apiVersion: v1, kind: Service, metadata: {name: auth}, spec: {" + spec + "}}"
	}
	for name, c := range map[string]struct {
		service       string
		usesEndpoints bool
	}{
		"the port":     {service("ports: [{port: 80}]"), true},
		"another port": {service("ports: [{port: 81}]"), false},
		"ExternalName": {service("type: ExternalName, externalName: auth.test, ports: [{port: 80}]"), false},
		"no Service":   {"", false},
	} {
		t.Run(name, func(t *testing.T) {
			w := newFixture(t, module+c.service)
			policy := &snapshot.Object{Ref: snapshot.Ref{Kind: "RoutePolicy", Namespace: "app", Name: "login"}}
			f := w.Server(policy, &ir.Cluster{Host: "auth.app", Port: 80}, snapshot.NewView(w.snapshot))
			if got := f.Clusters[0].Discovery; (got == ir.DiscoveryEDS) != c.usesEndpoints {
				t.Errorf("the discovery is %v, want endpoints: %t", got, c.usesEndpoints)
			}
		})
	}
}
