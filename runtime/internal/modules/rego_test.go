package modules

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/xdswrites"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/envoy"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/frontend/gatewayapi"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/wasm"
	"github.com/chancery-gateway/chancery/wasm/abi"
	"github.com/chancery-gateway/chancery/wasm/trust"
)

const (
	regoCluster  = "xds/envoy.config.cluster.v3.Cluster"
	regoListener = "xds/envoy.config.listener.v3.Listener"
	regoRoutes   = "xds/envoy.config.route.v3.RouteConfiguration"

	bufferGrant = "writes: [{kind: " + regoCluster + ", fields: [/perConnectionBufferLimitBytes]}]"
	targetGrant = "writes: [{kind: ir/Target, fields: [/routes/*/route/features]}]"
	// endless has a trillion iterations.
	endless = `digits := split(concat("", ["0123456789" | split("0123456789", "")[_]]), "")
endless if { some a in digits; some b in digits; some c in digits; some d in digits; some e in digits; some f in digits; concat("", [a, b, c, d, e, f]) == "" }
`
)

// regoTranslator returns a Translator with the members of its grant. Further members of its spec end with a comma.
func regoTranslator(name, more, grant, rules string) string {
	return fmt.Sprintf("\n---\n{apiVersion: chancery.dev/v1alpha1, kind: Translator, metadata: {name: %s, namespace: gw}, spec: {%s grant: {namespaces: ['*'], %s}, source: {rego: %q}}}\n",
		name, more, grant, "package chancery.translate.t\n"+rules)
}

// bufferFor sets a buffer size in the clusters of a Service.
func bufferFor(service string, size int) string {
	return fmt.Sprintf(`mutate contains {"op": "set", "path": "/perConnectionBufferLimitBytes", "value": %d} if {"kind": "Service", "namespace": "shop", "name": %q} in input.origins`, size, service)
}

func regoGateway(name, hostname string) string {
	return fmt.Sprintf("\n---\n{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: %s, namespace: gw}, spec: {gatewayClassName: c, "+
		"listeners: [{name: http, port: 8080, hostname: %s, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}]}}\n", name, hostname)
}

// regoRoute returns an HTTPRoute for the path /NAME.
func regoRoute(name, service, annotations string) string {
	return fmt.Sprintf("\n---\n{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: %s, namespace: shop, annotations: {%s}}, spec: {"+
		"parentRefs: [{name: public, namespace: gw}], rules: [{matches: [{path: {value: /%[1]s}}], backendRefs: [{name: %[3]s, port: 80}]}]}}\n", name, annotations, service)
}

var regoSite = `{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: c}, spec: {controllerName: chancery.dev/gateway-controller}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: api, namespace: shop}, spec: {ports: [{port: 80}]}}
` + regoGateway("public", "a.test") + regoRoute("web", "web", "") + regoRoute("api", "api", "")

// regoProcess is a process whose Translators load only as they do in a server.
type regoProcess struct{ *process }

func startRego(t *testing.T, state string, keys *trust.Root) regoProcess {
	p := startTrusting(t, "", state, keys)
	p.compiler = allAPIs(p.Modules)
	p.ValidateWith(func(_ context.Context, candidate translators.Extender) ([]snapshot.Diagnostic, error) {
		return allAPIs(candidate).Compile(p.Snapshot()).Diagnostics, nil
	})
	return regoProcess{p}
}

// deliver returns the first compile of regoSite with the input, or nil if the snapshot is withheld.
func (p regoProcess) deliver(input string) (r *translators.Result) {
	p.source.forward(p.t.Context(), snapshotOf(p.t, regoSite+input), func(s *snapshot.Snapshot) { r = p.compiler.Compile(s) })
	if r == nil && p.source.delivered != nil {
		return p.awaitRego()
	}
	return r
}

