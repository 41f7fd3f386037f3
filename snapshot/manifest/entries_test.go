package manifest

import (
	"strings"
	"testing"
)

func TestOnlyValuesCountAsEntries(t *testing.T) {
	commas := strings.Repeat("1,", maxEntries+1)
	for name, c := range map[string]struct {
		text       string
		isRejected bool
	}{
		"a flow list":                 {"a: [" + commas + "]\n", true},
		"a block list":                {"a: &a\n" + strings.Repeat("- 1\n", maxEntries), true},
		"a list after a block scalar": {"a: |\n  text\nb: [" + commas + "]\n", true},
		"a block scalar":              {"a: |- # a table\n  b\n\n  " + commas + "\n", false},
		"quoted text":                 {`a: ["\"` + commas + `", '` + commas + "']\n", false},
		"a comment":                   {"a: [1]\n# " + commas + "\n", false},
	} {
		text := []byte(c.text + "---\nnext: 1\n")
		if err := CheckEntries(text); (err != nil) != c.isRejected {
			t.Errorf("%s: CheckEntries returns %v", name, err)
		}
		docs := Documents("f", text)
		if len(docs) != 2 || docs[1].Err != nil {
			t.Fatalf("%s: the next document is not read", name)
		}
		if err := docs[0].Err; (err != nil) != c.isRejected || (err != nil && err.Code != TooBig) {
			t.Errorf("%s: the error is %v", name, err)
		}
	}
}
