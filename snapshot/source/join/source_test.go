package join_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/source/join"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
)

// manualSource is a source whose snapshots the test supplies.
type manualSource struct {
	next chan *snapshot.Snapshot
	done chan struct{}
	last *snapshot.Snapshot
	err  error
}

func newManualSource() *manualSource {
	return &manualSource{next: make(chan *snapshot.Snapshot), done: make(chan struct{}), last: snapshot.Empty()}
}

// Run implements join.Source.
func (h *manualSource) Run(ctx context.Context, deliver func(*snapshot.Snapshot)) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case s := <-h.next:
			if s == nil {
				return h.err
			}
			deliver(s)
			h.done <- struct{}{}
		}
	}
}

// Resolve implements join.Source.
func (h *manualSource) Resolve([]snapshot.Diagnostic) {}

func (h *manualSource) publish(put []*snapshot.Object, remove []snapshot.Ref) {
	h.last = h.last.Derive(put, remove, nil)
	h.next <- h.last
	<-h.done
}

// For any order of deliveries, the join is the union of its sources, and the first source takes precedence. Its recorded changes
// equal the difference between snapshots.
func TestJoinIsTheUnion(t *testing.T) {
	a, b := newManualSource(), newManualSource()
	j := join.New(join.Part{Source: a, Name: "a"}, join.Part{Source: b, Name: "b"})
	ctx, cancel := context.WithCancel(t.Context())
	var got []*snapshot.Snapshot
	ended := make(chan error)
	go func() { ended <- j.Run(ctx, func(s *snapshot.Snapshot) { got = append(got, s) }) }()
	b.publish(nil, nil)
	if len(got) > 0 {
		t.Fatal("delivered before every source had delivered")
	}
	a.publish([]*snapshot.Object{objecttest.Mapping(t, "default/x", "/", "first")}, nil)
	r := rand.New(rand.NewPCG(1, 2))
	for range 500 {
		part, name := a, fmt.Sprint("m", r.IntN(6))
		if r.IntN(2) == 0 {
			part = b
		}
		if r.IntN(3) == 0 {
			part.publish(nil, []snapshot.Ref{objecttest.Mapping(t, "default/"+name, "/", "x").Ref})
		} else {
			part.publish([]*snapshot.Object{objecttest.Mapping(t, "default/"+name, "/", fmt.Sprint("s", r.IntN(4)))}, nil)
		}
		s := got[len(got)-1]
		want, twice := map[snapshot.Ref]*snapshot.Object{}, 0
		for _, from := range []*manualSource{a, b} {
			for _, k := range from.last.Kinds() {
				for o := range from.last.List(k) {
					if want[o.Ref] == nil {
						want[o.Ref] = o
					} else {
						twice++
					}
				}
			}
		}
		n := 0
		for _, k := range s.Kinds() {
			for o := range s.List(k) {
				n++
				if w := want[o.Ref]; w == nil || w.Hash != o.Hash {
					t.Fatalf("%s is not from the source with precedence", o.Ref)
				}
			}
		}
		if n != len(want) || len(s.Findings()) != twice {
			t.Fatalf("%d objects for %d, %d diagnostics for %d", n, len(want), len(s.Findings()), twice)
		}
		seen := map[snapshot.Ref]bool{}
		for _, c := range s.Changes(got[len(got)-2]) {
			seen[c.Ref()] = true
		}
		for ref := range seen {
			before, now := got[len(got)-2].Get(ref.GroupKind(), ref.Namespace, ref.Name), s.Get(ref.GroupKind(), ref.Namespace, ref.Name)
			if before == now {
				t.Fatalf("%s did not change", ref)
			}
		}
	}
	cancel()
	if err := <-ended; err != nil {
		t.Error(err)
	}
}

func TestJoinStopsWhenASourceFails(t *testing.T) {
	a, b := newManualSource(), newManualSource()
	a.err = errors.New("broken")
	ended := make(chan error)
	go func() {
		ended <- join.New(join.Part{Source: a}, join.Part{Source: b}).Run(t.Context(), func(*snapshot.Snapshot) {})
	}()
	a.next <- nil
	if err := <-ended; !errors.Is(err, a.err) {
		t.Error(err)
	}
}

func TestJoinOfOneSourceReturnsIt(t *testing.T) {
	a := newManualSource()
	if join.New(join.Part{Source: a}) != join.Source(a) {
		t.Error("a single source was wrapped")
	}
}
