package endtoend

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
)

const lostTargetCode = "CH-PROOF-017"

// records returns what the process shares with other replicas.
func (c *controlPlane) records() map[string][]byte {
	own, _ := c.shared.Exchange(nil)
	return own
}

// newPod returns a process without a state directory that has the shared records of c.
func (c *controlPlane) newPod() *controlPlane {
	pod := newControlPlane(c.t, "", nil)
	pod.shared.Exchange(c.records())
	return pod
}

func (c *controlPlane) save() {
	c.t.Helper()
	if err := c.Fallback.Save(); err != nil {
		c.t.Fatal(err)
	}
}

// expectNothingLost serves the input, and checks that no closure and no record remains.
func (c *controlPlane) expectNothingLost(when string, m manifests) {
	c.t.Helper()
	if c.serve(m.load(c.t)); c.reports(lostTargetCode) || len(c.records()) > 0 {
		c.t.Errorf("%s: got records %q and diagnostics %v", when, c.records(), c.result.Diagnostics)
	}
}

// fallThrough serves an open site with each API, and below it routes and hosts that a policy can guard.
func fallThrough(t testing.TB) manifests {
	return markedRoutes(t, "").with("Knative", "").with("Service", "").
		with("public", object("Mapping", "public", "hostname: a.test, prefix: /admin/public, service: web")).
		with("h", object("Host", "h", "hostname: h.test, tlsSecret: {name: cert}")).
		with("h route", object("Mapping", "h", "hostname: h.test, prefix: /h, service: web")).
		with("HTTPRoute", gatewayRoute("HTTPRoute", "admin", "", "http", "rules: [{name: secret, matches: [{path: {value: /admin}}], "+toWeb+"}]")).
		with("inner", v1Object("Gateway", "inner", "gatewayClassName: ours, listeners: [{name: g, port: 8081, protocol: HTTP, hostname: g.test}, {name: x, port: 8089, protocol: HTTP}]")).
		with("g route", v1Object("HTTPRoute", "g", "parentRefs: [{name: inner, sectionName: g}], rules: [{matches: [{path: {value: /g}}], "+toWeb+"}]")).
		with("twice", v1Object("HTTPRoute", "twice", "parentRefs: [{name: inner, sectionName: x}, {name: edge, sectionName: http}], rules: [{matches: [{path: {value: /twice}}], "+toWeb+"}]"))
}

// edited replaces text in one document. Without a pair, it deletes the document.
func (m manifests) edited(t testing.TB, id string, pairs ...string) manifests {
	t.Helper()
	document := ""
	if len(pairs) > 0 {
		document = replacing(pairs...)(m[id])
	}
	if document == m[id] {
		t.Fatalf("%q does not change %s", pairs, id)
	}
	return m.with(id, document)
}

