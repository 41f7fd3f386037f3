package manifest

import (
	"reflect"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/memo"
)

func TestEqualDocumentsShareTheirJSONButNoPosition(t *testing.T) {
	const text = "kind: A\nname: a\n<<: {name: b}\n" // The merge key causes a warning.
	moved := []byte("kind: B\n---\n" + text)
	want := Documents("b.yaml", moved)
	defer memo.Begin()()
	first, got := Documents("a.yaml", []byte(text)), Documents("b.yaml", moved)
	if !reflect.DeepEqual(got, want) || len(got[1].Warnings) != 1 {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if &first[0].JSON[0] != &got[1].JSON[0] {
		t.Error("the document was parsed again")
	}
}

func TestSharedJSONIsReadAsWithoutSharing(t *testing.T) {
	texts := []string{
		`{"kind": "A", "size": 1.0}`,
		`{"kind": "List", "items": [{"kind": "A"}, {"kind": "B"}]}`,
		`{"kind": "A"}` + "\n" + `{"kind": "B", "kind": "C"}`,
		`{"kind": "A"} # YAML`,
		`{"kind": "A",}`,
	}
	for _, text := range texts {
		moved := []byte("kind: B\n---\n" + text)
		want := Documents("b.yaml", moved)
		end := memo.Begin()
		Documents("a.yaml", []byte(text))
		if got := Documents("b.yaml", moved); !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %+v, want %+v", text, got, want)
		}
		end()
	}
}