// awaitRego returns the compile of a snapshot that waits for a new Translator.
func (p regoProcess) awaitRego() (r *translators.Result) {
	for r == nil {
		<-p.Changed()
		p.source.forward(p.t.Context(), nil, func(s *snapshot.Snapshot) { r = p.compiler.Compile(s) })
	}
	return r
}

// settled returns the compile after every attempt to load has ended.
func (p regoProcess) settled(input string) *translators.Result {
	p.deliver(input)
	must(p.t, p.Settle(p.t.Context()))
	return p.deliver(input)
}

// resourceText returns the JSON of the resources of a type whose name contains a text.
func resourceText(t *testing.T, r *translators.Result, typeURL, name string) (text string) {
	t.Helper()
	for _, x := range r.Resources[typeURL] {
		if strings.Contains(x.Name, name) {
			one, err := envoy.Text(x)
			must(t, err)
			text += strings.ReplaceAll(string(one), " ", "")
		}
	}
	return text
}

func (p regoProcess) expectBuffer(input string, size int) {
	p.t.Helper()
	r := p.settled(input)
	if r == nil || !strings.Contains(resourceText(p.t, r, ir.TypeCluster, "web"), fmt.Sprintf(`"perConnectionBufferLimitBytes":%d`, size)) {
		p.t.Fatalf("the size %d is not served (ready: %t): %v", size, r != nil, p.Findings())
	}
}

// closedRoutes returns the paths that do not reach a backend.
func closedRoutes(r *translators.Result) (paths []string) {
	for route := range ir.AllRoutes(r.Program.RouteConfigs) {
		if route.Direct != nil && route.Direct.Status == 503 && !slices.Contains(paths, route.Match.Path) {
			paths = append(paths, route.Match.Path)
		}
	}
	return paths
}

func TestRegoIsSwappedRolledBackAndRestored(t *testing.T) {
	t.Parallel()
	version := func(size int, more string) string {
		return regoTranslator("t", "", bufferGrant, bufferFor("web", size)+more)
	}
	state := t.TempDir()
	p := startRego(t, state, nil)
	p.expectBuffer(version(1001, ""), 1001)
	if strings.Contains(resourceText(t, p.deliver(version(1001, "")), ir.TypeCluster, "api"), "1001") || len(p.Findings()) > 0 {
		t.Errorf("another Service is changed, or there are diagnostics: %v", p.Findings())
	}
	p.expectBuffer(version(1002, ""), 1002)
	must(t, p.host.Rollback("gw/t"))
	p.expectBuffer(version(1002, ""), 1001)
	p.Close()

	p = startRego(t, state, nil)
	p.expectBuffer(version(1002, ""), 1001)
	p.expectBuffer(version(1003, ""), 1003)
	for broken, want := range map[string]string{
		" if {": "source.rego:2:",
		"\n" + `mutate contains {"op": "set", "path": "/connectTimeout", "value": "9s"}`: "/connectTimeout",
		"\n" + `deny contains "no"`: "denied: no",
	} {
		p.expectBuffer(version(1004, broken), 1003)
		contains(t, "the diagnostics", fmt.Sprint(p.Findings()), want, "stays active")
	}
	p.expectBuffer(regoTranslator("t", "settings: {a: 1},", bufferGrant, bufferFor("web", 1005)), 1003)

	fresh := startRego(t, t.TempDir(), nil)
	fresh.Exchange(p.Exchange(nil, 0), 0)
	fresh.expectBuffer(version(1004, " if {"), 1003)
}

func TestRegoNeedsItsOwnSourceAndNoKeys(t *testing.T) {
	t.Parallel()
	input := regoTranslator("t", "", bufferGrant, bufferFor("web", 1001))
	p := startRego(t, t.TempDir(), &trust.Root{Required: 1})
	if p.settled(input) != nil {
		t.Error("the process is ready")
	}
	contains(t, "the diagnostics", fmt.Sprint(p.Findings()), "not allowed with --module-keys")

	spec, _, err := RegoSpec(parse(t, input)[0])
	must(t, err)
	stored, err := spec.Source.Fetch(t.Context())
	must(t, err)
	dir := t.TempDir()
	must(t, os.WriteFile(dir+"/t.wasm", stored.Module, 0o600))
	if startProcess(t, dir, t.TempDir()).serve("") != nil {
		t.Error("a file in the directory was loaded as Rego")
	}
}

