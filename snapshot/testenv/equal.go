package testenv

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// Equal reports an error unless got and want are deeply equal. A nil slice differs from an empty one.
func Equal[T any](t testing.TB, subject string, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		withUnexportedFields := cmp.Exporter(func(reflect.Type) bool { return true })
		t.Errorf("%s differs (-want +got):\n%s", subject, cmp.Diff(want, got, withUnexportedFields))
	}
}

// Same reports an error unless got == want. Unlike Equal, it compares pointers by identity.
func Same[T comparable](t testing.TB, subject string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %#v, want %#v", subject, got, want)
	}
}

// EqualLines reports an error unless got has the wanted lines, in order.
func EqualLines(t testing.TB, got []string, want ...string) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("got:\n%s\nwant:\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}
