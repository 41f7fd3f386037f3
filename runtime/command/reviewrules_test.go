package command

import (
	"fmt"
	"testing"
)

func platformPolicy(name, rego, spec string) string {
	return yamlObject(chanceryV1alpha1, "Policy", "name: "+name+", namespace: default", fmt.Sprintf("spec: {rego: %q, %s}", rego, spec))
}

func TestReviewNeedsAnApprovalOfLooserRules(t *testing.T) {
	policy := func(spec string) fileTexts {
		return fileTexts{"base/policy.yaml": platformPolicy("timeout", timeoutGuardrail, spec)}
	}
	waiver := fileTexts{"base/waiver.yaml": yamlObject(chanceryV1alpha1, "PolicyException", "name: tidy, namespace: default",
		"spec: {policy: timeout, target: {kind: HTTPRoute, namespace: default, name: '*'}, owner: o, reason: r, expires: '2099-01-01T00:00:00Z'}")}
	waived := func(name, args string, exit int, want ...string) reviewCase {
		return reviewCase{name: name, base: policy(""), change: waiver, script: slowRoute, args: "base " + args, exit: exit, want: want}
	}
	runReviews(t, reviewedShop, []reviewCase{
		waived("own exception", "", exitErrors, "Failed: rules may loosen.", "Rules that may loosen\nadded: PolicyException/default/tidy\n",
			`target.name: "*"`, "newly waives: HTTPRoute/default/shop", "Next step: If the changed rules are intended"),
		waived("approved", "--fail-on errors,tests", 0, "Rules that may loosen"),
		waived("comment", "--format markdown", exitErrors, "**Failed: rules may loosen", "### Rules that may loosen"),
		waived("annotation", "--format github", exitErrors, "::error file=base/waiver.yaml,line=2"),
		waived("JSON", "--format json", exitErrors, `"needsApproval"`),
		{name: "step 2 of the guardrails guide", base: policy("enforcement: warn, onDeny: report"), change: policy("enforcement: deny, onDeny: report"),
			want: []string{"Changed rules\nchanged: Policy/default/timeout\n    enforcement: \"warn\" -> \"deny\"\n"}},
		{name: "step 3 of the guardrails guide", base: policy("enforcement: deny, onDeny: report"), change: policy("enforcement: deny, onDeny: remove"),
			want: []string{`onDeny: "report" -> "remove"`}},
	})
}

func TestReviewEvaluatesAnEditAsAnUpdate(t *testing.T) {
	const routes = "match: {kinds: [HTTPRoute]}, "
	rule := func(condition, spec string) fileTexts {
		return fileTexts{"base/policy.yaml": platformPolicy("p", "package chancery.admission.p\ndeny contains \"frozen\" if "+condition, spec)}
	}
	const creation, update = `input.operation == "CREATE"`, `input.operation == "UPDATE"`
	byLabel := rule("input.old.spec != input.object.spec", "match: {kinds: [HTTPRoute], labels: {frozen: 'yes'}}")
	const label = `sed -i '0,/name: shop/s//&, labels: {frozen: "yes"}/' base/shop.yaml; git commit -qam label; git branch -qf main; `
	const unlabel = `sed -i 's/, labels: {[^}]*}//' base/shop.yaml; `
	ofTenant := fileTexts{"base/tenant.yaml": yamlObject(chanceryV1alpha1, "Tenant", "name: blog", "spec: {owner: o, namespaces: [blog]}") +
		yamlObject(chanceryV1alpha1, "Policy", "name: p, namespace: blog", fmt.Sprintf("spec: {rego: %q}", "package chancery.tenants.blog.p\ndeny contains \"frozen\" if "+update)) +
		yamlObject("v1", "Service", "name: blog, namespace: blog", "spec: {ports: [{port: 80}]}")}
	denied := []string{"error: frozen"}
	runReviews(t, reviewedShop, []reviewCase{
		{name: "edit under a rule for creations", base: rule(creation, routes), script: slowRoute, unwanted: []string{"frozen", "Also in the base"}},
		{name: "creation", base: rule(creation, routes), change: fileTexts{"base/blog.yaml": deployedRoute("blog", "blog.example.com")}, exit: exitErrors, want: denied},
		{name: "new rule for creations", change: rule(creation, routes), unwanted: []string{"frozen"}},
		{name: "rule that stops stored routes", base: rule(creation, routes), change: rule(creation, routes+"onDeny: remove"), exit: exitErrors, want: denied},
		{name: "edit under a rule for updates", base: rule(update, routes), script: slowRoute, exit: exitErrors, want: append(denied, "1 route compared")},
		{name: "unchanged under a rule for updates", change: rule(update, routes), unwanted: []string{"frozen"}},
		{name: "stored violation", change: rule("input.operation", routes+"onDeny: report"), exit: exitErrors, want: denied},
		{name: "edit that removes the label", base: byLabel, script: label + unlabel + slowRoute, exit: exitErrors, want: denied},
		{name: "only the label is removed", base: byLabel, script: label + unlabel},
		{name: "a tenant's policy", base: ofTenant, script: "sed -i s/80/81/ base/tenant.yaml", exit: exitErrors, want: denied},
	})
}
