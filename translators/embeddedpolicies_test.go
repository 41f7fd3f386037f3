package translators_test

import (
	"fmt"
	"testing"
)

func TestEmbeddedMappingFollowsThePolicyAnnotationOfItsService(t *testing.T) {
	t.Parallel()
	service := func(annotation string) string {
		mapping := manifestOf("Mapping", "m", "hostname: a.test, prefix: /, service: web")
		return manifestOf("Service", fmt.Sprintf("web, annotations: {getambassador.io/config: %q, %s}", mapping, annotation), "ports: [{port: 80}]")
	}
	st := newScenario(t, clearListener+service(""))
	// Only the Service changes, and the Mapping stays the same object.
	annotate := func(annotation string) {
		objects, _ := parse(t, "in.json", service(annotation))
		st.s = st.s.Derive(objects[:1], nil, nil)
		st.last = st.c.Compile(st.s)
	}
	expectRoutes(t, st.last, "a.test/ => web.app:80")
	annotate("chancery.dev/route-policies: missing")
	expectRoutes(t, st.last, "a.test/ => 503")
	annotate("")
	expectRoutes(t, st.last, "a.test/ => web.app:80")
}
