package policies_test

import (
	"testing"

	"github.com/chancery-gateway/chancery/policies"
	"github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

func TestMutatedLabelsSelectAdmissionPolicies(t *testing.T) {
	t.Parallel()
	setsDefault := func(id, label, match string) string {
		rule := `mutate contains {"op": "default", "path": "metadata.labels.` + label + `", "value": "yes"}`
		return regoPolicy(id, "admission", rule, "writes: [metadata.labels], match: {kinds: [HTTPRoute], labels: {"+match+"}}")
	}
	const public = "match: {labels: {public: 'yes'}}"
	in := install(t, policies.Options{Point: api.PointCompile}, clearTextPlatform+
		doc(ownV1, "Tenant", "/shop", "owner: o, namespaces: [shop], hosts: [shop.test]")+
		routeWith("shop/plain", "")+routeWith("shop/private, labels: {public: 'no'}", "")+
		setsDefault("platform/first", "public", "")+
		regoPolicy("platform/owner", "admission", `deny contains "owner"`, public))
	in.expect("error 040 plain: owner")

	in.apply(setsDefault("platform/second", "scanned", "public: 'yes'") +
		regoPolicy("platform/scan", "admission", `deny contains "scan"`, "match: {labels: {scanned: 'yes'}}") +
		regoPolicy("shop/own", "tenants.shop", `deny contains "own" if input.object.kind == "HTTPRoute"`, public))
	in.expect("error 040 plain: own", "error 040 plain: owner", "error 040 plain: scan")

	in.remove("Policy/platform/first")
	in.expect()
}

func TestStoredLabelsSelectOnlyRulesThatReadTheStoredVersion(t *testing.T) {
	t.Parallel()
	const rules = `deny contains "immutable" if input.old.metadata.labels != object.get(input.object.metadata, "labels", {})
deny contains "owner" if not input.object.metadata.labels.owner`
	in := install(t, policies.Options{Point: api.PointWebhook},
		regoPolicy("platform/p", "admission", rules, "match: {kinds: [HTTPRoute], labels: {locked: 'yes'}}"))
	review := func(storedLabels string) []string {
		edited := objectOf(t, routeWith("shop/x", ""))
		stored := objectOf(t, routeWith("shop/x, labels: {"+storedLabels+"}", ""))
		return policyMessages(in.Review(in.objects, edited, stored, "UPDATE").Findings)
	}
	testenv.EqualLines(t, review("locked: 'yes'"), "error 040 x: immutable")
	testenv.EqualLines(t, review("locked: 'no'"))
}
