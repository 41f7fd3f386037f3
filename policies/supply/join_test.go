package supply

import (
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/manifest"
)

func TestOnlyAnUnreadablePolicyObjectMakesASourceIncomplete(t *testing.T) {
	t.Parallel()
	for kind, want := range map[string]bool{"Policy": true, "Tenant": true, "RoutePolicy": false} {
		var j joiner
		nameless := "{apiVersion: chancery.dev/v1alpha1, kind: " + kind + ", metadata: {}, spec: {}}"
		j.addDocument(manifest.Documents("fixture.yaml", []byte(nameless))[0])
		if got := j.Incomplete != nil; got != want {
			t.Errorf("%s: got %t, want %t: %v", kind, got, want, j.Findings)
		}
	}
}
