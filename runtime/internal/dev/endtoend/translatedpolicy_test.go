package endtoend

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/serving"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
)

const (
	securityKind = sourceKind("SecurityPolicy.gateway.envoyproxy.io")
	edgeTarget   = `"targetRefs": [{"group": "gateway.networking.k8s.io", "kind": "Gateway", "name": "g"}]`
)

func officePolicy(marker, target string) string {
	return securityKind.object(marker, target+", authorization: {defaultAction: Deny}")
}

func securityGuest() []byte {
	const k = securityKind
	guard := k.adds("app/made", adminTarget, admitsClient)
	return k.guest("1.0.0", "TRAP", guestTraps, "WIDE", guard, "PART", guard+","+k.rejects(), "NONE", k.rejects(),
		"TYPE", k.adds("app/made", adminTarget, admitsClient, `"timeouts": 7`), "NAME", k.adds("app/taken", adminTarget, admitsClient),
		"LOST", k.adds("app/made", adminTarget), "EDGE", k.adds("app/made", edgeTarget, admitsClient),
		"LESS", k.adds("app/made", adminTarget, rejectsClient), "USER", k.adds("app/made", adminTarget, `"basicAuth": {"secretRef": {"name": "users"}}`))
}

func TestTranslationReplacesOnlyItsSource(t *testing.T) {
	t.Parallel()
	untranslated := strings.Replace(officePolicy("SKIP", adminTarget), "office", "admins", 1)
	for name, step := range map[string]officeStep{
		"translated":                  {officePolicy("WIDE", adminTarget), "guarded open"},
		"translated without a guard":  {officePolicy("LOST", adminTarget), "open open"},
		"target left out":             {officePolicy("WIDE", edgeTarget), "guarded closed"},
		"other policy on the Gateway": {officePolicy("EDGE", edgeTarget) + untranslated, "closed guarded"},
		"other policy on the route":   {officePolicy("WIDE", adminTarget) + untranslated, "closed open"},
		"rejected CORS":               {securityKind.object("NONE", adminTarget+", cors: {}"), "closed open"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			runOfficeSteps(t, securityGuest(), false, step)
		})
	}
}

func TestRejectedSecurityPolicyNeedsTheRoutesOwnGuard(t *testing.T) {
	t.Parallel()
	written := func(target string) string {
		return "---\n{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: own, namespace: app}, spec: {" + target + ", ipAllow: [10.0.0.0/8, 127.0.0.0/24]}}\n"
	}
	for name, marker := range map[string]string{
		"error with output": "PART", "error without output": "NONE", "crash": "TRAP", "unreadable output": "TYPE", "taken name": "NAME",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			rejected := officePolicy(marker, adminTarget)
			inherited, own := officeStep{rejected + written(edgeTarget), "closed guarded"}, officeStep{rejected + written(adminTarget), "guarded open"}
			good := officeStep{officePolicy("WIDE", adminTarget), "guarded open"}
			runOfficeSteps(t, securityGuest(), true, inherited, own, good, inherited, own, good, own, officeStep{rejected, "closed open"})
		})
	}
}

