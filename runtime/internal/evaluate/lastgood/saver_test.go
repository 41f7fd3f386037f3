package lastgood

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/wasm/abi"
)

func mapping(n, version int) *snapshot.Object {
	o, _ := api.Decode(fmt.Appendf(nil, `{"apiVersion": "getambassador.io/v3alpha1", "kind": "Mapping", "metadata": {"name": "m%d", "namespace": "shop"},
		"spec": {"prefix": "/v%d/", "service": "web"}}`, n, version), snapshot.Source{}, nil)
	o.Raw = bytes.ReplaceAll(o.Raw, []byte("\n"), nil)
	return o
}

func savedFile(t *testing.T, s *Saver, dir string, state *State) []byte {
	t.Helper()
	if err := s.Save(dir, state); err != nil {
		t.Fatal(err)
	}
	data, err := os.ReadFile(filepath.Join(dir, file))
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func TestSaverWritesTheSameFileAfterAnyEdits(t *testing.T) {
	t.Parallel()
	random, dir := rand.New(rand.NewPCG(1, 2)), t.TempDir()
	state, running := restoreState(nil, nil), &Saver{}
	state.Outputs = Outputs{}
	for step := range 120 {
		next := *state
		next.Withdrawn, next.Outputs = maps.Clone(state.Withdrawn), maps.Clone(state.Outputs)
		o := mapping(random.IntN(4), step)
		switch random.IntN(7) {
		case 0:
			next.Accepted = state.Accepted.Derive([]*snapshot.Object{o}, nil, nil)
		case 1:
			next.Admitted = state.Admitted.Derive([]*snapshot.Object{o}, nil, nil)
		case 2:
			next.Accepted = state.Accepted.Derive(nil, []snapshot.Ref{o.Ref}, nil)
		case 3:
			next.Admitted = state.Admitted.Derive(nil, []snapshot.Ref{o.Ref}, nil)
		case 4:
			next.Withdrawn = map[snapshot.Ref]bool{o.Ref: true}
		case 5:
			next.Outputs[o.Ref] = &Output{Source: o.Ref, Good: []abi.Item{{Name: o.Name, Value: o.Raw}}}
		case 6:
			delete(next.Outputs, o.Ref)
		}
		state = &next
		if !bytes.Equal(savedFile(t, &Saver{}, dir, state), savedFile(t, running, dir, state)) {
			t.Fatalf("step %d: the file differs from that of a new process", step)
		}
		loaded, err := Load(dir)
		if err != nil || loaded.Accepted.Len(o.GroupKind()) != state.Accepted.Len(o.GroupKind()) || len(loaded.Outputs) != len(state.Outputs) {
			t.Fatalf("step %d: the file does not hold the state: %v", step, err)
		}
	}
}

func TestSaverCompressesOnePartForAnEdit(t *testing.T) {
	t.Parallel()
	var objects []*snapshot.Object
	for n := range 1000 {
		objects = append(objects, mapping(n, 0))
	}
	s := &Saver{}
	savedFile(t, s, t.TempDir(), restoreState(objects, nil))
	objects[7] = mapping(7, 1)
	edited := restoreState(objects, nil)
	changed := len(edited.changedSince(s.encoded))
	s.encodeChanges(edited)
	stale := 0
	for _, p := range s.parts {
		if p.compressed == nil && len(p.lines) > 0 {
			stale++
		}
	}
	if changed != 1 || stale != 1 {
		t.Errorf("the edit encodes %d objects and compresses %d parts, want 1 and 1", changed, stale)
	}
}
