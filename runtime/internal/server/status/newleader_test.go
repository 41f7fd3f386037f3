package status_test

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

func TestNewLeaderTakesTheStatusOfRoutesFromTheSource(t *testing.T) {
	c, client, ns := newFixture(t)
	addAndAwait := func(name string) {
		client.Apply(fmt.Sprintf("{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: %s, namespace: %s}, spec: {hostname: '*', prefix: /, service: s}}", name, ns))
		testenv.Eventually(t, name+" has a status", func() bool { return statusOf(t, client, "Mapping", ns, name) != nil })
	}
	first := start(t, c, ns, "first")
	addAndAwait("old")
	first.kill()

	var reads atomic.Int64
	proxy, config := kubetest.NewProxy(t, c), c.Config()
	proxy.Inject(func(resource string, r *http.Request) int {
		if resource == "mappings.getambassador.io" && !strings.Contains(r.URL.Path, "/mappings/new") {
			reads.Add(1)
		}
		return 0
	})
	config.Host = proxy.URL
	second := startAs(t, c, config, "default", ns, ns, "second")
	addAndAwait("new")
	if reads.Load() != 0 || second.Writes() != 1 {
		t.Errorf("the new leader made %d requests for other Mappings and %d writes, want 0 and 1", reads.Load(), second.Writes())
	}
}
