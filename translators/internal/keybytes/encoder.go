// Package keybytes encodes a sequence of values as a map key or as the input of a hash.
package keybytes

import "encoding/binary"

// Encoder writes values so that no two different sequences have equal bytes.
type Encoder []byte

// Number appends an integer.
func (e *Encoder) Number(n uint64) { *e = binary.AppendUvarint(*e, n) }

// Text appends a string.
func (e *Encoder) Text(s string) {
	e.Number(uint64(len(s)))
	*e = append(*e, s...)
}

// Texts appends a list of strings.
func (e *Encoder) Texts(list []string) {
	e.Number(uint64(len(list)))
	for _, s := range list {
		e.Text(s)
	}
}

// Flag appends a Boolean.
func (e *Encoder) Flag(b bool) {
	if b {
		*e = append(*e, 1)
	} else {
		*e = append(*e, 0)
	}
}