func TestGuardOutlivesItsTarget(t *testing.T) {
	const open = "a.test:8080/ a.test:8080/admin/public b.test:8080/admin i.test:8080/admin a.test:8081/ a.test:8083/s/m g.test:8081/other"
	base := fallThrough(t)
	for name, c := range map[string]struct {
		target, id string
		edit       []string
		closed     string
	}{
		"deleted Mapping":         {"Mapping/admin", "Mapping", nil, "a.test:8080/admin a.test:8443/admin/x"},
		"renamed Mapping":         {"Mapping/admin", "Mapping", []string{"name: admin", "name: v2"}, "a.test:8080/admin"},
		"other ambassador_id":     {"Mapping/admin", "Mapping", []string{"service: web", "service: web\n  ambassador_id: [other]"}, "a.test:8080/admin"},
		"renamed Ingress":         {"Ingress/admin", "Ingress", []string{"name: admin", "name: v2"}, "i.test:8080/admin/i i.test:8080/admin/i+port"},
		"misspelled class":        {"Ingress/admin", "Ingress", []string{"ours", "uors"}, "i.test:8080/admin/i"},
		"renamed HTTPRoute":       {"HTTPRoute/admin", "HTTPRoute", []string{"name: admin", "name: v2"}, "a.test:8081/admin"},
		"misspelled Gateway":      {"HTTPRoute/admin", "HTTPRoute", []string{"name: edge", "name: egde"}, "a.test:8081/admin"},
		"misspelled sectionName":  {"HTTPRoute/admin", "HTTPRoute", []string{"sectionName: http", "sectionName: htp"}, "a.test:8081/admin"},
		"one misspelled parent":   {"HTTPRoute/twice", "twice", []string{"name: edge", "name: egde"}, "a.test:8081/twice"},
		"renamed rule":            {"HTTPRoute/admin/secret", "HTTPRoute", []string{"name: secret", "name: v2"}, "a.test:8081/admin"},
		"deleted GRPCRoute":       {"GRPCRoute/admin", "GRPCRoute", nil, "a.test:8083/admin/m"},
		"deleted Host":            {"Host/h", "h", nil, "h.test:8080/h h.test:8443/h h.test:8080/"},
		"renamed Host":            {"Host/h", "h", []string{"name: h,", "name: v2,"}, "h.test:8443/h h.test:8443/"},
		"changed host name":       {"Host/h", "h", []string{"h.test", "hh.test"}, "h.test:8080/h h.test:8443/h"},
		"deleted Gateway":         {"Gateway/inner", "inner", nil, "g.test:8081/g"},
		"deleted route's Gateway": {"HTTPRoute/g", "inner", nil, "g.test:8081/g"},
		"renamed listener":        {"Gateway/inner/g", "inner", []string{"name: g,", "name: v2,", "g.test", "v2.test"}, "g.test:8081/g"},
		"deleted listener":        {"Gateway/inner", "inner", []string{"{name: g, port: 8081, protocol: HTTP, hostname: g.test}, ", ""}, "g.test:8081/g"},
	} {
		t.Run(name, func(t *testing.T) {
			guarded, state, stale := base.with("p", policyOn("p", c.target, officeOnly)), t.TempDir(), t.TempDir()
			lost := guarded.edited(t, c.id, c.edit...)
			running, stopped := newControlPlane(t, state, nil), newControlPlane(t, stale, nil)
			running.expectNothingLost("at first", guarded)
			stopped.serve(guarded.load(t))
			stopped.save()
			check := func(p *controlPlane) {
				t.Helper()
				stillOpen := open
				if c.id != "inner" {
					stillOpen = strings.TrimSuffix(open, " g.test:8081/other")
				}
				p.expectTreatment(p.serve(lost.load(t)), c.closed, "503", stillOpen, "")
				if p.expectDiagnostic(lostTargetCode); !strings.Contains(p.conditionsOf("RoutePolicy/app/p"), " TargetNotFound") {
					t.Errorf("the status is %q", p.conditionsOf("RoutePolicy/app/p"))
				}
			}
			check(running)
			check(running)
			running.save()
			check(newControlPlane(t, state, nil))
			check(newControlPlane(t, stale, nil))
			check(running.newPod())
			newControlPlane(t, "", nil).expectNothingLost("the policy never had the target", lost)
			running.newPod().expectNothingLost("the policy is deleted", lost.with("p", ""))
			running.newPod().expectNothingLost("only a rate limit remains", lost.with("p", policyOn("p", c.target, "localRateLimit: {requests: 1, unit: Second}")))
			running.newPod().expectNothingLost("the policy has another target", lost.with("p", policyOn("p", "Mapping/public", officeOnly)))
			running.expectNothingLost("the target returns", guarded)
		})
	}
}

func TestGuardedMoveClosesNothing(t *testing.T) {
	base := fallThrough(t).with("p", policyOn("p", "Mapping/admin HTTPRoute/twice Host/h Gateway/inner/g", officeOnly))
	for name, moved := range map[string]manifests{
		"path":                       base.edited(t, "Mapping", "/admin", "/new"),
		"host":                       base.edited(t, "Mapping", "a.test", "b.test"),
		"one parent fewer":           base.edited(t, "twice", ", {name: edge, sectionName: http}", ""),
		"Host with its routes":       base.edited(t, "h", "h.test", "n.test").edited(t, "h route", "h.test", "n.test"),
		"route leaves its Gateway":   base.edited(t, "g route", "name: inner, sectionName: g", "name: edge"),
		"route of a Host is deleted": base.edited(t, "h route"),
		"name and reference":         base.edited(t, "Mapping", "name: admin", "name: v2").edited(t, "p", "name: admin", "name: v2"),
	} {
		c := newControlPlane(t, "", nil)
		c.serve(base.load(t))
		c.expectNothingLost(name, moved)
	}
}

func TestLostTargetAppliesToLaterRoutes(t *testing.T) {
	guarded := fallThrough(t).with("site", "").with("p", policyOn("p", "Mapping/admin", officeOnly))
	c := newControlPlane(t, "", nil)
	c.serve(guarded.load(t))
	c.expectTreatment(c.serve(guarded.with("Mapping", "").load(t)), "a.test:8080/admin", "404")
	renamed := guarded.edited(t, "Mapping", "name: admin", "name: v2")
	c.expectTreatment(c.serve(renamed.load(t)), "a.test:8080/admin", "503")
	c.expectTreatment(c.serve(renamed.with("q", policyOn("q", "Mapping/v2", "ipAllow: [192.0.0.0/16]")).load(t)), "a.test:8080/admin", "503")
	c.expectTreatment(c.serve(renamed.with("q", policyOn("q", "Mapping/v2", "ipAllow: [192.0.2.0/25]")).load(t)), "a.test:8080/admin", "q.ipAllow")
}

