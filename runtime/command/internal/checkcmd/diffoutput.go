package checkcmd

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/compare"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/plan"
	"github.com/chancery-gateway/chancery/runtime/internal/input/gap"
	"github.com/chancery-gateway/chancery/runtime/internal/preview"
	"github.com/chancery-gateway/chancery/runtime/internal/system/redact"
	"github.com/chancery-gateway/chancery/runtime/internal/system/reportformat"
	"github.com/chancery-gateway/chancery/runtime/report"
	"github.com/chancery-gateway/chancery/snapshot"
)

// writeDiff prints the result of diff without --access. notes are lines about diagnostics.
func writeDiff(env *cli.Env, r *compare.Report, gaps *preview.Comparison, errorCount int, notes, format string) (err error) {
	var details strings.Builder
	if !r.Empty() {
		_ = r.Write(&details) // a strings.Builder does not fail
	}
	headline := diffSummary(r, len(gaps.Touched) > 0, errorCount)
	notes, changes := reportformat.WithoutCommands(notes), reportformat.WithoutCommands(details.String())
	switch format {
	case "markdown":
		_, err = fmt.Fprintf(env.Out, "**%s**\n%s", headline, codeBlock(notes+changes))
		return err
	case "json":
		err = reportformat.JSON(env.Out, struct {
			*compare.Report
			Summary *report.Coverage `json:"summary"`
		}{r, gaps.Summary})
	default:
		out, redacted := redact.Fields(env.Out, changes)
		hasColor := cli.WantsColor(env.Out)
		_, err = fmt.Fprintf(out, "%s\n%s", diffColor(r, errorCount).Paint(headline, hasColor), plan.PaintChanges(reportformat.Wrap(redacted), hasColor))
	}
	_ = writeWrapped(env.Err, notes) // standard error
	return err
}

// writeWrapped redacts a text before it wraps it, because a line break can split a secret.
func writeWrapped(w io.Writer, text string) error {
	w, text = redact.Fields(w, text)
	_, err := io.WriteString(w, reportformat.Wrap(text))
	return err
}

func diffColor(r *compare.Report, errorCount int) reportformat.Color {
	switch {
	case errorCount > 0:
		return reportformat.Red
	case len(r.Drains) > 0 || plan.RejectionNote(r.Settings) != "":
		return reportformat.Yellow
	}
	return reportformat.Bold
}

func diffSummary(r *compare.Report, touchesGap bool, errorCount int) string {
	text := "Routing changes."
	switch {
	case touchesGap && len(r.Routes)+len(r.Resources)+len(r.Drains) == 0:
		text = "Routing may change: the edit affects input that could not be compared."
	case r.Empty():
		text = "There is no difference."
	case len(r.Drains) > 0:
		text = "Routing changes, and connections would drain."
	case len(r.Settings)+len(r.Routes)+len(r.Resources) == 0:
		text = "Objects change, but Envoy's routes and resources do not."
	}
	if errorCount > 0 {
		text += " The new input has " + report.Count(errorCount, "error") + "."
	}
	return text
}

// codeBlock returns lines as an indented Markdown code block, which no text of a manifest can end.
func codeBlock(lines string) string {
	const limit = 60_000 // GitHub accepts 65,536 characters in a comment
	var b strings.Builder
	for line := range strings.FieldsFuncSeq(lines, func(r rune) bool { return r == '\n' || r == '\r' }) {
		if b.Len()+len(line) > limit {
			b.WriteString("\n\nThe rest is not shown. Use `--format text` for the full list.")
			break
		}
		b.WriteString("\n    " + line)
	}
	return b.String() + "\n"
}

// diagnosticChanges returns each new error in full, and one line each for the first few other changes.
func diagnosticChanges(added, resolved []snapshot.Diagnostic) string {
	line := func(prefix string, d snapshot.Diagnostic) string {
		return prefix + strings.Join(strings.Fields(report.Line(d, false)), " ") + "\n"
	}
	var failures, others []string
	for _, d := range added {
		if d.Severity == snapshot.Error {
			failures = append(failures, "new: "+report.Line(d, false))
		} else if d.Severity == snapshot.Warning || gap.IsLeftOut(d) {
			others = append(others, line("new: ", d))
		}
	}
	for _, d := range resolved {
		others = append(others, line("resolved: ", d))
	}
	const maxLines = 3
	if len(others) > maxLines {
		others = append(others[:maxLines-1], fmt.Sprintf("%d more diagnostics differ; \"chancery check --baseline\" lists the new ones\n", len(others)-maxLines+1))
	}
	return strings.Join(slices.Concat(failures, others), "")
}
