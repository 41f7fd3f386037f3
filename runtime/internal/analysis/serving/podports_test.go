package serving

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
)

func TestReadyPodsWithoutTheRoutesPortGetAWarning(t *testing.T) {
	t.Parallel()
	pods := func(name, port string, ready bool) string {
		return fmt.Sprintf(`---
{apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, metadata: {name: %s, namespace: app, labels: {kubernetes.io/service-name: wiki}},
 addressType: IPv4, ports: [%s], endpoints: [{addresses: [10.0.0.1], conditions: {ready: %t}}]}
`, name, port, ready)
	}
	const http = "{name: http, port: 8080}"
	routes := ingressFor("i", "wiki", "a.test") + mapping("m", "a.test", "/m", "service: wiki") +
		strings.Replace(httpRoute("h", "a.test", "/"), "name: web", "name: wiki", 1) +
		objecttest.Manifest("Service", "wiki", "ports: [{name: http, port: 80, targetPort: web}]")
	for name, c := range map[string]struct {
		slices  string
		isLocal bool
		want    int
	}{
		"no port":                    {pods("a", "", true), false, 3},
		"another port":               {pods("a", "{name: metrics, port: 9090}", true), false, 3},
		"only unready pods have it":  {pods("a", "", true) + pods("b", http, false), false, 3},
		"some pods have it":          {pods("a", "", true) + pods("b", http, true), false, 0},
		"no ready pod":               {pods("a", "", false), false, 0},
		"no pod":                     {"", false, 0},
		"the Service is not applied": {pods("a", "", true), true, 0},
	} {
		t.Run(name, func(t *testing.T) {
			r := compile(t, routes+c.slices)
			if !c.isLocal {
				r.Admitted.Get(snapshot.KindService, "app", "wiki").Source = snapshot.Source{}
			}
			warnings := NewExplainer(r).MissingPodPorts()
			if len(warnings) != c.want {
				t.Errorf("got %v, want %d warnings", warnings, c.want)
			}
			for _, d := range warnings {
				if !strings.Contains(d.Message, "app/wiki has ready pods, but none on port 80 (targetPort web)") {
					t.Error(d)
				}
			}
		})
	}
}
