package rulediff_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/policies"
	"github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/rulediff"
	"github.com/chancery-gateway/chancery/snapshot/source/files"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

func own(kind, metadata, spec string) string {
	return fmt.Sprintf("---\n{apiVersion: chancery.dev/v1alpha1, kind: %s, metadata: {%s}, spec: {%s}}\n", kind, metadata, spec)
}

func tenant(spec string) string { return own("Tenant", "name: shop", "owner: anna, "+spec) }

func policy(rules, spec string) string {
	return own("Policy", "name: p, namespace: platform", fmt.Sprintf("rego: %q, %s", "package chancery.admission.p\n"+rules, spec))
}

func exception(name, target, year string) string {
	return own("PolicyException", "namespace: platform, name: "+name,
		"policy: p, owner: o, reason: r, expires: '"+year+"-01-01T00:00:00Z', target: {kind: HTTPRoute, namespace: shop, "+target+"}")
}

func namespace(labels string) string {
	return "---\n{apiVersion: v1, kind: Namespace, metadata: {name: shop, labels: {" + labels + "}}}\n"
}

const (
	route       = "---\n{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: web, namespace: shop}, spec: {}}\n"
	denyRoutes  = `deny contains "no" if input.object.kind == "HTTPRoute"`
	suppliedPkg = "# METADATA\n# custom: {enforcement: warn, defaults: {token: a, max: 1}}\npackage chancery.admission.file\n" +
		`deny contains "no" if input.object.metadata.name == input.parameters.token`
)

func compare(t *testing.T, old, now string) []rulediff.Change {
	t.Helper()
	supply := &policies.Supply{Modules: []engine.Module{{File: "file.rego", Text: []byte(suppliedPkg)}}}
	sideOf := func(manifests string) rulediff.Side {
		s, err := files.Load([]string{"-"}, strings.NewReader(manifests))
		if err != nil {
			t.Fatal(err)
		}
		a := policies.New(policies.Options{Point: api.PointCLI, Namespaces: []string{"platform"}, Tenancy: tenancy.Enforce,
			Supply: func() *policies.Supply { return supply }})
		admitted, found := a.Admit(s)
		return rulediff.Side{Admitter: a, Objects: s, Admitted: admitted, Diagnostics: found}
	}
	return rulediff.Compare(sideOf(old), sideOf(now))
}

// expectReasons checks that the edit is listed, and that want is a part of its reasons for an approval. "" stands for none.
func expectReasons(t *testing.T, old, now, want string) {
	t.Helper()
	changes := compare(t, old, now)
	var reasons []string
	for _, c := range changes {
		reasons = append(reasons, c.NeedsApproval...)
	}
	got := strings.Join(reasons, "; ")
	if len(changes) == 0 || (got == "") != (want == "") || !strings.Contains(got, want) {
		t.Errorf("got %d changes with the reasons %q, want %q", len(changes), got, want)
	}
}

func TestOnlyTheTighterGrantPasses(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ wide, narrow, reason string }{
		{"hosts: ['*.a.test']", "hosts: [x.a.test]", "hosts gains *.a.test"},
		{"hosts: [a.test]", "paths: [{host: a.test, prefix: /x}]", "hosts gains a.test"},
		{"paths: [{host: a.test, prefix: /x}]", "paths: [{host: a.test, prefix: /x/y}]", "paths gains a.test/x"},
		{"hosts: [a.test]", "hosts: [a.test], except: [a.test/x]", "except no longer withholds a.test/x"},
		{"hosts: ['*.test'], except: [x.a.test]", "hosts: ['*.test'], except: ['*.a.test']", "except no longer withholds *.a.test"},
		{"hosts: ['*.test', x.a.test], except: ['*.a.test']", "hosts: ['*.test'], except: ['*.a.test']", "except no longer withholds x.a.test"},
		{"ports: [1, 2]", "ports: [2]", "ports gains 1"},
		{"secrets: ['pay/*']", "secrets: [pay/tls]", "secrets gains pay/*"},
		{"backends: ['pay/*']", "backends: [pay/api]", "backends gains pay/*"},
		{"backends: [10.0.0.0/8]", "backends: [10.0.0.0/24]", "backends gains 10.0.0.0/8"},
		{"backends: ['*.a.test', pay/x.a.test]", "backends: ['*.a.test']", "backends gains pay/x.a.test"},
		{"", "gateways: [edge/public]", "no longer restricts the Gateways"},
		{"gateways: [edge/public]", "gateways: []", "gateways gains edge/public"},
		{"infrastructure: {loadBalancer: true}", "", "infrastructure.loadBalancer is granted"},
		{"infrastructure: {labels: ['a*']}", "infrastructure: {labels: [ab]}", "infrastructure.labels gains a*"},
		{"infrastructure: {annotations: [a]}", "infrastructure: {annotations: ['a=']}", "infrastructure.annotations gains a"},
		{"limits: {Ingress: 2}", "limits: {Ingress: 1}", "limits allows more of Ingress"},
		{"", "limits: {Ingress: 0}", "limits allows more of Ingress"},
		{"", "maxRouteSize: 5", "maxRouteSize becomes unlimited"},
		{"maxBufferedBytes: 9000", "maxBufferedBytes: 8000", "maxBufferedBytes is raised"},
		{"maxRouteHeapMiB: 97", "", "maxRouteHeapMiB is raised"},
		{"", "maxRouteHeapMiB: 95", "maxRouteHeapMiB is raised"},
		{"", "maxPolicies: 19", "maxPolicies is raised"},
		{"maxPolicies: 21", "", "maxPolicies is raised"},
	} {
		t.Run(c.reason, func(t *testing.T) {
			t.Parallel()
			wide, narrow := tenant("namespaces: [shop], "+c.wide), tenant("namespaces: [shop], "+c.narrow)
			expectReasons(t, wide, narrow, "")
			expectReasons(t, narrow, wide, c.reason)
		})
	}
}

