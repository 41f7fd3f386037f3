package modules

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/modules/wasmroutes"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/frontend/gatewayapi"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
	"github.com/chancery-gateway/chancery/translators/simulator"
	"github.com/chancery-gateway/chancery/wasm"
	"github.com/chancery-gateway/chancery/wasm/abi"
	"github.com/chancery-gateway/chancery/wasm/wasmtest"
)

const nginx = "nginx.ingress.kubernetes.io/"

func allAPIs(x translators.Extender) *translators.Compiler {
	f := emissary.New(emissary.Options{})
	return translators.New(translators.Options{FrontEnds: []translators.FrontEnd{f, ingress.New(f), gatewayapi.New(f, gatewayapi.Options{})}, Extender: x})
}

// patching returns a module that claims annotations and the kind Guard, and patches the route object shop/i. It traps on "boom".
func patching(t *testing.T, steps ...string) wasm.Spec {
	answer := ""
	if len(steps) > 0 {
		answer = `{"operations":[{"op":"patch","kind":"ir/Target","namespace":"shop","name":"i","reason":"test","patch":[` + strings.Join(steps, ",") + `]}]}`
	}
	g := wasmtest.Guest{Manifest: wasmtest.Manifest(), Answer: answer, Translate: wasmtest.Containing("boom", wasmtest.Trap, answer)}
	g.Manifest.Phases, g.Manifest.Writes = []abi.Phase{abi.Attach}, []abi.Scope{{Kind: abi.KindTarget}}
	g.Manifest.Reads = []string{abi.KindTarget, "Ingress.networking.k8s.io", "Guard.test", "Plan.test"}
	g.Manifest.Attach = &abi.Attachment{Annotations: []string{nginx}, PeerAnnotations: map[string]string{nginx + "canary": "path", nginx + "server-snippet": "host", nginx + "rewrite-target": "rewrite"},
		TargetRefs: []string{"Guard.test"},
		References: []abi.Reference{{From: "Guard.test", Field: "/spec/plan", Kind: "Plan.test"}}}
	return guestSpec(t, g)
}

func step(path, value string) string {
	return fmt.Sprintf(`{"op":"add","path":%q,"value":%s}`, path, value)
}

func ingressOf(name, annotation, path, more string) string {
	if annotation != "" {
		annotation = nginx + annotation
	}
	return fmt.Sprintf("---\n{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: %s, namespace: shop, annotations: {%s}}, spec: {%s ingressClassName: c, "+
		"rules: [{host: a.test, http: {paths: [{path: %q, pathType: ImplementationSpecific, backend: {service: {name: %[1]s, port: {number: 80}}}}]}}]}}\n", name, annotation, more, path)
}

func objectOf(kind, namespace, spec string) string {
	return fmt.Sprintf("---\n{apiVersion: test/v1, kind: %s, metadata: {name: x, namespace: %s}, spec: {%s}}\n", kind, namespace, spec)
}

var ingressSite = `
{apiVersion: getambassador.io/v3alpha1, kind: Listener, metadata: {name: l}, spec: {port: 8443, protocol: HTTPS, securityModel: XFP, hostBinding: {namespace: {from: ALL}}}}
---
{apiVersion: networking.k8s.io/v1, kind: IngressClass, metadata: {name: c}, spec: {controller: chancery.dev/ingress-controller}}
` + ingressOf("root", "", "/", "")

// destination returns the Service that receives a request for a.test, or the status of the response.
func destination(r *translators.Result, target string) string {
	u, _ := url.Parse(target)
	request := simulator.Request{Method: "GET", Scheme: "http", Port: 8443, Host: "a.test", Path: u.RequestURI()}
	if u.Scheme == "https" {
		request.Scheme, request.TLS, request.SNI = "https", true, "a.test"
	}
	out := simulator.Simulate(r.Effective(), request).Outcomes[0]
	if len(out.Clusters) == 0 {
		return fmt.Sprint(out.Status)
	}
	return strings.Split(out.Clusters[0].Name, "_")[1]
}

func errorCodes(r *translators.Result) (codes []string) {
	for _, d := range r.Diagnostics {
		if d.Severity == snapshot.Error {
			codes = append(codes, d.Code.ID)
		}
	}
	return codes
}

