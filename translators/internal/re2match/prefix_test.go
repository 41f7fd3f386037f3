package re2match

import "testing"

func TestMayStartWith(t *testing.T) {
	for _, c := range []struct {
		pattern, prefix string
		want            bool
	}{
		{".*/admin", "/application/", true},
		{"/users/[0-9]+", "/users/settings/", false},
		{"/users/[0-9]+(/.*)?", "/users/12/", true},
		{"/users/[^/]+", "/users/settings/", false},
		{"(?i)^/ADMIN.*$", "/administration", true},
		{"/a|/b/.*", "/b/c", true},
		{"/a", "/a/", false},
		{`/a\C`, "/b", true},
	} {
		if got := MayStartWith(c.pattern, c.prefix); got != c.want {
			t.Errorf("%s with %s: got %t", c.pattern, c.prefix, got)
		}
	}
}
