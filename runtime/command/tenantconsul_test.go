package command

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/policies"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate"
	"github.com/chancery-gateway/chancery/runtime/internal/settings"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/source/consul"
)

// scriptedSource delivers the snapshots of a function and then ends.
type scriptedSource func(deliver func(*snapshot.Snapshot))

func (scriptedSource) Resolve([]snapshot.Diagnostic) {}

func (f scriptedSource) Run(_ context.Context, deliver func(*snapshot.Snapshot)) error {
	f(deliver)
	return nil
}

func TestTenantResolverLeavesOtherWatches(t *testing.T) {
	agent := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Has("index") {
			<-r.Context().Done()
			return
		}
		w.Header().Set("X-Consul-Index", "1")
		w.Header().Set("X-Consul-LastContact", "0")
		fmt.Fprint(w, `[{"Service": {"Address": "127.0.0.1", "Port": 80}}]`)
	}))
	defer agent.Close()
	tenants := decodeTenantInput(t, tenantManifests("Tenant /a owner: a, namespaces: [a, a2], hosts: [a.test]\nTenant /b owner: b, namespaces: [b]"))
	for _, c := range []struct {
		namespace, rival string
		supplied         bool
		// before counts the EndpointSlices without Tenants. Even then, an annotation defines nothing in another namespace.
		before int
	}{
		{"free", "KubernetesServiceResolver b/dc1", false, 0},
		{"a2", "KubernetesEndpointResolver b/dc1", true, 0},
		{"free", "Module b/ambassador config: {resolver: endpoint}", false, 0},
		{"free", "Annotated b/holder apiVersion: getambassador.io/v3alpha1, kind: KubernetesServiceResolver, name: dc1, namespace: a", false, 1},
	} {
		s := decodeTenantInput(t, tenantManifests(fmt.Sprintf(`Mapping a/m hostname: a.test, prefix: /, service: web
Module free/ambassador config: {resolver: dc1}
ConsulResolver %s/dc1 address: %q
%s`, c.namespace, agent.URL, c.rival))).addTo(snapshot.Empty())
		var supply *policies.Supply
		config := evaluate.Config{Settings: &settings.Settings{Namespace: "default", Tenancy: "enforce"}, Policies: func() *policies.Supply { return supply }}
		options := config.ConsulOptions(slog.New(slog.DiscardHandler))
		options.First, options.Later = time.Minute, time.Minute
		var counts []int
		err := consul.New(scriptedSource(func(deliver func(*snapshot.Snapshot)) {
			deliver(s)
			if c.supplied {
				supply = &policies.Supply{Objects: tenants.objects}
			} else {
				s = tenants.addTo(s)
			}
			deliver(s)
		}), options).Run(t.Context(), func(s *snapshot.Snapshot) { counts = append(counts, s.Len(snapshot.KindEndpointSlice)) })
		if err != nil || counts[0] != c.before || counts[len(counts)-1] != 1 {
			t.Errorf("%s: EndpointSlices %v, want %d without Tenants and then 1; error %v", c.rival, counts, c.before, err)
		}
	}
}
