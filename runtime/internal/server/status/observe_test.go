package status

import (
	"fmt"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func observedRoutes(n int) (o Observation) {
	var routes []*snapshot.Object
	for i := range n {
		ref := snapshot.Ref{Group: gatewayGroup, Kind: api.KindHTTPRoute.Kind, Namespace: "a", Name: fmt.Sprintf("r%05d", i)}
		routes, o.Statuses = append(routes, &snapshot.Object{Ref: ref}), append(o.Statuses, &ir.Status{Object: ref})
	}
	o.Snapshot, o.Answered = snapshot.Empty().Derive(routes, nil, nil), o.Statuses
	return o
}

func TestObserveDoesNotWaitForTheWriter(t *testing.T) {
	var w Writer
	w.Observe(observedRoutes(1))
	w.mu.Lock()
	defer w.mu.Unlock()
	go w.Observe(observedRoutes(2))
	testenv.Eventually(t, "the second observation", func() bool {
		w.refreshWanted()
		return len(w.wanted) == 2
	})
}
