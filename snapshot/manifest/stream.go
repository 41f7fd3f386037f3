package manifest

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"github.com/chancery-gateway/chancery/snapshot/internal/jsonscan"
)

// batchSize is the amount of text, in bytes, after which Stream delivers its documents.
const batchSize = 1 << 20

// Stream is like Documents for input of any size. It passes the documents to each in batches, and holds only one document
// or List item at a time; each of them is limited to MaxFile bytes. The items of a List cannot share YAML anchors. The
// error is that of the reader.
func Stream(file string, r io.Reader, each func([]Document)) error {
	in := bufio.NewReaderSize(transform.NewReader(r, unicode.BOMOverride(transform.Nop)), 64<<10)
	s := &splitter{stream: stream{file: file}, in: in, each: each, line: 1}
	s.kubectl = newKubectlReader(s.peek(sniffSize))
	for s.more() {
		if s.atJSONObject() {
			s.jsonValue()
		} else {
			s.yamlDocument()
		}
	}
	each(s.docs)
	if errors.Is(s.err, io.EOF) {
		return nil
	}
	return s.err
}

var (
	jsonStart = regexp.MustCompile(`^[ \t]*\{\s*"`)
	yamlItems = regexp.MustCompile(`^items:([ \t]+#.*|[ \t]*)\r?\n$`)
	jsonItems = regexp.MustCompile(`[{,\s]"items"\s*:\s*\[$`)
)

// splitter cuts a stream into documents and List items without parsing them.
type splitter struct {
	stream
	in   *bufio.Reader
	each func([]Document)
	err  error
	// line is the line of the next unread byte, and undelivered is the size of the source text of docs.
	line, undelivered int
	// stopped is set when a document exceeds the size limit.
	stopped bool
	scratch []byte
}

// peek returns up to n unread bytes. After an error or the end of the input, it returns only those that are buffered.
func (s *splitter) peek(n int) []byte {
	if s.err != nil {
		n = min(n, s.in.Buffered())
	}
	data, err := s.in.Peek(n)
	if err != nil {
		s.err = err
	}
	return data
}

// more reports whether there is input left to read.
func (s *splitter) more() bool { return !s.stopped && s.failures <= maxFailures && len(s.peek(1)) > 0 }

func (s *splitter) atJSONObject() bool { return jsonStart.Match(s.peek(256)) }

// take appends the next n buffered bytes to text.
func (s *splitter) take(text []byte, n int) []byte {
	data := s.peek(n)
	text = append(text, data...)
	s.line += bytes.Count(data, []byte{'\n'})
	s.undelivered += n
	_, _ = s.in.Discard(n) // buffered
	if len(text) > MaxFile {
		s.stopped = true
		s.fail(s.line-bytes.Count(text, []byte{'\n'}), nil, problem{code: TooBig, help: "split it into smaller documents",
			message: fmt.Sprintf("the document or List item exceeds the limit of %d bytes; the rest of the file is not read", MaxFile)})
	}
	return text
}

// takeLine appends the next line to text.
func (s *splitter) takeLine(text []byte) []byte {
	for s.more() {
		data := s.peek(s.in.Buffered())
		text = s.take(text, lineEnd(data, 0))
		if text[len(text)-1] == '\n' {
			break
		}
	}
	return text
}

// peekLine returns the start of the next line.
func (s *splitter) peekLine() []byte {
	data := s.peek(1024)
	return data[:lineEnd(data, 0)]
}

// deliver passes the documents on if they make a batch.
func (s *splitter) deliver() {
	if s.undelivered >= batchSize {
		s.each(s.docs)
		s.docs = make([]Document, 0, len(s.docs)+len(s.docs)/8)
		s.undelivered = 0
	}
}

