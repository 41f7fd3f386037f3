// Package jsonerror describes JSON decoding errors in terms of the input instead of Go types.
package jsonerror

import (
	"cmp"
	"encoding"
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
)

// Explain returns an error of the form "field: problem" for an error of encoding/json or its version 2.
// It returns other errors, and nil, unchanged.
func Explain(err error) error {
	if err == nil {
		return nil
	}
	field, problem := Split(err)
	switch {
	case field != "":
		return errors.New(field + ": " + problem)
	case problem != err.Error():
		return errors.New(problem)
	}
	return err
}

// Split returns the dotted path of the field that a decoding error is about, or "", and the problem.
func Split(err error) (field, problem string) {
	if e, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		found, _, _ := strings.Cut(e.Value, " ")
		return e.Field, mismatch(e.Type, valueNames[found])
	}
	e, ok := errors.AsType[*jsonv2.SemanticError](err)
	if !ok {
		return "", strings.TrimPrefix(strings.TrimPrefix(err.Error(), "json: "), "jsontext: ")
	}
	field = strings.Join(slices.Collect(e.JSONPointer.Tokens()), ".")
	switch {
	case errors.Is(err, jsonv2.ErrUnknownName):
		if valid := slices.Sorted(maps.Keys(Fields(e.GoType))); len(valid) > 0 {
			return field, "unknown field; the fields are " + strings.Join(valid, ", ")
		}
		return field, "unknown field"
	case e.GoType != nil && (e.Err == nil || e.JSONKind == '0'):
		return field, mismatch(e.GoType, kindNames[e.JSONKind])
	case e.Err != nil:
		return field, Explain(e.Err).Error()
	}
	return field, "invalid value"
}

var (
	valueNames = map[string]string{"string": "a string", "number": "a number", "bool": "a boolean", "array": "a list", "object": "an object"}
	kindNames  = map[jsontext.Kind]string{'"': "a string", '0': "a number", 't': "a boolean", 'f': "a boolean", '[': "a list", '{': "an object"}
)

func mismatch(t reflect.Type, found string) string {
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	expected := "an object"
	switch zero := reflect.Zero(t); {
	case t.Kind() == reflect.String, reflect.PointerTo(t).Implements(reflect.TypeFor[encoding.TextUnmarshaler]()):
		expected = "a string"
	case t.Kind() == reflect.Bool:
		expected = "a boolean"
	case t.Kind() == reflect.Slice, t.Kind() == reflect.Array:
		expected = "a list"
	case zero.CanFloat():
		expected = "a number"
	case zero.CanInt():
		expected = "an integer"
	case zero.CanUint():
		expected = "a non-negative integer"
	}
	if strings.HasSuffix(expected, "integer") && found == "a number" {
		found = "a number that is fractional or out of range"
	}
	return fmt.Sprintf("expected %s, found %s", expected, cmp.Or(found, "another value"))
}

// Fields returns the types of a struct's fields by JSON name, or nil for another type.
func Fields(t reflect.Type) map[string]reflect.Type {
	if t == nil || t.Kind() != reflect.Struct {
		return nil
	}
	fields := map[string]reflect.Type{}
	for f := range t.Fields() {
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		switch {
		case name != "" && name != "-":
			fields[name] = f.Type
		case f.Anonymous && name == "" && f.Type.Kind() == reflect.Struct:
			maps.Copy(fields, Fields(f.Type))
		}
	}
	return fields
}
