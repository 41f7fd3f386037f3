package wirejson

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
)

// Options control the format of the output.
type Options struct {
	// Multiline puts each element on its own line, indented by two spaces. Otherwise the output is compact.
	Multiline bool
	// Depth is the indentation level at which the value begins. It applies to the lines after the first.
	Depth int
	// Inline is the largest encoded size, in bytes, of a message that stays on one line in multi-line output.
	Inline int
	// Rewrites replace the encoding of each message of a type before it is written.
	Rewrites []Rewrite
}

// Rewrite transforms the messages of the type Of. To must not modify its argument, but may return it.
type Rewrite struct {
	Of protoreflect.MessageDescriptor
	To func(wire []byte) ([]byte, error)
}

// Encoder transcodes messages, and reuses its buffers between them. The zero value writes compact JSON. It is not safe
// for concurrent use.
type Encoder struct {
	Options
	e encoder
	// buffer collects a chunk for WriteMessage and WriteAny.
	buffer []byte
}

// AppendMessage appends the JSON form of the message of type d that wire encodes. It fails on malformed encodings, text that is not
// UTF-8, an Any of an unknown type, and well-known types whose value has no JSON form. The result is invalid after an error. A value
// that a later one of the same field or oneof replaces is not validated.
func (c *Encoder) AppendMessage(dst []byte, d protoreflect.MessageDescriptor, wire []byte) ([]byte, error) {
	return c.run(dst, func(e *encoder) error { return e.message(infoOf(d), wire) })
}

// AppendAny appends the JSON form of an Any: "@type", followed by the message's fields.
func (c *Encoder) AppendAny(dst []byte, typeURL string, wire []byte) ([]byte, error) {
	return c.run(dst, func(e *encoder) error { return e.writeAny([]byte(typeURL), wire) })
}

// WriteMessage is like AppendMessage, but flushes to w between list elements, so that the output is never held in memory as a
// whole. It also returns the errors of w.
func (c *Encoder) WriteMessage(w io.Writer, d protoreflect.MessageDescriptor, wire []byte) error {
	return c.write(w, func(e *encoder) error { return e.message(infoOf(d), wire) })
}

// WriteAny is like AppendAny, but writes to w as WriteMessage does.
func (c *Encoder) WriteAny(w io.Writer, typeURL string, wire []byte) error {
	return c.write(w, func(e *encoder) error { return e.writeAny([]byte(typeURL), wire) })
}

func (c *Encoder) write(w io.Writer, write func(*encoder) error) error {
	c.e.w = w
	out, err := c.run(c.buffer[:0], write)
	c.buffer, c.e.w = out[:0], nil
	if err == nil {
		_, err = w.Write(out)
	}
	return err
}

// chunkSize is the number of bytes that are buffered before a write.
const chunkSize = 64 << 10

func (c *Encoder) run(dst []byte, write func(*encoder) error) ([]byte, error) {
	e := &c.e
	if len(e.rewrites) != len(c.Rewrites) {
		e.rewrites = nil
		for _, r := range c.Rewrites {
			e.rewrites = append(e.rewrites, rewrite{infoOf(r.Of), r.To})
		}
	}
	e.out, e.multiline, e.inline, e.depth, e.levels, e.discarded = dst, c.Multiline, c.Inline, c.Depth, 0, 0
	e.occurrences, e.heads = e.occurrences[:0], e.heads[:0]
	err := write(e)
	out := e.out
	e.out = nil
	return out, err
}

// maxLevels is protobuf's own limit for nested messages.
const maxLevels = protowire.DefaultRecursionLimit

var errDepth = errors.New("wirejson: messages are nested too deeply")

type rewrite struct {
	of *messageInfo
	to func([]byte) ([]byte, error)
}

type encoder struct {
	out         []byte
	w           io.Writer // receives full chunks of out; may be nil
	rewrites    []rewrite
	multiline   bool
	depth       int
	inline      int
	levels      int
	occurrences []occurrence
	heads       []int32
	types       map[string]*messageInfo
	// discarded counts values that a later one has replaced. They are not validated.
	discarded int
}

