package sandbox

import (
	"slices"
	"testing"
)

func TestCrashReportKeepsItsFirstFrames(t *testing.T) {
	s := &State{written: tail{limit: 40}}
	for _, text := range []string{"debug\n", "fatal error: ", "out of memory\n", "main.grow()\n", "goroutine 2\n"} {
		s.written.write([]byte(text))
	}
	want := []string{"debug", "fatal error: out of memory", "main.grow()", "g", "(11 later bytes are left out)"}
	if got := s.OutputLines(); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
