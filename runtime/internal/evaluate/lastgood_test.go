package evaluate

import (
	"encoding/pem"
	"fmt"
	"os"
	"reflect"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

// policyLine returns a Policy for Mappings and Hosts. Its package is in chancery.STAGE.
func policyLine(name, stage, fields, rules string) string {
	return fmt.Sprintf("{apiVersion: chancery.dev/v1alpha1, kind: Policy, metadata: {name: %s, namespace: default, uid: first}, spec: {rego: %q, %s}}\n",
		name, "package chancery."+stage+"."+name+"\n"+rules, fields)
}

func serviceLine(namespace, labels, annotation string) string {
	return fmt.Sprintf("{apiVersion: v1, kind: Service, metadata: {name: web, namespace: %s, uid: first, labels: {%s}, annotations: {getambassador.io/config: %q}},"+
		" spec: {ports: [{name: http, port: 80}]}}\n", namespace, labels, annotation)
}

// Each case is a sequence of cluster states. The running process, a restarted one and a new pod must all serve what a process
// without history serves for want.
func TestHistorySurvivesTheProcess(t *testing.T) {
	const (
		keep      = "match: {kinds: [Mapping]}, onDeny: keepLastGood"
		remove    = "match: {kinds: [Mapping]}"
		denyAll   = `deny contains "no" if true`
		denySlow  = `deny contains "no" if input.object.spec.timeout_ms == 9`
		fail      = `deny contains "no" if to_number(input.object.spec.prefix) > 1`
		failRoute = `deny contains "no" if to_number(input.origin.name) > 1`
		overrun   = `deny contains "no" if { l := split(input.object.spec.prefix, ""); some a in l; some b in l; some c in l; some d in l; some e in l; some f in l; concat("", [a, b, c, d, e, f]) == "" }`
		connect   = `mutate contains {"op": "default", "path": "spec.connect_timeout_ms", "value": 77} if true`
		writes    = remove + ", writes: [spec.connect_timeout_ms]"
	)
	mapping := func(fields string) string { return emissaryLine("Mapping", "m", "hostname: '*', prefix: /m/, "+fields) }
	embedded := func(fields string) string {
		return serviceLine("other", "", "{apiVersion: getambassador.io/v2, kind: Mapping, name: e, prefix: /e/, "+fields+"}")
	}
	admission := func(fields, rules string) string { return policyLine("p", "admission", fields, rules) }
	route := func(fields, rules string) string { return policyLine("p", "route", fields, rules) }
	tenant := func(spec string) string {
		return "{apiVersion: chancery.dev/v1alpha1, kind: Tenant, metadata: {name: shop, uid: first}, spec: {owner: o, namespaces: [shop], " + spec + "}}\n"
	}
	exception := func(fields string) string {
		return "{apiVersion: chancery.dev/v1alpha1, kind: PolicyException, metadata: {name: x, namespace: default, uid: first}, spec: {policy: p, " +
			"target: {kind: Mapping, namespace: default, name: m}, reason: r, expires: '2999-01-01T00:00:00Z', " + fields + "}}\n"
	}
	a, b, slow, mutated := mapping("service: a"), mapping("service: b"), mapping("service: b, timeout_ms: 9"), mapping("service: a, connect_timeout_ms: 77")
	mutator, auth := policyLine("q", "admission", writes, connect), emissaryLine("AuthService", "auth", "auth_service: auth")
	failingMutator := policyLine("q", "admission", writes, strings.Replace(connect, "77", "to_number(input.object.spec.prefix)", 1))
	host := emissaryLine("Host", "shop", "hostname: shop.test, requestPolicy: {insecure: {action: Route}}")
	tenantRoute := strings.Replace(emissaryLine("Mapping", "t", "hostname: shop.test, prefix: /t/, service: t"), "default", "shop", 1)
	cert, key := testenv.Certificate{Names: []string{"example.com"}}.Issue()
	secure := func(certificate []byte) string {
		return emissaryLine("Listener", "tls", "port: 8443, protocol: HTTPS, securityModel: SECURE, hostBinding: {namespace: {from: ALL}}") +
			emissaryLine("Host", "secure", "hostname: example.com, tlsSecret: {name: s}") +
			fmt.Sprintf("{apiVersion: v1, kind: Secret, metadata: {name: s, namespace: default, uid: first}, type: kubernetes.io/tls, stringData: {tls.crt: %q, tls.key: %q}}\n",
				certificate, key)
	}
	renewed, broken := secure(cert), secure(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: []byte("invalid")}))
	foreign := embedded("service: a, namespace: third")

	for name, c := range map[string]struct {
		states []string
		want   string
	}{
		"warn becomes deny":        {[]string{a + admission(keep+", enforcement: warn", denyAll), a + admission(keep, denyAll)}, a},
		"the first policy":         {[]string{a, a + admission(keep, denyAll)}, a},
		"denied again after edit":  {[]string{a, a + admission(keep, denyAll), b + admission(keep, denyAll)}, a},
		"invalid edit while kept":  {[]string{a, a + admission(keep, denyAll), mapping("service: 'a:b'") + admission(keep, denyAll)}, a},
		"unreadable while kept":    {[]string{a, a + admission(keep, denyAll), mapping("service: a, timeout_ms: x") + admission(keep, denyAll)}, a},
		"route policy":             {[]string{a, a + route(keep, denyAll), b + route(keep, denyAll)}, a},
		"host policy":              {[]string{a + host, a + host + policyLine("p", "host", "onDeny: keepLastGood", denyAll)}, a + host},
		"mutated":                  {[]string{a + mutator, a + mutator + admission(keep, denyAll)}, mutated},
		"mutated and edited":       {[]string{a + mutator, slow + mutator + admission(keep, denySlow)}, mutated},
		"mutated after the denial": {[]string{a, slow + admission(keep, denySlow), slow + admission(keep, denySlow) + mutator}, mutated},
		"the mutation fails":       {[]string{a + mutator, a + failingMutator}, mutated},
		"embedded":                 {[]string{embedded("service: a"), embedded("service: b") + admission(keep, denyAll)}, embedded("service: a")},
		"embedded elsewhere":       {[]string{foreign, foreign + admission(keep, denyAll)}, foreign},
		"the policy fails":         {[]string{a, a + admission(remove, fail)}, a},
		"the route policy fails":   {[]string{a, a + route(remove, failRoute)}, a},
		"over budget":              {[]string{a, a + admission(remove+", deadline: 1ms", overrun+"\n"+strings.ReplaceAll(overrun, `"no"`, `"not"`))}, a},
		"never valid":              {[]string{a, a + admission(remove, "deny contains")}, a},

		"another policy removes the kept version": {[]string{slow, b + admission(keep, denyAll) + policyLine("q", "admission", remove, denySlow)}, ""},
		"a failure undoes no denial":              {[]string{a, a + admission(remove, denyAll), a + admission(remove, fail)}, ""},
		"a failure undoes no route denial":        {[]string{a, a + route(remove, denyAll), a + route(remove, failRoute)}, ""},
		"keepLastGood undoes no denial":           {[]string{a, a + admission(remove, denyAll), a + admission(keep, denyAll)}, ""},
		"keepLastGood undoes no route denial":     {[]string{a, a + route(remove, denyAll), a + route(keep, denyAll)}, ""},
		"keepLastGood restores no older version":  {[]string{a, a + route(remove, denyAll), b + route(remove, denyAll), b + route(keep, denyAll)}, ""},
		"too open": {[]string{auth + mapping("service: a, bypass_auth: true"), auth + mapping("service: 'a:b'"), auth + mapping("service: 'a:b', bypass_auth: true")},
			auth + mapping("service: 'a:b', bypass_auth: true")},

		"a certificate outlasts a policy change": {[]string{renewed, broken, broken + admission(remove, denySlow)}, renewed},

		"invalid Policy": {[]string{a + admission(remove, denySlow), a + admission(remove+", onFailure: x", denySlow), b + admission(remove+", onFailure: x", denySlow)}, b},
		"Rego that does not compile": {[]string{slow + admission(remove+", enforcement: warn", denySlow), slow + admission(remove, "deny contains x if true"),
			mapping("service: c, timeout_ms: 9") + admission(remove, "deny contains x if true")}, mapping("service: c, timeout_ms: 9")},
		"recreated Policy":  {[]string{a + admission(remove, denySlow), a, b + admission(remove, "deny contains x if true")}, a},
		"invalid Tenant":    {[]string{tenantRoute + tenant("hosts: [shop.test]"), tenantRoute + tenant("hosts: 7")}, tenantRoute + tenant("hosts: [shop.test]")},
		"invalid exception": {[]string{a + admission(remove, denyAll) + exception("owner: o"), a + admission(remove, denyAll) + exception("owner: [o]")}, a},
	} {
		t.Run(name, func(t *testing.T) {
			dir, earlier := t.TempDir(), t.TempDir()
			running, got := newTestProcess(t, nil, dir), ""
			for i, lines := range c.states {
				if i == len(c.states)-1 {
					if err := os.CopyFS(earlier, os.DirFS(dir)); err != nil {
						t.Fatal(err)
					}
				}
				got = running.serve(clusterState(t, lines))
			}
			last, want := clusterState(t, c.states[len(c.states)-1]), newTestReplica(t, nil).serve(clusterState(t, c.want))
			if got != want {
				t.Fatalf("the running process serves\n%swant\n%s%v", got, want, running.diagnostics)
			}
			stored, _ := running.Exchange(nil)
			newPod, latePod := newTestReplica(t, nil), newTestReplica(t, nil)
			latePod.serve(last)
			for _, pod := range []*testReplica{newPod, latePod} {
				pod.Exchange(stored)
				if pod.serve(last) != want {
					t.Errorf("a new pod disagrees despite %s: %v", stored, pod.diagnostics)
				}
				if own, _ := pod.Exchange(stored); len(own)+len(stored) > 0 && !reflect.DeepEqual(own, stored) {
					t.Errorf("as the leader, a new pod would replace %s with %s", stored, own)
				}
			}
			for _, which := range []struct{ name, dir string }{{"a restart", dir}, {"a second restart", dir}, {"an edit during a restart", earlier}} {
				if r := newTestProcess(t, nil, which.dir); r.serve(last) != want {
					t.Errorf("%s changes the configuration: %v", which.name, r.diagnostics)
				}
			}
		})
	}
}
