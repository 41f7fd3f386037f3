package kube

import (
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/snapshot"
)

func TestKindsAreNotListedBeforeTheirSnapshot(t *testing.T) {
	t.Parallel()
	source := &Source{state: newClusterState(), wake: make(chan struct{}, 1)}
	source.started.Store(true)
	source.Also([]snapshot.GroupKind{{Group: "example.com", Kind: "Page"}})
	if source.takeDueDelivery() {
		t.Fatal("a snapshot is due before discovery")
	}
	wanted, calls := source.requestedKinds()
	source.finishDiscovery(calls, wanted, nil)
	if source.Listed() {
		t.Error("the kind counts as listed, but the last snapshot is older")
	}
	unread := &decodedObject{content: &secretContent{}}
	source.state.mentions.reading[unread] = time.Time{}
	if source.takeDueDelivery() {
		t.Fatal("a snapshot is due before the Secrets that the kind's objects name have been read")
	}
	delete(source.state.mentions.reading, unread)
	if !source.takeDueDelivery() || !source.Listed() {
		t.Error("the kind does not count as listed with the next snapshot")
	}
}
