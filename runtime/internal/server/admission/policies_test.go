package admission

import (
	"strings"
	"testing"

	utilnet "k8s.io/apimachinery/pkg/util/net"
)

func TestPolicyThatMatchesNothingGetsAWarning(t *testing.T) {
	c := newCluster(t, mappings.route("name: a, namespace: shop, labels: {tier: public}", "/a/"),
		`{apiVersion: v1, kind: Namespace, metadata: {name: shop, labels: {stage: production}}}`,
		`{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: b, namespace: other}, spec: {hostname: b.test, prefix: /, service: web}}`,
		`{apiVersion: chancery.dev/v1alpha1, kind: Tenant, metadata: {name: other}, spec: {owner: o, namespaces: [other], hosts: [b.test]}}`)
	for _, x := range []struct{ namespace, match, key, hint string }{
		{"edge", "namespaces: [shop]", "", ""},
		{"edge", "namespaces: [shpo]", "namespaces", "shop"},
		{"edge", "labels: {teir: public}", "labels", "tier"},
		{"edge", "labels: {tier: pubic}", "labels", "tier=public"},
		{"edge", "namespaceSelector: {matchLabels: {stage: prodution}}", "namespaceSelector", "stage=production"},
		{"edge", "namespaces: [other], labels: {tier: public}", "labels", ""},
		{"edge", "excludedNamespaces: ['*']", "excludedNamespaces", ""},
		{"edge", "kinds: [Ingress]", "kinds", ""},
		{"other", "kinds: [Mapping]", "", ""},
		{"other", "labels: {tier: public}", "labels", ""},
		{"other", "namespaces: [shpo]", "namespaces", ""},
	} {
		t.Run(x.namespace+" "+x.match, func(t *testing.T) {
			root := map[string]string{"edge": "route", "other": "tenants.other"}[x.namespace]
			policy := policyWith(`rego: "package chancery.` + root + `.p\nwarn contains \"w\" if input.route", match: {` + x.match + "}")
			allowed, text := c.review(strings.Replace(policy, "edge", x.namespace, 1), "")
			hasKey := strings.Contains(text, "matches no object: match."+x.key)
			hasHint := strings.Contains(text, `did you mean "`+x.hint)
			if !allowed || hasKey != (x.key != "") || hasHint != (x.hint != "") {
				t.Errorf("allowed is %t with %q", allowed, text)
			}
		})
	}
}

func TestDryRunNamesAPolicyThatItSkips(t *testing.T) {
	const exception = `{apiVersion: chancery.dev/v1alpha1, kind: PolicyException, metadata: {name: x, namespace: edge},
		spec: {policy: rule, target: {kind: Mapping, namespace: shop, name: a}, owner: a, reason: b, expires: "2099-01-01T00:00:00Z"}}`
	for points, isSkipped := range map[string]bool{"compile": true, "compile, webhook": false} {
		policy := policyWith("library: require_auth, points: [" + points + "]")
		c := newCluster(t, mappings.route("name: a, namespace: shop", "/a/"), policy, exception)
		for _, q := range []*admissionRequest{
			{Operation: "CREATE", DryRun: true, Object: c.json(policy)},
			{Operation: "DELETE", DryRun: true, OldObject: c.json(exception)},
		} {
			text := strings.Join(c.reviewer.validate(t.Context(), q).Warnings, "\n")
			if strings.Contains(text, "has not evaluated policy rule") != isSkipped || strings.Contains(text, "would add") == isSkipped {
				t.Errorf("%s with points %s: %s", q.Operation, points, text)
			}
		}
	}
}

func TestWarningsAreValidHeaders(t *testing.T) {
	c := newCluster(t, routeRule(`warn contains "one\r\n\ttwo\u0085three" if input.route`))
	_, text := c.review(mappings.route("name: a, namespace: shop", "/a/"), "")
	if _, err := utilnet.NewWarningHeader(299, "", text); err != nil || !strings.Contains(text, "one two three") {
		t.Errorf("got %q, error %v", text, err)
	}
}

func TestCeilingMatchesRoutesOfOtherKinds(t *testing.T) {
	c := newCluster(t, httpRoutes.route("name: a, namespace: shop", "/a/"))
	for match, isEmpty := range map[string]bool{
		"kinds: [Module, Mapping], namespaces: [shop]": false,
		"kinds: [RoutePolicy], namespaces: [shop]":     true,
		"kinds: [Module, Mapping], namespaces: [shpo]": true,
		"kinds: [RoutePolicy, HTTPRoute]":              false,
		"kinds: [Ingress]":                             true,
	} {
		allowed, text := c.review(policyWith(`rego: "package chancery.merge.p\nresolve := {}", match: {`+match+"}"), "")
		if !allowed || strings.Contains(text, "CH-POLICY-120") != isEmpty {
			t.Errorf("%s: allowed is %t with %q", match, allowed, text)
		}
	}
}
