package endtoend

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
)

func TestDeniedGeneratedRouteCountsOnce(t *testing.T) {
	t.Parallel()
	s := newBrakeSite(t)
	module := generatorModule("Mapping", fmt.Sprintf(`{"hostname":"*","prefix":"/page/","service":"127.0.0.1:%d","timeout_ms":60000}`, s.backend))
	file := tempFile(t, "m.wasm", string(module.Bytes()))
	s.gateway = start(t, map[string]string{"site.yaml": join(plainSite(s.port, s.backend), homePage)}, "--modules", filepath.Dir(file))
	for _, onDeny := range []string{"report", "keepLastGood", "remove"} {
		for stage, field := range map[string]string{"route": "route", "admission": "object.spec"} {
			name := strings.ToLower(stage + onDeny)
			rego := fmt.Sprintf("package chancery.%s.p\ndeny contains \"slow\" if input.%s.timeout_ms > 30000", stage, field)
			s.write("policy.yaml", fmt.Sprintf("{apiVersion: chancery.dev/v1alpha1, kind: Policy, metadata: {name: %s, namespace: default}, "+
				"spec: {onDeny: %s, match: {kinds: [Mapping]}, rego: %q}}", name, onDeny, rego))
			s.awaitStatus(t, name+": ", name+": 2 matched, 1 failing, 0 waived")
		}
	}
}
