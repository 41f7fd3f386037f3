package endtoend

import (
	"crypto/sha1"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// brokenEdit is the treatment of the admin routes after an edit of their RoutePolicy: with its previous version, and without.
type brokenEdit struct{ document, diagnostic, running, fresh string }

const confidential = "s3cr3t"

func checkBrokenEdits(t *testing.T, good, before string, edits []brokenEdit) {
	base := threeAPIs(t).with("secret", "{apiVersion: v1, kind: Secret, metadata: {name: keys, namespace: app}, stringData: {api-keys: "+confidential+"}}\n")
	for _, c := range edits {
		t.Run(c.diagnostic, func(t *testing.T) {
			state := t.TempDir()
			running := newControlPlane(t, state, nil)
			running.serve(base.with("policy", good).load(t))
			try := func(plane *controlPlane, want string) {
				t.Helper()
				p := plane.serve(base.with("policy", c.document).load(t))
				plane.expectTreatment(p, adminURLs, want, otherURLs, "")
				plane.expectDiagnostic(c.diagnostic)
				if plane.result.Errors() == 0 || strings.Contains(fmt.Sprint(plane.result.Diagnostics), confidential) {
					t.Errorf("want an error without the Secret's value, got %v", plane.result.Diagnostics)
				}
			}
			if try(running, c.running); running.Fallback.Save() != nil {
				t.Fatal("the state was not saved")
			}
			try(newControlPlane(t, state, nil), c.running)
			try(newControlPlane(t, "", nil), c.fresh)
			running.expectTreatment(running.serve(base.with("policy", good).load(t)), adminURLs, before)
		})
	}
}

var denyLabelled = regoPolicy("admission", "input.object.metadata.labels.bad", "")

func TestBrokenRoutePolicyWithAGuard(t *testing.T) {
	const previous, guard, both = "p.ipDeny 5000ms", "p.ipDeny", "p.ipAllow p.ipDeny"
	guarded := policyOn("p", allAdmins, "ipDeny: [192.0.2.1]")
	good := guarded + "  timeouts: {request: 5s}\n"
	with := func(fields ...string) string { return guarded + "  " + strings.Join(fields, "\n  ") + "\n" }
	checkBrokenEdits(t, good, previous, []brokenEdit{
		// A new guard that cannot be applied closes the targets.
		{with("ipAlow: [192.0.2.0/24]"), "CH-API-005 spec.ipAlow", "503", "503"},
		{with("jtw: {}"), "CH-API-005 spec.jtw", "503", "503"},
		{with("authorization: {}"), "CH-ATTACH-001 spec.authorization", "503", "503"},
		{with("authorization: {allow: [], deny: [{addresses: [192.0.2.2]}]}"), "CH-ATTACH-001 spec.authorization.allow", "503", "503"},
		{with("authorization: {allow: null, deny: [{addresses: [192.0.2.2]}]}"), "CH-API-004 spec.authorization.allow", "503", "503"},
		{with("authorization: {allow: [{claim: [], addresses: [192.0.2.2]}]}"), "CH-API-005 spec.authorization.allow[0].claim", "503", "503"},
		{with("authorization: {deny: [{addresses: [192.0.2.2, 192.0.2.x]}]}"), "CH-ATTACH-001 spec.authorization.deny[0].addresses[1]", "503", "503"},
		{with("localRateLimit: {requests: 1, unit: Hour, perClient: true}"), "CH-API-005 spec.localRateLimit.perClient", "503", "503"},
		{guarded + officeOnly + "\n", "CH-API-005 ipAllow", "503", "503"},
		{with("timeouts:", "  request: 5s", "  "+officeOnly), "CH-API-005 spec.timeouts.ipAllow", "503", "503"},
		{with("jwt:"), "CH-API-004 spec.jwt", "503", "503"},
		{with("ipAllow: 192.0.2.0/24"), "CH-API-004 spec.ipAllow", "503", "503"},
		{with("ipAllow: [192.0.2.0/33]"), "CH-ATTACH-001 spec.ipAllow[0]", "503", "503"},
		{with("ipAllow: ["), "CH-ATTACH-005", "503", "503"},
		{guarded + "\t" + officeOnly + "\n", "CH-ATTACH-005", "503", "503"},
		{with("localRateLimit: {requests: 1, unit: Day}"), "CH-ATTACH-001 spec.localRateLimit.unit", "503", "503"},
		{with("localRateLimit: {unit: Hour}"), "CH-ATTACH-001 spec.localRateLimit.requests", "503", "503"},
		{with("jwt: {providers: [{issuer: a}]}"), "CH-ATTACH-001 spec.jwt.providers[0]", "503", "503"},
		{with("jwt: {providers: [{jwks: '{}'}]}"), "CH-ATTACH-001 spec.jwt.providers[0].jwks", "503", "503"},
		{with("jwt: {providers: [{remoteJwks: {url: 'http://auth'}, audiences: ['']}]}"), "CH-ATTACH-001 spec.jwt.providers[0].audiences[0]", "503", "503"},
		{with("oidc: {}"), "CH-ATTACH-001 spec.oidc.issuer", "503", "503"},
		{with("externalAuth: {grpc: {url: 'https://auth', caSecretRef: {name: keys}}}"), "CH-ATTACH-002 spec.externalAuth.grpc.caSecretRef", "503", "503"},
		{with("basicAuth: {secretRef: {name: missing}}"), "CH-ATTACH-002 spec.basicAuth.secretRef", "503", "503"},
		{with("basicAuth: {secretRef: {name: missing}}", "timeouts: {request: 45}"), "CH-ATTACH-002 spec.basicAuth.secretRef", "503", "503"},
		{with("apiKey: {secretRef: {name: keys}}"), "CH-ATTACH-002 spec.apiKey.secretRef", "503", "503"},
		{with("globalRateLimit: {descriptors: [{entries: [{value: a}]}]}"), "CH-ATTACH-002 spec.globalRateLimit", "503", "503"},
		{with("jwt: {providers: [{issuer: '" + rejectedByEnvoy + "', audiences: [a], remoteJwks: {url: 'http://auth'}}]}"), "", "503", "503"},
		// Any other error that could concern a guard keeps the previous version.
		{replacing("192.0.2.1", "192.0.2.1, 192.0.2.x")(good), "CH-ATTACH-001 spec.ipDeny[1]", previous, "503"},
		{replacing("ipDeny", "ipDenny")(good), "CH-API-005 spec.ipDenny", previous, "503"},
		{replacing("192.0.2.1]", "192.0.2.1,")(guarded), "", previous, "503"},
		{with("note: x"), "CH-API-005 spec.note", previous, "503"},
		{replacing("targetRefs", "targetRef")(good), "CH-API-005 spec.targetRef", previous, "503"},
		{replacing("  targetRefs", "\ttargetRefs")(good), "", previous, "503"},
		{replacing("RoutePolicy", "RoutePolcy")(good), "", previous, "503"},
		{replacing("v1alpha1", "v1")(good), "CH-API-003 apiVersion", previous, "503"},
		{join(labelled(good), denyLabelled), "CH-POLICY-040", previous, "503"},
		{join(labelled(policyOn("p", allAdmins, "retry: {}")), denyLabelled), "CH-POLICY-040", previous, ""},
		{policyOn("p", "", "ipDeny: [192.0.2.1]"), "CH-ATTACH-001 spec.targetRefs", previous, ""},
		// The previous version is more open.
		{join(labelled(with(officeOnly)), denyLabelled), "CH-ATTACH-005", "503", "503"},
		{replacing("192.0.2.1", "192.0.2.2, 192.0.2.3", "targetRefs", "targetRef")(good), "CH-ATTACH-005", "503", "503"},
		{with(officeOnly, "timeouts: {request: soon, idle: 1m}", "retry: {}"), "CH-ATTACH-001 spec.timeouts.request", both + " retry", both + " retry"},
		{with(officeOnly, "timeouts: {request: 45}", "retry: {}"), "CH-API-004 spec.timeouts.request", both + " retry", both + " retry"},
		{with(officeOnly, "timeouts:"), "CH-API-004 spec.timeouts", both, both},
		{with(officeOnly, "timeouts: {request: 5s"), "", both + " 5000ms", both + " 5000ms"},
		// An error in a traffic setting closes nothing.
		{with("timeouts: {request: soon}"), "CH-ATTACH-001 spec.timeouts.request", previous, guard},
		{with("timeouts: {request: 45}"), "CH-API-004 spec.timeouts.request", previous, guard},
		{with("timeout: 45s"), "CH-API-005 spec.timeout", previous, guard},
		{with("retries: 3"), "CH-API-005 spec.retries", previous, guard},
		{with("timeouts:", "request: 45s"), "CH-API-005 spec.request", previous, guard},
		{guarded + "retry: {}\n", "CH-API-005 retry", previous, guard},
		{guarded + "\tretry: {}\n", "", previous, guard},
		{with("retry: {codes: [200]}"), "CH-ATTACH-001 spec.retry.codes[0]", previous, guard},
		{with("loadBalancer: {type: RingHash}"), "CH-ATTACH-001 spec.loadBalancer", previous, guard},
		{with("healthCheck: {http: {path: /auth}, interval: 5}"), "CH-API-004 spec.healthCheck.interval", previous, guard},
		{with("skipGuards: [jtw]"), "CH-ATTACH-001 spec.skipGuards[0]", previous, guard},
		// An invalid target still gets the guards.
		{replacing("kind: Mapping", "kind: Maping")(guarded), "CH-ATTACH-001 spec.targetRefs[0].kind", previous, guard},
		{replacing("group: networking.k8s.io, ", "")(guarded), "CH-ATTACH-001 spec.targetRefs[1].group", previous, guard},
		// An invalid entry of an allow list affects only itself.
		{with("ipAllow: [192.0.2.0/24, 192.0.2.0/33]"), "CH-ATTACH-001 spec.ipAllow[1]", both, both},
		{with("ipAllow: [192.0.2.0/24, 10.1]"), "CH-API-004 spec.ipAllow[1]", both, both},
		{with("jwt: {providers: [{issuer: a}, {audiences: [a], remoteJwks: {url: 'http://auth'}}]}"), "CH-ATTACH-001 spec.jwt.providers[0]", "p.ipDeny p.jwt", "p.ipDeny p.jwt"},
	})
}

func TestBrokenRoutePolicyWithoutAGuard(t *testing.T) {
	const previous = "5000ms"
	good := policyOn("p", allAdmins, "timeouts: {request: 5s}")
	checkBrokenEdits(t, good, previous, []brokenEdit{
		{replacing("5s", "45")(good), "CH-API-004 spec.timeouts.request", previous, ""},
		{replacing("5s", "'45'")(good), "CH-ATTACH-001 spec.timeouts.request", previous, ""},
		{replacing("5s}", "5s")(good), "", previous, previous},
		{replacing("targetRefs", "targetRef")(good), "CH-API-005 spec.targetRef", previous, ""},
		{replacing("  targetRefs", "\ttargetRefs")(good), "", previous, ""},
		{replacing("RoutePolicy", "RoutePolcy")(good), "", previous, ""},
		{replacing("metadata:\n", "metadata:\n  labels: [7]\n")(good), "", previous, ""},
		{join(labelled(good), denyLabelled), "CH-POLICY-040", "", ""},
		{good + "  ipAlow: [192.0.2.0/24]\n", "CH-ATTACH-005", "503", "503"},
		{good + "  note: x\n", "CH-API-005 spec.note", previous, "503"},
	})
}

func TestBrokenRoutePolicyGuardsItsNewTargets(t *testing.T) {
	good := policyOn("p", "Mapping/admin", officeOnly)
	for _, c := range []struct{ from, to, want string }{
		{"targetRefs", "targetRef", "503"},
		{"  targetRefs", "\ttargetRefs", "503"},
		{"kind: Ingress", "kind: Ingres", "p.ipAllow"},
		{"spec:\n", "spec:\n  timeouts: {request: 45}\n", "p.ipAllow"},
	} {
		base, plane := threeAPIs(t), newControlPlane(t, "", nil)
		plane.serve(base.with("policy", good).load(t))
		broken := replacing(c.from, c.to)(policyOn("p", allAdmins, officeOnly))
		plane.expectTreatment(plane.serve(base.with("policy", broken).load(t)), adminURLs, c.want)
	}
}

func TestTooOpenRoutePolicyLeavesTheRouteItsPreviousVersion(t *testing.T) {
	base, plane := threeAPIs(t).with("policy", policyOn("p", allAdmins, "ipDeny: [192.0.2.1]")), newControlPlane(t, "", nil)
	plane.serve(base.load(t))
	broken := base.with("admin", object("Mapping", "admin", "hostname: a.test, prefix: /admin, service: web, priority: urgent")).
		with("policy", policyOn("p", allAdmins, officeOnly, "retry: {codes: [200]}"))
	plane.expectTreatment(plane.serve(broken.load(t)), adminURLs, "p.ipAllow")
}

func TestOmittedJWTProviderKeepsItsHeadersReserved(t *testing.T) {
	plane := newControlPlane(t, "", nil)
	p := plane.serve(threeAPIs(t).with("policy", policyOn("p", "Mapping/admin",
		"jwt: {providers: [{remoteJwks: {url: 'http://auth'}}, {issuer: b, claimsToHeaders: [{claim: role, header: X-Role}]}]}")).load(t))
	for _, config := range p.RouteConfigs {
		for _, host := range config.VirtualHosts {
			for _, r := range host.Routes {
				if len(r.Features) == 2 && len(r.Features[0].JWT.Providers) == 1 && fmt.Sprint(r.Features[1].Traits().IdentityHeaders) == "[x-role]" {
					return
				}
			}
		}
	}
	t.Errorf("no route reserves x-role: %v", plane.result.Diagnostics)
}

// TestInvalidAllowedEntryDoesNotHoldBackOthers adds a valid and an invalid entry in one edit.
func TestInvalidAllowedEntryDoesNotHoldBackOthers(t *testing.T) {
	mapping := func(field string) string {
		return object("Mapping", "admin", "hostname: a.test, prefix: /admin, service: web, "+field)
	}
	for name, c := range map[string]struct{ id, document, good, bad, added string }{
		"ipAllow":       {"policy", policyOn("p", allAdmins, "ipAllow: [192.0.2.1 ENTRIES]"), "198.51.100.7", "198.51.100", "198.51.100.7"},
		"audiences":     {"policy", policyOn("p", allAdmins, "jwt: {providers: [{remoteJwks: {url: 'http://auth'}, audiences: [a ENTRIES]}]}"), "second", "''", "second"},
		"ip_allow":      {"module", object("Module", "ambassador", "config: {ip_allow: [{peer: 192.0.2.1} ENTRIES]}"), "{peer: 198.51.100.7}", "{peer: x}", "198.51.100.7"},
		"origins":       {"admin", mapping("cors: {origins: ['https://a' ENTRIES]}"), "'https://second'", "''", "https://second"},
		"allow_upgrade": {"admin", mapping("allow_upgrade: [websocket ENTRIES]"), "spdy/3.1", "''", "spdy/3.1"},
	} {
		t.Run(name, func(t *testing.T) {
			base, running := threeAPIs(t), newControlPlane(t, "", nil)
			with := func(entries string) manifests { return base.with(c.id, replacing(" ENTRIES", entries)(c.document)) }
			running.serve(with("").load(t))
			want := programText(t, newControlPlane(t, "", nil).serve(with(", "+c.good).load(t)))
			for _, plane := range []*controlPlane{running, newControlPlane(t, "", nil)} {
				got := programText(t, plane.serve(with(", "+c.bad+", "+c.good).load(t)))
				if got != want || !strings.Contains(got, c.added) || plane.result.Errors() != 1 {
					t.Errorf("want one error and the program of the valid entries, got %v", plane.result.Diagnostics)
				}
			}
		})
	}
}

func programText(t *testing.T, p *ir.Program) string {
	text, err := json.Marshal(p)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// TestEnvoyAcceptsExtremeSettings shows that a traffic setting which the front end accepts cannot close a route later.
func TestEnvoyAcceptsExtremeSettings(t *testing.T) {
	t.Parallel()
	var documents []string
	for i, fields := range []string{
		"timeouts: {request: LONG, idle: LONG}, retry: {attempts: 1000, codes: [400, 599], perTryTimeout: LONG, backoff: LONG}",
		"timeouts: {request: 1ms, idle: 1ms}, retry: {attempts: 0, perTryTimeout: 1ms, backoff: 1ms}",
		"loadBalancer: {type: RingHash, cookie: 'a%!#'}, sessionPersistence: {cookie: 'a%!#', path: '/%(é', ttl: LONG}",
		"loadBalancer: {type: Maglev, header: 'a%!#'}, sessionPersistence: {header: 'a%!#'}",
		"circuitBreaker: {maxConnections: MOST, maxPendingRequests: MOST, maxRequests: MOST, maxRetries: MOST}",
		"healthCheck: {http: {path: '/%REQ(é', host: '%REQ( é', expectedStatuses: [200, 200, 599]}, interval: LONG, timeout: LONG, healthyThreshold: MOST, unhealthyThreshold: MOST}",
		"outlierDetection: {consecutive5xx: MOST, interval: LONG, baseEjectionTime: LONG, maxEjectionPercent: 100}",
	} {
		name := fmt.Sprint("m", i)
		documents = append(documents, object("Mapping", name, "hostname: a.test, service: web, prefix: /"+name), fmt.Sprintf(
			"{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: %s, namespace: app}, spec: {%s, %s}}\n",
			name, targetRefs("Mapping/"+name), replacing("LONG", "100000h", "MOST", "2147483647")(fields)))
	}
	input := shop(t).with("auth", "").with("policies", join(documents...)).file(t)
	for _, envoy := range []string{testenv.Envoy(t), testenv.OldestEnvoy(t)} {
		if code, out, errs := runCommand(t, "check", "--envoy", envoy, input); code != 0 {
			t.Errorf("%s: exit code %d\n%s%s", envoy, code, out, errs)
		}
	}
}

func TestInvalidCredentialsAffectOnlyThemselves(t *testing.T) {
	t.Parallel()
	hash := func(password string) string {
		sum := sha1.Sum([]byte(password))
		return "{SHA}" + base64.StdEncoding.EncodeToString(sum[:])
	}
	login := func(user, password string) string {
		return "Basic " + base64.StdEncoding.EncodeToString([]byte(user+":"+password))
	}
	secret := fmt.Sprintf("{apiVersion: v1, kind: Secret, metadata: {name: lists, namespace: app}, stringData: {api-keys: %q, htpasswd: %q}}\n",
		"no-client\na:first\na:second\nb:third\n", "old:$apr1$x$y\nann:"+hash("first")+"\nann:"+hash("second")+"\nbob:"+hash("third")+"\n")
	s := guardedSite{t, porttest.Free(t, 2)}
	g := start(t, map[string]string{"all.yaml": join(s.listeners(), patientModule, secret, service("web", newBackend(t, "web", nil)),
		routeOfEachKind("keys", "web"), policyOnEachKind("keys", "apiKey: {secretRef: {name: lists}}"),
		routeOfEachKind("users", "web"), policyOnEachKind("users", "basicAuth: {secretRef: {name: lists}}"))})
	for key, status := range map[string]int{"first": 200, "second": 200, "third": 200, "no-client": 401} {
		s.await("/keys", status, "x-api-key", key)
	}
	for credentials, status := range map[string]int{login("ann", "first"): 200, login("ann", "second"): 401, login("bob", "third"): 200, login("old", "$apr1$x$y"): 401} {
		s.await("/users", status, "authorization", credentials)
	}
	testenv.Eventually(t, "both diagnostics name the first invalid line", func() bool {
		return strings.Contains(g.diagnosticMessage("CH-ATTACH-002", "RoutePolicy/keys"), "line 1") && strings.Contains(g.diagnosticMessage("CH-ENVOY-023", "RoutePolicy/users"), "line 1")
	})
}

func TestMisspelledGuardDoesNotHideAStricterEdit(t *testing.T) {
	t.Parallel()
	base := threeAPIs(t)
	for name, c := range map[string]struct{ targets, guard, mapping, ingress string }{
		"only the typo": {"Mapping/admin", "ipAlow: [192.0.2.0/24]", "p.ipAllow", ""},
		"new target":    {"Mapping/admin Ingress/admin", "ipAlow: [192.0.2.0/24]", "503", "503"},
		"fewer clients": {"Mapping/admin", "ipAlow: [192.0.2.1]", "503", ""},
	} {
		t.Run(name, func(t *testing.T) {
			plane := newControlPlane(t, "", nil)
			plane.serve(base.with("p", policyOn("p", "Mapping/admin", officeOnly)).load(t))
			p := plane.serve(base.with("p", policyOn("p", c.targets, c.guard)).load(t))
			plane.expectTreatment(p, "a.test:8080/admin", c.mapping, "i.test:8080/admin/i", c.ingress, otherURLs, "")
		})
	}
}