func TestRegoThatChangesNothingGetsAWarning(t *testing.T) {
	t.Parallel()
	p := startRego(t, t.TempDir(), nil)
	p.settled(regoTranslator("t", "", bufferGrant, bufferFor("wbe", 1001)))
	if found := p.Findings(); len(found) != 1 || found[0].Code != codeNoChange || found[0].Object.Name != "t" {
		t.Errorf("got %v", found)
	}
	p.settled(regoTranslator("t", "", bufferGrant, bufferFor("web", 1001)))
	if found := p.Findings(); len(found) > 0 {
		t.Errorf("after the fix: %v", found)
	}
}

func TestRegoThatFailsOrDeniesIsNotReportedAsIdle(t *testing.T) {
	t.Parallel()
	const attach, skip = "attach: {annotations: [guard.test/]},", "failurePolicy: skip,"
	for name, input := range map[string]string{
		"xds failure":     regoTranslator("t", skip, bufferGrant, "mutate contains 1"),
		"xds denial":      regoTranslator("t", "", bufferGrant, `deny contains "no" if input.origins[_].name == "api"`),
		"attach failure":  regoTranslator("t", attach, targetGrant, "mutate contains 1"),
		"skipped failure": regoTranslator("t", attach+skip, targetGrant, "mutate contains 1"),
		"attach denial":   regoTranslator("t", attach, targetGrant, regoGuard),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := startRego(t, t.TempDir(), nil)
			r := p.settled(input + regoRoute("own", "web", "guard.test/level: odd"))
			contains(t, "the diagnostics", fmt.Sprint(r.Diagnostics), "gw/t")
			if slices.ContainsFunc(p.Findings(), func(d snapshot.Diagnostic) bool { return d.Code == codeNoChange }) {
				t.Errorf("got %v", p.Findings())
			}
		})
	}
}

func TestRegoRunsAgainWhenOnlyOriginsChange(t *testing.T) {
	t.Parallel()
	rules := `mutate contains {"op": "set", "path": "/perConnectionBufferLimitBytes", "value": 1001} if input.origins[_].name == "joined"`
	grant := fmt.Sprintf("writes: [{kind: %s}, {kind: %s}]", regoCluster, regoListener)
	input := regoTranslator("t", "", grant, rules)
	p := startRego(t, t.TempDir(), nil)
	for _, c := range []struct {
		more              string
		cluster, listener bool
	}{{"", false, false}, {regoRoute("joined", "web", ""), true, false}, {regoGateway("joined", "b.test"), false, true}, {"", false, false}} {
		r := p.settled(input + c.more)
		cluster := strings.Contains(resourceText(t, r, ir.TypeCluster, ""), ":1001")
		listener := strings.Contains(resourceText(t, r, ir.TypeListener, ""), ":1001")
		if cluster != c.cluster || listener != c.listener {
			t.Errorf("with %q, the cluster is changed: %t, and the listener: %t", c.more, cluster, listener)
		}
	}
}

func TestRegoFindsAGatewayOnTheListenersOfIngresses(t *testing.T) {
	t.Parallel()
	rules := `mutate contains {"op": "set", "path": "/perConnectionBufferLimitBytes", "value": 1001} if input.origins[_].name == "sharing"`
	gateway := strings.Replace(regoGateway("sharing", "b.test"), "namespace: gw", `namespace: default, annotations: {chancery.dev/serves-ingresses: "true"}`, 1)
	p := startRego(t, t.TempDir(), nil)
	f := emissary.New(emissary.Options{DefaultListeners: true})
	p.compiler = translators.New(translators.Options{FrontEnds: []translators.FrontEnd{f, ingress.New(f), gatewayapi.New(f, gatewayapi.Options{})}, Extender: p.Modules})
	translator := regoTranslator("t", "", fmt.Sprintf("writes: [{kind: %s}]", regoListener), rules)
	p.settled(translator)
	r := p.compiler.Compile(snapshotOf(t, strings.Replace(regoSite, "8080", "8081", 1)+translator+gateway))
	contains(t, "the listener for HTTP", resourceText(t, r, ir.TypeListener, "default:http"), ":1001")
}

