package command

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/running"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

// site has manifests by the names under which a test edits them.
type site map[string]string

// route returns an HTTPRoute for the path /NAME.
func route(namespace, name string) string {
	return fmt.Sprintf(`{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: %[2]s, namespace: %[1]s},
 spec: {parentRefs: [{name: public, namespace: default}], hostnames: [shop.example.com],
  rules: [{matches: [{path: {value: /%[2]s}}], backendRefs: [{name: web, port: 80}]}]}}`, namespace, name)
}

// routeWith adds a RoutePolicy with the settings.
func routeWith(namespace, name, settings string) string {
	return route(namespace, name) + fmt.Sprintf(`
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: %[2]s, namespace: %[1]s},
 spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: %[2]s}], %[3]s}}`, namespace, name, settings)
}

// longList returns more address ranges than a route holds itself.
func longList(network string) string {
	var ranges []string
	for i := range 40 {
		ranges = append(ranges, fmt.Sprintf("%s.%d/32", network, 2*i))
	}
	return "ipAllow: [" + strings.Join(ranges, ", ") + "]"
}

func newSite(t testing.TB, httpPort, tlsPort int, issuer string) site {
	frame, err := os.ReadFile("testdata/running-site.yaml")
	if err != nil {
		t.Fatal(err)
	}
	ports := strings.NewReplacer("$HTTP", strconv.Itoa(httpPort), "$TLS", strconv.Itoa(tlsPort))
	return site{
		"frame":   withCertificates(t, ports.Replace(string(frame))),
		"plain":   route("shop", "plain"),
		"pooled":  routeWith("shop", "pooled", "circuitBreaker: {maxRequests: 100}"),
		"office":  routeWith("shop", "office", longList("192.0.2")),
		"partner": routeWith("shop", "partner", longList("198.51.100")),
		"slow":    routeWith("shop", "slow", "localRateLimit: {requests: 10, unit: Second}"),
		"fast":    routeWith("shop", "fast", "localRateLimit: {requests: 500, unit: Second}"),
		"basic":   routeWith("shop", "basic", "basicAuth: {secretRef: {name: users}}"),
		"keyed":   routeWith("shop", "keyed", "apiKey: {secretRef: {name: clients}}"),
		"asked":   routeWith("shop", "asked", `externalAuth: {http: {url: "http://web:80/s3cretPath"}}`),
		"fixed":   routeWith("shop", "fixed", "response: {status: 200, body: s3cretBody}"),
		"token":   routeWith("default", "token", fmt.Sprintf(`jwt: {providers: [{issuer: %q, audiences: [a], remoteJwks: {url: "%[1]s/keys"}}]}`, issuer)),
		"found":   routeWith("default", "found", fmt.Sprintf(`jwt: {providers: [{issuer: %q, audiences: [a]}]}`, issuer)),
		"login":   routeWith("default", "login", fmt.Sprintf(`oidc: {issuer: %q, clientSecretRef: {name: login}}`, issuer)),
	}
}

// withCertificates replaces the placeholders of the golden cases.
func withCertificates(t testing.TB, text string) string {
	cert, key := testenv.Certificate{Names: []string{"*.example.com"}}.Issue()
	cert2, key2 := testenv.Certificate{Names: []string{"other.example"}}.Issue()
	encode := base64.StdEncoding.EncodeToString
	quoted := strconv.Quote(string(cert))
	return strings.NewReplacer("$PEM", quoted, `"$TRUST"`, quoted, "$CERT2", encode(cert2), "$KEY2", encode(key2), "$CERT", encode(cert), "$KEY", encode(key)).Replace(text)
}

// edited returns a copy in which a manifest has another text in place of old. With "" for old, it replaces the whole manifest.
func (s site) edited(t testing.TB, name, old, next string) site {
	t.Helper()
	if !strings.Contains(s[name], old) {
		t.Fatalf("%s lacks %q", name, old)
	}
	out := maps.Clone(s)
	out[name] = next
	if old != "" {
		out[name] = strings.ReplaceAll(s[name], old, next)
	}
	return out
}

func (s site) file(t testing.TB) string {
	var documents []string
	for _, name := range slices.Sorted(maps.Keys(s)) {
		documents = append(documents, s[name])
	}
	path := filepath.Join(t.TempDir(), "site.yaml")
	if err := os.WriteFile(path, []byte(strings.Join(documents, "\n---\n")), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// runWithoutEnvoy runs a command without a validating Envoy.
func runWithoutEnvoy(t testing.TB, stdin string, args ...string) (code int, stdout, stderr string) {
	var out, errs bytes.Buffer
	args = slices.Concat([]string{"chancery"}, args, []string{"--envoy", "none", "--state-dir", t.TempDir()})
	code = Run(t.Context(), args, strings.NewReader(stdin), &out, &errs)
	return code, out.String(), errs.String()
}

func compile(t testing.TB, args ...string) string {
	t.Helper()
	code, ads, errs := runWithoutEnvoy(t, "", append([]string{"compile", "--emit", "ads"}, args...)...)
	if ads == "" { // An input with errors has an output too.
		t.Fatalf("exit code %d\n%s", code, errs)
	}
	return ads
}

func diff(t testing.TB, old string, args ...string) *running.Report {
	t.Helper()
	code, out, errs := runWithoutEnvoy(t, old, append([]string{"diff", "--running", "-", "--format", "json"}, args...)...)
	r := &running.Report{}
	if err := json.Unmarshal([]byte(out), r); err != nil {
		t.Fatalf("exit code %d, %v\n%s%s", code, err, out, errs)
	}
	return r
}

// linesOf returns each change and drain of a report.
func linesOf(r *running.Report) (lines []string) {
	for _, c := range r.Changes {
		lines = append(lines, fmt.Sprintf("%s: %s -> %s: %s", c.Field, c.Before, c.After, strings.Join(c.Objects, ", ")))
	}
	for _, d := range r.Drains {
		lines = append(lines, "drains "+d.Listener)
	}
	return lines
}
