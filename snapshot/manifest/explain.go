package manifest

import (
	"bytes"
	"regexp"
	"sort"
	"strconv"
	"strings"
)

var yamlError = regexp.MustCompile(`^yaml: (?:unmarshal errors:\s*)?(?:line (\d+): )?`)

// syntax converts a parser error to a problem with a line and a suggested fix.
func (f *yamlConverter) syntax(err error) *problem {
	if at := templateLine(f.text); at >= 0 {
		return templateProblem(at)
	}
	text := err.Error()
	p := &problem{code: SyntaxYAML}
	if m := yamlError.FindStringSubmatch(text); m != nil {
		text = text[len(m[0]):]
		if n, err := strconv.Atoi(m[1]); err == nil && n > 0 {
			p.line = min(n-1, bytes.Count(f.text, []byte{'\n'}))
		}
	}
	p.message = text
	switch {
	case strings.HasPrefix(text, "exceeded max depth"):
		p.code, p.help = TooDeep, "flatten the document"
		p.message = "mappings and lists are nested deeper than " + strconv.Itoa(MaxDepth) + " levels"
	case strings.HasPrefix(text, "did not find expected key"), strings.HasPrefix(text, "did not find expected '-' indicator"):
		p.line = f.errorLine(p.line, text)
	case strings.HasPrefix(text, "did not find expected"):
		p.line = min(p.line+1, bytes.Count(f.text, []byte{'\n'})) // these count lines from 0
	case strings.HasPrefix(text, "control characters"):
		p.line = f.find(hasControlCharacter)
	case strings.HasPrefix(text, "unknown anchor '"):
		name, _, _ := strings.Cut(strings.TrimPrefix(text, "unknown anchor '"), "'")
		p.line = f.find(func(l []byte) bool { return bytes.Contains(l, []byte("*"+name)) })
		p.message = "a value that starts with * refers to an unknown anchor" // The name can be an unquoted password.
	}
	for _, e := range explanations {
		if strings.Contains(text, e.contains) {
			p.help = e.help
			break
		}
	}
	// The parser's messages for these two common mistakes do not name the cause.
	mayBeTab := f.text[0] == '\t' || strings.Contains(text, "cannot start any token") || strings.Contains(text, "found a tab character")
	if mayBeTab {
		if at := f.find(isTabIndented); isTabIndented(f.line(at)) {
			p.line, p.message, p.help = at, "the line is indented with a tab", "indent YAML with spaces"
		}
	}
	if at := f.find(isConflictMarker); isConflictMarker(f.line(at)) {
		p.line, p.message, p.help = at, "the file holds an unresolved merge conflict", "resolve the conflict and remove its markers"
	}
	return p
}

// errorLine returns the line that causes the error. The parser reports the start of the mapping or list, which may be far
// above. The text before the offending line parses, so a binary search finds that line.
func (f *yamlConverter) errorLine(from int, message string) int {
	const maxSearched = 256 << 10 // each step of the search parses the text again
	var ends []int
	for at := 0; at < len(f.text); {
		at = lineEnd(f.text, at)
		ends = append(ends, at)
	}
	if f.skipLineSearch || len(f.text) > maxSearched || from >= len(ends) {
		return from
	}
	return from + sort.Search(len(ends)-1-from, func(n int) bool {
		_, err := parse(f.text[:ends[from+n]])
		return err != nil && strings.Contains(err.Error(), message)
	})
}

// explanations map the parser's error messages to suggested fixes.
var explanations = []struct{ contains, help string }{
	{"mapping values are not allowed", "quote a value that contains ': ', or check the indentation"},
	{"did not find expected key", "check the indentation and the quotes of this line and the one before"},
	{"did not find expected '-' indicator", "indent all list items equally"},
	{"could not find expected ':'", "a key needs ': ' and a value"},
	{"unexpected end of stream", "a quote or bracket is not closed"},
	{"did not find expected ',' or", "a bracket is not closed, or a comma is missing"},
	{"did not find expected node content", "a value is missing, or a bracket is not closed"},
	{"cannot start any token", "text that starts with this character needs quotes"},
	{"text after the end of the document", "end lines with LF or CRLF, not with CR alone"},
	{"unknown anchor", "quote the value, or define the anchor (&name) in the same document, before it is used"},
	{"unknown escape character", `in "double quotes" a backslash is written \\; 'single quotes' need no escaping`},
	{"control characters are not allowed", "remove the character; binary data belongs in base64"},
}

// find returns the first matching line, counted from 0, or 0 if none matches.
func (f *yamlConverter) find(matches func(line []byte) bool) int {
	n := 0
	for l := range bytes.Lines(f.text) {
		if matches(l) {
			return n
		}
		n++
	}
	return 0
}

// line returns the line of that number, counted from 0.
func (f *yamlConverter) line(n int) []byte {
	at := 0
	for ; n > 0; n-- {
		at = lineEnd(f.text, at)
	}
	return f.text[at:lineEnd(f.text, at)]
}

func isTabIndented(line []byte) bool {
	content := bytes.TrimLeft(line, " ")
	return len(content) > 0 && content[0] == '\t' && len(bytes.TrimSpace(content)) > 0
}

func isConflictMarker(line []byte) bool { return bytes.HasPrefix(line, []byte("<<<<<<< ")) }

func hasControlCharacter(line []byte) bool {
	for _, c := range line {
		if isControl := c < ' ' || c == 0x7f; isControl && !isSpace(c) {
			return true
		}
	}
	return false
}

// templateLine returns the first line with an expression "{{ }}" outside of quotes and comments, counted from 0, or -1.
func templateLine(text []byte) int {
	n := 0
	for l := range bytes.Lines(text) {
		at := bytes.Index(l, []byte("{{"))
		hasExpression := at >= 0 && bytes.Contains(l, []byte("}}"))
		if hasExpression && !bytes.ContainsAny(l[:at], `#"'`) {
			return n
		}
		n++
	}
	return -1
}

func templateProblem(line int) *problem {
	return &problem{code: Template, line: line, message: "the text holds a template expression, {{ }}, that was not rendered",
		help: "render it first, as in: helm template NAME CHART | chancery check -"}
}
