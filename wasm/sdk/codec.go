package sdk

import (
	"encoding/json"
	"fmt"
	"reflect"
	"strconv"
	"unsafe"

	"github.com/chancery-gateway/chancery/wasm/internal/rawjson"
)

// Unknown holds the JSON members of an IR node that its Go type lacks, so that a module keeps the fields of a later Chancery.
type Unknown string

// decode reads valid JSON into a struct with JSON tags, keeping unknown members if it has an Unknown field.
func decode[T any](text []byte, into *T) error {
	return shapeFor[T]().decode(&rawjson.Reader{Text: string(text)}, unsafe.Pointer(into))
}

func (s *shape) decode(r *rawjson.Reader, p unsafe.Pointer) error {
	switch first := r.Peek(); {
	case s.kind == stringShape && first == '"':
		*(*string)(p) = r.String()
	case s.kind == structShape && r.Enter('{'):
		return s.decodeMembers(r, p)
	case s.kind == rawShape:
		*(*[]byte)(p) = []byte(r.Value())
	case first == 'n':
		r.Value()
		s.value(p).SetZero()
	case s.kind == pointerShape:
		*(*unsafe.Pointer)(p) = s.elem.allocate()
		return s.elem.decode(r, *(*unsafe.Pointer)(p))
	case s.kind == sliceShape && r.Enter('['):
		return s.decodeElements(r, p)
	case s.kind == stringMapShape && r.Enter('{'):
		return decodeStrings(r, (*map[string]string)(p))
	case s.kind == boolShape && (first == 't' || first == 'f'):
		*(*bool)(p) = r.Value() == "true"
	case s.kind == structShape:
		return fmt.Errorf("expected an object, found %.40s", r.Value())
	default:
		return s.decodeOther(r.Value(), p)
	}
	return nil
}

func (s *shape) decodeOther(text string, p unsafe.Pointer) error {
	if s.kind == intShape || s.kind == uintShape {
		if n, err := strconv.ParseUint(text, 10, 31); err == nil { // fits every integer type
			s.setInteger(p, int64(n))
			return nil
		}
	}
	return json.Unmarshal([]byte(text), reflect.NewAt(s.typ, p).Interface())
}

func (s *shape) decodeElements(r *rawjson.Reader, p unsafe.Pointer) error {
	list := (*sliceHeader)(p)
	*list = sliceHeader{}
	for r.More() {
		if list.len == list.cap {
			s.value(p).Grow(1 + 3*list.len)
		}
		list.len++
		if err := s.elem.decode(r, s.element(list, list.len-1)); err != nil {
			return err
		}
	}
	return nil
}

func decodeStrings(r *rawjson.Reader, into *map[string]string) error {
	*into = map[string]string{}
	for r.More() {
		key := r.String()
		if r.Peek() != '"' {
			return fmt.Errorf("%s: expected a string, found %.40s", key, r.Value())
		}
		(*into)[key] = r.String()
	}
	return nil
}

func (s *shape) decodeMembers(r *rawjson.Reader, p unsafe.Pointer) error {
	var unknown []byte
members:
	for r.More() {
		name := r.String()
		for i := range s.fields {
			if f := &s.fields[i]; f.name == name && name != "" {
				if err := f.decode(r, unsafe.Add(p, f.offset)); err != nil {
					return fmt.Errorf("%s: %w", name, err)
				}
				continue members
			}
		}
		if value := r.Value(); s.unknown != nil {
			unknown = append(append(rawjson.AppendString(append(unknown, ','), name), ':'), value...)
		}
	}
	if unknown != nil {
		*(*string)(unsafe.Add(p, s.unknown.offset)) = string(unknown[1:])
	}
	return nil
}

// encode appends a value as JSON. It omits zero fields.
func (s *shape) encode(b []byte, p unsafe.Pointer) []byte {
	switch s.kind {
	case stringShape:
		return rawjson.AppendString(b, *(*string)(p))
	case boolShape:
		return strconv.AppendBool(b, *(*bool)(p))
	case intShape, uintShape:
		return strconv.AppendInt(b, s.integer(p), 10)
	case rawShape:
		return append(b, *(*[]byte)(p)...)
	case pointerShape:
		if target := *(*unsafe.Pointer)(p); target != nil {
			return s.elem.encode(b, target)
		}
		return append(b, "null"...)
	case sliceShape:
		list := (*sliceHeader)(p)
		b = append(b, '[')
		for i := range list.len {
			b = s.elem.encode(rawjson.Separate(b), s.element(list, i))
		}
		return append(b, ']')
	case structShape:
		b = append(b, '{')
		for i := range s.fields {
			f := &s.fields[i]
			switch at := unsafe.Add(p, f.offset); {
			case f.isZero(at):
			case f.kind != unknownShape:
				b = f.encode(append(rawjson.Separate(b), f.key...), at)
			case *(*string)(at) != "":
				b = append(rawjson.Separate(b), *(*string)(at)...)
			}
		}
		return append(b, '}')
	}
	text, _ := json.Marshal(s.value(p).Interface()) // the SDK's types hold only encodable values
	return append(b, text...)
}

func marshal[T any](v *T) []byte {
	return shapeFor[T]().encode(make([]byte, 0, 128), unsafe.Pointer(v))
}

// MarshalJSON includes the unknown members.
func (v VirtualHost) MarshalJSON() ([]byte, error) { return marshal(&v), nil }

// UnmarshalJSON keeps unknown members.
func (v *VirtualHost) UnmarshalJSON(text []byte) error { return decode(text, v) }

// MarshalJSON includes the unknown members.
func (r Route) MarshalJSON() ([]byte, error) { return marshal(&r), nil }

// UnmarshalJSON keeps unknown members.
func (r *Route) UnmarshalJSON(text []byte) error { return decode(text, r) }

// MarshalJSON includes the unknown members.
func (c Cluster) MarshalJSON() ([]byte, error) { return marshal(&c), nil }

// UnmarshalJSON keeps unknown members.
func (c *Cluster) UnmarshalJSON(text []byte) error { return decode(text, c) }

// MarshalJSON includes the unknown members.
func (t Target) MarshalJSON() ([]byte, error) { return marshal(&t), nil }

// UnmarshalJSON keeps unknown members.
func (t *Target) UnmarshalJSON(text []byte) error { return decode(text, t) }