func certificateSecret() string {
	cert, key := testenv.Certificate{Names: []string{"example.com"}}.Issue()
	return fmt.Sprintf("---\n{apiVersion: v1, kind: Secret, metadata: {name: cert, namespace: shop}, stringData: {tls.crt: %q, ca.crt: %[1]q, tls.key: %q}}\n", cert, key)
}

func TestAttachToIngress(t *testing.T) {
	const tls = "tls: [{hosts: [a.test], secretName: cert}],"
	var (
		plain, guarded = ingressOf("i", "x: x", "/i", ""), ingressOf("i", "auth-url: x", "/i", "")
		secure         = ingressOf("i", "x: x", "/i", tls) + certificateSecret()
		applied        = step("/applied", `[{"object":"i","key":"`+nginx+`auth-url"}]`)
		regex          = step("/routes/0/route/match", `{"pathKind":"regex","path":"(?i)/ab?c.*"}`)
		mutual         = step("/hosts/0/clientCertificate", `{"secret":"cert"}`)
		canary         = []string{
			step("/clusters/-", `{"name":"new","backend":{"service":"canary","port":80}}`),
			step("/routes/0", `{"id":1,"route":{"match":{"pathKind":"prefix","path":"/i","query":[{"name":"c","kind":"present"}]},"forward":{"clusters":[{"cluster":"new"}]}}}`)}
		targeted = ingressOf("i", "", "/i", "") + objectOf("Guard", "shop", "targetRefs: [{kind: Ingress, name: i}], plan: other/x") + objectOf("Plan", "other", "")
		grant    = "---\n{apiVersion: gateway.networking.k8s.io/v1beta1, kind: ReferenceGrant, metadata: {name: g, namespace: other}, " +
			"spec: {from: [{group: test, kind: Guard, namespace: shop}], to: [{group: test, kind: Plan}]}}\n"
		skip     = func(s *wasm.Spec) { s.Failure = wasm.OnFailureSkip }
		onlyShop = func(s *wasm.Spec) { s.Grant.Namespaces = []string{"shop"} }
	)
	for name, c := range map[string]struct {
		objects      string
		steps        []string
		spec         func(*wasm.Spec)
		want, errors string
	}{
		"applied guard":      {guarded, []string{applied}, nil, "/i=i", ""},
		"unapplied guard":    {guarded, canary, nil, "/i=503 /i?c=503", "CH-INGRESS-010"},
		"outside the grant":  {guarded, []string{applied}, func(s *wasm.Spec) { s.Grant.Namespaces = []string{"other"} }, "/i=503", "CH-INGRESS-010"},
		"regular expression": {ingressOf("i", "x: x", "/ab?c", "") + ingressOf("long", "", "/ac/long", ""), []string{regex}, nil, "/AC=i /ac/long=long", ""},
		"closed expression":  {guarded, []string{regex}, nil, "/AC=503", "CH-INGRESS-010"},
		"invalid expression": {plain, []string{strings.Replace(regex, "b?", "(", 1)}, nil, "/i=503", "CH-EXTEND-011"},
		"added route":        {plain, canary, nil, "/i=i /i?c=canary", ""},
		"lost conflict":      {plain + ingressOf("first", "", "/i", ""), canary, nil, "/i=first /i?c=first", "CH-LINK"},
		"standalone route": {plain + ingressOf("long", "", "/long", ""),
			[]string{step("/routes/-", `{"id":1,"standalone":true,"route":{"match":{"pathKind":"exact","path":"/long"},"direct":{"status":418}}}`)}, nil, "/long=418 /i=i", ""},
		"foreign cluster":       {plain, canary[1:], nil, "/i=503", "CH-EXTEND-011"},
		"unchecked address":     {plain, []string{step("/clusters/0/host", `"other.test"`)}, nil, "/i=503", "CH-EXTEND-011"},
		"missing Secret":        {plain, []string{step("/routes/0/route/features", `[{"basicAuth":{"users":{"name":"none"}}}]`)}, nil, "/i=503", "CH-EXTEND-012"},
		"trap":                  {ingressOf("i", "x: boom", "/i", ""), nil, nil, "/i=503", "CH-EXTEND-011"},
		"trap with skip":        {ingressOf("i", "x: boom", "/i", ""), nil, skip, "/i=i", ""},
		"skip keeps guard":      {ingressOf("i", "auth-url: boom", "/i", ""), nil, skip, "/i=503", "CH-INGRESS-010"},
		"peer is in the input":  {plain + ingressOf("boom", `canary: "true"`, "/i", ""), nil, nil, "/i=503", "CH-EXTEND-011 CH-EXTEND-011"},
		"client certificate":    {secure, []string{mutual}, nil, "https:/i=i /i=403", ""},
		"older host without it": {secure + ingressOf("first", "", "/first", tls), []string{mutual}, nil, "https:/i=403", "CH-EXTEND-030 CH-LINK"},
		"missing CA":            {plain, []string{mutual}, nil, "/i=503", "CH-EXTEND-012"},
		"no ReferenceGrant":     {targeted, nil, nil, "/i=503", "CH-EXTEND-012"},
		"ReferenceGrant":        {targeted + grant, nil, nil, "/i=i", ""},
		"reference not granted": {targeted + grant, nil, onlyShop, "/i=503", "CH-EXTEND-012"},
	} {
		t.Run(name, func(t *testing.T) {
			s := patching(t, c.steps...)
			if c.spec != nil {
				c.spec(&s)
			}
			r := allAPIs(start(t, s)).Compile(snapshotOf(t, ingressSite+c.objects))
			for pair := range strings.FieldsSeq(c.want + " /other=root") {
				if target, want, _ := strings.Cut(pair, "="); destination(r, target) != want {
					t.Errorf("%s: got %s, want %s", target, destination(r, target), want)
				}
			}
			if slices.ContainsFunc(r.Diagnostics, func(d snapshot.Diagnostic) bool { return strings.Contains(d.Message, "CH-") }) {
				t.Errorf("a message quotes a second code: %v", r.Diagnostics)
			}
			if !slices.EqualFunc(errorCodes(r), strings.Fields(c.errors), strings.HasPrefix) {
				t.Errorf("got %v, want the errors %q", r.Diagnostics, c.errors)
			}
		})
	}
}