func TestLostTargetSparesAnEqualLogin(t *testing.T) {
	const login = "oidc: {authorizationUrl: 'https://id.test/a', token: {url: 'https://id.test/t'}, clientId: c, clientSecretRef: {name: credentials}}"
	const tokens = "jwt: {providers: [{issuer: a, remoteJwks: {url: 'https://id.test/k'}}]}"
	guarded := fallThrough(t).with("site", "").with("secret", guardSecret(guardKey)).with("p", policyOn("p", "Mapping/admin", login, tokens))
	c := newControlPlane(t, "", nil)
	c.serve(guarded.load(t))
	renamed := guarded.edited(t, "Mapping", "name: admin", "name: v2")
	c.expectTreatment(c.serve(renamed.with("q", policyOn("q", "Mapping/v2", login)).load(t)), "a.test:8080/admin", "503")
	c.expectTreatment(c.serve(renamed.with("q", policyOn("q", "Mapping/v2", login, tokens)).load(t)), "a.test:8080/admin", "q.oidc")
}

func TestLostTargetSparesOtherTenants(t *testing.T) {
	tenant := func(name, hosts string) string {
		return fmt.Sprintf("{apiVersion: chancery.dev/v1alpha1, kind: Tenant, metadata: {name: %s}, spec: {owner: o, namespaces: [%[1]s], hosts: [%s]}}\n", name, hosts)
	}
	base := fallThrough(t).with("p", inNamespace("red", policyOn("p", "Mapping/admin", officeOnly)))
	c := newControlPlane(t, "", nil)
	c.expectTreatment(c.serve(base.with("tenants", join(tenant("red", "t.test"), tenant("blue", "blue.test"))).with("route", adminMapping("red/admin", "", "t.test")).load(t)), "t.test:8080/admin", "p.ipAllow")
	c.expectTreatment(c.serve(base.with("tenants", join(tenant("red", "red.test"), tenant("blue", "t.test"))).with("route", adminMapping("blue/admin", "", "t.test")).load(t)), "t.test:8080/admin", "")
}

func TestLostRouteOfAnnotationOrSelector(t *testing.T) {
	const url = "a.test:8081/admin"
	for _, metadata := range []string{namesP, adminLabel} {
		base := markedRoutes(t, metadata).with("Knative", "").with("p", routePolicy("app/p", byLabel, officeOnly))
		c := newControlPlane(t, "", nil)
		c.serve(base.load(t))
		unattached := base.edited(t, "HTTPRoute", "name: edge", "name: egde")
		c.expectTreatment(c.serve(unattached.load(t)), url, "503")
		c.newPod().expectNothingLost("the route no longer asks for the policy", unattached.edited(t, "HTTPRoute", metadata, ""))
		c.expectNothingLost("renamed with its metadata", base.edited(t, "HTTPRoute", "name: admin", "name: v2"))
		c.expectTreatment(c.serve(base.with("HTTPRoute", "").load(t)), url, "503")
		c.expectNothingLost("the policy is deleted too", base.with("HTTPRoute", "").with("p", ""))
	}
}

func TestEditWithoutAMatchReleasesNoTarget(t *testing.T) {
	t.Parallel()
	const url = "a.test:8081/admin"
	byName := func(name string) string {
		return "targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: " + name + "}]"
	}
	byGateway := func(name string) string { return strings.Replace(byName(name), "HTTPRoute", "Gateway", 1) }
	for correct, typo := range map[string]string{
		byName("admin"):   byName("amdin"),
		byGateway("edge"): byGateway("amdin"),
		byLabel:           "targetSelectors: [{matchLabels: {tier: amdin}}]",
	} {
		base := markedRoutes(t, adminLabel).with("Knative", "").with("p", routePolicy("app/p", correct, officeOnly))
		c := newControlPlane(t, "", nil)
		c.serve(base.load(t))
		edited := base.with("p", routePolicy("app/p", typo, officeOnly))
		c.expectTreatment(c.serve(edited.load(t)), url, "503")
		again := edited.edited(t, "p", "amdin", "admn")
		c.expectTreatment(c.serve(again.load(t)), url, "503")
		pod := c.newPod()
		pod.expectTreatment(pod.serve(again.load(t)), url, "503")
		c.expectNothingLost("the typo is corrected", base)
		c.serve(edited.load(t))
		c.expectNothingLost("the policy is deleted", base.with("p", ""))
	}
}

