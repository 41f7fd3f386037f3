package ingress

import (
	"runtime"
	"testing"
	"weak"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
)

func TestEachObjectIsDecodedOnce(t *testing.T) {
	t.Parallel()
	text := objecttest.Manifest("Ingress", "web", "ingressClassName: nginx, rules: [{host: a.test}]")
	objects := []*snapshot.Object{objecttest.Decode(t, text), objecttest.Decode(t, text)}
	decodes := map[any]bool{} // each decode allocates a spec
	for range 3 {
		for _, o := range objects {
			decodes[Spec(o)], decodes[ExactSpec(o)] = true, true
			o.Raw = nil // another decode would lose the class
			if got := ClassOf(o); got != "nginx" {
				t.Errorf("class %q, want nginx", got)
			}
		}
	}
	if len(decodes) != len(objects) {
		t.Errorf("%d decodes of %d objects", len(decodes), len(objects))
	}
}

func TestDecodedSpecIsFreedWithItsObject(t *testing.T) {
	t.Parallel()
	spec := weak.Make(Spec(objecttest.Decode(t, objecttest.Manifest("Ingress", "web", "rules: [{host: a.test}]"))))
	testenv.Eventually(t, "the spec is freed", func() bool {
		runtime.GC()
		return spec.Value() == nil
	})
}

func TestInvalidIngressKeepsItsClass(t *testing.T) {
	t.Parallel()
	for _, body := range []string{"spec: {ingressClassname: nginx}", "Spec: {ingressClassName: nginx}", "spec: {ingressClassName: nginx, rules: 1}"} {
		o := objecttest.Decode(t, "{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: web}, "+body+"}")
		if got := ClassOf(o); got != "nginx" {
			t.Errorf("%s: class %q, want nginx", body, got)
		}
	}
}
