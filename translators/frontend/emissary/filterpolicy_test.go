package emissary

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestFilterPolicyFailsClosedForUnusualRules(t *testing.T) {
	t.Parallel()
	const jwt = "filters: [{name: jwt}]"
	var exemptions []string
	for i := range maxExemptions + 1 {
		exemptions = append(exemptions, fmt.Sprintf("{path: /open%d}", i))
	}
	long := "/" + strings.Repeat("a", 300)
	for _, c := range []struct{ name, spec, closed, open string }{
		{"unreadable ambassador_id", "ambassador_id: [1], rules: [{" + jwt + "}]", "a.test/", ""},
		{"unreadable precedence", "rules: [{path: /open, precedence: 9}, {precedence: high, " + jwt + "}]", "a.test/open", ""},
		{"huge precedence", "rules: [{path: /open, precedence: 9}, {precedence: -1e18, " + jwt + "}]", "a.test/open", ""},
		{"too many exemptions", "rules: [" + strings.Join(exemptions, ", ") + ", {" + jwt + "}]", "a.test/open64", "a.test/open63"},
		{"named port", "rules: [{host: 'a.test:http', " + jwt + "}]", "b.test/", ""},
		{"character class in the host", "rules: [{host: '[ab].test', " + jwt + "}]", "a.test/", "a.example/"},
		{"invalid host", "rules: [{host: 'a b.test', " + jwt + "}]", "b.test/", ""},
		{"pattern that Envoy cannot run", "rules: [{path: '" + long + "*b', " + jwt + "}]", "a.test" + long + "c", "a.test/b"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			closures := newFixture(t, resource("FilterPolicy", "p", c.spec)).translate(t, "FilterPolicy/p").Closures
			isClosed := func(request string) bool {
				return slices.ContainsFunc(closures, func(closure ir.Closure) bool { return selects(closure, request) })
			}
			wantValue(t, c.closed+" is closed", isClosed(c.closed), true)
			if c.open != "" {
				wantValue(t, c.open+" is closed", isClosed(c.open), false)
			}
		})
	}
}

func TestExemptionWithAnUnsupportedHostPatternIsIgnored(t *testing.T) {
	t.Parallel()
	f := newFixture(t, resource("FilterPolicy", "p", "rules: [{host: '?.test'}, {filters: [{name: jwt}]}]")).translate(t, "FilterPolicy/p")
	wantValue(t, "closures", len(f.Closures), 1)
}

func TestSingleNamespaceAppliesOnlyItsOwnFilterPolicies(t *testing.T) {
	t.Parallel()
	for namespace, closures := range map[string]int{"gw": 1, "app": 0} {
		t.Run(namespace, func(t *testing.T) {
			t.Parallel()
			w := newFixture(t, resource("FilterPolicy", namespace+"/p", "rules: [{filters: [{name: jwt}]}]"), func(o *Options) { o.SingleNamespace = true })
			wantValue(t, "closures", len(w.translate(t, "FilterPolicy/"+namespace+"/p").Closures), closures)
		})
	}
}

func TestSourceErrorForFilterPoliciesClosesEveryHost(t *testing.T) {
	t.Parallel()
	known := resource("FilterPolicy", "gw/known", "rules: []")
	for _, c := range []struct {
		name, docs, namespace, object, file string
		closures                            int
	}{
		{name: "first list fails", closures: 1},
		{name: "later watch fails", docs: known},
		{name: "unnamed document of a file", docs: known, file: "policies.yaml", closures: 1},
		{name: "object in the watched namespace", namespace: "gw", object: "p", closures: 1},
		{name: "object in another namespace", namespace: "app", object: "p"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			w := newFixture(t, c.docs, func(o *Options) { o.SingleNamespace = true })
			ref := snapshot.Ref{Group: snapshot.EmissaryGroup, Kind: "FilterPolicy", Namespace: c.namespace, Name: c.object}
			w.snapshot = w.snapshot.Derive(nil, nil, []snapshot.Diagnostic{{Severity: snapshot.Error, Object: ref, Position: snapshot.Position{File: c.file}}})
			wantValue(t, "closures", len(w.Ambient(w.view()).Closures), c.closures)
		})
	}
}
