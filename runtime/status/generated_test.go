package status

import (
	"log/slog"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/dynamic/fake"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestGeneratedRouteIsRequestedOnce(t *testing.T) {
	t.Parallel()
	client := fake.NewSimpleDynamicClient(runtime.NewScheme())
	w := &Writer{options: Options{ID: "default", Log: slog.Default()}, client: client,
		stored: map[snapshot.Ref]Outcome{}, held: map[snapshot.Ref]time.Time{}}
	statuses := []*ir.Status{{Object: snapshot.Ref{Group: "gateway.networking.k8s.io", Kind: "HTTPRoute", Namespace: "app", Name: "generated"}}}
	for range 3 {
		w.Observe(Observation{Snapshot: snapshot.Empty(), Statuses: statuses, Answered: statuses})
		w.round(t.Context())
	}
	if got := client.Actions(); len(got) != 1 {
		t.Errorf("got the requests %v, want one", got)
	}
}
