package ingress_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// annotated is an Ingress of the namespace app with this spec.
func annotated(t testing.TB, spec string) *snapshot.Object {
	t.Helper()
	return objecttest.Decode(t, fmt.Sprintf("{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: shop, namespace: app, labels: {team: red}, annotations: {kubernetes.io/ingress.class: ambassador}}, spec: %s}", spec))
}

// translate translates an Ingress in a snapshot with the other objects and a Listener.
func translate(t testing.TB, o emissary.Options, in *snapshot.Object, others ...string) *ir.Fragments {
	t.Helper()
	objects := []*snapshot.Object{in, objecttest.Decode(t, "{apiVersion: getambassador.io/v3alpha1, kind: Listener, metadata: {name: l, namespace: gw}, spec: {port: 80, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}}}")}
	for _, text := range others {
		objects = append(objects, objecttest.Decode(t, text))
	}
	return ingress.New(emissary.New(o)).Lower(in, snapshot.NewView(snapshot.Empty().Derive(objects, nil, nil)))
}

const (
	one     = `{rules: [{host: a.example.com, http: {paths: [{path: /a/, pathType: Prefix, backend: {service: {name: web, port: {name: http}}}}]}}], tls: [{hosts: [a.example.com], secretName: none}]}`
	service = `{apiVersion: v1, kind: Service, metadata: {name: web, namespace: app}, spec: {ports: [{name: admin, port: 9000}, {name: http, port: 8080}]}}`
)

// secret is a Secret "none" with a new certificate.
func secret() string {
	cert, key := testenv.Certificate{Names: []string{"a.example.com"}}.Issue()
	return fmt.Sprintf("{apiVersion: v1, kind: Secret, metadata: {name: none, namespace: app}, type: kubernetes.io/tls, stringData: {tls.crt: %q, tls.key: %q}}", cert, key)
}

func TestRouteOfARule(t *testing.T) {
	f := translate(t, emissary.Options{Namespace: "gw"}, annotated(t, one), service)
	if len(f.Routes) != 1 || len(f.Clusters) != 1 {
		t.Fatalf("%d routes, %d clusters, %v", len(f.Routes), len(f.Clusters), f.Diagnostics)
	}
	r, c := f.Routes[0], f.Clusters[0]
	if c.Host != "web.app" || c.Port != 8080 || c.Namespace != "app" || c.Service != "web" {
		t.Errorf("cluster %+v", c)
	}
	if r.Route.Name != "app/shop-0-0" || r.Origin.Name != "shop" || r.At != "spec.rules[0].http.paths[0]" || !r.Sole || r.Labels["team"] != "red" {
		t.Errorf("fragment %+v", r)
	}
	if m := r.Route.Match; m.PathKind != ir.PathSegments || m.Path != "/a" || *r.Route.Forward.PrefixRewrite != "/" {
		t.Errorf("%+v %+v", m, r.Route.Forward)
	}
	if o := annotated(t, one); o.Labels["chancery.dev/ingress"] != "" || len(o.Labels) != 1 {
		t.Error("the Ingress' own labels were changed")
	}
	// With an endpoint resolver its endpoints are those of the Service's port.
	f = translate(t, emissary.Options{Namespace: "gw"}, annotated(t, one), service, "{apiVersion: getambassador.io/v3alpha1, kind: Module, metadata: {name: ambassador, namespace: gw}, spec: {config: {resolver: endpoint}}}")
	if len(f.EndpointSets) != 1 || f.EndpointSets[0].Name != "k8s/app/web/8080" {
		t.Errorf("endpoints %+v, %v", f.EndpointSets, f.Diagnostics)
	}
}

func TestPathWithoutDefaultResolverRespondsWith503(t *testing.T) {
	t.Parallel()
	const module = "{apiVersion: getambassador.io/v3alpha1, kind: Module, metadata: {name: ambassador, namespace: gw}, spec: {config: {resolver: gone}}}"
	f := translate(t, emissary.Options{Namespace: "gw"}, annotated(t, one), service, secret(), module)
	if len(f.Routes) != 1 || len(f.Clusters) != 0 || len(f.Diagnostics) != 1 || f.Diagnostics[0].Code.ID != "CH-CLUSTER-002" {
		t.Fatalf("%d routes, %d clusters, %v", len(f.Routes), len(f.Clusters), f.Diagnostics)
	}
	if r := f.Routes[0].Route; r.Match.Path != "/a" || r.Direct == nil || r.Direct.Status != 503 {
		t.Errorf("got %+v, want status 503 for /a", r)
	}
}

func TestSingleNamespace(t *testing.T) {
	for namespace, ours := range map[string]bool{"app": true, "gw": false} {
		if got := translate(t, emissary.Options{Namespace: namespace, SingleNamespace: true}, annotated(t, one), service) != nil; got != ours {
			t.Errorf("the installation of %s alone: %t", namespace, got)
		}
	}
	// IngressClasses are cluster-scoped, so single-namespace mode does not read them.
	unknown := objecttest.Decode(t, "{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: shop, namespace: app}, spec: {ingressClassName: nobody, rules: []}}")
	if f := translate(t, emissary.Options{Namespace: "app", SingleNamespace: true}, unknown); f != nil {
		t.Errorf("a class that cannot be read: %v", f.Diagnostics)
	}
	if f := translate(t, emissary.Options{AmbassadorID: "other"}, annotated(t, one), service); f != nil {
		t.Error("an Ingress of another installation is translated")
	}
}

