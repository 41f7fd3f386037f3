package supervisor

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"log/slog"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// relayBufferBytes is the most that the relay writes at once. It splits only a longer line.
	relayBufferBytes = 64 << 10
	// relayFlushTimeout limits the wait for Envoy's last lines, so that an output without an active reader cannot block the shutdown.
	relayFlushTimeout = 2 * time.Second
)

// openStdout sets the standard output of the children. Call closeStdout after the last child has exited.
func (s *Supervisor) openStdout() (closeStdout func(), err error) {
	o := s.options
	file, isFile := o.Stdout.(*os.File)
	if isFile {
		if err := appendAlways(file); err != nil {
			o.Log.Warn("other output can overwrite the access log; redirect it with >>", "error", err)
		}
	}
	if !isFile || canReopen(file) {
		// Package exec gives the child a pipe for a writer that is not a file.
		s.stdout = o.Stdout
		return func() {}, nil
	}
	if o.Outlives {
		o.Log.Warn("the access log is relayed, because Envoy cannot open the standard output; an Envoy that outlives this run will lose it")
	}
	reader, writer, err := os.Pipe()
	if err != nil {
		return nil, fmt.Errorf("cannot relay Envoy's access log: %w", err)
	}
	flushed := make(chan struct{})
	go func() {
		defer close(flushed)
		defer reader.Close()
		relay(file, reader, o.Log)
	}()
	s.stdout = writer
	return func() {
		writer.Close()
		select {
		case <-flushed:
		case <-time.After(relayFlushTimeout):
		}
	}, nil
}

// appendAlways makes the process write at the end of a regular file. Envoy opens the file again and appends, so after
// `chancery serve >log 2>&1`, Chancery's own log would otherwise overwrite the access log from its older offset.
func appendAlways(file *os.File) error {
	info, err := file.Stat()
	if err != nil || !info.Mode().IsRegular() {
		return nil // A closed output has nothing to overwrite either.
	}
	flags, err := unix.FcntlInt(file.Fd(), unix.F_GETFL, 0)
	if err != nil {
		return err
	}
	_, err = unix.FcntlInt(file.Fd(), unix.F_SETFL, flags|unix.O_APPEND)
	return err
}

// canReopen reports whether Envoy can open the file by name, as it opens /dev/fd/1 for the access log. That fails for a socket, such
// as systemd's journal, and for a pipe or file of another user. Envoy then rejects every listener.
func canReopen(file *os.File) bool {
	// Without O_NONBLOCK, opening a named pipe would wait for a reader.
	const flags = os.O_WRONLY | os.O_APPEND | syscall.O_NONBLOCK | syscall.O_NOCTTY
	again, err := os.OpenFile(fmt.Sprint("/dev/fd/", file.Fd()), flags, 0)
	if err != nil {
		return false
	}
	return again.Close() == nil
}

// relay copies until source ends. It continues after a failed write, because Envoy would otherwise keep its log in memory.
func relay(destination io.Writer, source io.Reader, log *slog.Logger) {
	chunks := bufio.NewScanner(source)
	chunks.Buffer(make([]byte, relayBufferBytes), relayBufferBytes)
	chunks.Split(wholeLines)
	hasWarned := false
	for chunks.Scan() {
		_, err := destination.Write(chunks.Bytes())
		if err != nil && !hasWarned {
			log.Warn("cannot write the access log to the standard output", "error", err)
			hasWarned = true
		}
	}
}

// wholeLines is a bufio.SplitFunc that returns all complete lines. Under systemd, Chancery's own log has the same destination, and
// would otherwise appear in the middle of a line.
func wholeLines(data []byte, atEOF bool) (advance int, token []byte, err error) {
	end := bytes.LastIndexByte(data, '\n') + 1
	cannotGrow := atEOF || len(data) == relayBufferBytes
	if end == 0 && cannotGrow {
		end = len(data)
	}
	if end == 0 {
		return 0, nil, nil
	}
	return end, data[:end], nil
}