func TestRejectedSecurityPolicyNeedsGuardsOfTheSameType(t *testing.T) {
	t.Parallel()
	const (
		secret    = `{apiVersion: v1, kind: Secret, metadata: {name: users, namespace: app}, stringData: {htpasswd: "u:{SHA}qUqP5cyxm6YcTAhz05Hph5gvu9M="}}`
		password  = "basicAuth: {secretRef: {name: users}}"
		blockList = "ipDeny: [192.0.2.1]"
		login     = ", basicAuth: {}"
		office    = ", authorization: {rules: [{action: Allow, principal: {clientCIDRs: [10.0.0.0/33]}}]}"
	)
	for name, c := range map[string]struct{ rejected, own, want string }{
		"block list for a login":       {edgeTarget + login, blockList, "closed closed"},
		"allow list for a login":       {adminTarget + login, admitsClient, "closed open"},
		"same login":                   {edgeTarget + login, password, "guarded closed"},
		"another login":                {edgeTarget + ", jwt: {}", password, "closed closed"},
		"misspelled field":             {adminTarget + ", authorizaton: {}", password, "closed open"},
		"login for addresses":          {adminTarget + office, password, "closed open"},
		"block list for an allow list": {adminTarget + office, blockList, "closed open"},
		"addresses for claims":         {adminTarget + ", authorization: {rules: [{principal: {jwt: {}}}]}", admitsClient, "closed open"},
		"one of two guards":            {adminTarget + login + office, password, "closed open"},
		"both guards":                  {adminTarget + login + office, password + "\n  " + admitsClient, "guarded open"},
		"list adds to the Gateway's":   {edgeTarget + office, admitsClient, "closed closed"},
		"list skips the Gateway's":     {edgeTarget + office, admitsClient + "\n  skipGuards: [ipAllow]", "guarded closed"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			objects := join(securityKind.object("NONE", c.rejected), policyOn("own", "HTTPRoute/admin", c.own), secret)
			runOfficeSteps(t, securityGuest(), false, officeStep{objects, c.want})
		})
	}
}

func TestRejectedSecurityPolicyClosesMisspelledTarget(t *testing.T) {
	t.Parallel()
	good := officeStep{officePolicy("WIDE", adminTarget), "guarded open"}
	misspelled := func(word string) officeStep {
		return officeStep{officePolicy("NONE", strings.Replace(adminTarget, word, word+"z", 1)), "closed open"}
	}
	for _, word := range []string{"k8s.io", "targetRefs", "HTTPRoute"} {
		t.Run(word, func(t *testing.T) {
			t.Parallel()
			bad := misspelled(word)
			runOfficeSteps(t, securityGuest(), true, good, bad, bad, misspelled("kind"), good, bad, officeStep{"", "open open"})
		})
	}
	t.Run("group of a new policy", func(t *testing.T) { runOfficeSteps(t, securityGuest(), false, misspelled("k8s.io")) })
}

func TestBasicAuthReadsKeysOfOtherGateways(t *testing.T) {
	t.Parallel()
	const user = `.htpasswd: "u:{SHA}qUqP5cyxm6YcTAhz05Hph5gvu9M="`
	with := func(data string) string {
		return officePolicy("USER", adminTarget) + "---\n{apiVersion: v1, kind: Secret, metadata: {name: users, namespace: app}, stringData: {" + data + "}}\n"
	}
	runOfficeSteps(t, securityGuest(), false, officeStep{with(user), "guarded open"},
		officeStep{with(strings.Replace(user, ".htpasswd", "users", 1)), "guarded open"}, officeStep{with(user + `, htpasswd: ""`), "closed open"})
	if !api.UsesDataKey(snapshot.KindSecret, ".htpasswd") || !api.UsesDataKey(snapshot.KindSecret, "users") {
		t.Error("the Kubernetes source discards the key")
	}
}

func TestRouteStatusNamesTranslatedPolicy(t *testing.T) {
	t.Parallel()
	for marker, cause := range map[string]string{"USER": "the Secret app/users was not found", "NONE": "spec.extra: translator m: not supported"} {
		t.Run(cause, func(t *testing.T) {
			c := newModulePlane(t, t.TempDir(), securityGuest())
			c.serve(manifests{"all": officeSite(8080, 9000) + officePolicy(marker, adminTarget)}.load(t))
			var tracker serving.Tracker
			tracker.Update(c.result, c.result.Diagnostics)
			got := tracker.Problem(c.result.Snapshot.Get(api.KindHTTPRoute, "app", "admin")).Message
			if !strings.Contains(got, "because of SecurityPolicy/app/office: ") || !strings.Contains(got, cause) {
				t.Errorf("the message is %q", got)
			}
		})
	}
}

