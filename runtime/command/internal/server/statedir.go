package server

import (
	"log/slog"
	"os"

	"golang.org/x/sys/unix"

	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
)

// writableStateDir returns dir, or an empty temporary directory if no file in dir can be replaced or removed. The files there would
// be served again at each start, without the guards that were added since. Call remove when the gateway has stopped.
func writableStateDir(dir string, log *slog.Logger) (_ string, remove func(), err error) {
	if err = os.MkdirAll(dir, 0o700); err == nil {
		err = unix.Access(dir, unix.W_OK)
	}
	if err == nil {
		return dir, func() {}, nil
	}
	log.Warn("the state directory is not writable, so its content is ignored, and no state survives a restart; make it writable, or set --state-dir",
		"dir", dir, "error", err)
	temporary, err := os.MkdirTemp("", "chancery-state-")
	if err != nil {
		return "", nil, cli.Failure("neither the state directory nor the temporary directory is writable: %w; set --state-dir or TMPDIR", err)
	}
	return temporary, func() { _ = os.RemoveAll(temporary) }, nil
}
