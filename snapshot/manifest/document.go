// Package manifest splits manifests into documents and converts each to JSON. It reads YAML streams, JSON values, List
// kinds, the snapshot JSON of Emissary-ingress, and objects that are embedded in annotations.
//
// The text is first split at document markers, so that a syntax error affects only one document. go.yaml.in/yaml parses each
// document, and yamlConverter interprets the syntax tree as kubectl does.
package manifest

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"github.com/chancery-gateway/chancery/snapshot"
)

// Input limits. They far exceed the size of any object in an API server (etcd's limit is 1.5 MiB per object).
const (
	// MaxFile is the greatest size, in bytes, of the input of Documents and of one document or List item in Stream.
	MaxFile = 64 << 20
	// MaxDepth is the greatest nesting depth of one document.
	MaxDepth = 200
	// maxYAMLDocument is the greatest size of a YAML document, in bytes.
	maxYAMLDocument = 32 << 20
	// maxWarnings is the number of syntax warnings that one document reports.
	maxWarnings = 100
	// maxTypeName is the greatest length of a kind or apiVersion that a typed list passes on to its items.
	maxTypeName = 320
	// maxFailures is the number of invalid documents after which the rest of a file is skipped.
	maxFailures = 1000
	// maxExcerpt is the number of bytes of an invalid document that are searched for its kind and kept in its diagnostic.
	maxExcerpt = 64 << 10
)

// Document is one object as it was written, or the reason why it could not be read.
type Document struct {
	// JSON is the object; nil when Err is set.
	JSON []byte
	// Position is the line of the document's first content.
	Position snapshot.Position
	// Text is the document from the line of Position on, shared with the input; nil where several documents share a line.
	Text []byte
	// IsStandalone is set if JSON follows from Text alone. An item of a List also depends on the text around it.
	IsStandalone bool
	// Err is set if the document could not be read. It is an error diagnostic with a code and a position.
	Err *snapshot.Diagnostic
	// Warnings report values that were overridden by a merge key or a duplicate key, and an object that kubectl does not apply.
	Warnings []snapshot.Diagnostic
}

// Documents splits a file into its objects, in order, and omits empty documents. A document that cannot be read has Err
// set and does not affect the others.
func Documents(file string, data []byte) []Document { return documents(file, data, manifestDialect) }

// Batches is like Documents, but passes the documents to each in batches. It reuses the memory of a batch after each has returned.
//
// isKnown reports whether the caller has kept the result for the Text of a standalone document. Such a document is not parsed again,
// and has neither JSON nor Warnings.
func Batches(file string, data []byte, isKnown func(text []byte) bool, each func([]Document)) {
	each(scan(file, data, manifestDialect, func(s *stream, line int, text []byte) {
		if s.failures <= maxFailures && s.kubectl.obstacle == "" && isKnown(text) {
			s.kubectl.value()
			s.addStandalone(line, text, nil)
		} else {
			s.document(line, text)
		}
		if len(s.docs) >= 1024 {
			each(s.docs)
			s.docs = s.docs[:0]
		}
	}))
}

func documents(file string, data []byte, d dialect) []Document {
	return scan(file, data, d, (*stream).document)
}

// scan splits a file and calls read for each YAML document. It returns the documents that read has left in the stream.
func scan(file string, data []byte, d dialect, read func(s *stream, line int, text []byte)) []Document {
	if len(data) > MaxFile {
		return []Document{failed(file, 0, data[:0], problem{code: TooBig,
			message: fmt.Sprintf("the file has %d bytes; the limit is %d", len(data), MaxFile), help: "split the file"})}
	}
	data, _, _ = transform.Bytes(unicode.BOMOverride(transform.Nop), data) // never fails: it replaces invalid UTF-16
	s := stream{file: file, dialect: d, isUTF8: utf8.Valid(data), size: len(data), kubectl: newKubectlReader(data)}
	splitAtMarkers(data, s.kubectl.marker, func(line int, text []byte) { read(&s, line, text) })
	return s.docs
}

// split calls each for every document of a YAML stream, with the number of its first content line and its text from there.
// Splitting needs no parser: a "---" or "..." line ends a document even inside a scalar (YAML 1.2, section 9.1.2).
func split(data []byte, each func(line int, text []byte)) {
	splitAtMarkers(data, func([]byte) {}, each)
}

