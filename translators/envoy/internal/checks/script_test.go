package checks

import (
	"testing"
)

func TestScriptMayLoopOrExitOnlyInFunctions(t *testing.T) {
	t.Parallel()
	const (
		exits = "os.exit is not allowed outside a function"
		loops = "a loop (while) is not allowed outside a function"
	)
	checkErrors(t, func(code string, f *Errors) { Script("", code, f) }, map[string]string{
		"repeat until false": "a loop (repeat) is not allowed outside a function",
		"function f() repeat until true while x do end end": "",
		"function f() repeat until true end while x do end": loops,
		"end while x do end":         loops,
		"os.exit(1)":                 exits,
		"os \t\r\n. exit(1)":         exits,
		"function f() os.exit() end": "",
		"door.exit()":                "",
		"x = os, exit":               "",

		// Comments, strings and longer names hide a keyword.
		"-- while":                 "",
		"-- a\nwhile x do end":     loops,
		"--[[\nwhile ]]":           "",
		"--[[ a ]] while x do end": loops,
		"x = [==[ ]] while ]==]":   "",
		`x = "\" while"`:           "",
		"x = 'while'":              "",
		"éwhile, Awhile, _while":   "",
		"x = {}while x do end":     loops,
		"x = a[1] while x do end":  loops,
		"x = a[":                   "",
	})
}

func TestFilePathExcludesSpecialFilesAndCredentials(t *testing.T) {
	t.Parallel()
	checkErrors(t, func(name string, f *Errors) { FilePath("", name, f) }, map[string]string{
		"/dev/stdout":      "",
		"/devices/log":     "",
		"/dev":             "/dev is not in an allowed directory",
		"/tmp/../dev/zero": "/tmp/../dev/zero is not in an allowed directory",
		"/tmp/a\x00":       `"/tmp/a\x00" has a zero byte`,
	})
}
