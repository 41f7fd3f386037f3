package references

import (
	"encoding/json/v2"
	"reflect"
	"strconv"
	"strings"
	"sync"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
)

// specOf returns the spec of an object. Routes are too numerous to decode again, so it returns their structs.
func specOf(o *snapshot.Object) reflect.Value {
	switch o.GroupKind() {
	case v3alpha1.KindMapping, api.KindHTTPRoute, api.KindGRPCRoute:
		if o.Spec != nil {
			return reflect.ValueOf(o.Spec)
		}
	case ingress.Kind:
		if spec := ingress.ExactSpec(o); spec != nil {
			return reflect.ValueOf(spec)
		}
	}
	var whole struct {
		Spec any `json:"spec"`
	}
	_ = json.Unmarshal(o.Raw, &whole) // Raw is canonical JSON
	return reflect.ValueOf(whole.Spec)
}

// visit calls found for each value at a dotted path below value. at is the field path of value, or "" if found needs no paths.
func visit(value reflect.Value, at, path string, found func(at string, value reflect.Value)) {
	switch {
	case value.Kind() == reflect.Pointer, value.Kind() == reflect.Interface:
		visit(value.Elem(), at, path, found)
	case value.Kind() == reflect.Slice:
		for i := range value.Len() {
			visit(value.Index(i), at+"["+strconv.Itoa(i)+"]", path, found)
		}
	case path == "":
		found(at, value)
	default:
		name, rest, _ := strings.Cut(path, ".")
		child := member(value, name)
		if !child.IsValid() || child.IsZero() {
			return
		}
		if at != "" {
			at += "." + name
		}
		visit(child, at, rest, found)
	}
}

// fieldIndexes caches, for each struct type, the indexes of its fields by their JSON names.
var fieldIndexes sync.Map

// member returns the member of a map or struct that has the JSON name, or the zero Value.
func member(object reflect.Value, name string) reflect.Value {
	if object.Kind() == reflect.Map {
		return object.MapIndex(reflect.ValueOf(name))
	}
	if object.Kind() != reflect.Struct {
		return reflect.Value{}
	}
	cached, ok := fieldIndexes.Load(object.Type())
	indexes, _ := cached.(map[string][]int)
	if !ok {
		indexes = map[string][]int{}
		for _, f := range reflect.VisibleFields(object.Type()) {
			key, _, _ := strings.Cut(f.Tag.Get("json"), ",")
			indexes[key] = f.Index
		}
		fieldIndexes.Store(object.Type(), indexes)
	}
	if index := indexes[name]; index != nil {
		return object.FieldByIndex(index)
	}
	return reflect.Value{}
}

func stringAt(value reflect.Value, path string) (s string) {
	visit(value, "", path, func(_ string, v reflect.Value) {
		if v.Kind() == reflect.String {
			s = v.String()
		}
	})
	return s
}