// splitAtMarkers is like split, and also calls marker for each line that separates documents.
func splitAtMarkers(data []byte, marker func(line []byte), each func(line int, text []byte)) {
	line, start, startLine := 1, 0, 1
	for at := 0; at < len(data); {
		next := lineEnd(data, at)
		if isMarker(data[at:next]) {
			trim(data[start:at:at], startLine, each)
			marker(data[at:next])
			start, startLine = next, line+1
			// A document may start on the line of its marker.
			if rest := bytes.TrimLeft(data[at+3:next], " \t"); !isBlank(rest) && len(bytes.TrimSpace(rest)) > 0 {
				start, startLine = next-len(rest), line
				if isMarker(rest) {
					start-- // keep a leading blank, so that this is not read as another marker
				}
			}
		}
		at = next
		line++
		// Skip the lines that cannot be markers.
		for at < len(data) && data[at] != '-' && data[at] != '.' {
			at = lineEnd(data, at)
			line++
		}
	}
	trim(data[start:], startLine, each)
}

// lineEnd returns the offset after the line that contains offset at.
func lineEnd(data []byte, at int) int {
	if end := bytes.IndexByte(data[at:], '\n'); end >= 0 {
		return at + end + 1
	}
	return len(data)
}

// isMarker reports whether a line starts with the document marker "---" or "...".
func isMarker(line []byte) bool {
	if len(line) < 3 {
		return false
	}
	start, rest := line[:3], line[3:]
	isDashes := string(start) == "---"
	if !isDashes && string(start) != "..." {
		return false
	}
	if len(rest) == 0 || isSpace(rest[0]) {
		return true
	}
	return isDashes && isBlank(bytes.TrimSpace(rest)) // kubectl also accepts "---#" and Unicode spaces
}

// isSpace reports whether the byte is white space in JSON and YAML.
func isSpace(c byte) bool { return c == ' ' || c == '\n' || c == '\t' || c == '\r' }

// isBlank reports whether a line is empty or only a comment. In YAML, a comment also ends at the rarer line breaks.
func isBlank(line []byte) bool {
	line = bytes.Trim(line, " \t\r\n")
	if len(line) == 0 {
		return true
	}
	return line[0] == '#' && !bytes.ContainsAny(line, "\r\u0085\u2028\u2029")
}

var directive = regexp.MustCompile(`^%(YAML|TAG)[ \t][\t -~]*\r?\n?$`)

// trim drops the blank lines, comments and directives at the head of a document, and the document if nothing is left.
func trim(text []byte, line int, each func(int, []byte)) {
	for len(text) > 0 {
		end := lineEnd(text, 0)
		isDirective := text[0] == '%' && directive.Match(text[:end])
		if !isDirective && !isBlank(text[:end]) {
			each(line, text)
			return
		}
		text = text[end:]
		line++
	}
}

// stream collects the documents of one file.
type stream struct {
	file    string
	dialect dialect
	isUTF8  bool // the whole file is valid, so its documents need no check
	docs    []Document
	kubectl kubectlReader

	failures int
	// size is the file's size, and consumed is the size of the text of docs.
	size, consumed int
}

// document reads one document of the stream.
func (s *stream) document(line int, text []byte) {
	if s.failures > maxFailures {
		return
	}
	if !s.isUTF8 && !utf8.Valid(text) {
		s.fail(line, text, encodingProblem(text))
		return
	}
	first := bytes.TrimLeft(text, " \t")[0]
	mayBeJSON := first == '{' || first == '['
	if mayBeJSON && s.addJSON(line, text) {
		return
	}
	s.addYAML(line, text)
}

// encodingProblem locates the first invalid byte of a text that is not valid UTF-8.
func encodingProblem(text []byte) problem {
	if bytes.HasPrefix(text, []byte("\x00GITCRYPT")) {
		return problem{code: Encoding, message: "the file is encrypted with git-crypt", help: "run git-crypt unlock, or exclude the file"}
	}
	for at := 0; ; {
		r, n := utf8.DecodeRune(text[at:])
		if r == utf8.RuneError && n <= 1 {
			return problem{
				code:    Encoding,
				line:    bytes.Count(text[:at], []byte{'\n'}),
				message: fmt.Sprintf("byte 0x%02x is not part of UTF-8 text", text[at]),
				help:    "save the file as UTF-8; binary data belongs in base64",
			}
		}
		at += n
	}
}

// addYAML adds the objects of a YAML document.
func (s *stream) addYAML(line int, text []byte) {
	if c, p := s.convertShared(text); p != nil {
		s.fail(line, text, *p)
	} else {
		s.addConverted(line, text, c)
	}
}

// conversion is the JSON form of a YAML document. out is nil for an empty document.
type conversion struct {
	out      []byte
	head     topLevelFields
	warnings []problem
}

// addConverted adds the objects and warnings of a converted YAML document.
func (s *stream) addConverted(line int, text []byte, c conversion) {
	if c.out == nil {
		return
	}
	before := len(s.docs)
	s.object(line, text, c.out, c.head)
	attachWarnings(s.docs[before:], line, c.warnings)
}

