package gatewaytest

import (
	"bytes"
	"sync"
	"testing"
)

// Log is a buffer that a program writes while the test reads it.
type Log struct {
	mu   sync.Mutex
	text bytes.Buffer
}

// Write implements io.Writer.
func (l *Log) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

// String returns the text so far.
func (l *Log) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

// PrintIfFailed prints the end of a log if the test has failed.
func PrintIfFailed(t testing.TB, log string) {
	t.Helper()
	if t.Failed() {
		t.Logf("log:\n%s", log[max(0, len(log)-12000):])
	}
}
