package sdk

import (
	"bytes"
	"encoding/json"
	"reflect"
	"strings"
	"sync"
	"unsafe"
)

// shape describes the memory layout of a Go type. The codec reads and writes values through it, because reflect.Value is
// several times slower in WebAssembly.
type shape struct {
	typ  reflect.Type
	kind shapeKind
	size uintptr
	// firstWordDecides is set if the value is zero exactly if its first word is.
	firstWordDecides bool
	// elem is the element of a pointer or slice.
	elem   *shape
	fields []field
	// unknown is the Unknown field of a struct, or nil.
	unknown *field
}

type shapeKind int

const (
	otherShape shapeKind = iota // handled by encoding/json
	stringShape
	boolShape
	intShape
	uintShape
	rawShape
	unknownShape
	stringMapShape
	pointerShape
	sliceShape
	structShape
)

// field is a struct field with a JSON name, or the Unknown field.
type field struct {
	*shape
	name string
	// key is the quoted name with a colon.
	key    string
	offset uintptr
}

// sliceHeader is the memory layout of every slice.
type sliceHeader struct {
	data     unsafe.Pointer
	len, cap int
}

var (
	shapesMu sync.Mutex
	shapes   = map[reflect.Type]*shape{}

	shapesByType = map[reflect.Type]shapeKind{
		reflect.TypeFor[json.RawMessage](): rawShape, reflect.TypeFor[Unknown](): unknownShape, reflect.TypeFor[map[string]string](): stringMapShape,
	}
	shapesByKind = map[reflect.Kind]shapeKind{
		reflect.String: stringShape, reflect.Bool: boolShape, reflect.Int: intShape, reflect.Int64: intShape, reflect.Uint32: uintShape,
		reflect.Pointer: pointerShape, reflect.Slice: sliceShape, reflect.Struct: structShape,
	}
)

func shapeFor[T any]() *shape { return shapeOf(reflect.TypeFor[T]()) }

func shapeOf(t reflect.Type) *shape {
	shapesMu.Lock()
	defer shapesMu.Unlock()
	return describe(t)
}

func describe(t reflect.Type) *shape {
	if s := shapes[t]; s != nil {
		return s
	}
	s := &shape{typ: t, kind: shapesByType[t], size: t.Size()}
	shapes[t] = s
	if s.kind == otherShape {
		s.kind = shapesByKind[t.Kind()]
	}
	switch s.kind {
	case stringShape, unknownShape, rawShape, stringMapShape:
		s.firstWordDecides = true
	case pointerShape, sliceShape:
		s.firstWordDecides = true
		s.elem = describe(t.Elem())
	case structShape:
		for i := range t.NumField() {
			f := t.Field(i)
			name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
			if f.Type == reflect.TypeFor[Unknown]() {
				s.unknown = &field{shape: describe(f.Type), offset: f.Offset}
				s.fields = append(s.fields, *s.unknown)
			} else if name != "" && name != "-" && f.IsExported() {
				s.fields = append(s.fields, field{describe(f.Type), name, `"` + name + `":`, f.Offset})
			}
		}
	}
	return s
}

// isZero reports whether the value is zero. An empty slice that is not nil, and an empty string that has an address, are not.
func (s *shape) isZero(p unsafe.Pointer) bool {
	if s.firstWordDecides {
		return *(*uintptr)(p) == 0
	}
	return s.isZeroByKind(p)
}

func (s *shape) isZeroByKind(p unsafe.Pointer) bool {
	switch s.kind {
	case boolShape:
		return !*(*bool)(p)
	case intShape, uintShape:
		return s.integer(p) == 0
	case structShape:
		for i := range s.fields {
			if f := &s.fields[i]; !f.isZero(unsafe.Add(p, f.offset)) {
				return false
			}
		}
		return true
	}
	return s.value(p).IsZero()
}

func (s *shape) value(p unsafe.Pointer) reflect.Value { return reflect.NewAt(s.typ, p).Elem() }

// allocate returns the address of a new zero value.
func (s *shape) allocate() unsafe.Pointer { return reflect.New(s.typ).UnsafePointer() }

// element returns the address of an element of a slice of this shape.
func (s *shape) element(list *sliceHeader, i int) unsafe.Pointer {
	return unsafe.Add(list.data, uintptr(i)*s.elem.size)
}

// integer returns the value of an intShape or a uintShape.
func (s *shape) integer(p unsafe.Pointer) int64 {
	switch {
	case s.kind == uintShape:
		return int64(*(*uint32)(p))
	case s.size == 4:
		return int64(*(*int32)(p))
	}
	return *(*int64)(p)
}

// setInteger stores n, truncated to the size of the value.
func (s *shape) setInteger(p unsafe.Pointer, n int64) {
	if s.size == 4 {
		*(*int32)(p) = int32(n)
	} else {
		*(*int64)(p) = n
	}
}

// deepCopy copies the encoded fields of a value to a zero value.
func (s *shape) deepCopy(to, from unsafe.Pointer) {
	switch s.kind {
	case stringShape, unknownShape:
		*(*string)(to) = *(*string)(from)
	case boolShape:
		*(*bool)(to) = *(*bool)(from)
	case intShape, uintShape:
		s.setInteger(to, s.integer(from))
	case rawShape:
		*(*[]byte)(to) = bytes.Clone(*(*[]byte)(from))
	case pointerShape:
		if target := *(*unsafe.Pointer)(from); target != nil {
			*(*unsafe.Pointer)(to) = s.elem.allocate()
			s.elem.deepCopy(*(*unsafe.Pointer)(to), target)
		}
	case sliceShape:
		list, copied := (*sliceHeader)(from), (*sliceHeader)(to)
		if list.data != nil {
			*copied = sliceHeader{reflect.MakeSlice(s.typ, list.len, list.len).UnsafePointer(), list.len, list.len}
		}
		for i := range list.len {
			s.elem.deepCopy(s.element(copied, i), s.element(list, i))
		}
	case structShape:
		for i := range s.fields {
			if f := &s.fields[i]; !f.firstWordDecides || !f.isZero(unsafe.Add(from, f.offset)) {
				f.deepCopy(unsafe.Add(to, f.offset), unsafe.Add(from, f.offset))
			}
		}
	default:
		s.value(to).Set(s.value(from))
	}
}

// clone returns a deep copy.
func clone[T any](v *T) *T {
	out := new(T)
	shapeFor[T]().deepCopy(unsafe.Pointer(out), unsafe.Pointer(v))
	return out
}
