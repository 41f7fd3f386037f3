package simulator

import (
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

func TestNormalizationDecodesOnlyUnreservedCharacters(t *testing.T) {
	t.Parallel()
	for path, want := range map[string]string{
		"/%30%39%2d%5f%7e%7a": "/09-_~z",
		"/%3a%40%7b%21":       "/%3a%40%7b%21",
		"/%4!%4:%4g%4":        "/%4!%4:%4g%4",
		"/a2e%3e":             "/a2e%3e",
		"/a b\x7f\xc3":        "/a%20b%7F%C3",
		`/a/.\b`:              "/a/b",
		"/a/.b/c":             "/a/.b/c",
		"/a/./../b":           "/b",
		"/a./b":               "/a./b",
	} {
		got, ok := normalizePath(path)
		testenv.Equal(t, path, []any{got, ok}, []any{want, true})
	}
	_, ok := normalizePath("/a\x00")
	testenv.Equal(t, "NUL is accepted", ok, false)
	testenv.Equal(t, "only slashes", mergeSlashes("////"), "//")
	testenv.Equal(t, "root", mergeSlashes("/"), "/")
}

func TestSplitPortKeepsIPv6Literals(t *testing.T) {
	t.Parallel()
	for authority, want := range map[string][]string{"a:80": {"a", "80"}, "[::1]": {"[::1]", ""}, "[::1]:80": {"[::1]", "80"}} {
		host, port := splitPort(authority)
		testenv.Equal(t, authority, []string{host, port}, want)
	}
}
