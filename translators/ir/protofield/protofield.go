// Package protofield reads the fields of an encoded protobuf message without its schema, and without copying them.
package protofield

import (
	"iter"

	"google.golang.org/protobuf/encoding/protowire"
)

// Field is one occurrence of a field.
type Field struct {
	Number protowire.Number
	// Raw includes the tag. Value is the content of a length-delimited field, and nil for other fields.
	Raw, Value []byte
}

// All yields the fields of a message. It stops at malformed input without an error, so it cannot be used to validate a message.
func All(message []byte) iter.Seq[Field] {
	return func(yield func(Field) bool) {
		for rest := message; len(rest) > 0; {
			f, ok := next(rest)
			if !ok || !yield(f) {
				return
			}
			rest = rest[len(f.Raw):]
		}
	}
}

func next(message []byte) (f Field, ok bool) {
	number, kind, tagSize := protowire.ConsumeTag(message)
	if tagSize < 0 {
		return f, false
	}
	var size int
	if kind == protowire.BytesType {
		f.Value, size = protowire.ConsumeBytes(message[tagSize:])
	} else {
		size = protowire.ConsumeFieldValue(number, kind, message[tagSize:])
	}
	if size < 0 {
		return f, false
	}
	f.Number, f.Raw = number, message[:tagSize+size]
	return f, true
}

// Values returns the values of a repeated length-delimited field.
func Values(message []byte, number protowire.Number) (values [][]byte) {
	for f := range All(message) {
		if f.Number == number && f.Value != nil {
			values = append(values, f.Value)
		}
	}
	return values
}

// First returns the first value of a length-delimited field. It is nil if the field is absent, but not if the value is empty.
func First(message []byte, number protowire.Number) []byte {
	for f := range All(message) {
		if f.Number == number && f.Value != nil {
			return f.Value
		}
	}
	return nil
}
