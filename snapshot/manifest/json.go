package manifest

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"
	"iter"

	"github.com/chancery-gateway/chancery/snapshot/internal/jsonscan"
)

// addJSON adds one or more concatenated or newline-delimited JSON values. It returns false if the text is not JSON but may
// be YAML in flow style.
func (s *stream) addJSON(line int, text []byte) bool {
	at := 0
	counted := 0 // the offset up to which lines are counted
	for first := true; ; first = false {
		at = skipBlank(text, at)
		if at == len(text) || s.failures > maxFailures {
			return true
		}
		line += bytes.Count(text[counted:at], []byte{'\n'})
		counted = at
		c := checker{data: text, start: at}
		if p := c.checkShared(); p != nil {
			if first && !looksLikeJSON(text[at:]) {
				return false
			}
			if first && p.code != TooDeep {
				// kubectl falls back to YAML, which allows comments, trailing commas and unquoted values.
				if c, p := s.convertShared(text); p == nil {
					s.addConverted(line, text, c)
					return true
				}
			}
			next := resync(text, at)
			if t := templateLine(text[at:next]); t >= 0 {
				p = templateProblem(t)
			}
			s.fail(line, text[at:next:next], *p)
			at = next
			continue
		}
		if first && continuesAsYAML(text[c.pos:]) {
			return false
		}
		s.addChecked(line, text[at:c.pos:c.pos], &c)
		at = c.pos
	}
}

// continuesAsYAML reports whether the text after a JSON value is a comment, or a colon that makes the value a key.
func continuesAsYAML(rest []byte) bool {
	at := skipBlank(rest, 0)
	return at < len(rest) && (rest[at] == '#' || rest[at] == ':')
}

// addChecked adds the objects of a JSON value that c has checked.
func (s *stream) addChecked(line int, value []byte, c *checker) {
	before := len(s.docs)
	s.object(line, value, value, c.topLevelFields())
	if !c.floats {
		return
	}
	for i := before; i < len(s.docs); i++ {
		if d := &s.docs[i]; d.Err == nil {
			d.JSON = wholeNumbers(d.JSON)
		}
	}
}

// looksLikeJSON distinguishes malformed JSON from YAML in flow style, by whether the first key or element is quoted.
func looksLikeJSON(text []byte) bool {
	if text[0] != '{' && text[0] != '[' {
		return true
	}
	for {
		open := text[0]
		text = text[skipBlank(text, 1):]
		if len(text) == 0 {
			return true
		}
		c := text[0]
		startsWithCollection := open == '[' && (c == '{' || c == '[')
		if !startsWithCollection {
			return c == '"' || c == '}' || c == ']'
		}
	}
}

// resync returns the offset of the first line after at that starts with '{'. Reading resumes there after an error.
func resync(text []byte, at int) int {
	if next := bytes.Index(text[at+1:], []byte("\n{")); next >= 0 {
		return at + 1 + next + 1
	}
	return len(text)
}

// skipBlank returns the offset of the first byte from at on that is not white space.
func skipBlank(text []byte, at int) int {
	for at < len(text) && isSpace(text[at]) {
		at++
	}
	return at
}

// checker checks one JSON value: grammar (RFC 8259), unique keys, depth.
type checker struct {
	data  []byte
	start int // the offset of the value; the line of a problem is relative to it
	pos   int // the end offset of the value, once check has returned

	kind, items span // the values of the top-level fields of these names
	emissary    bool // there is a top-level object "Kubernetes"
	floats      bool // a number has a fraction or an exponent
}

func (c *checker) problem(at int, message, help string) *problem {
	line := bytes.Count(c.data[c.start:min(at, len(c.data))], []byte{'\n'})
	return &problem{code: SyntaxJSON, line: line, message: message, help: help}
}

// check validates the value and records its top-level fields.
func (c *checker) check() *problem {
	d := jsonscan.Open(c.data[c.start:])
	defer d.Close()
	var name span // of the current top-level field
	c.pos = c.start
	for {
		from := len(c.data) - len(bytes.TrimLeft(c.data[c.pos:], " \t\r\n,:")) // the start of the next token
		token, err := d.ReadToken()
		if err != nil {
			return c.explain(err)
		}
		c.pos = c.start + int(d.InputOffset())
		if isNumber := token.Kind() == '0'; isNumber && !c.floats {
			c.floats = bytes.ContainsAny(c.data[from:c.pos], ".eE")
		}
		switch depth := d.StackDepth(); {
		case depth == 0:
			return nil
		case depth > MaxDepth:
			p := c.problem(from, fmt.Sprintf("objects and lists are nested deeper than %d levels", MaxDepth), "flatten the document")
			p.code = TooDeep
			return p
		case depth == 1:
			// The decoder counts the keys and values of an object, so an odd count means that the token was a key.
			if kind, read := d.StackIndex(1); read%2 == 1 {
				name = span{from, c.pos}
			} else if kind == '{' && read > 0 {
				colon := skipBlank(c.data, name.end)
				c.field(c.data[name.start:name.end], span{skipBlank(c.data, colon+1), c.pos})
			}
		}
	}
}

func (c *checker) explain(err error) *problem {
	var syntax *jsontext.SyntacticError
	if !errors.As(err, &syntax) || errors.Is(err, io.ErrUnexpectedEOF) {
		end := len(bytes.TrimRight(c.data, " \t\r\n"))
		return c.problem(end, "unexpected end of input", "a bracket or quote is not closed: the file may be truncated")
	}
	p := c.problem(c.start+int(syntax.ByteOffset), syntax.Err.Error(), "")
	if errors.Is(err, jsontext.ErrDuplicateName) {
		p.code, p.help = DuplicateKey, "remove one of the two"
		p.message = fmt.Sprintf("the key %q appears twice in this object", syntax.JSONPointer.LastToken())
	}
	return p
}

// unescape returns the text of a checked JSON string, quotes included.
func unescape(raw []byte) string {
	text, _ := jsontext.AppendUnquote(nil, raw) // invalid UTF-8 becomes U+FFFD
	return string(text)
}

// fields yields the keys of a checked object, as raw JSON strings, and the positions of their values.
func fields(object []byte) iter.Seq2[[]byte, span] {
	return func(yield func([]byte, span) bool) {
		jsonscan.Each(object, func(name []byte, start, end int) bool { return yield(name, span{start, end}) })
	}
}

// elements yields the positions of the elements of a checked array.
func elements(array []byte) iter.Seq[span] {
	return func(yield func(span) bool) {
		jsonscan.Each(array, func(_ []byte, start, end int) bool { return yield(span{start, end}) })
	}
}

// topLevelFields returns the fields that check recorded, with offsets relative to the value.
func (c *checker) topLevelFields() (head topLevelFields) {
	if c.items != (span{}) {
		head.items = []item{}
		list := c.data[c.items.start:c.items.end]
		if list[0] == 'n' {
			list = []byte("[]") // null
		}
		for e := range elements(list) {
			at := c.items.start + e.start - c.start
			head.items = append(head.items, item{start: at, end: at + e.end - e.start, text: at})
		}
	}
	if c.kind != (span{}) {
		head.kind = span{c.kind.start - c.start, c.kind.end - c.start}
	}
	head.emissary = c.emissary
	return head
}

// field records a top-level field if it determines the document's type.
func (c *checker) field(key []byte, value span) {
	switch unescape(key) {
	case "kind":
		c.kind = value
	case "items":
		if first := c.data[value.start]; first == '[' || first == 'n' { // a list or null
			c.items = value
		}
	case "Kubernetes":
		c.emissary = c.data[value.start] == '{'
	}
}
