package reportformat

import (
	"regexp"
	"strings"
	"unicode/utf8"
)

// Width is the number of columns at which the text formats wrap.
const Width = 200

// hangingIndent is the number of columns by which the rest of a line is indented.
const hangingIndent = 4

// Color is a text style of a terminal.
type Color string

// The colors of results and signs.
const (
	Bold   Color = "1"
	Red    Color = "1;31"
	Green  Color = "1;32"
	Yellow Color = "1;33"
	Cyan   Color = "1;36"
)

const (
	colorStart = "\x1b["
	colorReset = colorStart + "0m"
)

// Paint returns the text in the color if enabled is set, which callers take from cli.WantsColor. The empty color changes nothing.
func (c Color) Paint(text string, enabled bool) string {
	if !enabled || c == "" || text == "" {
		return text
	}
	return colorStart + string(c) + "m" + text + colorReset
}

// Wrap breaks the lines that are wider than Width, at a space if possible. The rest of a line is indented by four more columns.
// Colors have no width. Redact the text first, because a secret that is split across lines would not be found.
func Wrap(text string) string {
	var out strings.Builder
	for line := range strings.Lines(text) {
		hanging := strings.Repeat(" ", min(indentOf(line)+hangingIndent, Width/2))
		for {
			head, rest := cutLine(line)
			out.WriteString(head)
			if rest == "" {
				break
			}
			out.WriteString("\n")
			line = hanging + Inert(rest)
		}
	}
	return out.String()
}

// commandStart matches the start of a line that GitHub Actions runs as a command, even if it is indented.
var commandStart = regexp.MustCompile(`(^|[\r\n])(\s*)::`)

// Inert escapes the lines of a text that start with "::", as a file's name can after a line break.
func Inert(text string) string {
	if !strings.Contains(text, "::") { // spares most texts the search
		return text
	}
	return commandStart.ReplaceAllString(text, `$1$2\::`)
}

func indentOf(line string) int { return len(line) - len(strings.TrimLeft(line, " ")) }

// cutLine returns the part of a line that fits into Width, and the rest without its leading spaces.
func cutLine(line string) (head, rest string) {
	end := endOfColumns(line, Width)
	if strings.TrimSpace(line[end:]) == "" {
		return line[:end] + strings.TrimLeft(line[end:], " "), ""
	}
	// The last cell of a table's row is easier to read from the start of a line.
	if gap := strings.LastIndex(line[:end], "  "); gap > indentOf(line) {
		cell := strings.TrimSpace(line[gap:])
		fitsNextLine := endOfColumns(cell, Width-indentOf(line)-hangingIndent) == len(cell)
		followsShortLabel := gap < Width/4
		if fitsNextLine || !followsShortLabel {
			end = gap
		}
	}
	if space := strings.LastIndexByte(line[:end+1], ' '); space > indentOf(line) {
		end = space
	}
	return strings.TrimRight(line[:end], " "), strings.TrimLeft(line[end:], " ")
}

// endOfColumns returns the offset of the first character beyond that many columns, or the length of the line.
func endOfColumns(line string, columns int) int {
	for i := 0; i < len(line); {
		if strings.HasPrefix(line[i:], colorStart) {
			i += max(strings.IndexByte(line[i:], 'm'), 0) + 1
			continue
		}
		if columns <= 0 {
			return i
		}
		_, size := utf8.DecodeRuneInString(line[i:])
		i += size
		columns--
	}
	return len(line)
}
