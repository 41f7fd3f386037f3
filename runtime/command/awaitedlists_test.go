package command

import (
	"strings"
	"testing"
)

func TestUnknownListsOfANewPolicyReplaceOnlyTheSameLists(t *testing.T) {
	const partner = "ipAllow: [203.0.113.0/24]"
	office := adminPolicy("clients", "office", "")
	restriction := func(clients string) string {
		return adminPolicy("paths", "", "restrictedPaths: {prefixes: [/admin], ipAllow: ["+clients+"]}")
	}
	for name, c := range map[string]struct {
		old, now, want string
		exit           int
	}{
		"renamed policy":         {adminPolicy("clients", "vpn,office", ""), adminPolicy("staff", "office, vpn", ""), "", 0},
		"renamed with ranges":    {adminPolicy("clients", "office", partner), adminPolicy("staff", "office", partner), "", 0},
		"renamed, further list":  {office, adminPolicy("staff", "office, vpn", ""), "replaced by named lists", 1},
		"renamed, further range": {office, adminPolicy("staff", "office", partner), "no longer", 1},
		"replaced restriction":   {restriction("10.0.0.0/8"), office, "restricted path /admin", 1},
		"wider restriction":      {restriction("10.0.0.0/8"), restriction("0.0.0.0/0") + office, "restricted path /admin", 1},
		"kept restriction":       {restriction("10.0.0.0/8"), restriction("10.0.0.0/8") + office, "", 0},
	} {
		t.Run(name, func(t *testing.T) {
			enterRepository(t, "old/site.yaml", listsSite+c.old, "new/site.yaml", listsSite+c.now)
			expectCommand(t, "", "diff --access old new", c.exit, c.want)
		})
	}
}

func TestUnknownListsDoNotReplaceTheAllowListOfAListener(t *testing.T) {
	const emissary = "getambassador.io/v3alpha1"
	site := yamlObject(emissary, "Listener", "name: l", "spec: {port: 8080, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}}") +
		yamlObject(emissary, "Host", "name: h", "spec: {hostname: '*', requestPolicy: {insecure: {action: Route}}}") +
		yamlObject(emissary, "Mapping", "name: admin", "spec: {hostname: '*', prefix: /, service: web}")
	module := func(fields string) string {
		const noProbes = "diagnostics: {enabled: false}, liveness_probe: {enabled: false}, readiness_probe: {enabled: false}"
		return yamlObject(emissary, "Module", "name: ambassador", "spec: {config: {"+noProbes+fields+"}}")
	}
	guard := strings.Replace(adminPolicy("clients", "office", ""), "gateway.networking.k8s.io, kind: HTTPRoute", "getambassador.io, kind: Mapping", 1)
	enterRepository(t, "old/site.yaml", site+module(", ip_allow: [{remote: 10.0.0.0/8}]"), "new/site.yaml", site+module("")+guard)
	expectCommand(t, "", "diff --access old new --namespace default", 1, "is no longer rejected")
}
