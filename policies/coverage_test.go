package policies_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/policies"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

func TestEmptyMatchNamesTheKeyThatExcludesEverything(t *testing.T) {
	t.Parallel()
	excludes := func(key, value, help string) string {
		return fmt.Sprintf("match.%s is %s, which excludes everything (%s)", key, value, help)
	}
	const nothing = "there is none that its rules can evaluate (no action is needed if the objects are created later)"
	rows := map[string]struct{ root, match, want string }{
		"selects":          {"route", "namespaces: [shop]", ""},
		"kind":             {"route", "kinds: [HTTPRout]", excludes("kinds", `["HTTPRout"]`, `did you mean "HTTPRoute"?`)},
		"swapped":          {"route", "namespaces: [shpo]", excludes("namespaces", `["shpo"]`, `did you mean "shop"?`)},
		"assumed":          {"route", "namespaces: [wiki]", excludes("namespaces", `["wiki"]`, "")},
		"tenant":           {"route", "tenants: [retaill]", excludes("tenants", `["retaill"]`, `did you mean "retail"?`)},
		"label":            {"route", "labels: {tier: wab}", excludes("labels", `{"tier":"wab"}`, `did you mean "tier=web"?`)},
		"selector":         {"route", "namespaceSelector: {matchLabels: {env: prud}}", excludes("namespaceSelector", `{"matchLabels":{"env":"prud"}}`, `did you mean "env=prod"?`)},
		"route-mutated":    {"route", "labels: {added: a}", ""},
		"object-mutated":   {"admission", "labels: {added: a}", ""},
		"merge-defaults":   {"merge", "kinds: [Module, Mapping]", ""},
		"merge-service":    {"merge", "namespaces: [bank]", excludes("namespaces", `["bank"]`, "")},
		"host-of-route":    {"host", "namespaces: [shop]", excludes("namespaces", `["shop"]`, "")},
		"route-of-gateway": {"route", "kinds: [Gateway]", excludes("kinds", `["Gateway"]`, "")},
		"unserved":         {"route", "namespaces: [blog]", ""},
	}
	manifests := clearTextPlatform + namespaceWith("shop", "env: prod") + routeWith("shop/x, labels: {tier: web}", "") +
		gatewayRoute("HTTPRoute", "blog/x", "missing", "") +
		doc(ownV1, "Tenant", "/retail", "owner: o, namespaces: [shop]") + doc(ownV1, "Tenant", "/idle", "owner: o, namespaces: [idle]") +
		regoPolicy("platform/mutation", "admission", `mutate contains {"op": "set", "path": "metadata.labels.added", "value": "a"}`,
			"writes: [metadata.labels], match: {kinds: [HTTPRoute]}") +
		regoPolicy("platform/broken", "route", "deny contains x", "match: {namespaces: [none]}") +
		regoPolicy("idle/own", "tenants.idle", neverDenies, "") + regoPolicy("shop/own", "tenants.retail", neverDenies, "")
	for name, c := range rows {
		rule := neverDenies
		if c.root == "merge" {
			rule = `resolve := {} if input.kind == "Listener"`
		}
		manifests += doc(ownV1, "Policy", "platform/"+name,
			fmt.Sprintf("rego: %q, match: {%s}", "package chancery."+c.root+".p\n"+rule, c.match))
	}
	in := install(t, policies.Options{}, manifests)
	assumed := objectOf(t, routeWith("wiki/x", ""))
	assumed.Assumed = true
	in.put(assumed)
	notes := in.EmptyMatches(in.Policies()...)
	noteOn := func(id string) string {
		d, found := notes[in.policy(id).ID]
		if !found {
			return ""
		}
		return strings.TrimPrefix(d.Message, "the policy matches no object: ") + " (" + d.Help + ")"
	}
	for name, c := range rows {
		testenv.Same(t, name, noteOn(name), c.want)
	}
	testenv.Same(t, "broken policy", noteOn("broken"), "")
	testenv.Same(t, "tenant with objects", noteOn("retail/own"), "")
	testenv.Same(t, "tenant without objects", noteOn("idle/own"), nothing)
	testenv.Same(t, "policies for an assumed object", len(in.Verdict(assumed.Ref).Asked), 0)
	var decided []*policies.Verdict
	for v := range in.Decisions() {
		decided = append(decided, v)
	}
	testenv.Same(t, "decisions without the assumed object", len(decided), 7)
	for range in.Decisions() {
		break // The runtime panics if the iterator continues.
	}
}

func TestWhySkippedNamesTheFirstReason(t *testing.T) {
	t.Parallel()
	const merges = `resolve := {} if input.kind == "Listener"`
	in := install(t, policies.Options{}, shopTenant+
		regoPolicy("platform/routes", "route", neverDenies, "")+
		regoPolicy("platform/hosts", "host", neverDenies, "")+
		regoPolicy("platform/webhook", "route", neverDenies, "points: [webhook]")+
		regoPolicy("platform/bank", "route", neverDenies, "match: {namespaces: [bank]}")+
		regoPolicy("platform/prod", "route", neverDenies, "match: {namespaceSelector: {matchLabels: {env: prod}}}")+
		regoPolicy("platform/apps", "route", neverDenies, "match: {kinds: [App.example.com]}")+
		regoPolicy("platform/broken", "route", "deny contains x", "match: {namespaces: [shop]}")+
		regoPolicy("platform/merges", "merge", merges, "")+
		regoPolicy("platform/unloaded", "merge", "resolve := x", "onFailure: open")+
		regoPolicy("shop/own", "tenants.shop", `deny contains "no" if input.route.cleartext`, ""))
	route, ofBank := objectOf(t, routeWith("shop/x", "")), objectOf(t, routeWith("bank/x", ""))
	secret := &snapshot.Object{Ref: snapshot.Ref{Kind: "Secret", Namespace: "shop", Name: "a"}}
	const noRoute = "it evaluates routes, and none was compiled from this object"
	for name, c := range map[string]struct {
		policy   string
		object   *snapshot.Object
		mayMatch bool
		reason   string
	}{
		"route":              {"routes", route, true, noRoute},
		"host":               {"hosts", route, false, "it evaluates hosts, and none was compiled from this object"},
		"Secret":             {"routes", secret, false, "policies do not receive the kind Secret"},
		"other point":        {"webhook", route, false, `points is ["webhook"], without "cli"`},
		"other namespace":    {"bank", route, false, `match.namespaces is ["bank"], found "shop"`},
		"missing Namespace":  {"prod", route, true, `match.namespaceSelector is {"matchLabels":{"env":"prod"}}, found {}`},
		"custom object":      {"apps", generatedFromApp(t, routeWith("shop/x", "")), true, noRoute},
		"broken route rule":  {"broken", route, true, noRoute},
		"merge policy":       {"merges", route, true, "it is a merge policy, and the object has no claim"},
		"broken merge rule":  {"unloaded", route, true, "it has an error, so it is off"},
		"own tenant":         {"shop/own", route, true, noRoute},
		"outside the tenant": {"shop/own", ofBank, false, "it applies only to tenant shop"},
	} {
		p := in.policy(c.policy)
		testenv.Same(t, name, in.WhySkipped(p, c.object), c.reason)
		testenv.Same(t, name+", may match", in.MayMatch(p, c.object), c.mayMatch)
	}
	for id, want := range map[string]bool{"routes": true, "broken": false, "webhook": false} {
		testenv.Same(t, "evaluates "+id, in.Evaluates(in.policy(id)), want)
	}
	testenv.EqualLines(t, in.Skipped(route), "routes", "shop/own", "broken")
}
