package wasm

import (
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/wasm/abi"
)

func TestOutcomeOfSeveralModulesIsReusedUntilAnInputChanges(t *testing.T) {
	t.Parallel()
	h := newTestHost(t, nil)
	writer := func(name, value string, namespaces ...string) Spec {
		grant := grantAll()
		grant.Namespaces = namespaces
		return Spec{Name: name, Source: &memorySource{module: guest{Answer: setField("/"+name, value)}.Bytes()}, Grant: grant}
	}
	first, second := writer("a", "A", "*"), writer("b", "B", "*")
	apply := func(specs ...Spec) {
		if errs := h.Apply(specs); len(errs) > 0 {
			t.Fatal(errs)
		}
		h.Look()
		settle(t, h)
	}
	expect := func(u Unit, want string) {
		t.Helper()
		var values []string
		o := runOne(h, u)
		for _, value := range []string{"A", "B", "C", "D", "old", "new"} {
			if strings.Contains(string(o.Items[0].Value), `"`+value+`"`) {
				values = append(values, value)
			}
		}
		if got := strings.Join(values, " "); got != want {
			t.Errorf("the item has %q, want %q", got, want)
		}
	}
	u := unitOf("host", "old")
	u.Tenant = "shop"

	apply(first, second, writer("c", "C", "shop"))
	expect(u, "A B C old")
	set := h.Acquire()
	if set.settledOutcome(abi.IR, set.phase(abi.IR), &u) == nil {
		t.Error("the outcome is not reused")
	}
	set.Release()
	expect(u, "A B C old")
	if c := find(t, h, "c").Counts; c.Calls != 1 || c.Remembered != 2 {
		t.Errorf("the last module has %d calls and %d cache hits, want 1 and 2", c.Calls, c.Remembered)
	}

	u.Tenant = "blog"
	expect(u, "A B old")
	apply(first, second, writer("d", "D", "*"))
	expect(u, "A B D old")
	apply(first, second)
	expect(u, "A B old")
	expect(unitOf("host", "new"), "A B new")
}
