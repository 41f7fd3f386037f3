package replicas

import (
	"sync"
	"testing"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"
)

// interruptedClient calls a function before each request.
type interruptedClient struct {
	dynamic.Interface
	before func()
}

func (c interruptedClient) Resource(r schema.GroupVersionResource) dynamic.NamespaceableResourceInterface {
	c.before()
	return c.Interface.Resource(r)
}

func TestReadDuringWriteReportsNoDamage(t *testing.T) {
	writer, reader := join(t, "writer", "").Modules.store, join(t, "reader", "").Modules.store
	write := func(entries Entries) {
		if err := writer.write(t.Context(), entries); err != nil {
			t.Fatal(err)
		}
	}
	defer write(nil)
	write(Entries{"module": noise(1, chunkSize+1000)})
	upgraded := Entries{"module": noise(2, chunkSize+1000)}
	second := &reader.secrets[1]
	second.Client = interruptedClient{second.Client, sync.OnceFunc(func() { write(upgraded) })}
	if got, err := reader.read(t.Context()); err != nil || !got.equal(upgraded) {
		t.Errorf("got %d entries and %v, want the upgraded module", len(got), err)
	}
}
