package reportformat

import (
	"strings"
	"testing"
)

func TestWrapBreaksOnlyLinesAboveTheWidth(t *testing.T) {
	t.Parallel()
	x := func(n int) string { return strings.Repeat("x", n) }
	for name, c := range map[string]struct{ text, want string }{
		"short lines":         {"a\n\n  b\n", "a\n\n  b\n"},
		"a full line":         {x(200) + "\n", x(200) + "\n"},
		"trailing spaces":     {x(200) + "  \n", x(200) + "\n"},
		"a space at the edge": {"a " + x(198) + " b\n", "a " + x(198) + "\n    b\n"},
		"an indented line":    {"  " + x(190) + " " + x(20) + "\nb", "  " + x(190) + "\n      " + x(20) + "\nb"},
		"a row of a table":    {"a  " + x(100) + "  b " + x(100) + "\n", "a  " + x(100) + "\n    b " + x(100) + "\n"},
		"a long last cell":    {x(90) + "  b " + x(194) + " c", x(90) + "\n    b " + x(194) + "\n    c"},
		"a long word":         {x(400), x(200) + "\n    " + x(196) + "\n    xxxx"},
		"wide characters":     {strings.Repeat("é", 201), strings.Repeat("é", 200) + "\n    é"},
		"colors":              {Red.Paint(x(200), true) + "\n", "\x1b[1;31m" + x(200) + "\x1b[0m\n"},
		"a workflow command":  {x(200) + " ::error::a", x(200) + "\n    \\::error::a"},
	} {
		t.Run(name, func(t *testing.T) {
			if got := Wrap(c.text); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func TestPaintLeavesTextAloneWithoutATerminal(t *testing.T) {
	t.Parallel()
	if got := Green.Paint("Passed", false); got != "Passed" {
		t.Errorf("got %q", got)
	}
}
