package references

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/source/files"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/frontend/gatewayapi"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
	"github.com/chancery-gateway/chancery/translators/frontend/routepolicy"
)

func TestIsTypo(t *testing.T) {
	for names, want := range map[[2]string]bool{
		{"n/gatway", "n/gateway"}: true, {"n/wbe", "n/web"}: true, {"n/webb", "n/web"}: true, {"n/SHOP", "n/shop"}: true,
		{"infar/edge", "infra/edge"}: true, {"n/shop_tls", "n/shop-tls"}: true, {"n/shop-tsl", "n/shop-tls"}: true,
		{"n/api-v1", "n/api-v2"}: false, {"n/web", "n/web2"}: false, {"team-a/web", "team-b/web"}: false,
		{"n/api", "n/app"}: false, {"n/internal", "n/external"}: false, {"n/east-1a", "n/east-1b"}: false,
	} {
		if isTypo(names[0], names[1]) != want || isTypo(names[1], names[0]) != want {
			t.Errorf("%q: want %v", names, want)
		}
	}
}

func TestManyDanglingReferencesAreNotComparedWithAllNames(t *testing.T) {
	x, kind := newTargetIndex(snapshot.Empty()), snapshot.KindService
	key := func(format string, i int) snapshot.Ref {
		return snapshot.Ref{Group: kind.Group, Kind: kind.Kind, Name: fmt.Sprintf(format, i)}
	}
	for i := range 1000 {
		x.add(snapshot.Ref{Group: kind.Group, Kind: kind.Kind, Namespace: fmt.Sprint("team-", i), Name: "gateway"})
	}
	for i := range 1000 {
		for _, typo := range []string{"gatway", "gatewway", "gatewya", "gatevay", "GATEway"} {
			if got := x.suggest(key("team-%d/"+typo, i)); got != key("team-%d/gateway", i).Name {
				t.Fatalf("%s in namespace %d: got %q", typo, i, got)
			}
		}
	}
	if n := len(x.names[groupOf(key("team-%d/gatway", 500))]); n > 2 {
		t.Errorf("%d candidates, want at most 2", n)
	}
}

func TestTypoIsSuggestedOnTheCompilersDiagnostic(t *testing.T) {
	t.Parallel()
	object := objecttest.Manifest
	const listener = "listeners: [{name: l, port: 80, protocol: HTTP}]"
	const route = "parentRefs: [{name: shared}], rules: "
	const path = "ingressClassName: shared, rules: [{http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: shraed, port: %s}}}]}}]"
	targets := object("Service", "shared", "ports: [{port: 80}]") + object("TLSContext", "shared", "sni: a") +
		object("GatewayClass", "/shared", "controllerName: chancery.dev/gateway-controller") +
		object("IngressClass", "/shared", "controller: chancery.dev/ingress-controller") +
		object("Gateway", "shared", "gatewayClassName: shared, "+listener) +
		"---\n{apiVersion: v1, kind: Secret, metadata: {name: shared, namespace: app}}\n"
	for name, c := range map[string]struct{ kind, spec string }{
		"Mapping's Service":     {"Mapping", "prefix: /, resolver: endpoint, service: shraed"},
		"Mapping's context":     {"Mapping", "prefix: /, service: shared, tls: shraed"},
		"TCPMapping's Service":  {"TCPMapping", "port: 90, resolver: endpoint, service: shraed"},
		"AuthService's context": {"AuthService", "auth_service: shared, tls: shraed"},
		"Host's Secret":         {"Host", "hostname: a.test, tlsSecret: {name: shraed}"},
		"Host's context":        {"Host", "hostname: a.test, tlsContext: {name: shraed}"},
		"context's Secret":      {"TLSContext", "secret: shraed"},
		"context's CA":          {"TLSContext", "ca_secret: shraed"},
		"Ingress class":         {"Ingress", "ingressClassName: shraed"},
		"Ingress Secret":        {"Ingress", "ingressClassName: shared, tls: [{hosts: [a.test], secretName: shraed}]"},
		"Ingress port number":   {"Ingress", fmt.Sprintf(path, "{number: 80}")},
		"Ingress port name":     {"Ingress", fmt.Sprintf(path, "{name: http}")},
		"Gateway class":         {"Gateway", "gatewayClassName: shraed, " + listener},
		"Gateway's Secret":      {"Gateway", "gatewayClassName: shared, listeners: [{name: l, port: 443, protocol: HTTPS, tls: {certificateRefs: [{name: shraed}]}}]"},
		"parent":                {"HTTPRoute", "parentRefs: [{name: shraed}]"},
		"backend":               {"HTTPRoute", route + "[{backendRefs: [{name: absent, port: 80}, {name: shraed, port: 80}]}]"},
		"mirror":                {"HTTPRoute", route + "[{filters: [{type: RequestMirror, requestMirror: {backendRef: {name: shraed, port: 80}}}]}]"},
		"policy's target":       {"RoutePolicy", "targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: shraed}], ipAllow: [10.0.0.0/8]"},
		"policy's Secret":       {"RoutePolicy", "basicAuth: {secretRef: {name: shraed}}"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, err := files.Load([]string{"-"}, strings.NewReader(targets+object(c.kind, "user", c.spec)))
			if err != nil {
				t.Fatal(err)
			}
			f := emissary.New(emissary.Options{Namespace: "app"})
			frontEnds := []translators.FrontEnd{f, ingress.New(f), gatewayapi.New(f, gatewayapi.Options{}), routepolicy.New(f)}
			all := AllTypos(s, translators.New(translators.Options{FrontEnds: frontEnds}).Compile(s).Diagnostics)
			got := slices.DeleteFunc(slices.Clone(all), func(d snapshot.Diagnostic) bool { return d.Help != `did you mean "shared"?` })
			if len(got) != 1 || got[0].Code == codeMisspelled || !strings.Contains(got[0].Message, "shraed") {
				t.Errorf("want one suggestion, on the compiler's diagnostic, in %v", all)
			}
		})
	}
}

func TestEditParsesOnlyTheChangedObjectForItsDiagnostics(t *testing.T) {
	t.Parallel()
	var text strings.Builder
	for i := range 50 {
		text.WriteString(objecttest.Manifest("Mapping", fmt.Sprint("m", i), fmt.Sprintf("prefix: /%d, resolver: endpoint, service: absent", i)))
	}
	s, err := files.Load([]string{"-"}, strings.NewReader(text.String()))
	if err != nil {
		t.Fatal(err)
	}
	compiler := translators.New(translators.Options{FrontEnds: []translators.FrontEnd{emissary.New(emissary.Options{Namespace: "app"})}})
	ds := compiler.Compile(s).Diagnostics
	var finder TypoFinder
	finder.Mark(s, slices.Clone(ds))
	edited := *slices.Collect(s.List(ds[len(ds)-1].Object.GroupKind()))[0]
	edited.Hash[0]++
	finder.Mark(s.Derive([]*snapshot.Object{&edited}, nil, nil), ds)
	if finder.Parsed != 51 {
		t.Errorf("parsed %d objects, want 50 and then one", finder.Parsed)
	}
}
