package document

import (
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/input/plain"
)

func TestMutatedObjectMustContainTheExpectation(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ expected, want string }{
		"subset":           {`{"a":{"b":1}}`, ""},
		"other type":       {`{"a":{"b":"1"}}`, `a.b is 1, but must be "1"`},
		"missing field":    {`{"x":{"y":1}}`, "x.y is absent, but must be 1"},
		"removed field":    {`{"x":{"y":null}}`, ""},
		"field that stays": {`{"a":{"b":null}}`, "a.b is 1, but must be absent"},
		"some items":       {`{"l":[1,3]}`, ""},
		"other order":      {`{"l":[3,1]}`, "l[3] is absent, but must be 1"},
		"empty list":       {`{"l":[]}`, "l is [1,2,3], but must be []"},
	} {
		t.Run(name, func(t *testing.T) {
			got := Mismatch(plain.Decode([]byte(c.expected)), plain.Decode([]byte(`{"a":{"b":1,"c":2},"l":[1,2,3]}`)))
			if got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}
