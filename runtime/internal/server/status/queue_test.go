package status_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/server/status"
	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
)

// A new object's status is written before a backlog of hundreds, which takes minutes at this rate.
func TestNewObjectSkipsTheBacklog(t *testing.T) {
	c, client, ns := newFixture(t)
	const many = 400
	for i := range many {
		client.Apply(fmt.Sprintf(`{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: m%d, namespace: %s}, spec: {hostname: "*", prefix: /%d/, service: a}}`, i, ns, i))
	}
	r := startWith(t, c, ns, status.Options{Config: c.Config(), ID: "default", Namespace: ns, Identity: "one", Rate: 10})
	kubetest.Eventually(t, waitTimeout, "the first objects have a status", func(context.Context) bool { return r.Writes() > 5 })
	client.Apply(fmt.Sprintf(`{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: zz, namespace: %s}, spec: {hostname: "*", prefix: /zz/, service: a}}`, ns))
	kubetest.Eventually(t, waitTimeout, "the new one has a status", func(context.Context) bool { return statusOf(t, client, "Mapping", ns, "zz")["state"] == "Running" })
	if n := r.Writes(); n >= many {
		t.Errorf("its status was written after %d writes", n)
	} else {
		t.Logf("its status was written among the first %d of %d", n, many)
	}
}
