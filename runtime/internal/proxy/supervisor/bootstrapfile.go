package supervisor

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
)

// writeBootstrap writes the bootstrap to a file that only the current user can read. A full disk must not keep Envoy from
// starting, so the temporary directory is the second choice.
func (s *Supervisor) writeBootstrap(content []byte) (string, error) {
	path, err := writeBootstrapIn(s.options.Dir, content)
	if err != nil {
		s.options.Log.Warn("cannot write Envoy's bootstrap to the state directory; using the temporary directory", "error", err)
		path, err = writeBootstrapIn(os.TempDir(), content)
	}
	if err != nil {
		return "", fmt.Errorf("cannot write the Envoy bootstrap: %w", err)
	}
	return path, nil
}

func writeBootstrapIn(dir string, content []byte) (string, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return "", err
	}
	f, err := os.CreateTemp(dir, fmt.Sprintf("bootstrap-%d-*.json", os.Getpid())) // made with mode 0600
	if err != nil {
		return "", err
	}
	_, err = f.Write(content)
	if err := errors.Join(err, f.Close()); err != nil {
		return "", errors.Join(err, os.Remove(f.Name()))
	}
	return filepath.Abs(f.Name())
}

// removeLeftBootstraps removes the files of killed processes. In a container, each run has the same process ID.
func removeLeftBootstraps(dir string) {
	entries, _ := os.ReadDir(dir) // It may not exist yet.
	for _, entry := range entries {
		var pid int
		if _, err := fmt.Sscanf(entry.Name(), "bootstrap-%d", &pid); err != nil {
			continue
		}
		isRunning := pid > 0 && pid != os.Getpid() && syscall.Kill(pid, 0) == nil
		if !isRunning {
			_ = os.Remove(filepath.Join(dir, entry.Name())) // The next run tries again.
		}
	}
}
