package status_test

import (
	"context"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/runtime/internal/server/status"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

func TestOnlyAReplicaWithAConfigurationTakesTheLease(t *testing.T) {
	c, _, ns := newFixture(t)
	proxy, config := proxied(t, c)
	asked := make(chan struct{})
	noteRequest := sync.OnceFunc(func() { close(asked) })
	proxy.Inject(func(string, *http.Request) int { noteRequest(); return 0 })
	unready := newWriter(t, status.Options{Config: config, ID: "default", Namespace: ns, Identity: "unready"})
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	running.Go(func() {
		if err := unready.Run(ctx); err != nil {
			t.Error(err)
		}
	})
	<-asked
	time.Sleep(time.Second) // a candidate would take the free Lease at once

	ready := start(t, c, ns, "ready")
	testenv.Eventually(t, "a leader", func() bool { return ready.Leading() || unready.Leading() })
	if unready.Leading() {
		t.Fatal("the replica without a configuration is the leader")
	}
	unready.Observe(status.Observation{Snapshot: snapshot.Empty()})
	ready.kill()
	kubetest.Eventually(t, waitTimeout, "it leads once it has a configuration", func(context.Context) bool { return unready.Leading() })
}
