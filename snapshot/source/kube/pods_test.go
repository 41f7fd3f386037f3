package kube

import (
	"log/slog"
	"net/netip"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

func TestPodsStayRequestedWhileAccessIsRestored(t *testing.T) {
	source := &Source{state: newClusterState(), log: slog.New(slog.DiscardHandler), wake: make(chan struct{}, 1)}
	q := &query{source: source, kind: pods, cancel: func() {}, objects: map[string]*decodedObject{}}
	source.state.queries[q] = struct{}{}
	q.recordError(t.Context(), apierrors.NewForbidden(q.resource.GroupResource(), "", nil))
	q.recordResumed()
	if s, _ := source.state.snapshot(); !s.PodsRequested() || s.PodsListed() {
		t.Errorf("before the list: requested %t, listed %t", s.PodsRequested(), s.PodsListed())
	}
	err := q.Replace([]any{&unstructured.Unstructured{Object: map[string]any{
		"metadata": map[string]any{"namespace": "shop", "name": "web"},
		"status":   map[string]any{"podIPs": []any{map[string]any{"ip": "10.244.0.1"}, map[string]any{"ip": "fd00:0::1"}}},
	}}}, "")
	s, _ := source.state.snapshot()
	if err != nil || !s.PodsListed() || s.PodsError() != nil {
		t.Errorf("after the list: listed %t, errors %v and %v", s.PodsListed(), err, s.PodsError())
	}
	for _, address := range []netip.Addr{netip.MustParseAddr("10.244.0.1"), netip.MustParseAddr("fd00::1")} {
		if !s.HasPod("shop", address) || s.HasPod("bank", address) {
			t.Errorf("%s must belong to shop only", address)
		}
	}
}