func TestOnlyAStepUpTheLadderPasses(t *testing.T) {
	t.Parallel()
	ladder := []string{"enforcement: audit, onDeny: remove", "enforcement: warn", "onDeny: report", "onDeny: keepLastGood", "onDeny: remove"}
	for i, higher := range ladder[1:] {
		expectReasons(t, policy(denyRoutes, ladder[i]), policy(denyRoutes, higher), "")
		expectReasons(t, policy(denyRoutes, higher), policy(denyRoutes, ladder[i]), "less strictly")
	}
}

func TestEditsThatNeedAnApproval(t *testing.T) {
	t.Parallel()
	const mutate, writes = `mutate contains {"op": "default", "path": "metadata.labels.a", "value": "b"}`, "writes: [metadata.labels], "
	const freeze = `deny contains "no" if input.operation == "CREATE"`
	ofFile := func(name, spec string) string {
		return own("Policy", "namespace: platform, name: "+name, "package: chancery.admission.file, "+spec)
	}
	ofTenant := func(spec string) string {
		rego := fmt.Sprintf("rego: %q, ", "package chancery.tenants.shop.own\n"+denyRoutes)
		return tenant("namespaces: [shop]") + own("Policy", "name: own, namespace: shop", rego+spec)
	}
	listed, selecting := tenant("namespaces: [shop], maxRouteSize: 5"), tenant("namespaceSelector: {team: shop}")
	both := tenant("namespaces: [shop], namespaceSelector: {team: shop}")
	denying := policy(denyRoutes, "")
	inProd := policy(denyRoutes, "match: {namespaceSelector: {matchLabels: {env: prod}}}")
	unlessExempt := policy(denyRoutes, "match: {namespaceSelector: {matchExpressions: [{key: exempt, operator: DoesNotExist}]}}")
	all := exception("all", "name: '*'", "2098")
	scoped := exception("x", "name: web, hosts: ['*.a.test'], paths: [/a]", "2098")
	for name, c := range map[string]struct{ old, now, reason string }{
		"new policy":                         {route, policy(denyRoutes, ""), ""},
		"new mutation":                       {route, policy(mutate, writes), "mutates or merges"},
		"enforced mutation":                  {policy(mutate, writes+"enforcement: audit"), policy(mutate, writes), "mutates or merges"},
		"removed policy":                     {policy(denyRoutes, ""), route, "policy p no longer applies"},
		"other Rego":                         {policy(denyRoutes, ""), policy(freeze, ""), "more than enforcement"},
		"fails open":                         {policy(denyRoutes, ""), policy(denyRoutes, "onFailure: open"), "more than enforcement"},
		"default onDeny":                     {policy(denyRoutes, "onDeny: remove"), policy(denyRoutes, ""), ""},
		"default onDeny of a creation":       {policy(freeze, "onDeny: remove"), policy(freeze, ""), "less strictly"},
		"replaced defaults":                  {route, ofFile("a", ""), "replaces the defaults of package chancery.admission.file"},
		"defaults with a lower step":         {route, ofFile("file", "enforcement: audit"), "less strictly"},
		"defaults with a higher step":        {route, ofFile("file", "enforcement: deny"), ""},
		"restored defaults":                  {ofFile("file", "enforcement: deny"), route, "less strictly"},
		"second instance":                    {ofFile("a", ""), ofFile("a", "") + ofFile("b", "enforcement: audit"), ""},
		"a tenant's policy":                  {ofTenant(""), ofTenant("enforcement: audit"), ""},
		"new exception":                      {route, all, "it waives policy p"},
		"removed exception":                  {all, route, ""},
		"covered exception":                  {all, scoped, ""},
		"narrower scope":                     {scoped, exception("y", "name: web, hosts: [x.a.test], paths: [/a/b]", "2097"), ""},
		"other path":                         {scoped, exception("x", "name: web, hosts: ['*.a.test'], paths: [/ab]", "2098"), "it waives"},
		"removed scope":                      {scoped, exception("x", "name: web", "2098"), "it waives"},
		"later expiry":                       {all, exception("all", "name: '*'", "2099"), "it waives"},
		"new owner":                          {listed, strings.Replace(listed, "anna", "ben", 1), ""},
		"new Tenant":                         {route, route + listed, "namespace shop joins"},
		"removed Tenant":                     {route + listed, route, "namespace shop leaves"},
		"removed with its last route":        {route + listed, namespace(""), ""},
		"routes in another repository":       {listed, namespace(""), "namespace shop leaves"},
		"unknown selected namespaces":        {selecting, route, "not in the input"},
		"other selector":                     {selecting, tenant("namespaceSelector: {team: pay}"), "namespaceSelector changes"},
		"label joins":                        {selecting + namespace(""), selecting + namespace("team: shop"), "namespace shop joins"},
		"label leaves a match":               {inProd + namespace("env: prod"), inProd + namespace("env: dev"), "out of the match of policy p"},
		"new exempt Namespace":               {unlessExempt, unlessExempt + namespace("exempt: 'yes'"), "out of the match of policy p"},
		"idle member removed":                {selecting + namespace("team: shop"), selecting, ""},
		"listed and selected member removed": {both + namespace("team: shop"), both + denying, ""},
		"member removed, route kept":         {selecting + route + namespace("team: shop"), selecting + route, "namespace shop leaves"},
		"idle member loses its label":        {selecting + namespace("team: shop"), selecting + namespace(""), "namespace shop leaves"},
		"idle member dropped":                {both + namespace(""), selecting, "namespace shop leaves"},
		"removed with an idle member":        {selecting + namespace("team: shop"), "", "namespace shop leaves"},
		"Namespace removed, route kept":      {inProd + route + namespace("env: prod"), inProd + route, "out of the match of policy p"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			expectReasons(t, c.old, c.now, c.reason)
		})
	}
	for name, now := range map[string]string{"other label": route + namespace("env: prod, a: b"), "removed with its last route": ""} {
		testenv.Same(t, name, len(compare(t, inProd+route+namespace("env: prod"), inProd+now)), 0)
	}
	testenv.Same(t, "idle Namespace removed", len(compare(t, inProd+namespace("env: prod"), inProd)), 0)
}

