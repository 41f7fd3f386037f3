package patch

import (
	"reflect"
	"testing"
)

func TestDashAppendsToAListAndIsAPlainKeyOfAnObject(t *testing.T) {
	t.Parallel()
	for field, want := range map[string]Place{
		"list":   {Path: []string{"list", "1"}, InList: true},
		"object": {Path: []string{"object", "-"}},
	} {
		t.Run(field, func(t *testing.T) {
			d := NewDraft([]byte(`{"list": ["a"], "object": {"a": "b"}}`))
			at, changed, err := d.Apply(Operation{Op: "set", Path: []string{field, "-"}, Value: "c"})
			if err != nil || !changed || !reflect.DeepEqual(at, want) {
				t.Errorf("got %+v, %t, %v, want a change at %+v", at, changed, err, want)
			}
		})
	}
}
