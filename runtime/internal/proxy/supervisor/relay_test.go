package supervisor

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/iotest"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

func socketPair(t *testing.T) (reader, writer *os.File) {
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	ends, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM, 0)
	if err != nil {
		t.Fatal(err)
	}
	syscall.CloseOnExec(ends[0])
	syscall.CloseOnExec(ends[1])
	reader, writer = os.NewFile(uintptr(ends[0]), "reader"), os.NewFile(uintptr(ends[1]), "writer")
	t.Cleanup(func() { reader.Close(); writer.Close() })
	return reader, writer
}

// logsByName is a child that opens its output as Envoy does.
const logsByName = "echo request >>/dev/fd/1\necho done >&2\nexec sleep 600\n"

func TestAccessLogReachesASocket(t *testing.T) {
	reader, writer := socketPair(t)
	var own log
	end := run(t, New(Options{Path: script(t, logsByName), Dir: t.TempDir(), Stdout: writer, Log: own.logger()}))
	testenv.Eventually(t, "the child has written", func() bool { return strings.Contains(own.String(), "msg=done") })
	testenv.Same(t, "result", end(nil), nil)
	writer.Close()
	got, err := io.ReadAll(reader)
	testenv.Same(t, "error", err, nil)
	testenv.Same(t, "output", string(got), "request\n")
}

func TestClosedSocketDoesNotStopTheChild(t *testing.T) {
	reader, writer := socketPair(t)
	reader.Close()
	var own log
	child := script(t, "head -c 1000000 /dev/zero >>/dev/fd/1 && echo done >&2\nexec sleep 600\n")
	run(t, New(Options{Path: child, Dir: t.TempDir(), Stdout: writer, Log: own.logger()}))
	testenv.Eventually(t, "the child has written", func() bool { return strings.Contains(own.String(), "msg=done") })
	testenv.Same(t, "warnings", strings.Count(own.String(), "cannot write the access log"), 1)
}

func TestChildInheritsAFile(t *testing.T) {
	file, err := os.Create(filepath.Join(t.TempDir(), "access.log"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	var own log
	child := script(t, "test -f /dev/fd/1 && echo file >&2 || echo pipe >&2\necho done >&2\nexec sleep 600\n")
	run(t, New(Options{Path: child, Dir: t.TempDir(), Stdout: file, Log: own.logger()}))
	testenv.Eventually(t, "the child has written", func() bool { return strings.Contains(own.String(), "msg=done") })
	testenv.Same(t, "the child has the file", strings.Contains(own.String(), "msg=file"), true)
}

func TestOwnOutputDoesNotOverwriteTheAccessLog(t *testing.T) {
	file, err := os.Create(filepath.Join(t.TempDir(), "gateway.log")) // as the shell does for ">"
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	var own log
	run(t, New(Options{Path: script(t, logsByName), Dir: t.TempDir(), Stdout: file, Log: own.logger()}))
	testenv.Eventually(t, "the child has written", func() bool { return strings.Contains(own.String(), "msg=done") })
	_, err = file.WriteString("own line\n")
	testenv.Same(t, "error of the write", err, nil)
	got, err := os.ReadFile(file.Name())
	testenv.Same(t, "error", err, nil)
	testenv.Same(t, "output", string(got), "request\nown line\n")
}

// recordedWrites fails its first write.
type recordedWrites []string

func (w *recordedWrites) Write(p []byte) (int, error) {
	*w = append(*w, string(p))
	if len(*w) == 1 {
		return 0, errors.New("no space left on device")
	}
	return len(p), nil
}

func TestRelayWritesWholeLinesAndContinuesAfterAnError(t *testing.T) {
	full := strings.Repeat("x", relayBufferBytes)
	source := io.MultiReader(iotest.OneByteReader(strings.NewReader("one\ntwo\n")), strings.NewReader(full+"rest\nend"))
	var got recordedWrites
	relay(&got, source, new(log).logger())
	testenv.Equal(t, "writes", got, recordedWrites{"one\n", "two\n", full, "rest\n", "end"})
}