func TestRegoCreatesParentsOutsideItsGrant(t *testing.T) {
	t.Parallel()
	keepalive := func(name, field string) string {
		path := "/upstreamConnectionOptions/tcpKeepalive/" + field
		return regoTranslator(name, "", fmt.Sprintf("writes: [{kind: %s, fields: [%s]}]", regoCluster, path), fmt.Sprintf(`mutate contains {"op": "set", "path": %q, "value": 7}`, path))
	}
	r := startRego(t, t.TempDir(), nil).settled(keepalive("a", "keepaliveTime") + keepalive("b", "keepaliveProbes"))
	contains(t, "the cluster", resourceText(t, r, ir.TypeCluster, "web"), `"keepaliveTime":7`, `"keepaliveProbes":7`)
	if codes := errorCodes(r); len(codes) > 0 {
		t.Error(r.Diagnostics)
	}
}

func TestRegoThatCreatesProtocolOptionsIsNotHarmless(t *testing.T) {
	t.Parallel()
	const options = "/typedExtensionProtocolOptions/envoy.extensions.upstreams.http.v3.HttpProtocolOptions"
	set := func(path, value string) string {
		return fmt.Sprintf(`mutate contains {"op": "set", "path": %q, "value": %s}`+"\n", path, value)
	}
	const window = options + "/explicitHttpConfig/http2ProtocolOptions/initialStreamWindowSize"
	toHTTP2 := set(window, "65536") + `mutate contains {"op": "remove", "path": "` + options + `/explicitHttpConfig/httpProtocolOptions"}`
	for rules, want := range map[string]bool{set("/upstreamConnectionOptions/tcpKeepalive/keepaliveTime", "7"): false, toHTTP2: true} {
		r := startRego(t, t.TempDir(), nil).settled(regoTranslator("t", "", "writes: [{kind: "+regoCluster+"}]", rules))
		writes := xdswrites.NewIndex(r).Select((*xdswrites.Patch).MayWiden).All()
		hasWindow := slices.ContainsFunc(writes, func(p *xdswrites.Patch) bool { return p.Path == window })
		if len(r.Written) == 0 || hasWindow != want || len(writes) > 0 != want {
			t.Errorf("with %s, these writes are not harmless: %v", rules, writes)
		}
	}
}

func TestFirstRegoVersionThatClosesEveryClusterIsRejected(t *testing.T) {
	t.Parallel()
	p := startRego(t, t.TempDir(), nil)
	p.settled("")
	r := p.settled(regoTranslator("t", "", bufferGrant, `mutate contains {"op": "set", "path": "/perConnectionBufferLimit", "value": 1}`))
	contains(t, "the diagnostics", fmt.Sprint(p.Findings()), "fails on every input", "/perConnectionBufferLimit", "grant.writes[].fields")
	contains(t, "the cluster", resourceText(t, r, ir.TypeCluster, "web"), "edsClusterConfig")
	if closed := closedRoutes(r); len(closed) > 0 {
		t.Errorf("%v are closed", closed)
	}
}

