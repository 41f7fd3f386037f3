package modules

import (
	"testing"

	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/wasm/wasmtest"
)

func TestReportsCountTheChangedItemsOfTheLastCompile(t *testing.T) {
	s := snapshotOf(t, base)
	plain := newCompiler(nil).Compile(s)
	patching := fieldGuest(plain, ir.TypeListener, "/perConnectionBufferLimitBytes", "65536")
	m := startGuests(t, patching, wasmtest.Guest{Manifest: patching.Manifest})
	newCompiler(m.fork()).Compile(s)
	if n := m.Reports()[0].ChangedItems; n != nil {
		t.Errorf("%d items after only a dry run", *n)
	}
	c := newCompiler(m)
	for _, compile := range []string{"first", "cached"} {
		c.Compile(s)
		if r := m.Reports(); *r[0].ChangedItems != 1 || *r[1].ChangedItems != 0 {
			t.Errorf("%s compile: %d and %d items, want 1 and 0", compile, *r[0].ChangedItems, *r[1].ChangedItems)
		}
	}
}
