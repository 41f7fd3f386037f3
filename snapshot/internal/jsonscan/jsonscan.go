// Package jsonscan reads JSON in place: with pooled jsontext decoders, or without validation if it is known to be valid.
package jsonscan

import (
	"bytes"
	"encoding/json/jsontext"
	"sync"
)

// Decoder reads one text. The values that it returns are parts of that text.
type Decoder struct {
	jsontext.Decoder
	text bytes.Buffer // jsontext neither copies nor modifies a bytes.Buffer
}

var (
	decoders = sync.Pool{New: func() any { return new(Decoder) }}
	anyText  = jsontext.AllowInvalidUTF8(true)
)

// Open returns a decoder for the text, which rejects duplicate member names. Call Close afterwards.
func Open(text []byte) *Decoder {
	d := decoders.Get().(*Decoder)
	d.text = *bytes.NewBuffer(text)
	d.Reset(&d.text, anyText)
	return d
}

// Close returns the decoder to the pool.
func (d *Decoder) Close() { decoders.Put(d) }

// Each calls yield for the members of a valid object or, with a nil name, the elements of a valid array. The name is quoted, and
// the value is text[start:end]. It stops when yield returns false. On invalid JSON it terminates, with unspecified results.
func Each(text []byte, yield func(name []byte, start, end int) bool) {
	at := skipSeparators(text, 0)
	if at == len(text) {
		return
	}
	isObject := text[at] == '{'
	for at = skipSeparators(text, at+1); at < len(text) && text[at] != '}' && text[at] != ']'; {
		var name []byte
		if isObject {
			end := ValueEnd(text, at)
			name, at = text[at:end], skipSeparators(text, end)
		}
		end := ValueEnd(text, at)
		if end == at || !yield(name, at, end) {
			return
		}
		at = skipSeparators(text, end)
	}
}

func skipSeparators(text []byte, at int) int {
	for at < len(text) && (text[at] <= ' ' || text[at] == ',' || text[at] == ':') {
		at++
	}
	return at
}

// ValueEnd returns the offset after the valid JSON value that starts at the offset. For invalid JSON, it is at most len(text).
func ValueEnd(text []byte, at int) int {
	for depth := 0; at < len(text); at++ {
		switch c := text[at]; {
		case c == '"':
			if at = closingQuote(text, at); depth == 0 {
				return min(at+1, len(text))
			}
		case c == '{' || c == '[':
			depth++
		case depth == 0 && (c <= ' ' || c == ',' || c == '}' || c == ']'):
			return at
		case c == '}' || c == ']':
			if depth--; depth == 0 {
				return at + 1
			}
		}
	}
	return len(text)
}

func closingQuote(text []byte, at int) int {
	for at++; at < len(text) && text[at] != '"'; at++ {
		if text[at] == '\\' {
			at++
		}
	}
	return at
}
