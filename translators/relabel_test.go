package translators

import (
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
)

func TestEditsThatChangeMoreThanLabels(t *testing.T) {
	t.Parallel()
	release := map[string]string{"version": "2"}
	for _, c := range []struct {
		name string
		edit func(*snapshot.Object)
		want bool
	}{
		{"labels", func(o *snapshot.Object) { o.Labels = release }, false},
		{"the same labels", func(o *snapshot.Object) { o.Hash[0]++ }, true},
		{"labels and annotations", func(o *snapshot.Object) {
			o.Labels = release
			o.Annotations = release
		}, true},
		{"labels and a spec that is not decoded", func(o *snapshot.Object) {
			o.Labels = release
			o.Raw = []byte(`{"spec": {"rules": []}}`)
		}, true},
	} {
		now := widget("w")
		c.edit(now)
		if got := changesMoreThanLabels(snapshot.Change{Old: widget("w"), New: now}); got != c.want {
			t.Errorf("%s: got %t, want %t", c.name, got, c.want)
		}
	}
}
