package re2size

import (
	"regexp/syntax"
	"strings"
	"testing"
)

func compile(t *testing.T, pattern string) *Program {
	t.Helper()
	re, err := syntax.Parse(pattern, syntax.Perl)
	if err != nil {
		t.Fatal(err)
	}
	return Compile(re)
}

// The sizes are the results of RE2::ProgramSize with the Latin-1 encoding.
func TestSizeEqualsThatOfRE2(t *testing.T) {
	t.Parallel()
	for pattern, want := range map[string]uint32{
		`/foo/bar`:         12,
		`/foo/.*`:          11,
		`^/foo/.*`:         6,
		`^/foo$`:           4,
		`^/foo`:            4,
		`^[a-z]x`:          4,
		`^[a-z]+$`:         4,
		`[a-z]$`:           5,
		`^`:                2,
		`$`:                4,
		`^$`:               2,
		`^^`:               3,
		`a`:                5,
		`^a|b$`:            8,
		`(^)|a`:            8,
		`.*`:               6,
		`(?s).`:            5,
		`[^/]+`:            7,
		`(?i)/hello`:       10,
		`(?i)12`:           6,
		`[a-zA-Z]`:         5,
		`[0-9a-zA-Z]`:      6,
		`[A-Zb-z]`:         6,
		`[A-Z]`:            5,
		`[A-Z_a-z]`:        6,
		`[A-z]`:            5,
		`[0-Za-z]`:         6,
		`\w+\d+\s*`:        15,
		`\pL+`:             12,
		`(a*)*`:            11,
		`(a*b*)*`:          13,
		`(a*b)*`:           8,
		`(a|b*)*`:          14,
		`(ab|cd)*`:         10,
		`(?:a*b*)*`:        11,
		`(?:a*b)*`:         7,
		`(?:ab|cd)*`:       8,
		`(?:a*b*)+`:        8,
		`(|a)b`:            9,
		`x{2,5}`:           12,
		`(ab)*c+d?`:        13,
		`a?b?c?d?`:         12,
		`(?:a?|b?)c?d`:     10,
		`(?:ab|c?)d*e?`:    11,
		`/(a|b|cat|car)/x`: 14,
		`/api/v[12]/(users|groups)/[^/]+/(edit|view)?`: 41,
		`\bword\b`: 10,
	} {
		p := compile(t, pattern)
		if got := p.Size(); got != want || p.Bound() < want {
			t.Errorf("%s: got size %d and bound %d, want size %d", pattern, got, p.Bound(), want)
		}
	}
}

func TestSizeOfAHugeProgramIsCut(t *testing.T) {
	t.Parallel()
	if got := compile(t, "(?:"+strings.Repeat("a", 101)+"){1000}").Size(); got != maxProgram {
		t.Errorf("got %d, want %d", got, maxProgram)
	}
}
