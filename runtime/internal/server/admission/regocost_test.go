package admission

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

const shopTenant = `{apiVersion: chancery.dev/v1alpha1, kind: Tenant, metadata: {name: shop}, spec: {owner: o, namespaces: [shop], hosts: [shop.test]}}`

func shopRules(name, fields, rules string) string {
	rego := "package chancery.tenants.shop." + name + "\nimport rego.v2\n" + rules
	return fmt.Sprintf(`{apiVersion: chancery.dev/v1alpha1, kind: Policy, metadata: {name: %s, namespace: shop}, spec: {%s rego: %q}}`, name, fields, rego)
}

func TestCostlyRegoIsRejectedWithoutTheSharedLocks(t *testing.T) {
	testenv.Integration(t)
	t.Parallel()
	// Each half of the chain is cheap alone.
	chain := func(first string) string {
		rules := "warn contains \"w\" if false\na0 := " + first + "\n"
		for i := range 12 {
			rules += fmt.Sprintf("a%d := [a%d, a%[2]d]\n", i+1, i)
		}
		return rules
	}
	c := newCluster(t, shopTenant, shopRules("first", "", chain("1")))
	second := shopRules("second", "", chain("data.chancery.tenants.shop.first.a12")+"b := [a12, a12, a12, a12, a12, a12]")

	c.reviewer.mu.Lock()
	defer c.reviewer.mu.Unlock()
	c.reviewer.running = nil
	c.expect(second, "", false, "Policy/shop/second spec.rego: loading the Rego of tenant shop takes more than")
	testenv.Same(t, "dry runs", c.reviewer.Trial.Compiles(), 0)
	if r := c.reviewer.mutate(&admissionRequest{Operation: "CREATE", Object: c.json(second)}); !r.Allowed {
		t.Errorf("the mutating webhook responds with %v", r.Status)
	}
}

func TestOnlyChangedRegoIsRejectedForLackOfTime(t *testing.T) {
	t.Parallel()
	const rule = `warn contains "w" if input.route.timeout_ms == 1`
	stored := shopRules("p", "", rule)
	for name, x := range map[string]struct {
		operation, object string
		allowed           bool
	}{
		"new text":              {"UPDATE", shopRules("p", "", rule+"0"), false},
		"other kinds":           {"UPDATE", shopRules("p", "match: {kinds: [Ingress]},", rule), false},
		"other namespaces":      {"UPDATE", shopRules("p", "match: {namespaces: [shop]},", rule), true},
		"a deletion":            {"DELETE", "null", true},
		"the platform's Policy": {"CREATE", routeRule(rule), true},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, shopTenant, stored)
			ended, cancel := context.WithCancel(t.Context())
			cancel()
			r := c.reviewer.validateInTime(ended, &admissionRequest{Operation: x.operation, Object: c.json(x.object), OldObject: c.json(stored)})
			text, _ := json.Marshal(r)
			if r.Allowed != x.allowed || !r.Allowed && !strings.Contains(r.Status.Message, "CH-POLICY-050") {
				t.Errorf("got %s, want allowed: %t", text, x.allowed)
			}
		})
	}
}

func TestCheapRegoIsAdmittedBehindADryRunOfItsTenant(t *testing.T) {
	t.Parallel()
	policy := shopRules("p", "", `warn contains "w" if input.route.timeout_ms == 2`)
	newCluster(t, shopTenant).expect(policy, "", true, "") // The cost is now known, so no child process runs in the bubble.
	c := newCluster(t, shopTenant)
	synctest.Test(t, func(t *testing.T) {
		endTurn, _ := c.reviewer.checkCostInTurn(t.Context(), &admissionRequest{Operation: "CREATE", Object: c.json(policy)})
		defer endTurn()
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		r := c.reviewer.validateInTime(ctx, &admissionRequest{Operation: "CREATE", Object: c.json(policy)})
		testenv.Same(t, "allowed", r.Allowed, true)
		testenv.Same(t, "dry runs", c.reviewer.Trial.Compiles(), 0)
	})
}

func TestReviewEndsTheTenantsTurn(t *testing.T) {
	t.Parallel()
	c := newCluster(t, shopTenant)
	c.expect(shopRules("p", "", `warn contains "w" if input.route.timeot_ms == 1`), "", false, "CH-POLICY-023")
	c.expect(shopRules("p", "", `warn contains "w" if input.route.timeout_ms == 1`), "", true, "")
}