func TestClassOfAnotherInstallation(t *testing.T) {
	for _, c := range []struct {
		controller, ingressID string
		warns                 bool
	}{{"chancery.dev/ingress-controller", "", true}, {"chancery.dev/ingress-controller", "blue", false}, {"k8s.io/ingress-nginx", "", false}} {
		const format = "{apiVersion: networking.k8s.io/v1, kind: %s, metadata: {name: c, annotations: {getambassador.io/ambassador-id: %q}}, spec: {%s}}"
		f := translate(t, emissary.Options{}, objecttest.Decode(t, fmt.Sprintf(format, "Ingress", c.ingressID, "ingressClassName: c")),
			fmt.Sprintf(format, "IngressClass", "blue", "controller: "+c.controller))
		if (f != nil) != c.warns || c.warns && !strings.Contains(f.Diagnostics[0].Help, "getambassador.io/ambassador-id: blue") {
			t.Errorf("%+v: got %+v", c, f)
		}
	}
}

// As in Emissary, spec.tls becomes the Host "<ingress>-<entry>-<host>", with the TLSContext of that name.
func TestHostOfTLS(t *testing.T) {
	f := translate(t, emissary.Options{Namespace: "gw"}, annotated(t, one), service)
	if len(f.Hosts) != 1 || !f.Hosts[0].Fallback || len(f.Diagnostics) != 1 || f.Diagnostics[0].Path != "spec.tls[0].secretName" || f.Diagnostics[0].Object.Kind != "Ingress" || f.Diagnostics[0].Object.Name != "shop" {
		t.Errorf("without the Secret: %d hosts, %v", len(f.Hosts), f.Diagnostics)
	}
	context := `{apiVersion: getambassador.io/v3alpha1, kind: TLSContext, metadata: {name: shop-0-0-context, namespace: app}, spec: {min_tls_version: v1.3, ca_secret: nowhere, hosts: [a.example.com]}}`
	f = translate(t, emissary.Options{Namespace: "gw"}, annotated(t, one), service, context, secret())
	if len(f.Hosts) != 1 || !f.Hosts[0].Fallback || !strings.Contains(fmt.Sprint(f.Diagnostics), "nowhere") {
		t.Errorf("with a wrong TLSContext: %d hosts, %v", len(f.Hosts), f.Diagnostics)
	}
	f = translate(t, emissary.Options{Namespace: "gw", LooseLabelSelectors: true}, annotated(t, one), service, strings.Replace(context, "ca_secret: nowhere, ", "", 1), secret())
	if len(f.Hosts) != 1 {
		t.Fatal(f.Diagnostics)
	}
	h := f.Hosts[0]
	if h.Domain != "a.example.com" || h.TLS == nil || h.TLS.Params.MinVersion != "1.3" || h.Insecure != ir.InsecureRoute || !h.Shared || !h.SelectAny || h.Origin.Name != "shop" || h.At != "spec.tls[0].hosts[0]" {
		t.Errorf("%+v %+v", h, h.TLS)
	}
	for k, v := range h.Select {
		if f.Routes[0].Labels[k] != v {
			t.Errorf("the host selects %s=%s, the route has %v", k, v, f.Routes[0].Labels)
		}
	}
}

// No spec causes a panic, and every unusable part gets a diagnostic.
func FuzzIngress(f *testing.F) {
	f.Add(`{"rules":[{"host":"*.example.com","http":{"paths":[{"path":"/a","pathType":"Prefix","backend":{"service":{"name":"web","port":{"number":80}}}}]}}],"defaultBackend":{"resource":{"kind":"x","name":"y"}},"tls":[{"hosts":["a"],"secretName":"s"},{}]}`)
	f.Add(`{"rules":null,"tls":[null],"defaultBackend":{}}`)
	f.Add(`{"rules":[{"http":null},{"http":{"paths":[{}]}},{"host":"*","http":{"paths":[{"path":"//","pathType":"Exact","backend":{"service":{"name":"a b","port":{"name":"http"}}}}]}}]}`)
	f.Add(`{"ingressClassName":7}`)
	f.Fuzz(func(t *testing.T, spec string) {
		o, _ := api.Decode([]byte(`{"apiVersion":"networking.k8s.io/v1","kind":"Ingress","metadata":{"name":"i","namespace":"app","annotations":{"kubernetes.io/ingress.class":"ambassador"}},"spec":`+spec+`}`), snapshot.Source{}, nil)
		if o == nil {
			return
		}
		out := translate(t, emissary.Options{}, o, service)
		groups := map[string]bool{}
		for _, r := range out.Routes {
			if groups[r.Group] {
				t.Errorf("two routes of %s for one match", r.Route.Match.Path)
			}
			groups[r.Group] = true
			if !strings.HasPrefix(r.Route.Match.Path, "/") || (r.Route.Forward == nil) == (r.Route.Direct == nil) {
				t.Errorf("route %+v", r.Route)
			}
			if r.Route.Direct != nil && len(out.Diagnostics) == 0 {
				t.Error("a path fails closed without a diagnostic")
			}
		}
	})
}

func TestMissingSecretNamesTheCertificateInUse(t *testing.T) {
	for certificate, want := range map[string]string{"": `HTTPS for "a.example.com" fails`, "gw/default": `"a.example.com" uses the default certificate`} {
		f := translate(t, emissary.Options{Namespace: "gw", DefaultCertificate: certificate}, annotated(t, one), service)
		if len(f.Diagnostics) != 1 || !strings.Contains(f.Diagnostics[0].Message, want) {
			t.Errorf("default certificate %q: got %v, want %q", certificate, f.Diagnostics, want)
		}
	}
}
