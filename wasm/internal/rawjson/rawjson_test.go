package rawjson

import (
	"encoding/json"
	"strings"
	"testing"
)

// Each special character is tried at each position of the eight bytes that are scanned together.
func TestStrings(t *testing.T) {
	for _, special := range []string{"", `"`, `\`, "\n", "\x00", "\x1f", " ", "~", "\x7f", "é", "]"} {
		for before := range 18 {
			want := strings.Repeat("a", before) + special + "0123456789"
			text := AppendString(nil, want)
			var decoded string
			if err := json.Unmarshal(text, &decoded); err != nil || decoded != want {
				t.Errorf("%q is encoded as %s: %v", want, text, err)
			}
			r := Reader{Text: string(text) + ",[" + string(text) + "],1"}
			if got, list, last := r.String(), r.Value(), r.Value(); got != want || list != "["+string(text)+"]" || last != "1" {
				t.Errorf("%s is read as %q, %s and %s", r.Text, got, list, last)
			}
		}
	}
}
