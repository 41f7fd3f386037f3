package status

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

func denyNamed(name, options string) string {
	const format = `Policy default/%s %s rego: "package chancery.admission.%[1]s\n` +
		`deny contains \"marker\" if startswith(input.object.metadata.name, \"%[1]s\")"`
	return fmt.Sprintf(format, name, options)
}

func TestTenantReportListsTheFindingsOfItsOwnNamespace(t *testing.T) {
	t.Parallel()
	c := newTeams(t)
	c.addTeam("shop", "")
	c.addTeam("marker", "")
	c.put(denyNamed("a", ""), denyNamed("b", "enforcement: warn,"), denyNamed("c", "onDeny: report,"), denyNamed("d", ""),
		denyNamed("e", "enforcement: dryrun,"), application("marker", "d", "/"))
	for _, name := range strings.Fields("a b c d e healthy") {
		c.put(application("shop", name, "/"+name))
	}
	c.putManifest(`{apiVersion: chancery.dev/v1alpha1, kind: PolicyException, metadata: {name: marker, namespace: default},
 spec: {policy: a, target: {kind: HTTPRoute, namespace: shop, name: a}, owner: marker, reason: marker, expires: "2999-01-01T00:00:00Z"}}`)
	shop := c.reports()["shop"]
	var lines []string
	for _, f := range shop.Findings {
		lines = append(lines, strings.TrimSpace(f.Object+" "+f.Policy+" "+f.Result+" "+f.Expires))
	}
	expectLines(t, lines, "HTTPRoute/shop/d d denied", "HTTPRoute/shop/c c reported", "HTTPRoute/shop/e e reported",
		"HTTPRoute/shop/b b warned", "HTTPRoute/shop/a a waived 2999-01-01T00:00:00Z")
	testenv.Same(t, "the total", shop.TotalFindings, 5)
	if text := toJSON(shop); strings.Contains(text, "marker") {
		t.Errorf("the report has a message, an exception's text or another team's object: %s", text)
	}

	for i := range 60 {
		c.put(application("shop", fmt.Sprint("b", i), fmt.Sprint("/b", i)))
	}
	shop = c.reports()["shop"]
	testenv.Same(t, "the listed findings", len(shop.Findings), 50)
	testenv.Same(t, "the total", shop.TotalFindings, 65)
	testenv.Same(t, "the first result", shop.Findings[0].Result, "denied")
}

func TestRouteWithoutATenantGetsAnEventForALostSharedHost(t *testing.T) {
	t.Parallel()
	const onPath = "paths: [{host: www.example.com, prefix: /shop}]"
	for name, c := range map[string]struct {
		hostnames, grants string
		hasEvent          bool
	}{
		"a wildcard":     {"hostnames: ['*.example.com'],", onPath, true},
		"no host":        {"", onPath, true},
		"a whole host":   {"hostnames: ['*.example.com'],", "", false},
		"another domain": {"hostnames: ['*.example.net'],", onPath, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cluster := newTeams(t)
			cluster.addTeam("shop", c.grants)
			route := "HTTPRoute app/r parentRefs: [{name: g, namespace: default}], " + c.hostnames +
				" rules: [{backendRefs: [{name: web, port: 80}]}]"
			cluster.put(route, "Service app/web ports: [{port: 80}]")
			event := newDeriver().refreshed(cluster.observe()).wanted[cluster.decode(route).Ref].ownWarnings
			if (event != "") != c.hasEvent || strings.Contains(event, "does not serve www.example.com,") != c.hasEvent {
				t.Errorf("got the Event %q, want one with the host: %t", event, c.hasEvent)
			}
		})
	}
}
