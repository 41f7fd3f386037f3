package server

import (
	"context"
	"fmt"
	"io"
	stdlog "log"
	"log/slog"
	"maps"
	"slices"
	"strings"

	"github.com/go-logr/logr"
	"google.golang.org/grpc/grpclog"
	"k8s.io/klog/v2"

	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
	"github.com/chancery-gateway/chancery/runtime/report"
	"github.com/chancery-gateway/chancery/snapshot"
)

// redactAttr removes URL credentials from a log attribute or message.
func redactAttr(_ []string, a slog.Attr) slog.Attr {
	if kind := a.Value.Kind(); kind == slog.KindString || kind == slog.KindAny {
		text := a.Value.String()
		if redacted := snapshot.RedactURLs(text); redacted != text {
			a.Value = slog.StringValue(redacted)
		}
	}
	return a
}

// maxInfosPerCode limits the info diagnostics of one code that are logged at once. A single error in a file with thousands
// of objects would otherwise flood the log.
const maxInfosPerCode = 10

// logDiagnostics prints new and resolved diagnostics, as text or as log records. It only counts the info diagnostics
// beyond maxInfosPerCode.
func (srv *process) logDiagnostics(log *slog.Logger, appeared, vanished []snapshot.Diagnostic) {
	record := func(message string, d snapshot.Diagnostic) {
		level := map[snapshot.Severity]slog.Level{snapshot.Error: slog.LevelError, snapshot.Warning: slog.LevelWarn}[d.Severity]
		log.Log(context.Background(), level, message, "code", d.Code.ID, "severity", d.Severity.String(), "object", d.Object.String(),
			"position", d.Position.String(), "path", d.Path, "text", d.Message, "help", d.Help)
	}
	structured := srv.Settings.LogFormat == "json"
	write := func(ds []snapshot.Diagnostic, message, prefix string) {
		infoCounts := map[*snapshot.Code]int{}
		for _, d := range ds {
			if d.Severity == snapshot.Info {
				infoCounts[d.Code]++
				if infoCounts[d.Code] > maxInfosPerCode {
					continue
				}
			}
			if structured {
				record(message, d)
			} else {
				fmt.Fprint(srv.Err, prefix+report.Line(d, cli.WantsColor(srv.Err)))
			}
		}
		for _, c := range slices.SortedFunc(maps.Keys(infoCounts), func(a, b *snapshot.Code) int { return strings.Compare(a.ID, b.ID) }) {
			more := infoCounts[c] - maxInfosPerCode
			switch {
			case more <= 0:
			case structured:
				log.Info(message, "code", c.ID, "severity", snapshot.Info.String(), "more", more)
			default:
				fmt.Fprintf(srv.Err, "%sinfo: %d more with the same code [%s]\n", prefix, more, c.ID)
			}
		}
	}
	write(vanished, "diagnostic resolved", "resolved: ")
	write(appeared, "finding", "")
}

// startLog returns the logger of a server. It also directs the logs of libraries, which would wait for standard error, to the queue.
func startLog(env *cli.Env) *slog.Logger {
	log := newLogger(env.Err, env.Settings.LogLevel, env.Settings.LogFormat)
	if env.LogQueue == nil {
		return log
	}
	env.LogQueue.ReportTo(log)
	stdlog.SetOutput(env.LogQueue) // net/http and slog.Default use it.
	klog.SetLogger(logr.FromSlogHandler(log.Handler()))
	grpclog.SetLoggerV2(grpclog.NewLoggerV2(io.Discard, io.Discard, env.LogQueue))
	return log
}

func newLogger(w io.Writer, level, format string) *slog.Logger {
	var at slog.Level
	if at.UnmarshalText([]byte(level)) != nil {
		at = slog.LevelInfo // settings admit only names that slog knows
	}
	o := &slog.HandlerOptions{Level: at, ReplaceAttr: redactAttr}
	if format == "json" {
		return slog.New(slog.NewJSONHandler(w, o))
	}
	return slog.New(slog.NewTextHandler(w, o))
}
