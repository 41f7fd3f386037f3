package policies_test

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/policies"
	"github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators"
)

// clearTextPlatform is a small alternative to platform, without certificates.
const clearTextPlatform = `---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: bank}, spec: {ports: [{port: 80}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: c}, spec: {controllerName: chancery.dev/gateway-controller}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: gw, namespace: platform}
spec:
  gatewayClassName: c
  listeners:
  - {name: http, port: 9080, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}
  - {name: tcp, port: 9000, protocol: TCP, allowedRoutes: {namespaces: {from: All}}}
`

// installation compiles successive versions of a snapshot with one Admitter.
type installation struct {
	*policies.Admitter
	t        *testing.T
	compiler *translators.Compiler
	objects  *snapshot.Snapshot
	result   *translators.Result
}

// install compiles the manifests. The point defaults to cli, and the date is that of admitter.
func install(t *testing.T, o policies.Options, manifests string) *installation {
	t.Helper()
	o.Point = cmp.Or(o.Point, api.PointCLI)
	o.Namespaces = []string{"platform"}
	o.Now = func() time.Time { return time.Date(2026, 6, 1, 0, 0, 0, 0, time.UTC) }
	a := policies.New(o)
	in := &installation{Admitter: a, t: t, compiler: compiler(a), objects: snapshot.Empty()}
	in.apply(manifests)
	return in
}

func (in *installation) apply(manifests string) {
	in.t.Helper()
	objects := parse(in.t, "", manifests)
	for _, o := range objects {
		o.Source = snapshot.Source{} // as in a cluster
	}
	in.put(objects...)
}

func (in *installation) put(objects ...*snapshot.Object) {
	in.objects = in.objects.Derive(objects, nil, nil)
	in.result = in.compiler.Compile(in.objects)
}

func (in *installation) remove(id string) {
	in.objects = in.objects.Derive(nil, []snapshot.Ref{in.object(id).Ref}, nil)
	in.result = in.compiler.Compile(in.objects)
}

// object takes an ID such as "Mapping/shop/a".
func (in *installation) object(id string) *snapshot.Object {
	in.t.Helper()
	for kind := range in.objects.AllKinds() {
		for o := range in.objects.List(kind) {
			if o.Ref.String() == id {
				return o
			}
		}
	}
	in.t.Fatalf("there is no %s", id)
	return nil
}

func (in *installation) policy(id string) *engine.Policy {
	in.t.Helper()
	for _, p := range in.Policies() {
		if p.ID == id {
			return p
		}
	}
	in.t.Fatalf("there is no policy %s:\n%s", id, lines(in.result.Diagnostics))
	return nil
}

// expect compares the diagnostics of policies, each as "severity number name: message", in alphabetical order.
func (in *installation) expect(want ...string) {
	in.t.Helper()
	testenv.EqualLines(in.t, policyMessages(in.result.Diagnostics), want...)
}

func policyMessages(diags []snapshot.Diagnostic) (out []string) {
	for _, d := range diags {
		if number, found := strings.CutPrefix(d.Code.ID, "CH-POLICY-"); found {
			out = append(out, fmt.Sprintf("%s %s %s: %s", d.Severity, number, d.Object.Name, d.Message))
		}
	}
	slices.Sort(out)
	return out
}

// regoPolicy returns a Policy in the package chancery.ROOT.NAME. id is "namespace/name".
func regoPolicy(id, root, rules, options string) string {
	_, name, _ := strings.Cut(id, "/")
	return doc(ownV1, "Policy", id, fmt.Sprintf("rego: %q, %s", "package chancery."+root+"."+name+"\n"+rules, options))
}

func objectOf(t *testing.T, manifest string) *snapshot.Object {
	t.Helper()
	return parse(t, "", manifest)[0]
}

// generatedFromApp returns an object as a Wasm module would generate it from the App shop/app.
func generatedFromApp(t *testing.T, manifest string) *snapshot.Object {
	t.Helper()
	o := objectOf(t, manifest)
	o.Parent = objectOf(t, doc("example.com/v1", "App", "shop/app, labels: {exposure: staff}", ""))
	return o
}

func namespaceWith(name, labels string) string {
	return fmt.Sprintf("---\n{apiVersion: v1, kind: Namespace, metadata: {name: %s, labels: {%s}}}\n", name, labels)
}

func routeWith(id, rule string) string {
	return gatewayRoute("HTTPRoute", id, "http", "hostnames: [shop.test], rules: [{backendRefs: [{name: web, port: 80}]"+rule+"}]")
}

const (
	denyEverything = `deny contains "no"`
	// neverDenies is valid for every input.
	neverDenies = `deny contains "no" if input.namespace.name == "none"`
)
