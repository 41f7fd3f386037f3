package manifest

import "bytes"

// The classes of bytes in a scalar or comment.
const (
	classOther     = iota // nothing special
	classEscape           // must be escaped in a JSON string: " and \
	classHash             // #
	classColon            // :
	classQuote            // '
	classMultibyte        // first byte of a character that YAML may not allow
	classStop             // end of the line, tab, or a byte that YAML does not allow
)

// classes has the class of each byte.
var classes = func() (t [256]byte) {
	for c := range 256 {
		if isControl(byte(c)) {
			t[c] = classStop
		}
	}
	t['"'], t['\\'] = classEscape, classEscape
	t['#'] = classHash
	t[':'] = classColon
	t['\''] = classQuote
	t[0xc2], t[0xe2], t[0xef] = classMultibyte, classMultibyte, classMultibyte
	return t
}()

func isControl(c byte) bool { return c < ' ' || c == 0x7f }

func isDigit(c byte) bool { return c >= '0' && c <= '9' }

// isSpace reports whether the byte is white space in JSON and YAML.
func isSpace(c byte) bool { return c == ' ' || c == '\n' || c == '\t' || c == '\r' }

// startsScalar marks the bytes that can start an unquoted scalar. '-' depends on the next byte and is checked separately.
var startsScalar = func() (t [256]bool) {
	for c := '!'; c <= '~'; c++ {
		t[c] = bytes.IndexByte([]byte("-?:,[]{}#&*!|>'\"%@`"), byte(c)) < 0
	}
	for c := 0x80; c <= 0xff; c++ {
		t[c] = true
	}
	return t
}()

// isAllowedCharacter reports whether a character that starts with 0xc2, 0xe2 or 0xef may appear within a line of YAML. Control
// characters, Unicode line breaks and the byte order mark may not.
func isAllowedCharacter(b []byte) bool {
	if len(b) < 2 {
		return false
	}
	switch b[0] {
	case 0xc2:
		return b[1] >= 0xa0 // U+0080 to U+009F are control characters
	case 0xe2:
		if b[1] != 0x80 {
			return true
		}
		return len(b) > 2 && b[2] != 0xa8 && b[2] != 0xa9 // U+2028 and U+2029 are line breaks
	default:
		if len(b) < 3 {
			return false
		}
		isByteOrderMark := b[1] == 0xbb && b[2] == 0xbf
		isNoncharacter := b[1] == 0xbf && b[2] >= 0xbe // U+FFFE and U+FFFF
		return !isByteOrderMark && !isNoncharacter
	}
}

// scalar reads the scalar at the offset and appends its JSON. It returns the offset after the scalar.
func (p *fastScanner) scalar(at int) (int, bool) {
	src := p.src
	switch c := src[at]; {
	case c == '"':
		return p.doubleQuoted(at)
	case c == '\'':
		return p.singleQuoted(at)
	case c == '[' || c == '{':
		// Of the flow collections, only [] and {} are read here. In ASCII, each closing bracket is two after its opening one.
		if closing := c + 2; at+1 < len(src) && src[at+1] == closing {
			p.out = append(p.out, c, closing)
			return at + 2, true
		}
		return 0, false
	case c == '-':
		if at+1 == len(src) || src[at+1] <= ' ' {
			return 0, false
		}
	case !startsScalar[c]:
		return 0, false
	}
	return p.unquoted(at)
}

// unquoted reads a plain scalar, which ends at ": ", at " #" or with the line.
func (p *fastScanner) unquoted(at int) (int, bool) {
	src, start := p.src, at
	needsEscapes := false
scan:
	for ; at < len(src); at++ {
		switch classes[src[at]] {
		case classColon:
			if at+1 == len(src) || src[at+1] <= ' ' {
				break scan
			}
		case classHash:
			if src[at-1] == ' ' {
				break scan
			}
		case classEscape:
			needsEscapes = true
		case classMultibyte:
			if !isAllowedCharacter(src[at:]) {
				return 0, false
			}
		case classStop:
			if src[at] == '\n' {
				break scan
			}
			if _, ok := p.eol(at); !ok {
				return 0, false
			}
			break scan
		}
	}
	end := at
	for src[end-1] == ' ' {
		end--
	}
	text := src[start:end]
	if isDecimal(text) {
		p.out = append(p.out, text...)
		return end, true
	}
	if !needsEscapes && isCertainlyString(text) {
		p.out = append(p.out, '"')
		p.out = append(p.out, text...)
		p.out = append(p.out, '"')
		return end, true
	}
	out, kind, ok := resolve(p.out, string(text))
	if !ok || kind == kindMerge {
		return 0, false
	}
	p.out = out
	return end, true
}

// isCertainlyString reports whether a plain scalar needs no call of resolve. Text that starts with '/' or a letter is a string
// unless it is a keyword, and no keyword is longer than "false".
func isCertainlyString(text []byte) bool {
	if text[0] == '/' {
		return true
	}
	lower := text[0] | 0x20
	isLetter := lower >= 'a' && lower <= 'z'
	return isLetter && (len(text) > len("false") || !startsKeyword(lower))
}

// doubleQuoted copies a string in double quotes, provided that it is also valid JSON.
func (p *fastScanner) doubleQuoted(at int) (int, bool) {
	src, start := p.src, at
	for at++; at < len(src); at++ {
		switch classes[src[at]] {
		case classEscape:
			if src[at] == '"' {
				at++
				p.out = append(p.out, src[start:at]...)
				return at, true
			}
			// The escapes that YAML and JSON share.
			at++
			if at == len(src) || bytes.IndexByte([]byte(`"\nrtbf`), src[at]) < 0 {
				return 0, false
			}
		case classMultibyte:
			if !isAllowedCharacter(src[at:]) {
				return 0, false
			}
		case classStop:
			return 0, false
		}
	}
	return 0, false
}

// singleQuoted reads a string in single quotes, in which a doubled quote is the only escape.
func (p *fastScanner) singleQuoted(at int) (int, bool) {
	src := p.src
	p.out = append(p.out, '"')
	at++
	for start := at; at < len(src); at++ {
		switch classes[src[at]] {
		case classQuote:
			p.out = append(p.out, src[start:at]...)
			at++
			if isDoubled := at < len(src) && src[at] == '\''; !isDoubled {
				p.out = append(p.out, '"')
				return at, true
			}
			start = at
		case classEscape:
			p.out = append(p.out, src[start:at]...)
			p.out = append(p.out, '\\')
			start = at
		case classMultibyte:
			if !isAllowedCharacter(src[at:]) {
				return 0, false
			}
		case classStop:
			return 0, false
		}
	}
	return 0, false
}
