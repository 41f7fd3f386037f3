package consul_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/source/consul"
)

func TestTokenAndFilteredResults(t *testing.T) {
	t.Setenv("CONSUL_HTTP_TOKEN", "made-up")
	for platform, wantToken := range map[string]string{"default": "made-up", "other": ""} {
		t.Run(platform, func(t *testing.T) {
			var filtered atomic.Bool
			agent := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if got := r.Header.Get("X-Consul-Token"); got != wantToken {
					t.Errorf("token %q, want %q", got, wantToken)
				}
				w.Header().Set("X-Consul-Index", "5")
				w.Header().Set("X-Consul-LastContact", "0")
				if filtered.Load() {
					w.Header().Set("X-Consul-Results-Filtered-By-ACLs", "true")
					fmt.Fprint(w, "[]")
					return
				}
				fmt.Fprint(w, `[{"Service": {"ID": "a", "Address": "192.0.2.1", "Port": 80}}]`)
			}))
			defer agent.Close()
			address := agent.Listener.Addr().String()
			t.Setenv("AGENT", address)
			b := start(t, consul.Options{PlatformNamespaces: []string{platform}},
				"{apiVersion: getambassador.io/v3alpha1, kind: ConsulResolver, metadata: {name: dc}, spec: {address: $AGENT}}\n"+mapping("q", "dc", "quote"))
			b.until("dc", "quote", "192.0.2.1:80")
			filtered.Store(true)
			b.finds("ACLs hide all instances")
			if got := b.addresses("dc", "quote"); got != "192.0.2.1:80" {
				t.Errorf("endpoints after a filtered result: %q", got)
			}
			agent.Close()
			b.finds(`service "quote": connection refused`)
			if strings.Contains(b.log.String(), address) {
				t.Error("the log shows the value of a variable")
			}
		})
	}
}