func TestAttachWarmEqualsCold(t *testing.T) {
	m, random := start(t, patching(t, step("/routes/0/route/forward/timeoutMillis", "7"))), rand.New(rand.NewPCG(17, 1))
	versions := [][]string{
		{ingressOf("i", "", "/i", ""), ingressOf("i", "x: x", "/i", "")},
		{ingressOf("peer", "canary: boom", "/i", ""), ingressOf("peer", "", "/peer", "")},
		{objectOf("Guard", "shop", "targetRefs: [{kind: Ingress, name: i}], plan: x"), objectOf("Guard", "shop", "targetRefs: [{kind: Ingress, name: root}]")},
		{ingressOf("a", "server-snippet: boom", "/a", ""), ingressOf("a", "rewrite-target: /a", "/a", "")},
		{ingressOf("b", "server-snippet: boom", "/b", ""), ingressOf("b", "rewrite-target: /boom", "/b", "")},
		{objectOf("Plan", "shop", ""), objectOf("Plan", "shop", "a: boom")},
	}
	warm, s := allAPIs(m), snapshotOf(t, ingressSite)
	for i := range 200 {
		if edit := parse(t, versions[random.IntN(len(versions))][random.IntN(2)]); random.IntN(3) == 0 {
			s = s.Derive(nil, []snapshot.Ref{edit[0].Ref}, nil)
		} else {
			s = s.Derive(edit, nil, nil)
		}
		got, want := warm.Compile(s), allAPIs(m.Aside()).Compile(s)
		if !bytes.Equal(encode([]any{got.Program.RouteConfigs, got.Written}), encode([]any{want.Program.RouteConfigs, want.Written})) || !slices.Equal(got.Diagnostics, want.Diagnostics) {
			t.Fatalf("edit %d: warm and cold differ:\n%v\n%v", i, got.Diagnostics, want.Diagnostics)
		}
	}
	if state := m.Reports()[0].Breaker; state != string(wasm.Closed) {
		t.Errorf("failures on objects left the breaker %s", state)
	}
}

