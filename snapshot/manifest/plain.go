package manifest

import "bytes"

// fastScanner reads the most common subset of YAML: block mappings and sequences of single-line scalars. It leaves every
// error and all other syntax to the full parser: non-empty flow collections, block scalars, anchors, tags, multi-line
// scalars and tabs. For the text that it accepts, its output is identical to the full parser's.
//
// A method that reads returns false if the text needs the full parser.
type fastScanner struct {
	src    []byte
	out    []byte
	pos    int // offset of the next content
	indent int // column of pos; -1 at the end
	depth  int
	keys   []span // keys of the open mappings, in out
	key    span   // the key of the top-level mapping whose value is read
	head   topLevelFields
}

// span is a range of offsets.
type span struct{ start, end int }

// reset makes the scanner ready for a document, whose JSON it will append to out.
func (p *fastScanner) reset(src, out []byte) {
	*p = fastScanner{src: src, out: out, keys: p.keys[:0]}
}

// document reads the whole document. It returns false when the text needs the full parser.
func (p *fastScanner) document() bool {
	if !p.next() || p.indent < 0 || !p.node() {
		return false
	}
	return p.indent < 0
}

// next moves to the next content over blanks and comments. The position is at the start of a line.
func (p *fastScanner) next() bool {
	src := p.src
	for at := p.pos; ; {
		start := at
		at = skipSpaces(src, at)
		if at == len(src) {
			p.pos, p.indent = at, -1
			return true
		}
		switch c := src[at]; {
		case c == '\n':
			at++
		case c == '#':
			end, ok := p.comment(at)
			if !ok {
				return false
			}
			at = end
		case c == '\r':
			if at+1 == len(src) || src[at+1] != '\n' {
				return false
			}
			at += 2
		case c == '\t':
			return false
		default:
			p.pos, p.indent = at, at-start
			return true
		}
	}
}

// skipSpaces returns the offset of the first byte from at on that is not a space.
func skipSpaces(src []byte, at int) int {
	for at < len(src) && src[at] == ' ' {
		at++
	}
	return at
}

// separatorAt reports whether a space, a line break or the end of the text is at the offset. Only before those are '-' and ':'
// indicators, and not part of a scalar.
func (p *fastScanner) separatorAt(at int) bool {
	return at == len(p.src) || p.src[at] == ' ' || p.src[at] == '\n' || p.src[at] == '\r'
}

// contentEndsAt reports whether a comment, a line break or the end of the text is at the offset.
func (p *fastScanner) contentEndsAt(at int) bool {
	return at == len(p.src) || p.src[at] == '\n' || p.src[at] == '\r' || p.src[at] == '#'
}

// comment skips the comment at the offset, and returns the offset of the next line.
func (p *fastScanner) comment(at int) (int, bool) {
	for src := p.src; at < len(src); at++ {
		switch classes[src[at]] {
		case classStop:
			if src[at] == '\t' {
				continue
			}
			return p.eol(at)
		case classMultibyte:
			if !isAllowedCharacter(src[at:]) {
				return 0, false
			}
		}
	}
	return at, true
}

// eol reports whether a line ends at the offset, and returns the offset of the next line.
func (p *fastScanner) eol(at int) (int, bool) {
	switch {
	case at == len(p.src):
		return at, true
	case p.src[at] == '\n':
		return at + 1, true
	case p.src[at] == '\r' && at+1 < len(p.src) && p.src[at+1] == '\n':
		return at + 2, true
	}
	return 0, false
}

// endOfLine skips blanks and a comment from the offset to the next content.
func (p *fastScanner) endOfLine(at int) bool {
	start := at
	at = skipSpaces(p.src, at)
	var ok bool
	if startsComment := at > start && at < len(p.src) && p.src[at] == '#'; startsComment { // '#' needs a space before it
		at, ok = p.comment(at)
	} else {
		at, ok = p.eol(at)
	}
	if !ok {
		return false
	}
	p.pos = at
	return p.next()
}

// node reads the mapping or sequence that starts at the position.
func (p *fastScanner) node() bool {
	p.depth++
	if p.depth > MaxDepth {
		return false
	}
	var ok bool
	if p.dash() {
		ok = p.sequence()
	} else {
		ok = p.mapping()
	}
	p.depth--
	return ok
}

// dash reports whether an entry of a sequence starts at the position.
func (p *fastScanner) dash() bool { return p.src[p.pos] == '-' && p.separatorAt(p.pos+1) }

// sequence reads a block sequence, and records the items of a List.
func (p *fastScanner) sequence() bool {
	indent := p.indent
	items := p.depth == 2 && p.topLevel(`"items"`)
	if items {
		p.head.items = []item{}
	}
	p.out = append(p.out, '[')
	for n := 0; p.indent == indent && p.dash(); n++ {
		if n > 0 {
			p.out = append(p.out, ',')
		}
		if items && !p.hasInlineValue() {
			return false // the full parser finds the item's first content line
		}
		start := len(p.out)
		text := p.pos - indent // the start of the line
		if !p.entry(indent) {
			return false
		}
		if items {
			p.head.items = append(p.head.items, item{start: start, end: len(p.out), text: text})
		}
	}
	p.out = append(p.out, ']')
	return p.indent <= indent
}

