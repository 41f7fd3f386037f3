package gateway

import (
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
)

func TestOwnEndpointSlicesDecideTheZoneOfANode(t *testing.T) {
	t.Parallel()
	slice := func(namespace string, endpoints ...snapshot.Endpoint) *snapshot.Object {
		ref := snapshot.Ref{Group: snapshot.KindEndpointSlice.Group, Kind: snapshot.KindEndpointSlice.Kind, Namespace: namespace, Name: "s"}
		return &snapshot.Object{Ref: ref, Spec: &snapshot.EndpointSlice{Endpoints: endpoints}}
	}
	s := snapshot.Empty().Derive([]*snapshot.Object{
		slice("a-tenant", snapshot.Endpoint{NodeName: "one", Zone: "wrong"}, snapshot.Endpoint{NodeName: "two", Zone: "b"}),
		slice("chancery", snapshot.Endpoint{NodeName: "one", Zone: "a"}, snapshot.Endpoint{NodeName: "two"}),
	}, nil, nil)
	for node, want := range map[string]string{"one": "a", "two": "b", "three": ""} {
		if got := zoneOfNode(s, "chancery", node); got != want {
			t.Errorf("node %s is in zone %q, want %q", node, got, want)
		}
	}
}
