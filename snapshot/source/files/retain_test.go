package files

import (
	"strings"
	"testing"
)

func TestOnlyObjectsOfBrokenDocumentsAreRetained(t *testing.T) {
	doc := func(name string) string {
		return "---\napiVersion: v1\nkind: Namespace\nmetadata: {name: " + name + "}\n"
	}
	const damage = "spec: [\n"
	before := new(Reader).read("f.yaml", false, strings.NewReader(doc("a")+doc("b")+doc("c")+doc("d")), nil)
	for text, want := range map[string]string{
		doc("a") + damage + doc("c") + doc("d"):   "a",
		doc("new") + damage + doc("c") + doc("d"): "",
		doc("b") + doc("c") + damage:              "c d", // the file may be cut short
		damage + doc("d"):                         "a b c",
	} {
		now := new(Reader).read("f.yaml", false, strings.NewReader(text), before)
		now.retainFrom(before)
		var got []string
		for _, p := range now.retained {
			got = append(got, p.object.Name)
		}
		if strings.Join(got, " ") != want {
			t.Errorf("retained %v, want %q for\n%s", got, want, text)
		}
	}
}
