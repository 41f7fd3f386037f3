package translators_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/simulator"
	"github.com/chancery-gateway/chancery/translators/simulator/simtest"
)

const tlsSecret = "---\n{apiVersion: v1, kind: Secret, metadata: {name: tls, namespace: app}, type: kubernetes.io/tls, data: {tls.crt: $CERT, tls.key: $KEY}}\n"

var clearListener = manifestOf("Listener", "http", "port: 8080, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}")

// manifestOf returns a YAML document. id is "name" in namespace app, or "namespace/name"; more metadata may follow a comma.
func manifestOf(kind, id, spec string) string {
	version := "gateway.networking.k8s.io/v1"
	switch kind {
	case "Listener", "Host", "Mapping", "Module":
		version = "getambassador.io/v3alpha1"
	case "Ingress", "IngressClass":
		version = "networking.k8s.io/v1"
	case "Service":
		version = "v1"
	}
	name, metadata, _ := strings.Cut(id, ",")
	if namespace, rest, ok := strings.Cut(name, "/"); ok {
		name = rest + ", namespace: " + namespace
	} else if !strings.HasSuffix(kind, "Class") {
		name += ", namespace: app"
	}
	return fmt.Sprintf("---\napiVersion: %s\nkind: %s\nmetadata: {name: %s, %s}\nspec: {%s}\n", version, kind, name, metadata, spec)
}

func servicesNamed(names ...string) string {
	var text string
	for _, name := range names {
		text += manifestOf("Service", name, "ports: [{name: web, port: 80}]")
	}
	return text
}

// expectRoutes checks lines of the form "host/path => outcome" on port 8080, with outcomes as in requests.txt.
func expectRoutes(t *testing.T, r *translators.Result, lines ...string) {
	t.Helper()
	for _, line := range lines {
		target, want, _ := strings.Cut(line, " => ")
		host, path, _ := strings.Cut(target, "/")
		request, err := simtest.Parse(fmt.Sprintf("GET http://x:8080/%s -H 'Host: %s'", path, host))
		if err != nil {
			t.Fatal(err)
		}
		if got := simtest.Outcomes(simulator.Simulate(r.Program, request), strings.Contains(want, " path ")); got != want {
			t.Errorf("%s: got %s, want %s\n%v", target, got, want, r.Diagnostics)
		}
	}
}

// expectDiagnostics compares all warnings and errors, each written as "severity code name path".
func expectDiagnostics(t *testing.T, r *translators.Result, want ...string) {
	t.Helper()
	var got []string
	for _, d := range r.Diagnostics {
		if d.Severity != snapshot.Info {
			got = append(got, fmt.Sprintf("%s %s %s %s", d.Severity, d.Code.ID, d.Object.Name, d.Path))
		}
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Errorf("diagnostics:\n got %q\nwant %q\n%v", got, want, r.Diagnostics)
	}
}
