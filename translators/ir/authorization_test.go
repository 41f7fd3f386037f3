package ir

import (
	"slices"
	"testing"
)

func TestClaimPathSplitsAtUnescapedDots(t *testing.T) {
	t.Parallel()
	for name, want := range map[string][]string{
		"realm.roles":                      {"realm", "roles"},
		"https://example.com/roles":        {"https://example.com/roles"},
		`kubernetes\.io.namespace`:         {"kubernetes.io", "namespace"},
		`access.https://app\.test/x.roles`: {"access", "https://app.test/x", "roles"},
		`domain\user`:                      {`domain\user`},
	} {
		if got := ClaimPath(name); !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}
