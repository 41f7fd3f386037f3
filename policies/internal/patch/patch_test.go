package patch

import (
	"testing"
)

func TestApply(t *testing.T) {
	const original = `{"a":{"b":1},"l":[1,2]}`
	for operation, want := range map[string]string{
		`{"op":"set","path":"a.b","value":2}`:       `{"a":{"b":2},"l":[1,2]}`,
		`{"op":"set","path":"a.b","value":1}`:       original,
		`{"op":"default","path":"a.b","value":2}`:   original,
		`{"op":"default","path":"x.y","value":2}`:   `{"a":{"b":1},"l":[1,2],"x":{"y":2}}`,
		`{"op":"add","path":"/a/c.d~1e","value":2}`: `{"a":{"b":1,"c.d/e":2},"l":[1,2]}`,
		`{"op":"add","path":"/l/-","value":3}`:      `{"a":{"b":1},"l":[1,2,3]}`,
		`{"op":"remove","path":"l[0]"}`:             `{"a":{"b":1},"l":[2]}`,
		`{"op":"remove","path":"x.y"}`:              original,
	} {
		o, problem := Parse([]byte(operation))
		if problem != "" {
			t.Fatalf("%s: %s", operation, problem)
		}
		draft := NewDraft([]byte(original))
		_, changed, err := draft.Apply(o)
		if got, _ := draft.EndRound(); err != nil || string(got) != want || changed != (want != original) {
			t.Errorf("%s: got %s, %t, %v; want %s", operation, got, changed, err, want)
		}
		if after := Lookup(draft.original, nil); string(after) != original {
			t.Errorf("%s changed its argument to %s", operation, after)
		}
	}
}

func TestParseRejects(t *testing.T) {
	for _, operation := range []string{`"a"`, `{"op":"move","path":"a"}`, `{"op":"set","path":"a..b"}`, `{"op":"set"}`, `{"op":"set","path":"a","from":"b"}`} {
		if _, problem := Parse([]byte(operation)); problem == "" {
			t.Errorf("%s was accepted", operation)
		}
	}
}