// yamlDocument reads up to the next document marker, or up to a JSON value that follows only comments.
func (s *splitter) yamlDocument() {
	line, text := s.line, s.scratch[:0]
	empty := true // so far there are only markers and comments
	var list openList
	for s.more() {
		if len(text) > 0 && s.atNextDocument(empty) {
			break
		}
		start := len(text)
		text = s.takeLine(text)
		last := text[start:]
		empty = empty && hasNoContent(last)
		startsItems := list.count == 0 && last[0] == 'i' && yamlItems.Match(last) // the test of 'i' spares most lines the match
		if startsItems && s.open(&list, text) {
			text = s.yamlItems(&list, text)
		}
	}
	s.finish(line, text, &list)
}

// atNextDocument reports whether the next line starts another document. A JSON object does so only after an empty document.
func (s *splitter) atNextDocument(empty bool) bool {
	if isMarker(s.peekLine()) {
		return true
	}
	return empty && s.atJSONObject()
}

// hasNoContent reports whether a line has nothing but a document marker or a comment.
func hasNoContent(line []byte) bool {
	if isMarker(line) {
		return isBlank(line[3:])
	}
	return isBlank(line)
}

// yamlItems reads a block sequence item by item. It returns the enclosing text, with the comments before the first item.
func (s *splitter) yamlItems(list *openList, text []byte) []byte {
	for s.more() && isBlank(s.peekLine()) {
		text = s.takeLine(text)
	}
	indentOf := func(line []byte) int { return len(line) - len(bytes.TrimLeft(line, " ")) }
	indent := indentOf(s.peekLine())
	var item []byte
	for s.more() {
		next := s.peekLine()
		startsItem := indentOf(next) == indent && startsWithDash(next[indent:])
		if !startsItem {
			break
		}
		line := s.line
		item = s.takeLine(item[:0])
		for s.more() {
			next := s.peekLine()
			if endsItem := indentOf(next) <= indent && !isBlank(next); endsItem {
				break
			}
			item = s.takeLine(item)
		}
		s.listItem(list, line, bytes.Clone(item), true)
	}
	return text
}

// startsWithDash reports whether the text starts an entry of a block sequence, unlike "-1" or "---".
func startsWithDash(text []byte) bool {
	rest, found := bytes.CutPrefix(text, []byte("-"))
	return found && (len(rest) == 0 || isSpace(rest[0]))
}

// jsonValue reads one JSON object, and the elements of its "items" one by one.
func (s *splitter) jsonValue() {
	line, text, depth := s.line, s.scratch[:0], 0
	var list openList
	for {
		text, depth = s.takeJSON(text, depth, true)
		if inTopLevelArray := depth == 2; !inTopLevelArray || !s.more() {
			break
		}
		startsItems := list.count == 0 && jsonItems.Match(text[max(0, len(text)-64):])
		// With its brackets closed, the text so far is a List without items.
		if startsItems && s.open(&list, append(text, "]}"...)) {
			s.jsonItems(&list)
		}
	}
	s.finish(line, text, &list)
	if s.more() && s.peek(1)[0] == '\n' {
		s.take(s.scratch[:0], 1)
	}
}

// jsonItems reads the objects of a JSON array one by one. It stops before the closing bracket.
func (s *splitter) jsonItems(list *openList) {
	var item []byte
	for s.skipSpace() == '{' {
		line := s.line
		item, _ = s.takeJSON(item[:0], 0, false)
		s.listItem(list, line, bytes.Clone(item), false)
		if s.skipSpace() != ',' {
			break
		}
		s.take(item[:0], 1)
	}
}

// skipSpace skips white space and returns the next byte, or 0 at the end.
func (s *splitter) skipSpace() byte {
	var discarded [1]byte
	for s.more() {
		if next := s.peek(1)[0]; !isSpace(next) {
			return next
		}
		s.take(discarded[:0], 1)
	}
	return 0
}

// takeJSON appends JSON to text until its brackets close, and returns the depth at which it stopped. With atArray it also
// stops after a bracket that opens an array in the top-level object. A line break inside a string ends the value.
func (s *splitter) takeJSON(text []byte, depth int, atArray bool) ([]byte, int) {
	quoted, escaped := false, false
	for s.more() {
		data := s.peek(s.in.Buffered())
		for i, c := range data {
			switch {
			case escaped:
				escaped = false
			case c == '"':
				quoted = !quoted
			case quoted && c == '\n':
				return s.take(text, i+1), 0
			case quoted:
				escaped = c == '\\'
			case c == '{' || c == '[':
				depth++
				if atArray && depth == 2 && c == '[' {
					return s.take(text, i+1), depth
				}
			case c == '}' || c == ']':
				depth--
				if depth == 0 {
					return s.take(text, i+1), 0
				}
			}
		}
		text = s.take(text, len(data))
	}
	return text, depth
}

