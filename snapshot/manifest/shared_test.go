package manifest

import (
	"reflect"
	"testing"
)

func TestEqualDocumentsShareTheirJSONButNoPosition(t *testing.T) {
	const text = "kind: A\nname: a\n<<: {name: b}\n" // The merge key causes a warning.
	moved := []byte("kind: B\n---\n" + text)
	want := Documents("b.yaml", moved)
	defer ShareConversions()()
	first, got := Documents("a.yaml", []byte(text)), Documents("b.yaml", moved)
	if !reflect.DeepEqual(got, want) || len(got[1].Warnings) != 1 {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if &first[0].JSON[0] != &got[1].JSON[0] {
		t.Error("the document was parsed again")
	}
}
