// Package cli has the conventions of all commands: streams, exit codes, argument checks and the progress line.
package cli

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"regexp"
	"strings"
	"sync"
	"unicode"
	"unicode/utf8"

	"github.com/chancery-gateway/chancery/runtime/internal/settings"
	"github.com/chancery-gateway/chancery/runtime/internal/system/logqueue"
	"github.com/chancery-gateway/chancery/runtime/internal/system/redact"
	"github.com/chancery-gateway/chancery/runtime/internal/system/reportformat"
	"github.com/chancery-gateway/chancery/runtime/report"
	"github.com/chancery-gateway/chancery/snapshot/source/files"
)

// Env is the environment of one run of the program.
type Env struct {
	In       io.Reader
	Out, Err io.Writer
	// OwnsStderr is set if Err is the standard error of the process.
	OwnsStderr bool
	// RunsServer is set for the commands that run a gateway or a part of it.
	RunsServer bool
	// LogQueue is Err in a server that owns standard error, and otherwise nil.
	LogQueue *logqueue.Queue
	// Version is the release of Chancery.
	Version string
	// Settings is nil until the flags have been parsed.
	Settings *settings.Settings
	// Progress is nil unless standard error is a terminal.
	Progress *ProgressLine

	redacting []*redact.Writer
}

// Redact removes the values of Secrets from all further output.
func (env *Env) Redact(secrets *redact.Secrets) {
	env.redacting = []*redact.Writer{{To: env.Out, Secrets: secrets}, {To: env.Err, Secrets: secrets}}
	env.Out, env.Err = env.redacting[0], env.redacting[1]
}

// WrapLines breaks the long lines of all further output. It does so after the redaction, which would miss a value that is split.
func (env *Env) WrapLines() {
	if env.redacting == nil {
		env.Out = wrappingWriter{env.Out}
		env.Err = wrappingWriter{env.Err}
	}
	for _, w := range env.redacting {
		w.To = wrappingWriter{w.To}
	}
}

// wrappingWriter expects each line in one write.
type wrappingWriter struct{ to io.Writer }

func (w wrappingWriter) Write(data []byte) (int, error) {
	if _, err := io.WriteString(w.to, reportformat.Wrap(string(data))); err != nil {
		return 0, err
	}
	return len(data), nil
}

// EscapeControls keeps the control characters of the input out of all further output, except for line breaks and tabs.
func (env *Env) EscapeControls() {
	env.Out = escapingWriter{env.Out, WantsColor(env.Out)}
	env.Err = escapingWriter{env.Err, WantsColor(env.Err)}
}

// escapingWriter writes a control character as \u001b, which keeps the value of a string in JSON and YAML.
type escapingWriter struct {
	to       io.Writer
	hasColor bool
}

// colorOrControl matches one of Chancery's own colors, or else a control character.
var colorOrControl = regexp.MustCompile(`\x1b\[(0|1|32|1;3[1236])m|[^\P{Cc}\n\t]`)

func (w escapingWriter) Write(data []byte) (int, error) {
	isEscaped := func(r rune) bool { return unicode.IsControl(r) && r != '\n' && r != '\t' }
	if !bytes.ContainsFunc(data, isEscaped) { // The regular expression would slow the output of compile.
		return w.to.Write(data)
	}
	text := colorOrControl.ReplaceAllStringFunc(string(data), func(match string) string {
		control, size := utf8.DecodeRuneInString(match)
		if w.hasColor && len(match) > size {
			return match
		}
		return fmt.Sprintf(`\u%04x%s`, control, match[size:])
	})
	if _, err := io.WriteString(w.to, text); err != nil {
		return 0, err
	}
	return len(data), nil
}

// Flush writes the output that the redaction has held back.
func (env *Env) Flush() {
	for _, w := range env.redacting {
		_ = w.Flush() // the command has ended, and all its formats end with a line break
	}
}

// ReportOptions returns the options for diagnostics about the paths on standard output.
func (env *Env) ReportOptions(format string, paths []string) report.Options {
	o := report.Options{Colour: WantsColor(env.Out), Version: env.Version}
	if format == "sarif" {
		o.DefaultFile = append(files.List(paths), "input")[0]
	}
	return o
}

// RunUntilStopped starts a task that keeps running during shutdown. stop cancels it and waits for it.
func RunUntilStopped(ctx context.Context, task func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	var running sync.WaitGroup
	running.Go(func() { task(ctx) })
	return func() {
		cancel()
		running.Wait()
	}
}

func Printable(line string) string {
	return strings.Join(strings.FieldsFunc(line, unicode.IsControl), " ")
}
