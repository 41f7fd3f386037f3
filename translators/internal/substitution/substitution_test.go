package substitution

import (
	"testing"
)

func TestCheckSubstitution(t *testing.T) {
	for text, good := range map[string]bool{`/a/\1`: true, `\0\2`: true, `\3`: false, `a\\b`: true, `a\`: false, `\x`: false, "$1": true} {
		if (Check(text, 2) == nil) != good {
			t.Errorf("%q: %v", text, Check(text, 2))
		}
	}
}
