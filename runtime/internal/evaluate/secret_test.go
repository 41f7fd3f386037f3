package evaluate

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/evaluate/lastgood"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

func TestOnlyUsedSecretsAreStored(t *testing.T) {
	t.Parallel()
	cert, key := testenv.Certificate{Names: []string{"example.com"}}.Issue()
	secret := func(namespace, name string, certificate []byte) string {
		const line = "{apiVersion: v1, kind: Secret, metadata: {name: %s, namespace: %s, uid: first}, type: kubernetes.io/tls, stringData: {tls.crt: %q, tls.key: %q}}\n"
		return fmt.Sprintf(line, name, namespace, certificate, key)
	}
	host := func(name, more string) string {
		return emissaryLine("Host", "secure", "hostname: example.com, tlsSecret: {name: "+name+"}"+more)
	}
	common := emissaryLine("Listener", "tls", "port: 8443, protocol: HTTPS, securityModel: SECURE, hostBinding: {namespace: {from: ALL}}") +
		secret("default", "one", cert) + secret("default", "two", cert) + secret("other", "one", cert)
	deny := policyLine("p", "admission", "match: {kinds: [Host]}", `deny contains "no" if input.object.spec.tlsSecret`)
	for name, c := range map[string]struct {
		states []string
		want   string
		// shared is the number of records for other replicas.
		shared int
	}{
		"not the same name elsewhere":  {states: []string{host("one", "")}, want: "default/one"},
		"used later":                   {states: []string{"", host("two", "")}, want: "default/two"},
		"replaced":                     {states: []string{host("one", ""), host("two", "")}, want: "default/two"},
		"no longer used":               {states: []string{host("one", ""), ""}},
		"a served previous version":    {states: []string{host("one", ""), host("two", ", tls: 7")}, want: "default/one", shared: 1},
		"an unserved previous version": {states: []string{host("one", ""), host("one", "") + deny}, want: "default/one"},
		"unused and broken":            {states: []string{secret("default", "idle", cert), secret("default", "idle", []byte("x"))}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			check := func(process string, r *testReplica) {
				state, err := lastgood.Load(dir)
				if err != nil {
					t.Fatal(err)
				}
				var stored []string
				for o := range state.Accepted.List(snapshot.KindSecret) {
					stored = append(stored, o.Namespace+"/"+o.Name)
				}
				if records, _ := r.Exchange(nil); strings.Join(stored, " ") != c.want || len(records) != c.shared {
					t.Errorf("the %s process stores %q and shares %d records, want %q and %d", process, stored, len(records), c.want, c.shared)
				}
			}
			running, served := newTestProcess(t, nil, dir), ""
			for _, lines := range c.states {
				served = running.serve(clusterState(t, common+lines))
			}
			check("running", running)
			restarted := newTestProcess(t, nil, dir)
			if got := restarted.serve(clusterState(t, common+c.states[len(c.states)-1])); got != served {
				t.Errorf("the restarted process serves\n%s\nwant\n%s", got, served)
			}
			check("restarted", restarted)
		})
	}
}

