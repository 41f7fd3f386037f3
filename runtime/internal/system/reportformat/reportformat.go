// Package reportformat writes the machine-readable formats that diagnostics, route tests and policy tests share.
package reportformat

import (
	"bytes"
	"cmp"
	"encoding/json"
	"encoding/xml"
	"fmt"
	"io"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/system/redact"
	"github.com/chancery-gateway/chancery/snapshot"
)

// JSON writes a value as indented JSON.
func JSON(w io.Writer, v any) error {
	var text bytes.Buffer
	e := json.NewEncoder(&text)
	e.SetEscapeHTML(false)
	e.SetIndent("", "  ")
	if err := e.Encode(v); err != nil {
		return err
	}
	if redacting, ok := w.(*redact.Writer); ok { // It encodes each string again, so it must come before the escaping.
		var redacted bytes.Buffer
		buffered := redact.Writer{To: &redacted, Secrets: redacting.Secrets}
		if err := cmp.Or(redacting.Flush(), buffered.JSON(&text)); err != nil {
			return err
		}
		w, text = redacting.To, redacted
	}
	_, err := w.Write(bytes.ReplaceAll(text.Bytes(), []byte("##["), []byte(`##\u005b`))) // see WithoutCommands
	return err
}

// Case is a JUnit test case. At most one of Failure, Error and Skipped is set.
type Case struct {
	Name    string   `xml:"name,attr"`
	Class   string   `xml:"classname,attr"`
	File    string   `xml:"file,attr,omitempty"`
	Line    int      `xml:"line,attr,omitempty"`
	Seconds float64  `xml:"time,attr,omitempty"`
	Failure *Problem `xml:"failure"`
	Error   *Problem `xml:"error"`
	Skipped *Problem `xml:"skipped"`
	Output  string   `xml:"system-out,omitempty"`
}

// Problem is the reason why a Case did not pass.
type Problem struct {
	Message string `xml:"message,attr"`
	Type    string `xml:"type,attr,omitempty"`
	Text    string `xml:",chardata"`
}

// JUnit writes one test suite. output is the text that belongs to no case.
func JUnit(w io.Writer, name string, cases []Case, output string) error {
	suite := struct {
		XMLName  xml.Name `xml:"testsuite"`
		Name     string   `xml:"name,attr"`
		Tests    int      `xml:"tests,attr"`
		Failures int      `xml:"failures,attr"`
		Errors   int      `xml:"errors,attr"`
		Skipped  int      `xml:"skipped,attr"`
		Cases    []Case   `xml:"testcase"`
		Output   string   `xml:"system-out,omitempty"`
	}{Name: name, Tests: len(cases), Cases: cases, Output: output}
	for _, c := range cases {
		switch {
		case c.Failure != nil:
			suite.Failures++
		case c.Error != nil:
			suite.Errors++
		case c.Skipped != nil:
			suite.Skipped++
		}
	}
	text, err := xml.MarshalIndent(suite, "", "  ")
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(w, "%s%s\n", xml.Header, text)
	return err
}

// Point is a TAP test point. Detail is an optional line of YAML.
type Point struct {
	Name, Detail    string
	Failed, Skipped bool
}

// TAP writes TAP version 14.
func TAP(w io.Writer, points []Point) error {
	escape := strings.NewReplacer(`\`, `\\`, "#", `\#`)
	var b strings.Builder
	fmt.Fprintf(&b, "TAP version 14\n1..%d\n", len(points))
	for i, p := range points {
		if p.Failed {
			b.WriteString("not ")
		}
		fmt.Fprintf(&b, "ok %d - %s", i+1, escape.Replace(p.Name))
		if p.Skipped {
			b.WriteString(" # SKIP")
		}
		b.WriteString("\n")
		if p.Detail != "" {
			fmt.Fprintf(&b, "  ---\n  %s\n  ...\n", p.Detail)
		}
	}
	_, err := io.WriteString(w, b.String())
	return err
}

var (
	githubProperty = strings.NewReplacer("%", "%25", "\r", "%0D", "\n", "%0A", ":", "%3A", ",", "%2C")
	githubMessage  = strings.NewReplacer("%", "%25", "\r", "%0D", "\n", "%0A")
	githubLevels   = map[snapshot.Severity]string{snapshot.Error: "error", snapshot.Warning: "warning", snapshot.Info: "notice"}
)

// GitHubAnnotation returns a line with a workflow command (GitHub docs: "Workflow commands for GitHub Actions").
func GitHubAnnotation(severity snapshot.Severity, at snapshot.Position, title, message string) string {
	var place string
	if at.File != "" {
		place = "file=" + githubProperty.Replace(at.File) + ","
	}
	if at.Line > 0 {
		place += fmt.Sprintf("line=%d,", at.Line)
	}
	return WithoutCommands(fmt.Sprintf("::%s %stitle=%s::%s\n", githubLevels[severity], place, githubProperty.Replace(title), githubMessage.Replace(message)))
}

// WithoutCommands breaks up the older form of workflow commands, which GitHub's runner finds anywhere in a line.
func WithoutCommands(text string) string { return strings.ReplaceAll(text, "##[", "## [") }

// Fenced returns lines as a Markdown code block, which they cannot end.
func Fenced(lines string) string {
	const fence = "```"
	return fence + "text\n" + strings.ReplaceAll(lines, fence, "'''") + fence + "\n"
}

// CodeSpan returns a line as inline code, which it cannot end, or "" for an empty line. Text from the input reaches Markdown only as
// code, because no escape prevents GitHub's mentions and automatic links.
func CodeSpan(line string) string {
	line = SingleLine(line)
	if line == "" {
		return ""
	}
	return "`" + strings.ReplaceAll(line, "`", "'") + "`"
}
