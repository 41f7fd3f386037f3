package credentials

import (
	"slices"
	"testing"
)

func TestUnusualCharactersInAPIKeys(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, line     string
		keys, problems int
	}{
		{"control character", "a:'k\x01y'", 0, 1},
		{"delete character", "a:'k\x7fy'", 0, 1},
		{"quoted tab", "a:'k\ty'", 1, 0},
		{"comment after a semicolon", "a:key ;old", 1, 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			if keys, problems := APIKeys([]byte(c.line)); len(keys) != c.keys || len(problems) != c.problems {
				t.Errorf("got %q with %q, want %d keys and %d problems", keys, problems, c.keys, c.problems)
			}
		})
	}
}

func TestSaltedHashNeedsAUserNameInUTF8(t *testing.T) {
	t.Parallel()
	users, problems := Htpasswd([]byte("ren\xe9:$apr1$salt$0123456789012345678901"))
	if want := []string{"line 1 is not valid UTF-8"}; users.Count != 0 || !slices.Equal(problems, want) {
		t.Errorf("got %d users with %q, want %q", users.Count, problems, want)
	}
}

func TestReaderOfLinesCanStop(t *testing.T) {
	t.Parallel()
	var names []string
	lines([]byte("a:1\nb:2"))(func(l line) bool {
		names = append(names, l.name)
		return false
	})
	if !slices.Equal(names, []string{"a"}) {
		t.Errorf("got %q, want only the first line", names)
	}
}
