package evaluate

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/envoy"
)

// everyRouteAPI has one route of each API in namespace shop, on Service web. The Gateway and a Tenant select the namespace by label.
const everyRouteAPI = `{apiVersion: v1, kind: Namespace, metadata: {name: shop, labels: {gateway: edge}}}
{apiVersion: chancery.dev/v1alpha1, kind: Tenant, metadata: {name: shop}, spec: {owner: o, hosts: [shop.test], namespaceSelector: {gateway: edge}}}
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: c}, spec: {controllerName: chancery.dev/gateway-controller}}
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: g, namespace: default}, spec: {gatewayClassName: c, listeners: [{name: http, port: 8081, protocol: HTTP, allowedRoutes: {namespaces: {from: Selector, selector: {matchLabels: {gateway: edge}}}}}]}}
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: r, namespace: shop}, spec: {parentRefs: [{name: g, namespace: default}], hostnames: [shop.test], rules: [{backendRefs: [{name: web, port: 80}]}]}}
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: i, namespace: shop, annotations: {kubernetes.io/ingress.class: ambassador}}, spec: {rules: [{host: shop.test, http: {paths: [{path: /i, pathType: Prefix, backend: {service: {name: web, port: {name: http}}}}]}}]}}
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: m, namespace: shop}, spec: {hostname: shop.test, prefix: /m/, service: web, resolver: endpoint}}
{apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, metadata: {name: web, namespace: shop, labels: {kubernetes.io/service-name: web}}, addressType: IPv4, ports: [{name: http, port: 8000}], endpoints: [{addresses: [10.0.0.1]}]}
`