func TestFirstRegoVersionThatClosesEveryServiceIsRejected(t *testing.T) {
	t.Parallel()
	const invalid = `mutate contains {"op": "set", "path": "/perConnectionBufferLimitBytes", "value": "64Ki"}`
	const external = "\n---\n{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: out, namespace: shop}, " +
		"spec: {hostname: a.test, prefix: /out, service: 192.0.2.1}}\n" +
		"---\n{apiVersion: getambassador.io/v3alpha1, kind: Host, metadata: {name: h}, spec: {hostname: a.test, requestPolicy: {insecure: {action: Route}}}}\n"
	for name, c := range map[string]struct {
		rules    string
		rejected bool
	}{
		"all Services": {invalid + ` if input.origins[_].kind == "Service"`, true},
		"one Service":  {invalid + ` if input.origins[_].name == "web"`, false},
		"denial":       {`deny contains "no" if input.origins[_].kind == "Service"`, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := startRego(t, t.TempDir(), nil)
			p.settled(external)
			r := p.settled(external + regoTranslator("t", "", bufferGrant, c.rules))
			isRejected := strings.Contains(fmt.Sprint(p.Findings()), "the cluster of every Service")
			isServed := strings.Contains(resourceText(t, r, ir.TypeCluster, "web"), "edsClusterConfig")
			if isRejected != c.rejected || isServed != c.rejected {
				t.Errorf("rejected: %t, served: %t: %v", isRejected, isServed, p.Findings())
			}
		})
	}
}

func TestRegoAnnotationSelectsMappingsAndIngresses(t *testing.T) {
	t.Parallel()
	mapping := "\n---\n{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: own, namespace: shop, annotations: {guard.test/levle: high}}, " +
		"spec: {hostname: a.test, prefix: /own, service: web}}\n---\n" + strings.Replace(ingressSite, "annotations: {}", "annotations: {guard.test/levle: high}", 1) +
		"---\n{apiVersion: getambassador.io/v3alpha1, kind: Host, metadata: {name: h}, spec: {hostname: a.test, requestPolicy: {insecure: {action: Route}}}}\n"
	r := startRego(t, t.TempDir(), nil).settled(mapping + regoTranslator("t", "attach: {annotations: [guard.test/]},", targetGrant, regoGuard))
	for _, path := range []string{"/own", "/"} {
		if got := destination(r, "http://a.test"+path); got != "503" {
			t.Errorf("%s gets %s: %v", path, got, r.Diagnostics)
		}
	}
}

func TestRegoGeneratesEqualResourcesOnce(t *testing.T) {
	t.Parallel()
	const rules = `generate contains {"@type": "type.googleapis.com/envoy.config.cluster.v3.Cluster", "name": "extra", "type": "STATIC"}`
	grant := fmt.Sprintf("writes: [{kind: %s, operations: [add]}, {kind: ir/Target}, {kind: %s}]", regoCluster, regoListener)
	r := startRego(t, t.TempDir(), nil).settled(regoTranslator("t", "attach: {always: [HTTPRoute.gateway.networking.k8s.io]},", grant, rules))
	if n := strings.Count(resourceText(t, r, ir.TypeCluster, "extra"), `"extra"`); n != 1 || len(errorCodes(r)) > 0 {
		t.Errorf("%d clusters are added: %v", n, r.Diagnostics)
	}
}

// inputsOf returns the inputs that a Rego translator gets for regoSite, by the name of the item.
func inputsOf(t *testing.T, translator string) map[string]string {
	spec, _, err := RegoSpec(parse(t, translator)[0])
	must(t, err)
	received := make(chan [2]string, 100)
	spec.OnInput = func(item abi.Origin, input []byte) { received <- [2]string{item.Name, string(input)} }
	allAPIs(start(t, spec)).Compile(snapshotOf(t, regoSite))
	close(received)
	inputs := map[string]string{}
	for r := range received {
		inputs[r[0]] = r[1]
	}
	return inputs
}

