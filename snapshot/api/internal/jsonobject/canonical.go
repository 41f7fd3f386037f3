package jsonobject

import (
	"bytes"

	"github.com/go-json-experiment/json/jsontext"
)

const deepest = 1000

var sorted = jsontext.ReorderRawObjects(true)

// AppendCanonical appends v to b with the members of every object in order of name, without white space, and with every
// string written in one way; numbers stay as they are. It reports false, and what it appended is then of no use, for
// anything but one well-formed JSON value without duplicate names that is nested at most 1,000 deep.
func AppendCanonical(b []byte, v jsontext.Value) ([]byte, bool) {
	if out, ok := appendSimple(b, v); ok {
		return out, true
	}
	if tooDeep(v) {
		return b, false
	}
	b, err := jsontext.AppendFormat(b, v, sorted)
	return b, err == nil
}

func tooDeep(v jsontext.Value) bool {
	if bytes.Count(v, []byte("{"))+bytes.Count(v, []byte("[")) <= deepest {
		return false
	}
	for d := jsontext.NewDecoder(bytes.NewBuffer(v)); d.StackDepth() <= deepest; {
		if _, err := d.ReadToken(); err != nil {
			return false
		}
	}
	return true
}
