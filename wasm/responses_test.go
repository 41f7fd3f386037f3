package wasm

import (
	"testing"
)

func TestHostsShareOnlyTheResponsesOfEqualCalls(t *testing.T) {
	responses := new(Responses)
	host := func(module []byte) *Host {
		h := newTestHost(t, func(c *Config) { c.Responses = responses })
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
	h := newTestHost(t, func(c *Config) {
		c.Responses, c.Sample = new(Responses), sampleOf(unitOf("u", "a"), unitOf("v", "b"))
	})
	if s := applyOne(t, h, Spec{Name: "one", Source: &memorySource{module: counting(testManifest())}, Grant: grantAll()}); s.Live != nil {
		t.Error("a module with state was promoted")
	}
}
