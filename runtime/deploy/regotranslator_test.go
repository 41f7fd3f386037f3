package deploy_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/deploy"
	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

// edgeTranslator sends its version to every backend, and admits only one address range to the annotated routes.
const edgeTranslator = `
apiVersion: chancery.dev/v1alpha1
kind: Translator
metadata: {name: edge, namespace: %s}
spec:
  shadow: {holdWidening: %t}
  attach: {annotations: [office.example.com/]}
  grant:
    namespaces: ["*"]
    writes:
    - {kind: ir/Target, fields: [/routes/*/route/features]}
    - {kind: xds/envoy.config.route.v3.RouteConfiguration, fields: [/requestHeadersToAdd]}
  source:
    rego: |
      package chancery.translate.edge

      header := {"header": {"key": "x-version", "value": %q}}

      mutate contains {"op": "set", "path": "/requestHeadersToAdd/-", "value": header} if endswith(input.kind, ".RouteConfiguration")

      mutate contains {"op": "set", "path": sprintf("/routes/%%d/route/features/-", [i]), "value": guard} if input.object.routes[i]

      guard := {"addresses": {"allow": [{"prefix": "0.0.0.0", "bits": %d}]}}
`

// TestRegoTranslatorUnderTraffic changes a Translator in every way while two replicas serve an open and a guarded route.
func TestRegoTranslatorUnderTraffic(t *testing.T) {
	testenv.Slow(t)
	c, client, ns, port := newFixture(t)
	definitions, err := deploy.OwnDefinitions()
	if err != nil {
		t.Fatal(err)
	}
	client.Apply(string(definitions))
	// A request fails without the Translator's header, or with that of a version that must not go live.
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		version := r.Header.Get("x-version")
		if !slices.Contains([]string{"first", "second", "third"}, version) {
			w.WriteHeader(http.StatusInternalServerError)
		}
		fmt.Fprint(w, version)
	}))
	defer web.Close()
	p := &replicaPair{t: t, client: client, ns: ns}
	webhooks := porttest.Free(t, 2)
	for i, address := range []string{"127.0.0.1", "127.0.0.2"} {
		g := entrypoint(t, c.Config(), port, "--namespace", ns, "--single-namespace", "--bind-address", address,
			"--publish-addresses", "192.0.2.1", "--shutdown-grace", "0s", "--webhook-address", fmt.Sprint("127.0.0.1:", webhooks[i]))
		g.ready()
		p.pods = append(p.pods, g)
	}
	author := guard(t, c, client, ns, webhooks[0])
	accepted := func(version string) string { return fmt.Sprintf(edgeTranslator, ns, false, version, 8) }
	broken := strings.Replace(accepted("broken"), "header :=", "header :=:", 1)
	widened := fmt.Sprintf(edgeTranslator, ns, true, "widened", 0)
	review := func(manifest string) error {
		_, err := author.try(kubetest.Objects(t, []byte(manifest))[0])
		return err
	}

	author.Apply(accepted("first"))
	p.awaitText("chancery.dev/v1alpha1", "Translator", "", "liveDigest", true)
	for name, annotations := range map[string]string{"public": "", "admin": `office.example.com/only: "true"`} {
		author.Apply(fmt.Sprintf(`{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: %[1]s, namespace: %s, annotations: {%s}},
 spec: {hostname: "*", prefix: /%[1]s/, service: %[4]q, timeout_ms: 60000}}`, name, ns, annotations, web.URL))
	}
	p.awaitResponse("/public/", 200, "first")
	p.awaitResponse("/admin/", 403, "")
	startTraffic := func(g *gateway) (stop func()) {
		open, guarded := g.traffic("/public/"), g.trafficWithStatus("/admin/", 403)
		return sync.OnceFunc(func() {
			if wrong := open() + guarded(); wrong > 0 {
				t.Errorf("%s gave %d wrong responses", g.host, wrong)
			}
		})
	}
	stopLeader, stopFollower := startTraffic(p.pods[0]), startTraffic(p.pods[1])
	defer stopLeader()
	defer func() { stopFollower() }()
	expectVersion := func(version string) {
		t.Helper()
		p.awaitResponse("/public/", 200, version)
		for _, g := range p.pods {
			testenv.AwaitMore(t, 10, "requests", g.requests.Load)
		}
	}
	replaceFollower := func(version string) {
		t.Helper()
		g := p.pods[1]
		stopFollower()
		g.stop()
		if err := os.RemoveAll(g.state); err != nil {
			t.Fatal(err)
		}
		g.start()
		g.ready()
		stopFollower = startTraffic(g)
		if status, body := g.get("/public/"); body != version {
			t.Errorf("the new pod first responds with %d %q, want %q", status, body, version)
		}
		expectVersion(version)
	}

	t.Log("A swap reaches both pods.")
	author.Apply(accepted("second"))
	expectVersion("second")

	t.Log("The webhook rejects a syntax error with its line.")
	expectText(t, fmt.Sprint(review(broken)), "denied the request", "source.rego:3")

	t.Log("A rollback reaches both pods and a new one, and lasts until the text changes.")
	p.exec("module", "rollback", "edge")
	expectVersion("first")
	p.awaitStored("modules", "first")
	replaceFollower("first")
	author.Apply(accepted("third"))
	expectVersion("third")

	// The pods must also be safe from edits that arrive while the webhook is unavailable.
	client.Delete(author.hook)
	defer client.Apply(author.hook) // The cleanup deletes it.
	testenv.Eventually(t, "the webhook is off", func() bool { return review(broken) == nil })

	t.Log("A version that widens access is held, also by a new pod.")
	client.Apply(widened)
	awaitHeld := func() {
		for _, g := range p.pods {
			testenv.Eventually(t, "the version is held", func() bool { return changeID.MatchString(g.page("?filter=diagnostics")) })
		}
	}
	awaitHeld()
	expectVersion("third")
	p.awaitStored("modules", "third")
	replaceFollower("third")
	awaitHeld()

	t.Log("A stored syntax error keeps the previous version, also in a new pod.")
	client.Apply(broken)
	p.awaitErrors("Translator")
	p.awaitText("chancery.dev/v1alpha1", "Translator", "", "source.rego:3", true)
	expectVersion("third")
	p.awaitStored("modules", "third")
	replaceFollower("third")
}