func TestChangeHasValuesAndRoutesButNoParameters(t *testing.T) {
	t.Parallel()
	base := route + policy(denyRoutes, "")
	withToken := func(token string) string {
		return own("Policy", "namespace: platform, name: a", "package: chancery.admission.file, parameters: {max: 2, token: "+token+"}")
	}
	for name, c := range map[string]struct{ old, now, want string }{
		"exception":         {base, base + exception("x", "name: web", "2098"), `"waived":["HTTPRoute/shop/web"]`},
		"removed exception": {base + exception("x", "name: web", "2098"), base, `"denied":["HTTPRoute/shop/web"]`},
		"new policy":        {route, base, `{"name":"rego","hidden":true}],"denied":["HTTPRoute/shop/web"]`},
		"lower step": {base, route + policy(denyRoutes, "enforcement: warn"),
			`"fields":[{"name":"enforcement","before":"\"deny\"","after":"\"warn\""}],"waived":["HTTPRoute/shop/web"]`},
		"parameter": {withToken("old"), withToken("new"), `"fields":[{"name":"parameters.token","hidden":true}]`},
	} {
		text, err := json.Marshal(compare(t, c.old, c.now))
		if err != nil || !strings.Contains(string(text), c.want) {
			t.Errorf("%s: got %s, %v, want %s", name, text, err, c.want)
		}
	}
}
