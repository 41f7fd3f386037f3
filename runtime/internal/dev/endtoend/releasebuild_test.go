package endtoend

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/rpc"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
)

// build runs the commands of one version for TestAccessEqualsThatOfThePreviousRelease. No command starts a process.
type build struct {
	// program and batch are unset for this version, whose commands run in the test's process.
	program string
	batch   *rpc.Client
	// state keeps the machine code of the Wasm modules.
	state string
}

// releasedBuild starts the build of .ci/batch in a directory of .ci/previous-release. It runs until the test ends.
func releasedBuild(t *testing.T, dir string) build {
	b := build{program: filepath.Join(dir, "chancery"), state: t.TempDir()}
	process := exec.Command(filepath.Join(dir, "batch"))
	process.Stderr = os.Stderr
	requests, errRequests := process.StdinPipe()
	replies, errReplies := process.StdoutPipe()
	if err := errors.Join(errRequests, errReplies, process.Start()); err != nil {
		t.Fatalf("%v; build the directory with .ci/previous-release", err)
	}
	b.batch = rpc.NewClient(struct {
		io.Reader
		io.WriteCloser
	}{replies, requests})
	t.Cleanup(func() {
		// The process exits at the end of its input.
		if err := errors.Join(b.batch.Close(), process.Wait()); err != nil {
			t.Errorf("%s: %v", process, err)
		}
	})
	return b
}

func (b build) run(t *testing.T, command string, flags []string, args ...string) (code int, stdout, stderr string) {
	args = slices.Concat([]string{command, "--envoy=none", "--state-dir=" + b.state}, flags, args)
	if b.batch == nil {
		return runCommand(t, args...)
	}
	var result struct {
		Code           int
		Stdout, Stderr string
	}
	if err := b.batch.Call("Commands.Run", args, &result); err != nil {
		t.Errorf("%s %s: %v", b.program, args, err)
	}
	return result.Code, result.Stdout, result.Stderr
}

// decode reads a command's JSON. It ignores the exit code, because many inputs have errors on purpose.
func (b build) decode(t *testing.T, output any, command string, flags []string, args ...string) error {
	code, stdout, stderr := b.run(t, command, flags, append(args, "--format=json")...)
	if err := json.Unmarshal([]byte(stdout), output); err != nil {
		return fmt.Errorf("%s %s exits with %d, and prints no JSON: %w\n%.1000s", cmp.Or(b.program, "this build's"), command, code, err, stderr)
	}
	return nil
}
