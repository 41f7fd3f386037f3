package endtoend

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/command"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

func TestPolicyThatCannotBeEvaluatedIsNotShownAsHealthy(t *testing.T) {
	t.Parallel()
	g := start(t, map[string]string{"all.yaml": join(clearTextListener(porttest.Free(t, 1)[0]),
		object("Mapping", "web", "hostname: shop.test, prefix: /, service: '127.0.0.1:9'"))})
	const conflict = `rego: "package chancery.route.hosts\nlimit := 1 if input.route.hosts[_]\nlimit := 2 if input.route.hosts[_]\ndeny contains \"many\" if limit > 5"`
	const unevaluated = `chancery_policy_unevaluated_objects{policy="hosts",tenant=""}`
	g.write("policy.yaml", objecttest.Manifest("Policy", "default/hosts", conflict))
	testenv.Eventually(t, "the metric counts the route", func() bool { return g.measurements()[unevaluated] == 1 })

	port := fmt.Sprint(g.health)
	status := expectCommand(t, 0, "policies: 0 active, 1 failed", "status", "--health-port", port)
	for _, want := range []string{"hosts is failing: it cannot be evaluated for 1 object", "platform  + Policy/default/hosts"} {
		if !strings.Contains(status, want) {
			t.Errorf("the status lacks %q:\n%s", want, status)
		}
	}
	if _, page := getLocal(t, g.health, "/ambassador/v0/diag/"); !strings.Contains(page, `<span class="tag error">cannot be evaluated</span>`) {
		t.Error("the page shows the policy as healthy")
	}
	out := &buffer{}
	code := command.Run(t.Context(), []string{"chancery", "policy", "rollback", "--health-port", port, "--state-dir", g.state}, nil, out, out)
	if code != 1 || !strings.Contains(out.String(), "delete policy.chancery.dev NAME`. That also removes its guards") {
		t.Errorf("the rollback exits with %d: %s", code, out)
	}

	g.write("policy.yaml", objecttest.Manifest("Policy", "default/hosts", strings.Replace(conflict, "limit := 2", "limit := 1", 1)))
	testenv.Eventually(t, "the metric is 0", func() bool {
		value, exists := g.measurements()[unevaluated]
		return exists && value == 0
	})
}
