package wasm

import (
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/memo"
)

func newShared(t *testing.T) *Shared {
	shared := new(Shared)
	t.Cleanup(shared.Close)
	t.Cleanup(memo.Begin())
	return shared
}

func TestSharedCodeIsCompiledOnceAndOutlivesItsHost(t *testing.T) {
	shared := newShared(t)
	var codes []*code
	for _, unit := range []string{"a", "b"} {
		h := newTestHost(t, func(c *Config) { c.Shared = shared })
		applyOne(t, h, Spec{Name: "one", Source: &memorySource{module: guest{Answer: setHeader("set")}.Bytes()}, Grant: grantAll()})
		if got := note(t, runOne(h, unitOf("u", unit))); got != "set" {
			t.Errorf("the host of unit %s gives %q", unit, got)
		}
		codes = append(codes, h.histories["one"].live.code)
		h.Close()
	}
	if codes[0] != codes[1] {
		t.Error("the second host has compiled the module again")
	}
}

func TestHostsShareOnlyTheResponsesOfEqualCalls(t *testing.T) {
	shared := newShared(t)
	host := func(module []byte) *Host {
		h := newTestHost(t, func(c *Config) { c.Shared = shared })
		applyOne(t, h, Spec{Name: "one", Source: &memorySource{module: module}, Grant: grantAll()})
		return h
	}
	// The module's answer shows how many calls its instance has had.
	first, second := host(counting(testManifest())), host(counting(testManifest()))
	a, b := note(t, runOne(first, unitOf("u", "a"))), note(t, runOne(first, unitOf("u", "b")))
	if got := note(t, runOne(second, unitOf("u", "b"))); got != b || a == b {
		t.Errorf("an equal call gives %s, want %s", got, b)
	}
	if got := note(t, runOne(second, unitOf("u", "c"))); got != a {
		t.Errorf("another input gives %s, want %s from the instance's first call", got, a)
	}
	if got := note(t, runOne(host(guest{Answer: setHeader("other")}.Bytes()), unitOf("u", "a"))); got != "other" {
		t.Errorf("another module gives %s", got)
	}
}

func TestSharedResponsesDoNotHideAModulesState(t *testing.T) {
	shared := newShared(t)
	h := newTestHost(t, func(c *Config) {
		c.Shared, c.Sample = shared, sampleOf(unitOf("u", "a"), unitOf("v", "b"))
	})
	if s := applyOne(t, h, Spec{Name: "one", Source: &memorySource{module: counting(testManifest())}, Grant: grantAll()}); s.Live != nil {
		t.Error("a module with state was promoted")
	}
}

// "module test" relies on this to compare the results of two instances.
func TestObservedCallsShareNoResponses(t *testing.T) {
	shared := newShared(t)
	host := func() *Host {
		h := newTestHost(t, func(c *Config) { c.Shared = shared })
		source := &memorySource{module: counting(testManifest())}
		applyOne(t, h, Spec{Name: "one", Source: source, Grant: grantAll(), OnCall: func(_, _ []string, _ error) {}})
		return h
	}
	first, second := host(), host()
	firstCall := note(t, runOne(first, unitOf("u", "a")))
	runOne(first, unitOf("u", "b"))
	if got := note(t, runOne(second, unitOf("u", "b"))); got != firstCall {
		t.Errorf("an equal call gives %s, want %s from the instance's first call", got, firstCall)
	}
}
