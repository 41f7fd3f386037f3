package wasm

import (
	"context"
	"path/filepath"
	"sync/atomic"
	"testing"

	"github.com/chancery-gateway/chancery/wasm/source"
)

func TestOnlyANewVersionMustKeepTheGuards(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "state")
	var holds atomic.Bool
	start := func() *Host {
		return newTestHost(t, func(c *Config) {
			c.CacheDir = dir
			c.Durable = true
			c.Review = func(_ context.Context, p Promotion) error {
				holds.Store(p.HoldOpening)
				return nil
			}
		})
	}
	h := start()
	expect := func(step string, s Spec, want bool) {
		t.Helper()
		if status := applyOne(t, h, s); status.Candidate.Err != nil || holds.Load() != want {
			t.Fatalf("%s: HoldOpening is %t, want %t; error: %v", step, holds.Load(), want, status.Candidate.Err)
		}
	}
	expect("first version", tagged("a", "1.0.0"), false)
	expect("second version", tagged("b", "2.0.0"), true)
	expect("third version", tagged("c", "3.0.0"), true)
	configured := tagged("c", "3.0.0")
	configured.Priority = 1
	expect("other configuration", configured, false)
	h.Close()
	h = start()
	expect("previous version after a restart", tagged("b", "2.0.0"), false)
	expect("an older version", tagged("a", "1.0.0"), true)
}

func TestBundledModuleIsNoNewVersion(t *testing.T) {
	live := &module{code: &code{info: &Info{Digest: DigestOf([]byte("old"))}}}
	for path, want := range map[string]bool{
		"/usr/share/chancery/modules/ingress-nginx.wasm":               false,
		"/usr/share/chancery/modules/envoy-gateway/envoy-gateway.wasm": false,
		"/modules/ingress-nginx.wasm":                                  true,
	} {
		candidate := &module{spec: Spec{Source: source.File{Path: path}}, code: &code{info: &Info{Digest: DigestOf([]byte("new"))}}}
		if got := candidate.isNewVersionOf(live); got != want {
			t.Errorf("%s: got %t, want %t", path, got, want)
		}
	}
}