func TestDamageToAnUnusedKeyPairKeepsNoPreviousSecret(t *testing.T) {
	t.Parallel()
	cert, key := testenv.Certificate{Names: []string{"example.com"}}.Issue()
	next, nextKey := testenv.Certificate{Names: []string{"example.com"}}.Issue()
	secret := func(name string, chain, key []byte) string {
		const line = "{apiVersion: v1, kind: Secret, metadata: {name: %s, namespace: default, uid: first}, stringData: {tls.crt: %q, tls.key: %q}}\n"
		return fmt.Sprintf(line, name, chain, key)
	}
	// Secrets are checked only while some reference is unresolved, here that of an unrelated Host.
	common := emissaryLine("Listener", "tls", "port: 8443, protocol: HTTPS, securityModel: SECURE, hostBinding: {namespace: {from: ALL}}") +
		emissaryLine("Host", "other", "hostname: other.example.com, tlsSecret: {name: missing}") + secret("server", cert, key)
	const asCA = "tlsSecret: {name: server}, tls: {ca_secret: s}"
	idleUser := emissaryLine("TLSContext", "idle", "secret: s")
	pairUser := emissaryLine("Host", "pair", "hostname: pair.example.com, tlsSecret: {name: s}")
	cutOff := slices.Concat(next, cert[:99])
	for name, c := range map[string]struct {
		host, edit    string
		keepsPrevious bool
	}{
		"CA with a damaged chain":   {asCA, secret("s", cutOff, nextKey), false},
		"CA with a wrong key":       {asCA, secret("s", next, key), false},
		"CA and an idle key pair":   {asCA, secret("s", cutOff, nextKey) + idleUser, false},
		"CA without a certificate":  {asCA, secret("s", cert[:99], nil), true},
		"CA and served key pair":    {"tlsSecret: {name: s}, tls: {ca_secret: s}", secret("s", cutOff, nextKey), true},
		"CA without its served key": {asCA, secret("s", next, nil) + pairUser, false},
		"CA with a served bad key":  {asCA, secret("s", next, key) + pairUser, true},
		"served without a key":      {"tlsSecret: {name: s}", secret("s", next, nil), true},
		"served with a wrong key":   {"tlsSecret: {name: s}", secret("s", next, key), true},
		"unused with a wrong key":   {"tlsSecret: {name: server}", secret("s", next, key), false},
		"unused without a key":      {"tlsSecret: {name: server}", secret("s", next, nil), false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			objects := common + emissaryLine("Host", "secure", "hostname: example.com, "+c.host)
			for _, restarts := range []bool{false, true} {
				dir := t.TempDir()
				r := newTestProcess(t, nil, dir)
				r.serve(clusterState(t, objects+secret("s", cert, key)))
				if restarts {
					r = newTestProcess(t, nil, dir)
				}
				r.serve(clusterState(t, objects+c.edit))
				if isRejected := r.rejectsSecret("s"); isRejected != c.keepsPrevious {
					t.Errorf("with a restart: %t, the edit is rejected: %t, want %t: %v", restarts, isRejected, c.keepsPrevious, r.diagnostics)
				}
			}
		})
	}
}

// A Host takes its CAs from tls.crt, and a Gateway from ca.crt.
func TestDamageToOneCAEntryKeepsThePreviousSecretOnlyIfItIsServed(t *testing.T) {
	t.Parallel()
	cert, key := testenv.Certificate{Names: []string{"example.com"}}.Issue()
	secret := func(name string, chain, ca []byte, more string) string {
		const line = "{apiVersion: v1, kind: Secret, metadata: {name: %s, namespace: default, uid: first}, stringData: {tls.crt: %q, ca.crt: %q%s}}\n"
		return fmt.Sprintf(line, name, chain, ca, more)
	}
	common := emissaryLine("Listener", "tls", "port: 8443, protocol: HTTPS, securityModel: SECURE, hostBinding: {namespace: {from: ALL}}") +
		emissaryLine("Host", "other", "hostname: other.example.com, tlsSecret: {name: missing}") + secret("server", cert, nil, fmt.Sprintf(", tls.key: %q", key))
	host := emissaryLine("Host", "secure", "hostname: example.com, tlsSecret: {name: server}, tls: {ca_secret: s}")
	const gateway = "{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: c}, spec: {controllerName: chancery.dev/gateway-controller}}\n" +
		"{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: g, namespace: default}, spec: {gatewayClassName: c, " +
		"tls: {frontend: {default: {validation: {caCertificateRefs: [{group: '', kind: Secret, name: s}]}}}}, " +
		"listeners: [{name: l, port: 9443, protocol: HTTPS, tls: {certificateRefs: [{name: server}]}}]}}\n"
	withoutChain, withoutCA := secret("s", cert[:99], cert, ""), secret("s", cert, cert[:99], "")
	for name, c := range map[string]struct {
		users, edit   string
		keepsPrevious bool
	}{
		"tls.crt and both":      {host + gateway, withoutChain, true},
		"ca.crt and both":       {host + gateway, withoutCA, true},
		"tls.crt and a Gateway": {gateway, withoutChain, false},
		"ca.crt and a Host":     {host, withoutCA, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newTestProcess(t, nil, t.TempDir())
			before := r.serve(clusterState(t, common+c.users+secret("s", cert, cert, "")))
			if after := r.serve(clusterState(t, common+c.users+c.edit)); after != before {
				t.Errorf("the edit changes\n%s\nto\n%s", before, after)
			}
			if r.rejectsSecret("s") != c.keepsPrevious {
				t.Errorf("the edit is rejected: %t, want %t: %v", r.rejectsSecret("s"), c.keepsPrevious, r.diagnostics)
			}
		})
	}
}

func (r *testReplica) rejectsSecret(name string) bool {
	return slices.ContainsFunc(r.diagnostics, func(d snapshot.Diagnostic) bool {
		return d.Object.Name == name && d.Severity == snapshot.Error
	})
}
