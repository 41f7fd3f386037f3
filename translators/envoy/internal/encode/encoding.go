// Package encode writes routes in the protobuf wire format, directly from the IR.
package encode

import (
	"bytes"
	"cmp"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/wire"
)

// Writer writes the protobuf wire format directly. It is used for routes, which are numerous: building their messages first takes
// several times as long. Callers append fields in the order of deterministic marshalling (by number, with oneof fields last), so that
// equal messages have equal bytes. Rarely used fields are appended as generated messages.
type Writer struct {
	Buffer []byte
	// ZoneRouting makes retries leave the proxy's zone.
	ZoneRouting bool
	// needsValidation is set once a value was appended that might violate Envoy's protobuf validation rules.
	needsValidation bool
	// err is the error from marshalling a message.
	err error
}

// Reset starts a new encoding and reuses the buffer.
func (w *Writer) Reset() { w.Buffer, w.needsValidation, w.err = w.Buffer[:0], false, nil }

// Begin opens a message field and returns the offset of its content, to be passed to end.
func (w *Writer) Begin(n protowire.Number) int {
	w.Buffer = append(protowire.AppendTag(w.Buffer, n, protowire.BytesType), 0)
	return len(w.Buffer)
}

// End closes a message field by writing its length. begin reserved one byte, so longer content is moved.
func (w *Writer) End(start int) {
	size := len(w.Buffer) - start
	if size < 0x80 {
		w.Buffer[start-1] = byte(size)
		return
	}
	more := protowire.SizeVarint(uint64(size)) - 1
	for range more {
		w.Buffer = append(w.Buffer, 0)
	}
	copy(w.Buffer[start+more:], w.Buffer[start:start+size])
	protowire.AppendVarint(w.Buffer[:start-1], uint64(size))
}

// text appends a string unless it is empty.
func (w *Writer) text(n protowire.Number, s string) {
	if s != "" {
		w.explicitText(n, s)
	}
}

// required appends a string that Envoy rejects if it is empty.
func (w *Writer) required(n protowire.Number, s string) {
	w.needsValidation = w.needsValidation || s == ""
	w.text(n, s)
}

// explicitText appends a string even if it is empty, as a oneof or repeated field requires.
func (w *Writer) explicitText(n protowire.Number, s string) {
	w.needsValidation = w.needsValidation || hasNonPrintable(s)
	w.Buffer = protowire.AppendString(protowire.AppendTag(w.Buffer, n, protowire.BytesType), s)
}

// hasNonPrintable reports whether s has a byte other than printable ASCII. Envoy's character rules accept all printable ASCII.
func hasNonPrintable(s string) bool {
	for i := range len(s) {
		if s[i] < ' ' || s[i] > '~' {
			return true
		}
	}
	return false
}

// number appends an integer or enum value unless it is zero.
func (w *Writer) number(n protowire.Number, v uint64) {
	if v != 0 {
		w.explicitNumber(n, v)
	}
}

// explicitNumber appends an integer even if it is zero, as a oneof requires.
func (w *Writer) explicitNumber(n protowire.Number, v uint64) {
	w.Buffer = protowire.AppendVarint(protowire.AppendTag(w.Buffer, n, protowire.VarintType), v)
}

// flag appends a bool if it is true.
func (w *Writer) flag(n protowire.Number, v bool) {
	if v {
		w.explicitNumber(n, 1)
	}
}

// boolValue appends a google.protobuf.BoolValue.
func (w *Writer) boolValue(n protowire.Number, v bool) {
	at := w.Begin(n)
	w.flag(fieldWrapperValue, v)
	w.End(at)
}

// millis appends a google.protobuf.Duration.
func (w *Writer) millis(n protowire.Number, ms int64) {
	at := w.Begin(n)
	w.number(fieldDurationSeconds, uint64(ms/1000))
	w.number(fieldDurationNanos, uint64(int64(int32(ms%1000*1e6))))
	w.End(at)
}

// message appends a message and records whether it violates its validation rules.
func (w *Writer) message(n protowire.Number, m checks.Validated) {
	w.needsValidation = w.needsValidation || m.Validate() != nil
	w.Trusted(n, m)
}

// Trusted appends a message without validating it. The caller has applied stricter rules than Envoy's.
func (w *Writer) Trusted(n protowire.Number, m proto.Message) {
	size := wire.Deterministic.Size(m)
	w.Buffer = protowire.AppendVarint(protowire.AppendTag(w.Buffer, n, protowire.BytesType), uint64(size))
	b, err := proto.MarshalOptions{Deterministic: true, UseCachedSize: true}.MarshalAppend(w.Buffer, m)
	if err != nil {
		w.needsValidation, w.err = true, err
		return
	}
	w.Buffer = b
}

// Packed appends an entry of a map<string, Any>.
func (w *Writer) Packed(n protowire.Number, name string, m *anypb.Any) {
	at := w.Begin(n)
	w.text(fieldEntryKey, name)
	w.Trusted(fieldEntryValue, m)
	w.End(at)
}

// mustValidate reports whether the encoding must be decoded and validated. Routes with only ordinary values skip that step.
func (w *Writer) mustValidate(f *checks.Errors) bool { return w.needsValidation || len(*f) > 0 }

// decode unmarshals the bytes from start into m. On failure, it adds an error to f and returns false.
func (w *Writer) decode(start int, m proto.Message, f *checks.Errors) bool {
	err := cmp.Or(w.err, proto.Unmarshal(w.Buffer[start:], m))
	if err != nil {
		f.Add(checks.CodeRule, "", "%s", wire.ErrorText(err))
	}
	return err == nil
}

// Bytes returns a copy of the encoding.
func (w *Writer) Bytes() []byte { return bytes.Clone(w.Buffer) }