func TestRegoReceivesVirtualHostsOnlyIfItNeedsThem(t *testing.T) {
	t.Parallel()
	writing := func(fields string) string {
		return fmt.Sprintf("writes: [{kind: %s, fields: [%s]}]", regoRoutes, fields)
	}
	for grant, want := range map[string]bool{
		writing("/requestHeadersToAdd"):                                   false,
		writing("/requestHeadersToAdd") + ", reads: [" + regoRoutes + "]": true,
		writing("/virtualHosts/*/routes/*/statPrefix"):                    true,
		writing(""): true,
	} {
		text := fmt.Sprint(inputsOf(t, regoTranslator("t", "", grant, "mutate contains 1 if false")))
		contains(t, "the input", text, `"kind":"`+regoRoutes, `"origins":[]`)
		if strings.Contains(text, `"domains"`) != want {
			t.Errorf("with %s, the input has the hosts: %t", grant, !want)
		}
	}
}

func TestRegoReceivesAllOtherFieldsOfARouteConfiguration(t *testing.T) {
	t.Parallel()
	spec, _, err := RegoSpec(parse(t, regoTranslator("t", "", "writes: [{kind: "+regoRoutes+", fields: [/metadata]}]", "mutate contains 1"))[0])
	must(t, err)
	trial, err := TryRego(spec, false)
	must(t, err)
	var want []string
	fields := new(routev3.RouteConfiguration).ProtoReflect().Descriptor().Fields()
	for i := range fields.Len() {
		if name := fields.Get(i).JSONName(); name != "virtualHosts" {
			want = append(want, "/"+name)
		}
	}
	got := slices.Sorted(slices.Values(trial.Info.Manifest.Fields[regoRoutes]))
	if slices.Sort(want); !slices.Equal(got, want) {
		t.Errorf("fieldsBesideHosts in package wasm is %v, want %v", got, want)
	}
}

func TestRegoInputInPhaseAttach(t *testing.T) {
	t.Parallel()
	inputs := inputsOf(t, regoTranslator("t", "attach: {always: [HTTPRoute.gateway.networking.k8s.io]},", targetGrant, "mutate contains 1 if false"))
	var in struct {
		Kind    string
		Object  struct{ Routes []any }
		Related []struct{ Kind string }
		Origins []struct{ Kind, Namespace, Name string }
	}
	must(t, json.Unmarshal([]byte(inputs["web"]), &in))
	got := fmt.Sprint(in.Kind, len(in.Object.Routes), in.Related, in.Origins)
	for _, want := range []string{"ir/Target1 [{HTTPRoute}]", "{Gateway gw public}", "{HTTPRoute shop web}", "{Service shop web}"} {
		contains(t, got, got, want)
	}
}

const regoGuard = `
level := input.related[0].metadata.annotations["guard.test/level"]
deny contains "the level is unknown" if level == "odd"
mutate contains {"op": "set", "path": sprintf("/routes/%d/route/features/-", [i]), "value": {"custom": filter}} if { level == "high"; input.object.routes[i] }
mutate contains 1 if { level == "endless"; endless }
filter := {"name": "envoy.filters.http.rbac", "guard": true, "config": {"@type": "type.googleapis.com/envoy.extensions.filters.http.rbac.v3.RBAC", "rules": {}}}
` + endless