func TestLostTargetRecordWithManyHosts(t *testing.T) {
	var hosts []string
	for i := range 1000 {
		hosts = append(hosts, object("Host", fmt.Sprint("h", i), fmt.Sprintf("hostname: h%d.test, requestPolicy: {insecure: {action: Route}}", i)))
	}
	base := shop(t).with("auth", "").with("hosts", join(hosts...)).with("p", policyOn("p", "Mapping/admin", officeOnly))
	c := newControlPlane(t, "", nil)
	c.serve(base.with("admin", adminMapping("app/admin", "", `"*"`)).load(t))
	c.expectTreatment(c.serve(base.load(t)), "h7.test:8080/admin other.test:8080/admin", "503", "h7.test:8080/", "")
	if len(c.records()) != 1 {
		t.Fatalf("got %d records", len(c.records()))
	}
	for _, data := range c.records() {
		// Earlier builds skip an entry that is not JSON.
		if len(data) > 100<<10 || json.Valid(data) {
			t.Errorf("the record has %d bytes: %.300s", len(data), data)
		}
	}
}

// Helm changes a label of every object with each release, including a release that breaks a route's parentRefs.
func TestUnrelatedLabelDoesNotOpenALostRoute(t *testing.T) {
	t.Parallel()
	for _, selector := range []string{byLabel, "targetSelectors: [{matchExpressions: [{key: tier, operator: In, values: [admin]}]}]"} {
		base := markedRoutes(t, "labels: {tier: admin, helm.sh/chart: shop-1}").with("Knative", "").with("p", routePolicy("app/p", selector, officeOnly))
		c := newControlPlane(t, "", nil)
		c.serve(base.load(t))
		released := base.edited(t, "HTTPRoute", "name: edge", "name: egde").edited(t, "HTTPRoute", "shop-1", "shop-2")
		c.expectTreatment(c.serve(released.load(t)), "a.test:8081/admin", "503")
		c.expectNothingLost("the selected label changes", released.edited(t, "HTTPRoute", "tier: admin", "tier: public"))
	}
}

func TestGuardOutlivesTheTenantThatItSelects(t *testing.T) {
	t.Parallel()
	const url = "t.test:8080/admin"
	tenant := func(name, namespace string) string {
		return fmt.Sprintf("{apiVersion: chancery.dev/v1alpha1, kind: Tenant, metadata: {name: %s}, spec: {owner: o, namespaces: [%s], hosts: [t.test]}}\n", name, namespace)
	}
	selecting := func(names string) string {
		return routePolicy("app/p", "targetSelectors: [{tenants: ["+names+"]}]", officeOnly)
	}
	// The Tenant "later" never exists.
	guarded := fallThrough(t).with("tenant", tenant("bank", "red")).with("route", adminMapping("red/admin", "", "t.test")).with("p", selecting("bank, later"))
	for name, lost := range map[string]manifests{"renamed": guarded.with("tenant", tenant("finance", "red")), "deleted": guarded.with("tenant", "")} {
		t.Run(name, func(t *testing.T) {
			stale := t.TempDir()
			running, stopped := newControlPlane(t, "", nil), newControlPlane(t, stale, nil)
			running.expectNothingLost("at first", guarded)
			stopped.serve(guarded.load(t))
			stopped.save()
			check := func(p *controlPlane) {
				t.Helper()
				p.expectTreatment(p.serve(lost.load(t)), url, "503", "a.test:8080/", "")
				p.expectDiagnostic(lostTargetCode)
			}
			check(running)
			check(running)
			check(running.newPod())
			check(newControlPlane(t, stale, nil))
			newControlPlane(t, "", nil).expectNothingLost("the policy precedes its Tenant", lost)
			running.newPod().expectNothingLost("the name is removed", lost.with("p", selecting("later")))
			running.newPod().expectNothingLost("the route is removed", lost.with("route", ""))
			pod := running.newPod()
			pod.expectTreatment(pod.serve(lost.with("route", adminMapping("red/v2", "", "t.test")).load(t)), url, "503")
			running.newPod().expectNothingLost("the new name is added", guarded.with("tenant", tenant("finance", "red")).with("p", selecting("bank, finance")))
			running.expectNothingLost("the Tenant returns", guarded)
			running.expectNothingLost("the namespace leaves the Tenant", guarded.edited(t, "tenant", "[red]", "[blue]", "t.test", "blue.test"))
		})
	}
}
