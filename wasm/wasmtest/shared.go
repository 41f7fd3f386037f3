package wasmtest

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/chancery-gateway/chancery/wasm/internal/sharedcode"
)

// sharedDir holds the built examples and their compiled code for all test processes. The Makefile sets it.
var sharedDir = os.Getenv("WASMTEST_DIR")

// minSharedSize separates Go modules from hand-written ones, which compile at once and test the host's own cache.
const minSharedSize = 1 << 20

func init() {
	if sharedDir == "" {
		return
	}
	sharedcode.Dir = func(own string, module []byte) string {
		if len(module) < minSharedSize {
			return own
		}
		// wazero's key is a hash of the metered module, so a change of the SDK or of metering compiles it again.
		return filepath.Join(sharedDir, "code")
	}
}

// lockBuildDir returns a directory to build in, which no other process uses before unlock is called. The same key gives the same
// directory, so `go build` does nothing if its earlier output is up to date.
func lockBuildDir(t testing.TB, key string) (dir string, unlock func()) {
	t.Helper()
	if sharedDir == "" {
		return t.TempDir(), func() {}
	}
	dir = filepath.Join(sharedDir, fmt.Sprintf("%.8x", sha256.Sum256([]byte(key))))
	if err := os.MkdirAll(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	lock, err := os.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX); err != nil {
		t.Fatal(err)
	}
	return dir, func() { _ = lock.Close() }
}
