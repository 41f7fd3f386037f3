package cli

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"sync"
	"time"

	"github.com/chancery-gateway/chancery/runtime/internal/system/logqueue"
	"github.com/chancery-gateway/chancery/runtime/internal/system/redact"
	"github.com/chancery-gateway/chancery/snapshot/delay"
)

const (
	// progressInterval is the time between updates. A named step is shown after as long without output.
	progressInterval = 300 * time.Millisecond
	// SlowStep is the time without output after which any other step is shown.
	SlowStep  = 2 * time.Second
	clearLine = "\r\x1b[K"
)

// ProgressLine is the last line of a terminal, which shows what a command is doing while it prints nothing.
// The nil value shows nothing.
type ProgressLine struct {
	mu       sync.Mutex
	terminal io.Writer
	step     string
	// since is the start of the step, or the time of the last output if that is later.
	since time.Time
	// visible is set while the line is on the terminal, and midLine while the command's own last line is incomplete.
	visible, midLine bool
}

// ShowProgress routes the command's output through a progress line until stop is called.
func (env *Env) ShowProgress() (stop func()) {
	p := &ProgressLine{terminal: env.Err, since: time.Now()}
	env.Progress, env.Out, env.Err = p, progressWriter{p, env.Out}, progressWriter{p, env.Err}
	stopUpdates := RunUntilStopped(context.Background(), func(ctx context.Context) {
		for delay.Sleep(ctx, progressInterval) {
			p.update()
		}
	})
	return func() {
		stopUpdates()
		p.Begin("")
	}
}

// Begin names the current step until end is called.
func (p *ProgressLine) Begin(step string) (end func()) {
	if p == nil {
		return func() {}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	outer := p.step
	p.hide()
	p.step = step
	return func() { p.Begin(outer) }
}

// Rename changes the text of the current step, without hiding the line.
func (p *ProgressLine) Rename(step string) {
	if p == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.step = step
}

func (p *ProgressLine) hide() {
	if p.visible {
		fmt.Fprint(p.terminal, clearLine)
	}
	p.visible, p.since = false, time.Now()
}

func (p *ProgressLine) update() {
	p.mu.Lock()
	defer p.mu.Unlock()
	elapsed, delay := time.Since(p.since), progressInterval
	if p.step == "" {
		delay = SlowStep - progressInterval
	}
	if elapsed >= delay && !p.midLine {
		fmt.Fprintf(p.terminal, "%s%s ... %.1f s", clearLine, cmp.Or(p.step, "working"), elapsed.Seconds())
		p.visible = true
	}
}

// progressWriter removes the progress line before it writes.
type progressWriter struct {
	line *ProgressLine
	to   io.Writer
}

func (w progressWriter) Write(data []byte) (int, error) {
	p := w.line
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(data) > 0 && (w.to == p.terminal || Interactive(w.to)) {
		p.midLine = data[len(data)-1] != '\n'
	}
	p.hide()
	defer p.hide() // a pager can block the write for long
	return w.to.Write(data)
}

// unwrapped returns the writer below the redaction, the line breaks, the escapes, the progress line and a server's queue.
func unwrapped(w io.Writer) io.Writer {
	if queue, ok := w.(*logqueue.Queue); ok {
		w = queue.Out
	}
	if redacting, ok := w.(*redact.Writer); ok {
		w = redacting.To
	}
	if wrapping, ok := w.(wrappingWriter); ok {
		w = wrapping.to
	}
	if escaping, ok := w.(escapingWriter); ok {
		w = escaping.to
	}
	if wrapped, ok := w.(progressWriter); ok {
		w = wrapped.to
	}
	return w
}

// Interactive reports whether w is a terminal that understands control sequences.
func Interactive(w io.Writer) bool {
	f, ok := unwrapped(w).(*os.File)
	if !ok || os.Getenv("TERM") == "dumb" {
		return false
	}
	info, err := f.Stat()
	return err == nil && info.Mode()&os.ModeCharDevice != 0 && info.Name() != "null"
}

// WantsColor reports whether w is a terminal that wants colors.
func WantsColor(w io.Writer) bool { return os.Getenv("NO_COLOR") == "" && Interactive(w) }

// IsSameFile reports whether two writers lead to the same terminal, pipe or file.
func IsSameFile(a, b io.Writer) bool {
	var infos []os.FileInfo
	for _, w := range []io.Writer{a, b} {
		if f, ok := unwrapped(w).(interface{ Stat() (os.FileInfo, error) }); ok {
			if info, err := f.Stat(); err == nil {
				infos = append(infos, info)
			}
		}
	}
	isOneFile := len(infos) == 2 && os.SameFile(infos[0], infos[1])
	isOneTerminal := Interactive(a) && Interactive(b)
	return isOneFile || isOneTerminal
}
