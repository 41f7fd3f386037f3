package deploy_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/deploy"
	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/wasm/abi"
	"github.com/chancery-gateway/chancery/wasm/wasmtest"
)

var changeID = regexp.MustCompile(`change-[0-9a-f]{16}`)

func TestChartSetsMaxWithdrawnPercent(t *testing.T) {
	const variable = `"name":"CHANCERY_MAX_WITHDRAWN_PERCENT"`
	for values, want := range map[string]string{
		"{}":                          variable + `,"value":"10"`,
		"{maxWithdrawnPercent: null}": "",
		"{maxWithdrawnPercent: 0}":    variable + `,"value":"0"`,
		`{envRaw: "- {name: CHANCERY_MAX_WITHDRAWN_PERCENT, value: '30'}"}`: variable + `,"value":"30"`,
	} {
		env := asJSON(t, container(t, rendered(t, "chancery", "edge", values))["env"])
		if got := regexp.MustCompile(variable + `,"value":"\w*"`).FindString(env); got != want {
			t.Errorf("%s gives %q, want %q", values, got, want)
		}
	}
}

func TestReplicasHoldRevisions(t *testing.T) {
	testenv.Slow(t)
	dir, ns := t.TempDir(), strings.ToLower(t.Name())
	rules, module := filepath.Join(dir, "p.rego"), filepath.Join(dir, "v.wasm")
	deny := func(name string) {
		replaceFile(t, rules, fmt.Appendf(nil, "package chancery.admission.p\ndeny contains \"no\" if input.object.metadata.name == %q\n", name))
	}
	deny("nothing")
	replaceFile(t, module, versionModule(ns, "1.0.0"))
	p := startReplicas(t, strings.ReplaceAll(pages, "pages.example.com", "replicas.example.com"), "--policies", rules, "--modules", dir, "--max-withdrawn-percent", "10")
	p.client.Apply(`{apiVersion: replicas.example.com/v1, kind: MaintenancePage, metadata: {name: v, namespace: ` + ns + `}, spec: {}}`)
	mapping := func(confirmed string) {
		p.client.Apply(fmt.Sprintf(`{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: m, namespace: %s, annotations: {chancery.dev/confirm-withdrawal: %q}},
 spec: {hostname: "*", prefix: /m/, service: %q}}`, ns, confirmed, p.web.URL))
	}
	mapping("")
	p.awaitResponse("/m/", 200, "")
	p.awaitResponse("/version/", 200, "1.0.0")
	p.awaitStored("policies", "contents")
	p.awaitStored("modules", "/version/")

	t.Log("The sources change while no pod runs, so only the shared Secrets have the accepted revisions.")
	for _, g := range p.pods {
		g.stop()
	}
	deny("m")
	replaceFile(t, module, wasmtest.Replying(abi.Manifest{ABI: "1.0", Name: "version", Version: "2.0.0", Phases: []abi.Phase{abi.Lower},
		Reads: []string{"MaintenancePage.replicas.example.com"}, Writes: []abi.Scope{{Kind: "ir/RouteFragment"}}}).Bytes())
	var ids []string
	for _, g := range p.pods {
		if err := os.RemoveAll(g.state); err != nil {
			t.Fatal(err)
		}
		g.start()
		g.ready()
		testenv.Eventually(t, "both revisions are held", func() bool {
			_, body := (&gateway{host: "127.0.0.1", port: g.health}).get("/ambassador/v0/diag/?filter=diagnostics")
			ids = slices.Compact(changeID.FindAllString(body, -1)) // An ID is in the message and in a field of its own.
			return len(ids) == 2
		})
	}
	p.awaitResponse("/m/", 200, "")
	p.awaitResponse("/version/", 200, "1.0.0")

	mapping(strings.Join(ids, ","))
	p.awaitResponse("/m/", 404, "")
	p.awaitResponse("/version/", 404, "")
}

