package jsonobject

import (
	"bytes"
	"slices"
	"sync"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/chancery-gateway/chancery/snapshot/internal/jsonscan"
)

// simpleFormatter canonicalizes the JSON that most manifests become: without white space, with integers as the only numbers and
// with plain ASCII names. It takes a third of jsontext's time. It gives up on anything else, including every error.
type simpleFormatter struct {
	in, out []byte
	at      int
	// members are those of the open objects, as positions in out.
	members []member
	scratch []byte
}

// member is the position of a name without its quotes, and of the end of the comma that follows the value.
type member struct{ name, nameEnd, end int }

var formatters = sync.Pool{New: func() any { return new(simpleFormatter) }}

// appendSimple appends the canonical form of v, or reports false.
func appendSimple(b, v []byte) ([]byte, bool) {
	f := formatters.Get().(*simpleFormatter)
	defer formatters.Put(f)
	f.in, f.out, f.at, f.members = v, b, 0, f.members[:0]
	ok := f.value(0) && f.at == len(v)
	b, f.in, f.out = f.out, nil, nil
	return b, ok
}

// accept copies the next byte if it is c.
func (f *simpleFormatter) accept(c byte) bool {
	if f.at == len(f.in) || f.in[f.at] != c {
		return false
	}
	f.out = append(f.out, c)
	f.at++
	return true
}

func (f *simpleFormatter) value(depth int) bool {
	switch {
	case depth == maxDepth || f.at == len(f.in):
		return false
	case f.in[f.at] == '"':
		return f.plainString() || f.escapedString()
	case f.accept('{'):
		return f.accept('}') || f.object(depth+1)
	case f.accept('['):
		return f.accept(']') || f.list(depth+1)
	}
	rest := f.in[f.at:]
	if end := bytes.IndexAny(rest, ",]}"); end >= 0 {
		rest = rest[:end]
	}
	f.out, f.at = append(f.out, rest...), f.at+len(rest)
	return string(rest) == "true" || string(rest) == "false" || string(rest) == "null" || isInteger(rest)
}

func isInteger(text []byte) bool {
	text = bytes.TrimPrefix(text, []byte("-"))
	return len(text) > 0 && (text[0] != '0' || len(text) == 1) && !slices.ContainsFunc(text, func(c byte) bool { return c < '0' || c > '9' })
}

func (f *simpleFormatter) list(depth int) bool {
	for f.value(depth) {
		if !f.accept(',') {
			return f.accept(']')
		}
	}
	return false
}

// object formats the members and the closing brace of an object that is not empty.
func (f *simpleFormatter) object(depth int) bool {
	first, start := len(f.members), len(f.out)
	for more := true; more; {
		m := member{name: len(f.out) + 1}
		if !f.plainString() {
			return false
		}
		if m.nameEnd = len(f.out) - 1; !f.accept(':') || !f.value(depth) {
			return false
		}
		if more = f.accept(','); !more && !f.accept('}') {
			return false
		}
		m.end = len(f.out)
		f.members = append(f.members, m)
	}
	members := f.members[first:]
	f.members = f.members[:first]
	return f.sort(members, start)
}

// sort sorts the members in out[start:]. It reports false for a duplicate name.
func (f *simpleFormatter) sort(members []member, start int) bool {
	compare := func(a, b member) int { return bytes.Compare(f.out[a.name:a.nameEnd], f.out[b.name:b.nameEnd]) }
	ascending := func() bool {
		for i := 1; i < len(members); i++ {
			if compare(members[i-1], members[i]) >= 0 {
				return false
			}
		}
		return true
	}
	if ascending() {
		return true
	}
	if slices.SortFunc(members, compare); !ascending() {
		return false
	}
	f.scratch = f.scratch[:0]
	for _, m := range members {
		f.scratch = append(append(f.scratch, f.out[m.name-1:m.end-1]...), ',')
	}
	copy(f.out[start:], f.scratch[:len(f.scratch)-1])
	return true
}

// literal marks the ASCII bytes that stand for themselves in a string.
var literal = func() (table [256]bool) {
	for c := ' '; c <= '~'; c++ {
		table[c] = c != '"' && c != '\\'
	}
	return table
}()

// plainString copies a string that consists of literal bytes. Otherwise it consumes nothing.
func (f *simpleFormatter) plainString() bool {
	rest := f.in[f.at:]
	end := 1
	for end < len(rest) && literal[rest[end]] {
		end++
	}
	if end >= len(rest) || rest[0] != '"' || rest[end] != '"' {
		return false
	}
	f.out, f.at = append(f.out, rest[:end+1]...), f.at+end+1
	return true
}

// escapedString lets jsontext format any other string.
func (f *simpleFormatter) escapedString() bool {
	end := jsonscan.ValueEnd(f.in, f.at)
	out, err := jsontext.AppendFormat(f.out, f.in[f.at:end])
	f.out, f.at = out, end
	return err == nil
}