// beginInline switches to compact output for a small message, and reports whether it did. endInline switches back.
func (e *encoder) beginInline(wire []byte) bool {
	if !e.multiline || e.inline == 0 || len(wire) > e.inline {
		return false
	}
	e.multiline = false
	return true
}

func (e *encoder) endInline() { e.multiline = true }

// rewritten returns the encoding to write instead of wire.
func (e *encoder) rewritten(t *messageInfo, wire []byte) ([]byte, error) {
	for i := range e.rewrites {
		if e.rewrites[i].of == t {
			return e.rewrites[i].to(wire)
		}
	}
	return wire, nil
}

// message writes one message, as an object or in the form of its well-known type.
func (e *encoder) message(t *messageInfo, wire []byte) error {
	wire, err := e.rewritten(t, wire)
	if err != nil {
		return err
	}
	if e.beginInline(wire) {
		defer e.endInline()
	}
	if t.wellKnown != nil {
		return t.wellKnown(e, t, wire)
	}
	e.open('{')
	empty := true
	if err = e.fields(t, wire, &empty); err != nil {
		return err
	}
	e.close('}', empty)
	return nil
}

// fields writes the members of an object.
func (e *encoder) fields(t *messageInfo, wire []byte, empty *bool) error {
	f, err := e.parse(t, wire)
	if err != nil {
		return err
	}
	for i := f.next(0); i < f.fields; i = f.next(i + 1) {
		at := e.head(f, i)
		if at < 0 {
			continue
		}
		fd := &t.fields[i]
		switch {
		case fd.mapKey != nil:
			e.member(fd, empty)
			err = e.writeMap(fd, at)
		case fd.repeated:
			e.member(fd, empty)
			err = e.list(fd, at)
		case fd.kind == protoreflect.MessageKind:
			e.member(fd, empty)
			var whole []byte
			if whole, err = e.merged(at); err == nil {
				err = e.message(fd.messageInfo(), whole)
			}
		default:
			x := e.occurrences[at]
			if !fd.presence && isZero(fd.kind, &x) {
				continue
			}
			e.member(fd, empty)
			err = e.scalar(fd, x.num, x.bytes)
		}
		if err != nil {
			return err
		}
	}
	e.pop(f)
	return nil
}

// merged returns the encoding of a singular message that may occur several times. Each occurrence must be well-formed.
func (e *encoder) merged(at int32) ([]byte, error) {
	first := e.occurrences[at]
	if first.next < 0 {
		return first.bytes, nil
	}
	var all []byte
	for ; at >= 0; at = e.occurrences[at].next {
		if err := wellFormed(e.occurrences[at].bytes); err != nil {
			return nil, err
		}
		all = append(all, e.occurrences[at].bytes...)
	}
	return all, nil
}

func wellFormed(wire []byte) error {
	for len(wire) > 0 {
		_, _, n := protowire.ConsumeField(wire)
		if n < 0 {
			return protowire.ParseError(n)
		}
		wire = wire[n:]
	}
	return nil
}

// list writes a repeated field. It accepts packed and unpacked scalars.
func (e *encoder) list(fd *fieldInfo, at int32) error {
	e.open('[')
	empty := true
	for ; at >= 0; at = e.occurrences[at].next {
		x := e.occurrences[at]
		if fd.wire == protowire.BytesType || x.bytes == nil {
			e.element(&empty)
			if err := e.value(fd, x.num, x.bytes); err != nil {
				return err
			}
			if e.w != nil && len(e.out) >= chunkSize {
				if _, err := e.w.Write(e.out); err != nil {
					return err
				}
				e.out = e.out[:0]
			}
			continue
		}
		for rest := x.bytes; len(rest) > 0; {
			num, n := consume(fd.wire, rest)
			if n < 0 {
				return protowire.ParseError(n)
			}
			rest = rest[n:]
			e.element(&empty)
			if err := e.scalar(fd, num, nil); err != nil {
				return err
			}
		}
	}
	e.close(']', empty)
	return nil
}

func consume(t protowire.Type, b []byte) (uint64, int) {
	switch t {
	case protowire.VarintType:
		return protowire.ConsumeVarint(b)
	case protowire.Fixed32Type:
		v, n := protowire.ConsumeFixed32(b)
		return uint64(v), n
	default:
		return protowire.ConsumeFixed64(b)
	}
}

