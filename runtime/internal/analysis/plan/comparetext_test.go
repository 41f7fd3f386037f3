package plan

import "testing"

func TestOnlyLeadingSignsHaveColor(t *testing.T) {
	t.Parallel()
	const text = "objects\n  + a - b\n  - c\n  can reject requests: x\n"
	const want = "objects\n  \x1b[1;32m+\x1b[0m a - b\n  \x1b[1;31m-\x1b[0m c\n  \x1b[1;33mcan reject requests\x1b[0m: x\n"
	if got := PaintChanges(text, true); got != want {
		t.Errorf("got %q", got)
	}
	if got := PaintChanges(text, false); got != text {
		t.Errorf("without color: %q", got)
	}
}
