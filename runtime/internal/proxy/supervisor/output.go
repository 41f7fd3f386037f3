package supervisor

import (
	"bytes"
	"context"
	"log/slog"
	"strings"
)

// logFormat makes Envoy's log lines easy to split (Envoy docs: "--log-format", spdlog's %l level, %n logger, %v text).
const logFormat = "%l\t%n\t%v"

// maxLineBytes is the length at which a logged line is truncated.
const maxLineBytes = 16 << 10

// lineLog is a writer that logs each line written to it.
type lineLog struct {
	log *slog.Logger
	// partial is the current incomplete line. skip is set while the rest of an overlong line is discarded.
	partial []byte
	skip    bool
}

// Write accepts output in chunks of any size. It never fails.
func (l *lineLog) Write(p []byte) (int, error) {
	n := len(p)
	for len(p) > 0 {
		line, after, whole := bytes.Cut(p, []byte("\n"))
		p = after
		if !l.skip {
			l.partial = append(l.partial, line[:min(len(line), maxLineBytes-len(l.partial))]...)
			l.skip = len(l.partial) == maxLineBytes
		}
		if whole {
			l.flush()
		}
	}
	return n, nil
}

// flush logs the buffered line.
func (l *lineLog) flush() {
	logLine(l.log, strings.TrimRight(string(l.partial), "\r"))
	l.partial, l.skip = l.partial[:0], false
}

// unescape reverses --log-format-escaped. Line breaks become spaces, so that each message stays on one line.
var unescape = strings.NewReplacer(`\'`, "'", `\"`, `"`, `\\`, `\`, `\n`, " ", `\t`, "\t")

var levels = map[string]slog.Level{
	"trace": slog.LevelDebug, "debug": slog.LevelDebug, "info": slog.LevelInfo,
	"warning": slog.LevelWarn, "error": slog.LevelError, "critical": slog.LevelError,
}

// logLine logs one line. A line that is not in logFormat, such as a crash report or a loader message, is logged as an
// error.
func logLine(log *slog.Logger, line string) {
	if line == "" {
		return
	}
	if strings.Contains(line, "PRIVATE KEY") {
		line = "(line omitted because it contains a private key)"
	}
	level, rest, ok := strings.Cut(unescape.Replace(line), "\t")
	at, known := levels[level]
	if !ok || !known {
		log.Error(line, "process", "envoy")
		return
	}
	logger, message, _ := strings.Cut(rest, "\t")
	log.Log(context.Background(), at, message, "process", "envoy", "logger", logger)
}