// value writes a list element or map value.
func (e *encoder) value(fd *fieldInfo, num uint64, b []byte) error {
	if fd.kind == protoreflect.MessageKind {
		return e.message(fd.messageInfo(), b)
	}
	return e.scalar(fd, num, b)
}

// mapEntry is one key and value of a map.
type mapEntry struct {
	key, value occurrence
	discarded  int
}

// writeMap writes a map with its keys sorted. The last entry with a key takes precedence.
func (e *encoder) writeMap(fd *fieldInfo, at int32) error {
	var items []mapEntry
	for ; at >= 0; at = e.occurrences[at].next {
		x, err := parseMapEntry(fd, e.occurrences[at].bytes)
		if err != nil {
			return err
		}
		e.discarded += x.discarded
		items = append(items, x)
	}
	slices.SortStableFunc(items, func(a, b mapEntry) int { return compareKeys(fd.mapKey.kind, &a.key, &b.key) })
	e.open('{')
	empty := true
	for i := range items {
		x := &items[i]
		if i+1 < len(items) && compareKeys(fd.mapKey.kind, &x.key, &items[i+1].key) == 0 {
			e.discarded++
			continue
		}
		e.element(&empty)
		if err := e.mapKey(fd.mapKey, &x.key); err != nil {
			return err
		}
		if err := e.value(fd.mapValue, x.value.num, x.value.bytes); err != nil {
			return err
		}
	}
	e.close('}', empty)
	return nil
}

func parseMapEntry(fd *fieldInfo, wire []byte) (mapEntry, error) {
	var x mapEntry
	for len(wire) > 0 {
		number, typ, n := consumeTag(wire)
		if n < 0 {
			return x, protowire.ParseError(n)
		}
		wire = wire[n:]
		side, to := fd.mapKey, &x.key
		if number == 2 {
			side, to = fd.mapValue, &x.value
		}
		if number > 2 || typ != side.wire {
			n = protowire.ConsumeFieldValue(number, typ, wire)
		} else if typ == protowire.BytesType {
			var b []byte
			b, n = protowire.ConsumeBytes(wire)
			if n >= 0 && side.kind == protoreflect.MessageKind && to.bytes != nil {
				if err := cmp.Or(wellFormed(to.bytes), wellFormed(b)); err != nil {
					return x, err
				}
				b = slices.Concat(to.bytes, b)
			} else if to.bytes != nil {
				x.discarded++
			}
			to.bytes = b
		} else {
			to.num, n = consume(typ, wire)
		}
		if n < 0 {
			return x, protowire.ParseError(n)
		}
		wire = wire[n:]
	}
	return x, nil
}

// writeAny writes the message inside an Any.
func (e *encoder) writeAny(typeURL, wire []byte) error {
	if len(typeURL) == 0 {
		if len(wire) == 0 {
			e.out = append(e.out, "{}"...)
			return nil
		}
		return errors.New("wirejson: a packed message has a value but no type")
	}
	t, err := e.resolve(typeURL)
	if err != nil {
		return err
	}
	if wire, err = e.rewritten(t, wire); err != nil {
		return err
	}
	if e.beginInline(wire) {
		defer e.endInline()
	}
	e.open('{')
	empty := true
	e.element(&empty)
	e.key(`"@type":`)
	if err := e.text(typeURL); err != nil {
		return err
	}
	if t.wellKnown == nil {
		err = e.fields(t, wire, &empty)
	} else {
		e.element(&empty)
		e.key(`"value":`)
		err = t.wellKnown(e, t, wire)
	}
	if err != nil {
		return err
	}
	e.close('}', empty)
	return nil
}

func (e *encoder) resolve(typeURL []byte) (*messageInfo, error) {
	if t := e.types[string(typeURL)]; t != nil {
		return t, nil
	}
	m, err := protoregistry.GlobalTypes.FindMessageByURL(string(typeURL))
	if err != nil {
		return nil, fmt.Errorf("wirejson: packed message of type %q: %w", typeURL, err)
	}
	if e.types == nil {
		e.types = map[string]*messageInfo{}
	}
	t := infoOf(m.Descriptor())
	e.types[string(typeURL)] = t
	return t, nil
}
