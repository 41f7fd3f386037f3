package v1alpha1

import (
	"reflect"
	"slices"
	"strings"
)

// FieldClass decides what an error in a field of a RoutePolicy does.
type FieldClass string

// The classes of fields.
const (
	// ClassGuard rejects requests. An invalid guard closes the policy's targets.
	ClassGuard FieldClass = "guard"
	// ClassStrictSetting fails like a guard. Without a rewrite to /public/, GET /secret would reach the backend's /secret.
	ClassStrictSetting FieldClass = "strict setting"
	// ClassTrafficSetting is ignored if it is invalid.
	ClassTrafficSetting FieldClass = "traffic setting"
	// ClassTarget selects routes. The guards apply to the readable part of an invalid target.
	ClassTarget FieldClass = "target"
	// ClassExemption exempts routes or clients from guards. An invalid entry exempts nothing.
	ClassExemption FieldClass = "exemption"
)

// Field is an entry of Fields.
type Field struct {
	// Path has the JSON names below spec, separated by dots.
	Path  string
	Class FieldClass
	// KeepsStrangersOut is set for a guard that can reject every unknown client. A deny list and a rate limit cannot.
	KeepsStrangersOut bool
	// Secrets are the paths of the SecretRefs below the field, through any lists.
	Secrets []string
	// Supplies are the fields of the Rego document input.route that the field can set.
	Supplies []string
	// Conditions are the names inside a guard that restrict access by themselves. A previous version that lacks one is more open.
	Conditions []string
	// Scope is the name inside a guard that lists the paths that it covers, or "" if it covers whole routes.
	Scope string
	// FreeText is set if the field holds header names or pages, in which a word such as "security" does not name a field.
	FreeText bool
}

// Name returns the field of the spec that is or contains the entry.
func (f Field) Name() string {
	name, _, _ := strings.Cut(f.Path, ".")
	return name
}

// IsSet reports whether the spec has the field.
func (f Field) IsSet(spec *RoutePolicySpec) bool {
	value := reflect.ValueOf(spec)
	for name := range strings.SplitSeq(f.Path, ".") {
		if value.IsZero() {
			return false
		}
		value = memberByJSONName(value.Elem(), name)
	}
	return !value.IsZero()
}

func memberByJSONName(object reflect.Value, name string) reflect.Value {
	for field, value := range object.Fields() {
		if tagged, _, _ := strings.Cut(field.Tag.Get("json"), ","); tagged == name {
			return value
		}
	}
	return reflect.Value{}
}

// FieldNames returns the fields of the spec that have one of the classes, in the order of Fields.
func FieldNames(classes ...FieldClass) (names []string) {
	for _, f := range Fields {
		if slices.Contains(classes, f.Class) {
			names = append(names, f.Name())
		}
	}
	return slices.Compact(names)
}