// reported lists the severity, code and kind of each error and each diagnostic of a policy.
func (r *testReplica) reported() (out []string) {
	for _, d := range r.diagnostics {
		if d.Policy != "" || d.Severity == snapshot.Error {
			out = append(out, fmt.Sprint(d.Severity, " ", d.Code.ID, " ", d.Object.Kind))
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

func TestDenialsThatChangeNoRoute(t *testing.T) {
	const deny, fail = `deny contains "no" if true`, `deny contains "no" if to_number(input.point) > 1`
	const facts, routes = "match: {kinds: [Namespace, Service]}", "match: {kinds: [Mapping, Ingress, HTTPRoute]}, onDeny: report"
	objects := everyRouteAPI + serviceLine("shop", "", "")
	each := func(prefix string, kinds ...string) (out []string) {
		for _, kind := range kinds {
			out = append(out, prefix+" "+kind)
		}
		return out
	}
	plain := newTestReplica(t, nil)
	want := plain.serve(clusterState(t, objects))
	if len(plain.reported()) > 0 || !strings.Contains(want, "k8s/shop/web") {
		t.Fatalf("without policies: %s%v", want, plain.diagnostics)
	}
	for name, c := range map[string]struct {
		policy   string
		reported []string
	}{
		"facts":               {policyLine("p", "admission", facts, deny), each("error CH-POLICY-040", "Namespace", "Service")},
		"facts, keepLastGood": {policyLine("p", "admission", facts+", onDeny: keepLastGood", deny), each("error CH-POLICY-040", "Namespace", "Service")},
		"facts, failure":      {policyLine("p", "admission", facts, fail), each("error CH-POLICY-045", "Namespace", "Service")},
		"report, admission":   {policyLine("p", "admission", routes, deny), each("warning CH-POLICY-040", "HTTPRoute", "Ingress", "Mapping")},
		"report, route":       {policyLine("p", "route", routes, deny), each("warning CH-POLICY-040", "HTTPRoute", "Ingress", "Mapping")},
		"report, failure":     {policyLine("p", "route", routes, fail), each("warning CH-POLICY-045", "HTTPRoute", "Ingress", "Mapping")},
		"report, host":        {policyLine("p", "host", "match: {kinds: [Host, Gateway]}, onDeny: report", deny), each("warning CH-POLICY-040", "Gateway", "Host")},
		"report, library": {"{apiVersion: chancery.dev/v1alpha1, kind: Policy, metadata: {name: p, namespace: default}, spec: {library: ownership_labels, " + routes + "}}\n",
			each("warning CH-POLICY-040", "HTTPRoute", "Ingress", "Mapping")},
	} {
		t.Run(name, func(t *testing.T) {
			r := newTestReplica(t, nil)
			if got := r.serve(clusterState(t, objects+c.policy)); got != want || !slices.Equal(r.reported(), c.reported) {
				t.Errorf("served\n%swant\n%sreported %q, want %q", got, want, r.reported(), c.reported)
			}
			edited := strings.Replace(objects, "port: 80}]}}", "port: 80}, {name: more, port: 81}]}}", 1) + emissaryLine("Mapping", "new", "hostname: a.test, prefix: /, service: a")
			if r.serve(clusterState(t, edited+c.policy)) != newTestReplica(t, nil).serve(clusterState(t, edited)) {
				t.Errorf("an edit is not served: %v", r.diagnostics)
			}
		})
	}
}

// Each case is a sequence of cluster states that must end in the configuration of want.
func TestDenialsThatRemove(t *testing.T) {
	const deny, denyLabelled = `deny contains "no" if true`, `deny contains "no" if input.object.metadata.labels.bad`
	const mapping, module = "{apiVersion: getambassador.io/v2, kind: Mapping, name: e, prefix: /e/, service: web}", "{apiVersion: getambassador.io/v2, kind: Module, name: ambassador, config: {server_name: s}}"
	services := func(fields string) string {
		return policyLine("p", "admission", "match: {kinds: [Service]}"+fields, denyLabelled)
	}
	withLabels := func(labels, annotation string) string { return serviceLine("shop", labels, annotation) }
	labelled := strings.Replace(mapping, "name: e,", "name: e, metadata_labels: {a: b},", 1) // does not change with the Service's labels
	ofTenant := strings.Replace(mapping, "prefix", "host: shop.test, prefix", 1)
	shop, withoutMapping := everyRouteAPI+withLabels("", ""), withLabels("", "")
	for line := range strings.Lines(everyRouteAPI) {
		if !strings.Contains(line, "kind: Mapping") {
			withoutMapping += line
		}
	}
	tenantReports := strings.Replace(policyLine("own", "tenants.shop", "onDeny: report", deny), "namespace: default", "namespace: shop", 1)
	elsewhere := strings.Replace(everyRouteAPI, "{name: web, port: 80}", "{name: web, namespace: default, port: 80}", 1) + withLabels("", "") + serviceLine("default", "", "")
	const grant = "{apiVersion: gateway.networking.k8s.io/v1beta1, kind: ReferenceGrant, metadata: {name: g, namespace: default}, " +
		"spec: {from: [{group: gateway.networking.k8s.io, kind: HTTPRoute, namespace: shop}], to: [{group: '', kind: Service}]}}\n"

	for name, c := range map[string]struct {
		states []string
		want   string
	}{
		"embedded":                  {[]string{withLabels("", labelled) + services(""), withLabels("bad: b", labelled) + services("")}, ""},
		"embedded, fixed":           {[]string{withLabels("bad: b", labelled) + services(""), withLabels("", labelled) + services("")}, withLabels("", mapping)},
		"embedded, tenant":          {[]string{everyRouteAPI + withLabels("bad: b", ofTenant) + services("")}, shop},
		"embedded, report":          {[]string{withLabels("bad: b", mapping) + services(", onDeny: report")}, withLabels("", mapping)},
		"embedded, platform":        {[]string{serviceLine("default", "bad: b", mapping+"\n---\n"+module) + services("")}, serviceLine("default", "", module)},
		"embedded, keepLastGood":    {[]string{withLabels("", mapping), withLabels("bad: b", strings.Replace(mapping, "web", "new", 1)) + services(", onDeny: keepLastGood")}, withLabels("", mapping)},
		"ReferenceGrant":            {[]string{elsewhere + grant, elsewhere + grant + policyLine("p", "admission", "match: {kinds: [ReferenceGrant]}", deny)}, elsewhere},
		"tenant reports, admission": {[]string{shop, shop + tenantReports + policyLine("p", "admission", "match: {kinds: [Mapping]}", deny)}, withoutMapping},
		"tenant reports, route":     {[]string{shop, shop + tenantReports + policyLine("p", "route", "match: {kinds: [Mapping]}", deny)}, withoutMapping},
	} {
		t.Run(name, func(t *testing.T) {
			r, got := newTestReplica(t, nil), ""
			for _, lines := range c.states {
				got = r.serve(clusterState(t, lines))
			}
			if want := newTestReplica(t, nil).serve(clusterState(t, c.want)); got != want {
				t.Errorf("served\n%swant\n%s%v", got, want, r.diagnostics)
			}
		})
	}
}

// A guard that onDeny: keepLastGood keeps unchanged is not the reason why a broken route's requests would skip it.
func TestBrokenRouteDoesNotWithdrawAnUnchangedGuard(t *testing.T) {
	t.Parallel()
	guard := line("RoutePolicy", "default/office", "targetSelectors: [{matchLabels: {tier: private}}], ipAllow: [192.0.2.0/24]")
	keep := policyLine("p", "admission", "match: {kinds: [RoutePolicy]}, onDeny: keepLastGood", `deny contains "no" if true`)
	resources := func(policy string) string {
		c := newSharedCluster(t, false)
		c.put(line("Service", "default/web", onePort) + guard + teamRoute("Mapping", "default/public", "a.test", "/", "web"))
		c.put(teamRoute("Mapping", "default/reports, labels: {tier: private}", "a.test", "/reports", "web"))
		c.evaluate()
		c.put(policy + teamRoute("Mapping", "default/admin, labels: {tier: private}", "a.test", "/admin", "web, priority: urgent"))
		r := c.evaluate()
		if slices.ContainsFunc(r.Diagnostics, func(d snapshot.Diagnostic) bool { return d.Code == CodePreviousTooOpen }) {
			t.Errorf("a version is withdrawn: %v", r.Diagnostics)
		}
		if !slices.ContainsFunc(r.Diagnostics, func(d snapshot.Diagnostic) bool { return d.Code == CodeClosed }) {
			t.Errorf("GET /admin is not closed: %v", r.Diagnostics)
		}
		return envoy.Version(r.Resources)
	}
	if resources(keep) != resources("") {
		t.Error("the denial changes the served configuration")
	}
}
