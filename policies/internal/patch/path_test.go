package patch

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
)

func TestOperationOnAList(t *testing.T) {
	t.Parallel()
	const original = `{"l":[1,2]}`
	for name, c := range map[string]struct {
		op, path string
		value    json.Number
		want     string
	}{
		"default for an item":   {"default", "l.0", "5", original},
		"item with that value":  {"set", "l.0", "1", original},
		"absent parent of list": {"set", "a.l.-", "5", `{"a":{"l":[5]},"l":[1,2]}`},
		"name for an index":     {"set", "l.first", "5", `"first" is not a valid index for a list of length 2`},
	} {
		t.Run(name, func(t *testing.T) {
			d := NewDraft([]byte(original))
			_, changed, err := d.Apply(Operation{Op: c.op, Path: splitPath(c.path), Value: c.value})
			got := string(Lookup(d.edited, nil))
			if changed != (got != original) {
				t.Errorf("changed is %t for %s", changed, got)
			}
			if err != nil {
				got = err.Error()
			}
			if got != c.want {
				t.Errorf("got %s, want %s", got, c.want)
			}
		})
	}
}

// Draft checks an index only in the lists that the round has read, and not in one that the round has set.
func TestIndexOutsideANewListIsAnError(t *testing.T) {
	t.Parallel()
	for _, step := range []string{"-1", "1"} {
		t.Run(step, func(t *testing.T) {
			d := NewDraft([]byte("{}"))
			if _, _, err := d.Apply(Operation{Op: "set", Path: []string{"l"}, Value: []any{"a"}}); err != nil {
				t.Fatal(err)
			}
			_, _, err := d.Apply(Operation{Op: "set", Path: []string{"l", step}, Value: "b"})
			if want := fmt.Sprintf("%q is not a valid index for a list of length 1", step); fmt.Sprint(err) != want {
				t.Errorf("got %v, want %s", err, want)
			}
			if value, found := FieldAt(d.edited, []string{"l", step}); found {
				t.Errorf("found %v", value)
			}
		})
	}
}

func TestSetConflictsWithDefaultOfTheSameValue(t *testing.T) {
	t.Parallel()
	if path := []string{"a"}; !Conflicts(Operation{"set", path, "b"}, Operation{"default", path, "b"}) {
		t.Error("got no conflict")
	}
}

func TestUnknownFieldLooksIntoTheValue(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ kind, path, value, want string }{
		"nested member":       {"Mapping", "spec", `{"cors": {"orgins": []}}`, "spec.cors.orgins"},
		"kind without schema": {"App", "spec.a.b", "1", ""},
	} {
		t.Run(name, func(t *testing.T) {
			o := Operation{Op: "set", Path: splitPath(c.path), Value: Decode([]byte(c.value))}
			if got, _ := o.UnknownField(snapshot.GroupKind{Group: snapshot.EmissaryGroup, Kind: c.kind}); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}
