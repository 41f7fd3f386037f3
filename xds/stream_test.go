package xds

import (
	"context"
	"fmt"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// queuedWire is a delta client whose requests are all waiting. A response takes longer than a request.
type queuedWire struct {
	requests             chan *request
	responses, resources int
}

func (w *queuedWire) recv() (*request, error) {
	time.Sleep(3 * time.Millisecond)
	if q, open := <-w.requests; open {
		return q, nil
	}
	return nil, io.EOF
}

func (w *queuedWire) send(r *reply) error {
	time.Sleep(20 * time.Millisecond)
	w.responses, w.resources = w.responses+1, w.resources+len(r.resources)
	return nil
}

func (w *queuedWire) delta() bool { return true }

// If each request caused a pass over all resources, a listener with many new filter chains would time out and serve without its routes.
func TestBurstOfRequestsIsHandledInBatches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const count = 5000
		s, set, w := newServer(Options{}), ir.ResourceSet{}, &queuedWire{requests: make(chan *request, count)}
		for i := range count {
			r := &ir.Resource{Type: ir.TypeRouteConfig, Name: fmt.Sprintf("r%04d", i), Version: "1", Value: []byte{}}
			set[r.Type] = append(set[r.Type], r)
			w.requests <- &request{typeURL: r.Type, subscribe: []string{r.Name}}
		}
		s.Publish(set)
		close(w.requests)
		if err := s.serveStream(context.Background(), w, restrictions{}); err != nil {
			t.Fatal(err)
		}
		if w.resources != count || w.responses > count/20 {
			t.Errorf("%d requests got %d resources in %d responses", count, w.resources, w.responses)
		}
	})
}
