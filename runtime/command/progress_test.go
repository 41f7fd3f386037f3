package command

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestProgressLine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var screen strings.Builder
		a := &app{out: &screen, err: &screen}
		stop := a.showProgress()
		// expect compares the text that is on the screen after the time has passed.
		expect := func(after time.Duration, want string) {
			t.Helper()
			time.Sleep(after)
			synctest.Wait()
			a.progress.mu.Lock()
			defer a.progress.mu.Unlock()
			var shown string
			for part := range strings.SplitSeq(screen.String(), clearLine) {
				shown = shown[:strings.LastIndex(shown, "\n")+1] + part
			}
			if shown != want {
				t.Errorf("the screen shows %q, want %q", shown, want)
			}
		}
		expect(1500*time.Millisecond, "")
		expect(300*time.Millisecond, "working ... 1.8 s")
		end := a.progress.begin("compiling")
		expect(0, "")
		expect(600*time.Millisecond, "compiling ... 0.6 s")
		fmt.Fprint(a.out, "a partial ")
		expect(3*time.Second, "a partial ")
		fmt.Fprintln(a.err, "line")
		end()
		expect(3*time.Second, "a partial line\nworking ... 3.0 s")
		stop()
		expect(3*time.Second, "a partial line\n")
	})
}
