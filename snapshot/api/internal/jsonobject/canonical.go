package jsonobject

import (
	"bytes"
	"encoding/json/jsontext"
)

const maxDepth = 1000

var sorted = jsontext.ReorderRawObjects(true)

// AppendCanonical appends v to b with object members sorted by name, no white space, and normalized string escapes.
// Numbers are unchanged. It reports false unless v is one well-formed JSON value with no duplicate names and at most 1,000
// levels of nesting. In that case, the caller must discard the appended bytes.
func AppendCanonical(b []byte, v jsontext.Value) ([]byte, bool) {
	if tooDeep(v) {
		return b, false
	}
	b, err := jsontext.AppendFormat(b, v, sorted)
	return b, err == nil
}

func tooDeep(v jsontext.Value) bool {
	if bytes.Count(v, []byte("{"))+bytes.Count(v, []byte("[")) <= maxDepth {
		return false
	}
	for d := jsontext.NewDecoder(bytes.NewBuffer(v)); d.StackDepth() <= maxDepth; {
		if _, err := d.ReadToken(); err != nil {
			return false
		}
	}
	return true
}
