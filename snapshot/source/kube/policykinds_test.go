package kube

import (
	"net/http"
	"net/http/httptest"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/rest"
)

func TestFirstSnapshotWaitsForPolicyKinds(t *testing.T) {
	server := httptest.NewServer(http.NotFoundHandler()) // fails the access review
	defer server.Close()
	for _, c := range []struct {
		kind, namespace string
		waits           bool
	}{{"Policy", "", true}, {"Policy", "single", true}, {"Tenant", "", true}, {"Tenant", "single", false}, {"Translator", "", true}, {"PolicyException", "", false}} {
		source, err := New(Options{Config: &rest.Config{Host: server.URL}, Namespace: c.namespace})
		if err != nil {
			t.Fatal(err)
		}
		q := &query{source: source, kind: &Resource{Group: groupChancery, Kind: c.kind}}
		if wait := q.waitAfter(t.Context(), apierrors.NewForbidden(q.resource.GroupResource(), "", nil)); (wait == unlimited) != c.waits {
			t.Errorf("%+v: the first snapshot waits for %s", c, wait)
		}
		if q.synced = true; !q.settled() {
			t.Errorf("%+v: not settled after a successful list", c)
		}
	}
}
