package command

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

func TestUnusableSecretHidesNoEdit(t *testing.T) {
	secret := func(name string, cert, key any) string {
		return yamlObject("v1", "Secret", "namespace: wiki, name: "+name, fmt.Sprintf("type: kubernetes.io/tls\nstringData: {tls.crt: %q, tls.key: %q}", cert, key))
	}
	gateway := yamlObject(gatewayV1, "Gateway", "name: edge, namespace: wiki",
		"spec: {gatewayClassName: chancery, listeners: [{name: l, port: 8443, protocol: HTTPS, tls: {certificateRefs: [{name: tls}]}}]}")
	site := gateway + strings.Replace(wikiRoute, "namespace: edge", "namespace: wiki", 1) + wikiService
	cert, key := testenv.Certificate{Names: []string{"wiki.example.com"}}.Issue()
	empty, guard := secret("tls", "", ""), wikiPolicy("ipAllow: [192.0.2.1]")
	enterRepository(t, "guarded.yaml", site+empty+guard, "open.yaml", site+empty, "repaired.yaml", site+secret("tls", cert, key),
		"replaced.yaml", strings.Replace(site, "{name: tls}", "{name: new}", 1)+empty+secret("new", cert, key))
	expectCommand(t, "", "diff --access guarded.yaml open.yaml", 1, "RoutePolicy/wiki/guard is removed")
	expectCommand(t, "", "diff --access open.yaml guarded.yaml", 0)
	expectCommand(t, "", "diff --access open.yaml repaired.yaml", 1)
	expectCommand(t, "", "diff --access open.yaml replaced.yaml", 1)
	expectCommand(t, "", "check open.yaml", 1, "Secret wiki/tls", "4 objects read")
}

func TestClosedListenerDoesNotRemoveItsSecret(t *testing.T) {
	cert, key := testenv.Certificate{Names: []string{"wiki.example.com"}}.Issue()
	secret := yamlObject("v1", "Secret", "namespace: wiki, name: tls", fmt.Sprintf("type: kubernetes.io/tls\nstringData: {tls.crt: %q, tls.key: %q}", cert, key))
	site := func(settings string) string {
		return yamlObject(gatewayV1, "Gateway", "name: edge, namespace: wiki",
			"spec: {gatewayClassName: chancery, infrastructure: {parametersRef: {group: '', kind: ConfigMap, name: clients}}, "+
				"listeners: [{name: l, port: 8443, protocol: HTTPS, tls: {certificateRefs: [{name: tls}]}}]}") +
			yamlObject("v1", "ConfigMap", "name: clients, namespace: wiki", "data: {client.yaml: '"+settings+"'}") +
			strings.Replace(wikiRoute, "namespace: edge", "namespace: wiki", 1) + wikiService
	}
	enterRepository(t, "old.yaml", site("{}")+secret, "typo.yaml", site("listeners: {l: {clientValidation: {ca: x}}}")+secret, "removed.yaml", site("{}"))
	const note = "is removed but still in use"
	expectCommand(t, "", "diff --access old.yaml removed.yaml", 0, note)
	if out := expectCommand(t, "", "diff --access old.yaml typo.yaml", 0); strings.Contains(out, note) {
		t.Errorf("the unchanged Secret is reported in\n%s", out)
	}
}

func TestSkipOfGuardThatIsKeptElsewhereIsGap(t *testing.T) {
	office := yamlObject(chanceryV1alpha1, "RoutePolicy", "name: office, namespace: edge",
		"spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: edge}], ipAllow: [192.0.2.1], optionalGuards: [ipAllow]}")
	named := yamlObject(chanceryV1alpha1, "RoutePolicy", "name: public, namespace: wiki", "spec: {skipGuards: [ipAllow]}")
	naming := strings.Replace(wikiRoute, "name: wiki,", "annotations: {chancery.dev/route-policies: public}, name: wiki,", 1)
	enterRepository(t, "office.yaml", office, "old.yaml", wikiSite+named, "named.yaml", edgeGateway+naming+wikiService+named,
		"skip.yaml", wikiSite+named+wikiPolicy("skipGuards: [ipAllow]"), "timeout.yaml", wikiSite+named+wikiPolicy("skipGuards: [ipAllow], timeouts: {request: 5s}"))
	for _, edited := range []string{"skip.yaml", "named.yaml"} {
		expectCommand(t, "", "diff --access old.yaml "+edited, 2, "HTTPRoute/wiki/wiki starts to skip ipAllow", "--with")
		expectCommand(t, "", "diff --access --format json --with office.yaml old.yaml "+edited, 1, `"complete": true`)
	}
	expectCommand(t, "", "diff --access skip.yaml timeout.yaml", 0)
	expectCommand(t, "", "diff --access skip.yaml old.yaml", 0)
}

func TestRenamedSkipIsNoGap(t *testing.T) {
	renamed := func(spec string) string { return strings.Replace(wikiPolicy(spec), "name: guard", "name: other", 1) }
	onGateway := yamlObject(chanceryV1alpha1, "RoutePolicy", "name: all, namespace: edge",
		"spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: edge}], skipGuards: [ipAllow]}")
	enterRepository(t, "old.yaml", wikiSite+wikiPolicy("skipGuards: [ipAllow]"), "gateway.yaml", wikiSite+onGateway,
		"renamed.yaml", wikiSite+renamed("skipGuards: [ipAllow]"), "more.yaml", wikiSite+renamed("skipGuards: [ipAllow, jwt]"))
	expectCommand(t, "", "diff --access old.yaml renamed.yaml", 0)
	expectCommand(t, "", "diff --access old.yaml more.yaml", 2, "RoutePolicy/wiki/other", "starts to skip jwt")
	expectCommand(t, "", "diff --access gateway.yaml renamed.yaml", 2, "starts to skip ipAllow")
}

func TestRoutesOfAnotherInstallationAreListed(t *testing.T) {
	mapping := yamlObject(emissaryV3, "Mapping", "name: m", "spec: {ambassador_id: [edge], hostname: m.test, prefix: /, service: web}")
	enterRepository(t, "old.yaml", wikiSite, "new.yaml", wikiSite+mapping)
	expectCommand(t, "", "check new.yaml", 0, "to check them, pass --ambassador-id edge")
	expectCommand(t, "", "diff --access old.yaml new.yaml", 0, "not compared: the routes with ambassador_id edge were skipped")
}

func TestMissingNamespaceIsNamed(t *testing.T) {
	selecting := strings.Replace(wikiSite, "from: All", "from: Selector, selector: {matchLabels: {a: b}}", 1)
	expectCommand(t, selecting, "check -", 1, "help: the Gateway selects by the labels of Namespace/wiki, which is not in the input")
}
