// Package rawjson walks JSON that is known to be valid, without copying or validating it.
//
// Guests link it, and the output of "chancery module new" must build offline, so it cannot be a third-party library. Decoding
// with encoding/json in the guest instead makes a compile of 10,000 routes with the header example about 60% more expensive.
package rawjson

import (
	"encoding/binary"
	"encoding/json"
	"math/bits"
	"strings"
	"unsafe"
)

// Reader is a position in a JSON text. On invalid JSON its methods terminate, with unspecified results.
type Reader struct {
	Text string
	at   int
}

// Peek returns the first byte of the next value or closing bracket, or 0 at the end.
func (r *Reader) Peek() byte {
	for ; r.at < len(r.Text); r.at++ {
		if c := r.Text[r.at]; c > ' ' && c != ',' && c != ':' {
			return c
		}
	}
	return 0
}

// Enter moves into an object or array if the next value starts with the bracket.
func (r *Reader) Enter(bracket byte) bool {
	if r.Peek() != bracket {
		return false
	}
	r.at++
	return true
}

// More reports whether the current object or array continues. If it does not, More moves past its end.
func (r *Reader) More() bool {
	c := r.Peek()
	if c == '}' || c == ']' {
		r.at++
		return false
	}
	return c != 0
}

// Value returns the text of the next value or member name.
func (r *Reader) Value() string {
	first := r.Peek()
	text, start := r.Text, r.at
	i := start
	if first == '"' || first == '{' || first == '[' {
		for depth := 0; i < len(text) && (depth > 0 || i == start); i++ {
			switch text[i] {
			case '"':
				for i += 1 + plainPrefix(text[i+1:]); i < len(text) && text[i] != '"'; i++ {
					if text[i] == '\\' {
						i++
					}
				}
			case '{', '[':
				depth++
			case '}', ']':
				depth--
			}
		}
	} else {
		for i++; i < len(text) && text[i] > ' ' && text[i] != ',' && text[i] != '}' && text[i] != ']'; {
			i++
		}
	}
	r.at = min(i, len(text))
	return text[start:r.at]
}

// String returns the content of the next string or member name, or "" for another value.
func (r *Reader) String() string {
	if r.Peek() == '"' {
		rest := r.Text[r.at+1:]
		if n := plainPrefix(rest); n < len(rest) && rest[n] == '"' {
			r.at += n + 2
			return rest[:n]
		}
	}
	return Unquote(r.Value())
}

// plainPrefix returns the number of leading bytes that are printable ASCII and need no escaping. It tests eight bytes at a time,
// because each iteration of a loop is expensive in WebAssembly.
func plainPrefix(s string) (n int) {
	const ones, highs = 0x0101010101010101, 0x8080808080808080
	for ; len(s)-n >= 8; n += 8 {
		w := binary.LittleEndian.Uint64(unsafe.Slice(unsafe.StringData(s[n:]), 8))
		// The lowest byte with its high bit set is the first that is above '~', below ' ', a quote or a backslash.
		if special := (w | (w + ones) | (w - ones*' ') | ((w ^ ones*'"') - ones) | ((w ^ ones*'\\') - ones)) & highs; special != 0 {
			return n + bits.TrailingZeros64(special)/8
		}
	}
	for n < len(s) && s[n] >= ' ' && s[n] <= '~' && s[n] != '"' && s[n] != '\\' {
		n++
	}
	return n
}

// Unquote returns the content of a JSON string, or "" for another value.
func Unquote(value string) string {
	if len(value) >= 2 && value[0] == '"' && strings.IndexByte(value, '\\') < 0 {
		return value[1 : len(value)-1]
	}
	var s string
	if json.Unmarshal([]byte(value), &s) != nil {
		return ""
	}
	return s
}

// AppendString appends s as a JSON string.
func AppendString(b []byte, s string) []byte {
	if plainPrefix(s) < len(s) {
		var text strings.Builder
		e := json.NewEncoder(&text)
		e.SetEscapeHTML(false)
		_ = e.Encode(s) // a string always encodes
		return append(b, strings.TrimSuffix(text.String(), "\n")...)
	}
	return append(append(append(b, '"'), s...), '"')
}

// Separate appends a comma unless b ends with an opening bracket.
func Separate(b []byte) []byte {
	if last := b[len(b)-1]; last == '{' || last == '[' {
		return b
	}
	return append(b, ',')
}