func TestCommandsSeeTranslatedPolicy(t *testing.T) {
	const source = "SecurityPolicy/app/office"
	module := "--modules=" + filepath.Dir(tempFile(t, "m.wasm", string(securityGuest())))
	input := func(marker string) string {
		return tempFile(t, "in.yaml", officeSite(8080, 9000)+officePolicy(marker, adminTarget))
	}
	t.Run("diff", func(t *testing.T) {
		const note = "does not compare"
		if out := expectCommand(t, 1, source, "diff", "--access", module, input("LESS"), input("WIDE")); strings.Contains(out, note) {
			t.Error(out)
		}
		expectCommand(t, 1, note, "diff", "--access", module, input("NONE"), input("WIDE"))
	})
	t.Run("test", func(t *testing.T) {
		tests := tempFile(t, "t.yaml", `tests: [{name: a, request: {url: "http://a.test:8080/admin", clientAddress: 127.0.0.1}, expect: {status: 404}}]`)
		expectCommand(t, 1, "RoutePolicy/app/made from "+source, "test", module, input("LESS"), "--tests", tests)
	})
	t.Run("explain", func(t *testing.T) {
		_, out, errors := runCommand(t, "explain", "--envoy=none", "--state-dir", t.TempDir(), module, input("LESS"), "--client-address=127.0.0.1", "--", "GET", "http://a.test:8080/admin")
		if !strings.Contains(out, "RoutePolicy/app/made from "+source) {
			t.Error(out, errors)
		}
	})
	t.Run("guardrail", func(t *testing.T) {
		more := tempFile(t, "more.yaml", `{apiVersion: chancery.dev/v1alpha1, kind: Policy, metadata: {name: p}, spec: {library: require_auth}}
---
{apiVersion: v1, kind: Secret, metadata: {name: users, namespace: app}, stringData: {.htpasswd: "u:{SHA}qUqP5cyxm6YcTAhz05Hph5gvu9M="}}`)
		if out := expectCommand(t, 1, "HTTPRoute/app/public", "check", module, input("USER"), more); strings.Contains(out, "HTTPRoute/app/admin") {
			t.Error(out)
		}
	})
}

func TestModuleRunPrintsManifestsThatReplaceTheModule(t *testing.T) {
	site := officeSite(8080, 9000)
	run := []string{"module", "run", tempFile(t, "m.wasm", string(securityGuest())), "--from", tempFile(t, "in.yaml", site+officePolicy("LESS", adminTarget))}
	expectCommand(t, 0, "# generated from SecurityPolicy/app/office\napiVersion: chancery.dev/v1alpha1", run...)
	expectCommand(t, 0, `"ipAllow"`, append(run, "--format=json")...)
	_, printed, _ := runCommand(t, append(run, "--format=yaml", "--envoy=none", "--state-dir", t.TempDir())...)
	c := newControlPlane(t, t.TempDir(), nil)
	c.serve(manifests{"all": site + printed}.load(t))
	if got := c.stateOf("/admin"); got != "guarded" {
		t.Errorf("the route is %s with these manifests:\n%s", got, printed)
	}
}

func TestConvertedSkipGuardsAreNoGap(t *testing.T) {
	guest := securityKind.guest("1.0.0", "WIDE", securityKind.adds("app/made", adminTarget, admitsClient, `"skipGuards": ["jwt"]`))
	module := "--modules=" + filepath.Dir(tempFile(t, "m.wasm", string(guest)))
	site := officeSite(8080, 9000)
	old := tempFile(t, "old.yaml", site+officePolicy("WIDE", adminTarget))
	converted := func(skipped string) string {
		return tempFile(t, "new.yaml", join(site, policyOn("own", "HTTPRoute/admin", admitsClient, "skipGuards: "+skipped)))
	}
	expectCommand(t, 0, "", "diff", "--access", module, old, converted("[jwt]"))
	expectCommand(t, 2, "starts to skip oidc", "diff", "--access", module, old, converted("[jwt, oidc]"))
}
