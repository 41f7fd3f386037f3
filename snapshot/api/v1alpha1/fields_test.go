package v1alpha1

import (
	"reflect"
	"slices"
	"strings"
	"testing"
)

// fieldTypes adds the type of each field below t by its path, through any lists.
func fieldTypes(into map[string]reflect.Type, prefix string, t reflect.Type) {
	for f := range t.Fields() {
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		inner := f.Type
		for inner.Kind() == reflect.Pointer || inner.Kind() == reflect.Slice {
			inner = inner.Elem()
		}
		into[prefix+name] = inner
		if inner.Kind() == reflect.Struct {
			fieldTypes(into, prefix+name+".", inner)
		}
	}
}

func TestEveryFieldIsInTheTable(t *testing.T) {
	t.Parallel()
	types := map[string]reflect.Type{}
	fieldTypes(types, "", reflect.TypeFor[RoutePolicySpec]())
	listedSecrets := []string{"responseHeaders.fromSecret.secretRef"} // It shares the type of requestHeaders, but is invalid.
	for _, f := range Fields {
		if types[f.Path] == nil || f.Class == "" {
			t.Errorf("%s must be a field of the spec, and have a class", f.Path)
		}
		for _, path := range f.Secrets {
			listedSecrets = append(listedSecrets, f.Path+"."+path)
		}
	}
	for path, fieldType := range types {
		isAtOrBelow := func(f Field) bool { return strings.HasPrefix(path+".", f.Path+".") }
		isAbove := func(f Field) bool { return strings.HasPrefix(f.Path, path+".") }
		if !slices.ContainsFunc(Fields, isAtOrBelow) && !slices.ContainsFunc(Fields, isAbove) {
			t.Errorf("spec.%s has no entry in Fields", path)
		}
		if isSecret := fieldType == reflect.TypeFor[SecretRef](); isSecret != slices.Contains(listedSecrets, path) {
			t.Errorf("spec.%s must be listed in Secrets exactly if it is a SecretRef", path)
		}
	}
}

func TestIsSetFindsOnlyTheFieldsOfASpec(t *testing.T) {
	t.Parallel()
	spec := &RoutePolicySpec{IPAllow: []string{}, Timeouts: &Timeouts{Idle: "1s"}, Backend: &Backend{TLS: &BackendTLS{}}}
	var got []string
	for _, f := range Fields {
		if f.IsSet(spec) {
			got = append(got, f.Path)
		}
	}
	if want := []string{"ipAllow", "timeouts.idle", "backend.tls"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
