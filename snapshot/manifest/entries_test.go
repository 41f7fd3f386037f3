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
		"a flow list":                    {"a: [" + commas + "]\n", true},
		"a block list":                   {"a: &a\n" + strings.Repeat("- 1\n", maxEntries), true},
		"a list after a block scalar":    {"a: |\n  text\nb: [" + commas + "]\n", true},
		"a list in the same item":        {"a:\n- b: |\n    text\n  c: [" + commas + "]\n", true},
		"a block scalar as an item":      {"a:\n- |\n  " + commas + "\n", false},
		"an apostrophe in a value":       {"a: [it's, " + commas + " it's]\n", true},
		"a quote after a word":           {`a: [a - "b, ` + commas + ` 5"]` + "\n", true},
		"the end of a quoted value":      {"a: ['b\n  ', " + commas + "]\n", true},
		"lines that end in CR":           {"a:\r" + strings.Repeat("- 1\r", maxEntries) + "\n", true},
		"a comment that ends in NEL":     {"a:\n# b\u0085 [" + commas + "]\n", true},
		"lines that end in CRLF":         {"a: |\r\n" + strings.Repeat(" 1\r\n", maxEntries), false},
		"a doubled quote":                {"a:\n- &b !!str 'it''s " + commas + "'\n", false},
		"a quoted value without a space": {`a: {"b":"` + commas + `"}` + "\n", false},
		"a block scalar":                 {"a: |- # a table\n  b\n\n  " + commas + "\n", false},
		"quoted text":                    {`a: ["\"` + commas + `", '` + commas + "']\n", false},
		"a comment":                      {"a: [1]\n# " + commas + "\n", false},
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