// openList is a List whose items are being read. kubectl writes the kind of a List after its items.
type openList struct {
	count    int
	itemType string
	// untyped are the items that wait for the kind of the List.
	untyped []Document
}

// envelope converts the text of a List without its items. It returns an empty result for invalid text.
func (s *splitter) envelope(text []byte) (c conversion) {
	split(text, func(_ int, doc []byte) { c, _ = s.convert(doc) })
	return c
}

// open reports whether the document that starts with header can be a List.
func (s *splitter) open(list *openList, header []byte) bool {
	if len(header) > 4096 {
		return false // too long for the header of a List, and costly to parse repeatedly
	}
	c := s.envelope(header)
	list.itemType = c.head.itemType(c.out)
	return c.head.items != nil && (c.head.kind == span{} || c.head.isList(c.out))
}

// listItem adds one item: a JSON value, or a YAML sequence with one element.
func (s *splitter) listItem(list *openList, line int, text []byte, isYAML bool) {
	if s.stopped {
		return
	}
	defer s.deliver()
	list.count++
	c, p := s.convertItem(text, isYAML)
	if p != nil {
		s.fail(line, text, *p)
		return
	}
	before := len(s.docs)
	s.item(list.count-1, line, text, withTypeMeta(c.out, list.itemType))
	attachWarnings(s.docs[before:], line, c.warnings)
	if needsListKind := list.itemType == "" && c.out[0] == '{' && !hasKind(c.out); needsListKind {
		list.untyped = append(list.untyped, s.docs[before:]...)
		s.docs = s.docs[:before]
	}
}

// convertItem returns the JSON of one item.
func (s *splitter) convertItem(text []byte, isYAML bool) (conversion, *problem) {
	if !utf8.Valid(text) {
		return conversion{}, new(encodingProblem(text))
	}
	if !isYAML {
		c := checker{data: text}
		p := c.check()
		if p == nil && c.floats {
			text = wholeNumbers(text)
		}
		return conversion{out: text}, p
	}
	c, p := s.convert(text)
	if p != nil {
		if strings.HasPrefix(p.message, "unknown anchor") {
			p.help = "in a file of this size, an item of a List cannot refer to an anchor outside the item"
		}
		return c, p
	}
	// The result is a list, which must have exactly one element.
	if end := len(c.out) - 1; jsonscan.ValueEnd(c.out, 1) == end {
		c.out = c.out[1:end]
		return c, nil
	}
	return c, &problem{code: SyntaxYAML, message: "the items of the List are not separated by line feeds", help: "convert the line endings"}
}

// finish adds a document, or checks the text around the items that were already added.
func (s *splitter) finish(line int, text []byte, list *openList) {
	if s.stopped {
		return
	}
	defer s.deliver()
	s.scratch = text
	text = bytes.Clone(text) // documents keep their text, and scratch is reused
	if list.count > 0 {
		c := s.envelope(text)
		itemType := c.head.itemType(c.out)
		for _, d := range list.untyped {
			d.JSON = withTypeMeta(d.JSON, itemType)
			s.docs = append(s.docs, d)
		}
		if !c.head.isList(c.out) {
			s.fail(line, nil, problem{code: NotObject, help: "check whether the file is truncated",
				message: fmt.Sprintf("the text around the first %d items is not a valid List", list.count)})
			return
		}
	}
	splitAtMarkers(text, s.kubectl.marker, func(offset int, doc []byte) { s.document(line+offset-1, doc) })
}

func hasKind(object []byte) bool {
	for key := range fields(object) {
		if string(key) == `"kind"` {
			return true
		}
	}
	return false
}