func TestAttachShadowInputAndUnlistedKind(t *testing.T) {
	m := start(t, patching(t))
	s := snapshotOf(t, ingressSite+objectOf("Guard", "shop", "targetRefs: [{kind: Ingress, name: root}], plan: x")+objectOf("Plan", "shop", ""))
	allAPIs(m).Compile(s)
	set := m.host.Acquire()
	defer set.Release()
	for phase, want := range map[abi.Phase]int{abi.Attach: 4, abi.Lower: 3} { // the Ingress, the Guard, the Plan and the target
		if got := len(m.sample(set.Handles(abi.Attach)[0], phase)[0].Items()); got != want {
			t.Errorf("a shadow run of phase %s gets %d items, want %d", phase, got, want)
		}
	}
	forbidden := snapshot.Diagnostic{Severity: snapshot.Warning, Code: &snapshot.Code{Class: snapshot.Unresolved}, Object: snapshot.Ref{Group: "test", Kind: "Guard"}}
	s = snapshotOf(t, ingressSite).Derive(nil, nil, []snapshot.Diagnostic{forbidden})
	if got := destination(allAPIs(start(t, patching(t))).Compile(s), "/"); got != "503" {
		t.Errorf("while Guards cannot be listed: got %s, want 503", got)
	}
}

func TestAttachInputIsBoundedOnASharedHost(t *testing.T) {
	objects := ingressSite + ingressOf("a", "rewrite-target: /a", "/a", "")
	for i := range 100 {
		path := fmt.Sprint("/p", i)
		objects += ingressOf(fmt.Sprint("main", i), "server-snippet: x, "+nginx+"rewrite-target: /to"+path, path, "") +
			ingressOf(fmt.Sprint("canary", i), `canary: "true"`, path, "")
	}
	set := start(t, patching(t)).host.Acquire()
	defer set.Release()
	f := emissary.New(emissary.Options{})
	units := wasmroutes.Units(snapshotOf(t, objects), []translators.FrontEnd{f, ingress.New(f)}, set.Handles(abi.Attach)[0], 1000)
	var names []string
	for _, item := range units[len(units)-1].Items()[1:] {
		names = append(names, item.Name)
	}
	if want := []string{"main99", "a", "canary99", "main0"}; !slices.Equal(names, want) {
		t.Errorf("the input has the Ingresses %q, want %q", names, want)
	}
}

func TestAttachWarnsAboutGuardsThatDoNotApply(t *testing.T) {
	const emissaryObject = "---\n{apiVersion: getambassador.io/v3alpha1, metadata: {name: ambassador}, kind: %s, spec: {%s}}\n"
	var (
		plain, snippet = ingressOf("i", "x: x", "/i", ""), ingressOf("i", "server-snippet: x", "/i", "")
		guard          = objectOf("Guard", "shop", "targetRefs: [{kind: Ingress, name: i}]")
		passthrough    = []string{step("/clusters/-", `{"name":"new","backend":{"service":"i","port":443}}`), step("/hosts/0/passthrough", `"new"`)}
		move           = strings.NewReplacer("shop", "other", `"/i"`, `"/other"`).Replace
	)
	for name, c := range map[string]struct {
		objects string
		steps   []string
		want    string
	}{
		"namespace not granted":    {strings.ReplaceAll(plain+guard, "shop", "third"), nil, "CH-EXTEND-013"},
		"target is a canary":       {ingressOf("i", `canary: "true"`, "/", "") + guard, nil, "CH-EXTEND-013"},
		"host in two namespaces":   {snippet + move(plain), nil, "CH-EXTEND-014"},
		"guard in both":            {snippet + move(snippet), nil, ""},
		"passthrough":              {plain, passthrough, ""},
		"passthrough, AuthService": {plain + fmt.Sprintf(emissaryObject, "AuthService", "auth_service: auth"), passthrough, "CH-EXTEND-018"},
		"passthrough, ip_allow":    {plain + fmt.Sprintf(emissaryObject, "Module", "config: {ip_allow: [{peer: 192.0.2.1}]}"), passthrough, "CH-EXTEND-018"},
	} {
		s, got := patching(t, c.steps...), ""
		s.Grant.Namespaces = []string{"shop", "other"}
		for _, d := range allAPIs(start(t, s)).Compile(snapshotOf(t, ingressSite+c.objects)).Diagnostics {
			if strings.HasPrefix(d.Code.ID, "CH-EXTEND") {
				got += d.Code.ID
			}
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
