package modules

import (
	"fmt"
	"maps"
	"reflect"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/wasm"
	"github.com/chancery-gateway/chancery/wasm/abi"
	"github.com/chancery-gateway/chancery/wasm/wasmtest"
)

// TestDryRunHasNoSideEffects checks that a dry run has the same result as a normal compile, and does not affect the live modules.
func TestDryRunHasNoSideEffects(t *testing.T) {
	m := start(t, all(t)...)
	c := newCompiler(m)
	published := snapshotOf(t, base)
	// The host announces the last loaded module asynchronously, which can outdate the first compile.
	testenv.Eventually(t, "a compile is fresh", func() bool {
		c.Compile(published)
		return m.Fresh()
	})
	m.stale.Store(true) // as if the set of modules had changed
	last := m.last.snapshot
	var tried *snapshot.Object
	for _, k := range published.Kinds() {
		for o := range published.List(k) {
			tried = o
		}
	}
	with := published.Derive(nil, []snapshot.Ref{tried.Ref}, nil)
	dryRun := newCompiler(m.Aside().(*Modules))
	got := everything(t, dryRun.Compile(with))
	if m.Fresh() {
		t.Error("a dry run made the published results look fresh")
	}
	if m.last.snapshot != last {
		t.Error("new modules would be validated on the input of a dry run")
	}
	if want := everything(t, c.Compile(with)); !maps.Equal(got, want) {
		t.Error("a dry run has a different result")
	}
}

// TestDryRunFailuresAreNotCounted checks that failures in a dry run are not counted and suspend nothing, and that its results never become
// a fallback.
func TestDryRunFailuresAreNotCounted(t *testing.T) {
	m := start(t, assembledSpec(t, wasmtest.Guest{Translate: wasmtest.TrapEvery(2)}, abi.IR, kindVirtualHost))
	c := newCompiler(m)
	published := snapshotOf(t, base)
	want := everything(t, c.Compile(published))
	counts := m.Host().Status()[0].Counts
	for i := range 20 {
		tried := snapshotOf(t, strings.Replace(base, "prefix: /m/", fmt.Sprintf("prefix: /try%d/", i), 1))
		newCompiler(m.Aside().(*Modules)).Compile(tried)
	}
	s := m.Host().Status()[0]
	if !reflect.DeepEqual(s.Counts, counts) || s.Breaker != wasm.Closed {
		t.Errorf("counted: %+v, before %+v; the breaker is %s", s.Counts, counts, s.Breaker)
	}
	if got := everything(t, c.Compile(published)); !maps.Equal(got, want) {
		t.Error("a dry run changed the served configuration")
	}
	if n := m.Host().Status()[0].Counts; n.Calls != counts.Calls || n.Remembered != counts.Remembered+1 {
		t.Errorf("an unchanged unit entered the module: %+v", n)
	}
}