// convert returns the JSON form of a YAML document.
func (s *stream) convert(text []byte) (conversion, *problem) {
	f := yamlConverter{text: text, skipLineSearch: s.failures > 20, dialect: s.dialect}
	if p := f.document(); p != nil {
		return conversion{}, p
	}
	head := topLevelFields{kind: f.kind, items: f.list, emissary: f.emissary}
	return conversion{out: f.out, head: head, warnings: f.warnings}, nil
}

// span is a range of offsets.
type span struct{ start, end int }

// topLevelFields holds the fields that identify a document as an object, a List or an Emissary snapshot.
type topLevelFields struct {
	kind     span   // the value of "kind" in the JSON, quotes included
	emissary bool   // there is an object "Kubernetes"
	items    []item // the elements of "items"; nil if that is not a list
}

// object adds one object, or the items of a List or an Emissary snapshot.
func (s *stream) object(line int, text, out []byte, head topLevelFields) {
	before := len(s.docs)
	switch {
	case out[0] != '{':
		s.fail(line, text, problem{code: NotObject, message: "the document is " + describe(out) + ", not an object",
			help: "an object starts with apiVersion and kind"})
	case head.emissary && head.kind == span{}: // a snapshot has no kind
		s.emissary(line, text, out)
	case head.isList(out):
		s.list(line, text, out, head)
	case head.hasStrayItems(out):
		s.fail(line, text, strayItems)
	default:
		s.addStandalone(line, text, out)
	}
	// kubectl does not read the text of an annotation.
	if obstacle := s.kubectl.value(); obstacle != "" && s.dialect == manifestDialect {
		reportUnapplied(s.docs[before:], obstacle)
	}
}

// addStandalone adds an object that is not an item. If docs is full, it estimates the capacity for the rest of the file from the
// average document size so far.
func (s *stream) addStandalone(line int, text, out []byte) {
	s.consumed += len(text)
	if len(s.docs) == cap(s.docs) {
		expected := len(s.docs) * max(0, s.size-s.consumed) / s.consumed
		s.docs = slices.Grow(s.docs, min(expected, 3*len(s.docs))+8)
	}
	s.docs = append(s.docs, Document{JSON: out, Position: snapshot.Position{File: s.file, Line: line}, Text: text, IsStandalone: true})
}

// fail adds a document that cannot be read. After maxFailures, it adds one last error about the rest of the file.
func (s *stream) fail(line int, text []byte, p problem) {
	s.failures++
	switch {
	case s.failures > maxFailures+1:
		return
	case s.failures > maxFailures:
		message := fmt.Sprintf("more than %d documents in the file are invalid; the rest is not read", maxFailures)
		p = problem{code: TooBig, line: p.line, message: message, help: "fix the first error"}
	}
	// The YAML parser treats more characters as line breaks than editors do.
	p.line = min(p.line, bytes.Count(text, []byte{'\n'}))
	s.docs = append(s.docs, failed(s.file, line, text, p))
}

// problem is why a document cannot be read; line counts from 0 at the document's first line.
type problem struct {
	code          *snapshot.Code
	line          int
	message, help string
}

// failed returns the Document for a text that starts at line and cannot be read.
func failed(file string, line int, text []byte, p problem) Document {
	excerpt := text[:min(len(text), maxExcerpt)]
	err := &snapshot.Diagnostic{
		Severity: snapshot.Error,
		Code:     p.code,
		Object:   guessKind(excerpt),
		Position: snapshot.Position{File: file, Line: line + p.line},
		Message:  p.message,
		Help:     p.help,
		Document: string(excerpt),
	}
	return Document{Position: snapshot.Position{File: file, Line: line}, Text: text, Err: err}
}

var (
	kindField    = regexp.MustCompile(`\bkind["']?[ \t]*:[ \t]*["']?([A-Za-z]+)`)
	versionField = regexp.MustCompile(`\bapiVersion["']?[ \t]*:[ \t]*["']?([a-z0-9.-]+)/v[0-9]`)
)

// guessKind returns the apparent group and kind of an invalid document, without a name. The absence of some kinds, such as
// AuthService, widens access, so callers must know that such an object was intended.
func guessKind(text []byte) snapshot.Ref {
	kind := kindField.FindSubmatch(text)
	if kind == nil {
		return snapshot.Ref{}
	}
	r := snapshot.Ref{Kind: string(kind[1])}
	if version := versionField.FindSubmatch(text); version != nil {
		r.Group = string(version[1])
	}
	return r
}

// describe names the type of a JSON value.
func describe(value []byte) string {
	switch value[0] {
	case '{':
		return "an object"
	case '[':
		return "a list"
	case '"':
		return "a string" // It can be a password in a file of its own.
	default:
		return string(value)
	}
}
