package kube

import (
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
)

// Other tests of this package check the same rules through an API server.
func TestSnapshotsFollowEventsAndSurviveErrors(t *testing.T) {
	t.Parallel()
	source := &Source{state: newClusterState(), log: slog.New(slog.DiscardHandler), wake: make(chan struct{}, 1)}
	q := &query{source: source, kind: &Resource{Group: groupChancery, Kind: "RoutePolicy"}, cancel: func() {}, objects: map[string]*decodedObject{}}
	source.state.queries[q] = struct{}{}
	policy := func(name string, version int) any {
		return kubetest.Objects(t, fmt.Appendf(nil, `{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, spec: {ipAllow: [192.0.2.0/24]},
			metadata: {name: %s, namespace: app, generation: %d, resourceVersion: "%[2]d"}}`, name, version))[0]
	}
	fail := func(statuses ...int) error {
		for _, status := range statuses {
			q.recordError(t.Context(), apierrors.NewGenericServerResponse(status, http.MethodGet, q.resource.GroupResource(), "", "", 0, false))
		}
		return nil
	}
	for _, step := range []struct {
		name           string
		event          func() error
		want           string
		wakes, settled bool
	}{
		{"an error before the first list", func() error { return fail(403) }, codeForbidden.ID, true, false},
		{"the first list", func() error { return q.Replace([]any{policy("a", 1), policy("b", 1)}, "") }, "a1 b1", true, true},
		{"an addition", func() error { return q.Add(policy("c", 1)) }, "a1 b1 c1", true, true},
		{"an update", func() error { return q.Update(policy("a", 2)) }, "a2 b1 c1", true, true},
		{"later errors", func() error { return fail(401, 403, 404, 410, 429, 500, 503) }, "a2 b1 c1", false, true},
		{"a list after missed events", func() error { return q.Replace([]any{policy("a", 2), policy("c", 2)}, "") }, "a2 c2", true, true},
		{"a deletion", func() error { return q.Delete(policy("a", 2)) }, "c2", true, true},
		{"an event of a stopped query", func() error { q.cancel = nil; return q.Delete(policy("c", 2)) }, "c2", false, true},
	} {
		source.wake = make(chan struct{}, 1)
		if err := step.event(); err != nil {
			t.Fatal(err)
		}
		s, _ := source.state.snapshot()
		got, wakes := namesAndCodes(s), len(source.wake) > 0
		if got != step.want || wakes != step.wakes || q.settled() != step.settled {
			t.Errorf("got %q, wakes %t, settled %t; want %+v", got, wakes, q.settled(), step)
		}
	}
}

// namesAndCodes lists each object's name with its generation, and the diagnostics' codes.
func namesAndCodes(s *snapshot.Snapshot) string {
	var all []string
	for _, kind := range s.Kinds() {
		for o := range s.List(kind) {
			all = append(all, fmt.Sprint(o.Name, o.Generation))
		}
	}
	for _, d := range s.Findings() {
		all = append(all, d.Code.ID)
	}
	slices.Sort(all)
	return strings.Join(all, " ")
}
