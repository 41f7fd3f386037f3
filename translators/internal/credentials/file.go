// Package credentials reads lists of API keys and htpasswd files. Its messages name lines, and never quote them.
package credentials

import (
	"fmt"
	"iter"
	"strings"
	"unicode"

	textunicode "golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

const byteOrderMark = "\ufeff"

// closingQuotes maps opening quotation marks, including those of word processors, to their counterparts.
var closingQuotes = map[string]string{`"`: `"`, `'`: `'`, "“": "”", "‘": "’"}

// line is one "name:value" of a file, without quotes and comments.
type line struct {
	number      int
	name, value string
	// quoted means that the value was in quotes.
	quoted bool
}

func (l line) problem(text string) string { return fmt.Sprintf("line %d %s", l.number, text) }

// valid reports whether both parts are present and can be sent in a header.
func (l line) valid() bool {
	return l.name != "" && l.value != "" && !strings.ContainsFunc(l.name+l.value, func(r rune) bool { return r < ' ' && r != '\t' || r == 0x7f })
}

// lines yields the lines of a file that are neither empty nor comments.
func lines(file []byte) iter.Seq[line] {
	// PowerShell's ">" writes UTF-16.
	file, _, _ = transform.Bytes(textunicode.BOMOverride(transform.Nop), file) // never fails: it replaces invalid UTF-16
	all := strings.NewReplacer("\r\r\n", "\n", "\r\n", "\n", "\r", "\n").Replace(string(file))
	return func(yield func(line) bool) {
		for i, text := range strings.Split(all, "\n") {
			// Concatenated files have byte order marks on later lines too.
			text = strings.TrimSpace(strings.TrimLeft(text, byteOrderMark))
			if text == "" || text[0] == '#' || text[0] == ';' || strings.HasPrefix(text, "//") {
				continue
			}
			l := line{number: i + 1}
			if inner, rest, ok := cutQuoted(text); ok && isComment(rest) {
				name, value, _ := strings.Cut(inner, ":")
				l.name, l.value, l.quoted = strings.TrimSpace(name), strings.TrimSpace(value), true
			} else {
				name, value, _ := strings.Cut(text, ":")
				l.name, _ = field(name)
				l.value, l.quoted = field(value)
			}
			if !yield(l) {
				return
			}
		}
	}
}

// field removes the surrounding space and quotes, and a comment. "#" starts a comment only after a space or a closing quote.
func field(text string) (value string, quoted bool) {
	if inner, rest, ok := cutQuoted(strings.TrimSpace(text)); ok && isComment(rest) {
		return strings.TrimSpace(inner), true
	}
	afterSpace := false
	for i, r := range text {
		if r == '#' && afterSpace {
			return strings.TrimSpace(text[:i]), false
		}
		afterSpace = unicode.IsSpace(r)
	}
	return strings.TrimSpace(text), false
}

func cutQuoted(text string) (inner, rest string, ok bool) {
	for opening, closing := range closingQuotes {
		if after, found := strings.CutPrefix(text, opening); found {
			return strings.Cut(after, closing)
		}
	}
	return "", "", false
}

func isComment(rest string) bool {
	rest = strings.TrimSpace(rest)
	return rest == "" || rest[0] == '#'
}
