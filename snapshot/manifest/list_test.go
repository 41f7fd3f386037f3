package manifest

import "testing"

func TestItemsOutsideAListAreAnError(t *testing.T) {
	t.Parallel()
	const configMap = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\n"
	for text, isError := range map[string]bool{
		configMap + "items:\n- {apiVersion: v1, kind: Service}\n":                      true,
		configMap + "items: []\n":                                                      true,
		configMap + "items: null\n":                                                    true,
		`{"apiVersion": "example.com/v1", "kind": "Bundle", "items": [{"kind": "A"}]}`: true,
		"kind: List\nitems:\n- {apiVersion: v1, kind: ConfigMap, items: []}\n":         true,
		configMap + "data: {items: a}\n":                                               false,
		"kind: List\nitems:\n- {apiVersion: v1, kind: Pod, spec: {items: []}}\n":       false,
		"kind: menu\nitems: [tea]\n":                                                   false,
	} {
		docs := Documents("a.yaml", []byte(text))
		if len(docs) != 1 {
			t.Fatalf("%q has %d documents", text, len(docs))
		}
		if got := docs[0].Err != nil && docs[0].Err.Code == ItemsOutsideList; got != isError {
			t.Errorf("%q: got the error %v", text, docs[0].Err)
		}
	}
}
