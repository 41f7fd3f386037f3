package gateway

import (
	"bytes"
	"net"
	"testing"
)

func TestStoredBootstrapCountsAsUnchanged(t *testing.T) {
	t.Parallel()
	g := &Gateway{options: Options{StateDir: t.TempDir()}}
	g.addresses.ADS = &net.TCPAddr{}
	g.stale.Store(true)
	written := []byte("{\n  \"regex\": \"(?P<name>a b)\"\n}\n")
	g.saveBootstrap(written)
	stored := g.loadBootstrap()
	if !sameBootstrap(written, stored) {
		t.Errorf("%s differs from %s", stored, written)
	}
	if sameBootstrap(bytes.ReplaceAll(written, []byte("a b"), []byte("ab")), stored) {
		t.Error("a changed value is not detected")
	}
}