// hasInlineValue reports whether content follows the "-" at the position on the same line.
func (p *fastScanner) hasInlineValue() bool {
	line := bytes.TrimSpace(p.src[p.pos+1 : lineEnd(p.src, p.pos)])
	return len(line) > 0 && line[0] != '#'
}

// entry reads "- value".
func (p *fastScanner) entry(indent int) bool {
	at := skipSpaces(p.src, p.pos+1)
	if p.contentEndsAt(at) {
		return p.endOfLine(p.pos+1) && p.nested(indent, indent+1)
	}
	p.indent += at - p.pos
	p.pos = at
	if p.dash() {
		return p.node()
	}
	mark := len(p.out)
	end, ok := p.scalar(at)
	if !ok {
		return false
	}
	if p.colonAt(end) { // the scalar is the first key of a mapping, which reads it again
		p.out = p.out[:mark]
		return p.node()
	}
	return p.endOfLine(end) && p.indent <= indent
}

// nested reads a value that starts on a later line: a collection indented by at least minIndent, or else null. Only a sequence
// may have the indentation of its key.
func (p *fastScanner) nested(indent, minIndent int) bool {
	if p.indent >= minIndent && (p.indent > indent || p.dash()) {
		return p.node()
	}
	p.out = append(p.out, "null"...)
	return p.indent <= indent
}

// maxKeyLength leaves long keys to the full parser, because YAML limits a key without "?" to 1024 characters.
const maxKeyLength = 1000

// mapping reads a block mapping.
func (p *fastScanner) mapping() bool {
	indent := p.indent
	first := len(p.keys) // the index of this mapping's first key
	p.out = append(p.out, '{')
	for p.indent == indent {
		if p.dash() {
			return false
		}
		if len(p.keys) > first {
			p.out = append(p.out, ',')
		}
		start := len(p.out)
		end, ok := p.scalar(p.pos)
		if !ok || !p.colonAt(end) {
			return false
		}
		isString := p.out[start] == '"'
		if !isString || end-p.pos > maxKeyLength || !p.unique(first, start) {
			return false
		}
		if p.depth == 1 {
			p.key = span{start, len(p.out)}
		}
		end = skipSpaces(p.src, end)
		p.out = append(p.out, ':')
		from := len(p.out)
		if !p.value(end+1, indent) {
			return false
		}
		if p.depth == 1 {
			p.recordTopLevel(from)
		}
	}
	p.keys = p.keys[:first]
	p.out = append(p.out, '}')
	return p.indent < indent
}

// recordTopLevel records the top-level field that was just read, if it determines the document's type.
func (p *fastScanner) recordTopLevel(value int) {
	switch {
	case p.topLevel(`"kind"`):
		p.head.kind = span{value, len(p.out)}
	case p.topLevel(`"Kubernetes"`):
		p.head.emissary = p.out[value] == '{'
	case p.topLevel(`"items"`) && (string(p.out[value:]) == "[]" || string(p.out[value:]) == "null"):
		p.head.items = []item{}
	}
}

// topLevel reports whether the scanner is in the value of this top-level key, which is given as a JSON string.
func (p *fastScanner) topLevel(key string) bool { return string(p.out[p.key.start:p.key.end]) == key }

// unique records the key that was just written, and reports false for a duplicate. It also reports false for a large
// mapping, which is left to the full parser because that uses a hash map.
func (p *fastScanner) unique(first, start int) bool {
	key := p.out[start:]
	open := p.keys[first:]
	if len(open) >= 64 {
		return false
	}
	for _, k := range open {
		if k.end-k.start == len(key) && bytes.Equal(p.out[k.start:k.end], key) {
			return false
		}
	}
	p.keys = append(p.keys, span{start, len(p.out)})
	return true
}

// colonAt reports whether the text at the offset is optional spaces, ':', and then a space or the end of the line.
func (p *fastScanner) colonAt(at int) bool {
	at = skipSpaces(p.src, at)
	return at < len(p.src) && p.src[at] == ':' && p.separatorAt(at+1)
}

// value reads a key's value, starting at the offset after its colon.
func (p *fastScanner) value(at, indent int) bool {
	start := at
	at = skipSpaces(p.src, at)
	if p.contentEndsAt(at) {
		return p.endOfLine(start) && p.nested(indent, indent)
	}
	if p.src[at] == '-' && p.separatorAt(at+1) {
		return false // "key: - a" is an error
	}
	end, ok := p.scalar(at)
	return ok && !p.colonAt(end) && p.endOfLine(end) && p.indent <= indent
}
