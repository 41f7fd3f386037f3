package policyfield

import "testing"

func TestInvalidValueGetsOneError(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name  string
		check func(Checker)
		want  string
	}{
		{"empty path", func(c Checker) { c.URLPath("f", "") }, "the field is required"},
		{"http URL", func(c Checker) { c.AbsoluteURL("f", "http://id.test") }, ""},
		{"number below the range", func(c Checker) { c.Number("f", new(int64(0)), 1, 10) }, "0 is out of range"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			var got string
			c.check(Checker{Invalid: func(_, message, _ string) { got += message }})
			if got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}
