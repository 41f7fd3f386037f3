package effective

import (
	"reflect"
	"strings"
	"testing"
)

func TestEverySuppliedValueIsAFieldOfTheInput(t *testing.T) {
	t.Parallel()
	paths := map[string]bool{}
	var add func(prefix string, of reflect.Type)
	add = func(prefix string, of reflect.Type) {
		for of.Kind() == reflect.Pointer || of.Kind() == reflect.Slice {
			of = of.Elem()
		}
		if of.Kind() != reflect.Struct {
			return
		}
		for f := range of.Fields() {
			name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
			paths[prefix+name] = true
			add(prefix+name+".", f.Type)
		}
	}
	add("", reflect.TypeFor[Route]())
	for _, field := range inheritable {
		if !paths[field] {
			t.Errorf("input.route has no field %s", field)
		}
	}
	if bits := reflect.TypeFor[fieldSet]().Bits(); len(inheritable) > bits {
		t.Errorf("a fieldSet cannot hold %d fields", len(inheritable))
	}
}