func TestRegoClosesOnlyTheRoutesThatItCannotGuard(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		annotation, policy string
		closed             bool
		severity           snapshot.Severity
		message            string
	}{
		"guarded":           {annotation: "guard.test/level: high"},
		"denied":            {"guard.test/level: odd", "", true, snapshot.Error, "the level is unknown"},
		"denied with skip":  {"guard.test/level: odd", "skip", true, snapshot.Error, "the level is unknown"},
		"misspelled key":    {"guard.test/levle: high", "", true, snapshot.Error, "the annotation guard.test/levle selects this route"},
		"misspelled value":  {"guard.test/level: hihg", "", true, snapshot.Error, "no operation"},
		"typo with skip":    {"guard.test/levle: high", "skip", false, snapshot.Warning, "no operation"},
		"endless":           {"guard.test/level: endless", "", true, snapshot.Error, "20000 steps"},
		"endless with skip": {"guard.test/level: endless", "skip", false, snapshot.Warning, "20000 steps"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			more := fmt.Sprintf("failurePolicy: %q, attach: {annotations: [guard.test/]},", c.policy)
			routes := regoRoute("own", "web", c.annotation) + regoRoute("other", "web", "guard.test/level: high")
			r := startRego(t, t.TempDir(), nil).settled(routes + regoTranslator("t", more, targetGrant+", limits: {fuel: 20000}", regoGuard))
			if closed := closedRoutes(r); slices.Equal(closed, []string{"/own"}) != c.closed || len(closed) > 1 {
				t.Errorf("%v are closed: %v", closed, r.Diagnostics)
			}
			contains(t, "the routes", resourceText(t, r, ir.TypeRouteConfig, ""), "rbac")
			isExpected := func(d snapshot.Diagnostic) bool {
				return d.Object.Name == "own" && d.Severity == c.severity && strings.Contains(d.Message, c.message)
			}
			if c.message != "" && !slices.ContainsFunc(r.Diagnostics, isExpected) {
				t.Errorf("no diagnostic has %q: %v", c.message, r.Diagnostics)
			}
		})
	}
}

func TestFailingRegoAffectsOnlyItsOwnCluster(t *testing.T) {
	t.Parallel()
	const forAPI = "\nfor_api if input.origins[_].name == \"api\"\n"
	for name, c := range map[string]struct{ rules, limits, message string }{
		"endless": {endless + "mutate contains 1 if { for_api; endless }", "fuel: 20000", "20000 steps"},
		"huge":    {`mutate contains concat("", ["0123456789" | split("0123456789", "")[_]]) if for_api`, "outputBytes: 150", "150 are allowed"},
		"denied":  {`deny contains {"msg": "not this one"} if for_api`, "", "not this one"},
	} {
		for _, policy := range []wasm.FailurePolicy{wasm.OnFailureKeep, wasm.OnFailureSkip} {
			t.Run(name+" "+string(policy), func(t *testing.T) {
				t.Parallel()
				rules := `mutate contains {"op": "set", "path": "/perConnectionBufferLimitBytes", "value": 1001}` + forAPI + c.rules
				p := startRego(t, t.TempDir(), nil)
				r := p.settled(regoTranslator("t", "failurePolicy: "+string(policy)+",", bufferGrant+", limits: {"+c.limits+"}", rules))
				contains(t, "the other cluster", resourceText(t, r, ir.TypeCluster, "web"), ":1001", "edsClusterConfig")
				contains(t, "the diagnostics", fmt.Sprint(r.Diagnostics), c.message)
				own := resourceText(t, r, ir.TypeCluster, "api")
				if strings.Contains(own, ":1001") || strings.Contains(own, "edsClusterConfig") != (policy == wasm.OnFailureSkip) {
					t.Errorf("the failing cluster is %s", own)
				}
			})
		}
	}
}

func TestRenamingARegoTranslatorClosesNoRoute(t *testing.T) {
	t.Parallel()
	p := startRego(t, t.TempDir(), nil)
	p.expectBuffer(regoTranslator("old", "", bufferGrant, bufferFor("web", 1001)), 1001)
	served := p.Snapshot()
	var during *translators.Result
	p.options.Review = func(context.Context, Change) error {
		during = p.compiler.Compile(served) // as after a change of a policy
		return nil
	}
	first := p.deliver(regoTranslator("new", "", bufferGrant, bufferFor("web", 1002)))
	for size, r := range map[string]*translators.Result{":1001": during, ":1002": first} {
		contains(t, "the cluster", resourceText(t, r, ir.TypeCluster, "web"), size)
		if closed := closedRoutes(r); len(closed) > 0 {
			t.Errorf("with %s, %v are closed", size, closed)
		}
	}
	if r := p.deliver(regoTranslator("broken", "", bufferGrant, "mutate contains")); len(closedRoutes(r)) != 2 {
		t.Errorf("after a rename to a rejected Translator, only %v are closed", closedRoutes(r))
	}
}
