package emissary

import (
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func withDefaultCertificate(o *Options) { o.DefaultCertificate = "gw/default" }

func TestHostsReplaceTheDefaultCertificate(t *testing.T) {
	t.Parallel()
	const unused = "warning CH-HOST-005"
	cert, key := newPair(time.Time{})
	secret := secretDoc("gw/default", "kubernetes.io/tls", "tls.crt", cert, "tls.key", key)
	for _, c := range []struct {
		name, id, spec string
		applies        bool
		diagnostics    string
	}{
		{"platform's Host", "gw/h", "hostname: b.test", true, ""},
		{"platform's Host of another installation", "gw/h", otherID, true, ""},
		{"team's Host for the name", "h", "hostname: a.test", false, ""},
		{"team's Host for all names", "h", "", false, unused},
		{"team's Host of another installation", "h", otherID + "hostname: a.test", true, ""},
		{"team's Host with another prefix", "h", "hostname: b.*", true, ""},
		{"team's invalid Host", "h", "hostname: '*a*'", true, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			w := newFixture(t, documents(secret, resource("Host", c.id, c.spec)), withDefaultCertificate)
			wantValue(t, "applies to a.test", w.HasDefaultCertificate(w.view(), "a.test"), c.applies)
			want(t, w.Ambient(w.view()), c.diagnostics)
		})
	}
}

func TestNoteAboutMissingHosts(t *testing.T) {
	t.Parallel()
	const (
		ingress   = "{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: i}}"
		clearText = "every hostname is served in clear text"
	)
	mapping := resource("Mapping", "m", "prefix: /, service: web")
	for _, c := range []struct {
		name, docs         string
		unreadableListener bool
		want               string
	}{
		{"unreadable Listener", "", true, "there is no Host: " + clearText},
		{"default listeners", documents(mapping, ingress), false, "there is no Host: on the default listeners, " + clearText},
		{"no Ingress", mapping, false, "no Listener or Host exists, so Mappings are not served while there is no Ingress"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			w := newFixture(t, c.docs, func(o *Options) { o.DefaultListeners = true })
			if c.unreadableListener {
				w.reject("Listener", "gw", "l")
			}
			wantValue(t, "messages", formatMessages(w.Ambient(w.view())), c.want)
		})
	}
}

func TestDefaultHostForIngressesDoesNotReportThatNoHostExists(t *testing.T) {
	t.Parallel()
	w := newFixture(t, documents(anyListener, resource("Host", "h", "hostname: a.test")), withDefaultCertificate)
	want(t, w.Ambient(w.view()), "error CH-TLS-001")
}

func TestProbeWithAnHTTPSServiceUsesTLS(t *testing.T) {
	t.Parallel()
	w := newFixture(t, moduleDoc("gw", "ambassador", "liveness_probe: {enabled: true, service: 'https://probe'}"))
	c := w.Ambient(w.view()).Clusters[0]
	equal(t, "host, port and TLS", []any{c.Host, c.Port, c.TLS}, `["probe",443,{}]`)
}

func TestTeamRouteYieldsToTheProbes(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, spec  string
		exclusions  int
		diagnostics string
	}{
		{"probe path", "prefix: /ambassador/v0/check_alive", 2, "warning CH-ACCESS-002 spec.prefix"},
		{"regular expression for both probes", "prefix: /amb.*, prefix_regex: true, precedence: 1", 4, ""},
		{"regular expression with another prefix", "prefix: /shop.*, prefix_regex: true, precedence: 1", 0, ""},
		{"regular expression with another suffix", "prefix: /amb.*js, prefix_regex: true, precedence: 1", 0, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			w := newFixture(t, resource("Mapping", "m", `service: web, rewrite: "", `+c.spec), func(o *Options) { o.ControlPorts = []uint32{8877} })
			f := w.translate(t, "Mapping/m")
			want(t, f, c.diagnostics)
			wantValue(t, "conditions on :path", len(route(t, f).Route.Match.Headers), c.exclusions)
		})
	}
}

func TestTeamCannotRouteToTheDiagnosticsService(t *testing.T) {
	t.Parallel()
	w := newFixture(t, resource("Mapping", "m", "prefix: /, service: 192.0.2.1:8877"), func(o *Options) {
		o.ControlPorts = []uint32{8877}
		o.DiagService = "192.0.2.1:8877"
	})
	want(t, w.translate(t, "Mapping/m"), "error CH-ACCESS-001 spec.service")
}

func TestClusterOfAnAnnotationInItsOwnNamespaceHasOneOrigin(t *testing.T) {
	t.Parallel()
	w := newFixture(t, resource("Mapping", "m", "prefix: /, service: web"), func(o *Options) { o.ControlPorts = []uint32{8877} })
	mapping := w.object(t, "Mapping/app/m")
	mapping.Parent = &snapshot.Object{Ref: snapshot.Ref{Kind: "Service", Namespace: "app", Name: "web"}}
	equal(t, "origins", cluster(t, w.translate(t, "Mapping/m")).Origins, compact(t, []ir.Origin{mapping.Ref}))
}