// The webhook loads no Wasm module, so the gateway holds it. A new pod does not take that module for a first installation.
func TestTranslatorIsHeldUntilConfirmed(t *testing.T) {
	c, client, ns, port := newFixture(t)
	definitions, err := deploy.OwnDefinitions()
	if err != nil {
		t.Fatal(err)
	}
	client.Apply(string(definitions))
	g, author := guarded(t, c, client, ns, port, "--max-withdrawn-percent", "50", "--shutdown-grace", "0s")
	web := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer web.Close()
	client.Apply(fmt.Sprintf(`{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: m, namespace: %s}, spec: {hostname: "*", prefix: /m/, service: %q}}`, ns, web.URL))
	g.awaitResponse("/m/", 200, "")

	const kind = "xds/envoy.config.route.v3.RouteConfiguration"
	module := filepath.Join(t.TempDir(), "close.wasm")
	closeAll := abi.Operation{Op: "patch", Kind: kind, Name: ns + "/l/clear", Reason: "test", Patch: []abi.Step{{Op: "replace", Path: "/virtualHosts/0/routes",
		Value: json.RawMessage(`[{"match": {"prefix": "/"}, "directResponse": {"status": 410}}]`)}}}
	replaceFile(t, module, wasmtest.Replying(abi.Manifest{ABI: "1.0", Name: "close", Version: "1.0.0", Phases: []abi.Phase{abi.XDS},
		Reads: []string{kind}, Writes: []abi.Scope{{Kind: kind}}}, wasmtest.Reply{Markers: []string{"/m/"}, Operations: []abi.Operation{closeAll}}).Bytes())
	translator := func(confirmed string) string {
		return fmt.Sprintf(`{apiVersion: chancery.dev/v1alpha1, kind: Translator, metadata: {name: close, namespace: %s, annotations: {chancery.dev/confirm-withdrawal: %q}},
 spec: {source: {file: %q}, grant: {phases: [xds], reads: ["*"], writes: [{kind: "*"}], namespaces: ["*"]}}}`, ns, confirmed, module)
	}
	author.Apply(translator(""))
	(&replicaPair{t: t, ns: ns}).awaitStored("modules", "_held", ns+"/close")
	g.awaitResponse("/m/", 200, "")

	g.stop()
	if err := os.RemoveAll(g.state); err != nil {
		t.Fatal(err)
	}
	g.start()
	unready := regexp.MustCompile(`not ready: a required Wasm module.*would stop 1 of 1 served routes.*`)
	testenv.Eventually(t, "the new pod holds the module", func() bool { return unready.MatchString(g.log.String()) })
	client.Apply(translator(changeID.FindString(unready.FindString(g.log.String()))))
	g.awaitResponse("/m/", 410, "")
}

// A URL in an unstored Translator would receive the token of any Secret in the platform's namespace.
func TestReviewFetchesNoSourceButMeasuresInlineRego(t *testing.T) {
	c, client, ns, port := newFixture(t)
	definitions, err := deploy.OwnDefinitions()
	if err != nil {
		t.Fatal(err)
	}
	client.Apply(string(definitions))
	g, author := guarded(t, c, client, ns, port, "--max-withdrawn-percent", "50", "--shutdown-grace", "0s")
	var fetches atomic.Int64
	web := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if strings.Contains(r.URL.Path, ".wasm") {
			fetches.Add(1)
		}
	}))
	defer web.Close()
	client.Apply(fmt.Sprintf(`{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: m, namespace: %s}, spec: {hostname: "*", prefix: /m/, service: %q}}`, ns, web.URL))
	g.awaitResponse("/m/", 200, "")
	review := func(confirmed, spec string) error {
		_, err := author.try(kubetest.Objects(t, fmt.Appendf(nil, `{apiVersion: chancery.dev/v1alpha1, kind: Translator,
 metadata: {name: close, namespace: %s, annotations: {chancery.dev/confirm-withdrawal: %q}}, spec: {%s}}`, ns, confirmed, spec))[0])
		return err
	}

	const closeAll = `package chancery.translate.close
mutate contains {"op": "set", "path": "/virtualHosts/0/routes", "value": [{"match": {"prefix": "/"}, "directResponse": {"status": 410}}]}`
	inline := fmt.Sprintf(`source: {rego: %q}, grant: {namespaces: ["*"], writes: [{kind: xds/envoy.config.route.v3.RouteConfiguration, fields: [/virtualHosts]}]}`, closeAll)
	var id string
	testenv.Eventually(t, "the webhook rejects the inline Rego", func() bool {
		id = changeID.FindString(fmt.Sprint(review("", inline)))
		return id != ""
	})
	if err := review(id, inline); err != nil {
		t.Error(err)
	}
	remote := fmt.Sprintf(`source: {http: %q}, sha256: "%064d", grant: {phases: [ir], namespaces: ["*"]}`, web.URL+"/m.wasm", 0)
	if err := review("", remote); err != nil {
		t.Error(err)
	}
	testenv.Same(t, "fetches", fetches.Load(), 0)
}
