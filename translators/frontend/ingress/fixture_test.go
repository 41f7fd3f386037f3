package ingress_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
	"github.com/chancery-gateway/chancery/translators/ir"
)

const (
	nginx      = "nginx.ingress.kubernetes.io/"
	webBackend = "{service: {name: web, port: {number: 80}}}"
)

// fixture is a snapshot with a front end over it. Chancery's namespace is gw, the class nginx is adopted, and the class chancery
// is its own.
type fixture struct {
	*ingress.FrontEnd
	snapshot *snapshot.Snapshot
}

func newFixture(t *testing.T, o emissary.Options, docs ...string) *fixture {
	t.Helper()
	o.Namespace = "gw"
	o.DefaultListeners = true
	o.AdoptIngressClasses = append(o.AdoptIngressClasses, "nginx")
	objects := []*snapshot.Object{
		objecttest.Decode(t, classDoc("chancery", "", "chancery.dev/ingress-controller")),
		objecttest.Decode(t, objecttest.Manifest("Service", "web", "ports: [{port: 80}]")),
	}
	for _, doc := range docs {
		if doc != "" {
			objects = append(objects, objecttest.Decode(t, doc))
		}
	}
	return &fixture{ingress.New(emissary.New(o)), snapshot.Empty().Derive(objects, nil, nil)}
}

func (w *fixture) view() *snapshot.View { return snapshot.NewView(w.snapshot) }

// shop returns the Ingress app/shop.
func (w *fixture) shop() *snapshot.Object { return w.snapshot.Get(ingress.Kind, "app", "shop") }

func (w *fixture) outline() *ingress.Outline {
	return w.Outline(w.shop(), w.view(), &ingress.HostCache{})
}

// translateClaimed translates app/shop as if a Wasm module applied every annotation.
func (w *fixture) translateClaimed() *ir.Fragments {
	return w.LowerWith(w.shop(), w.view(), ingress.Claims{Outline: w.outline(), Annotation: func(*snapshot.Object, string) bool { return true }})
}

// ingressDoc writes an Ingress of the class nginx. id is "namespace/name", or a name in the namespace app.
func ingressDoc(id, annotations, spec string) string {
	return withMetadata(objecttest.Manifest("Ingress", id, "ingressClassName: nginx, "+spec), "annotations: {"+annotations+"}")
}

func inClass(class, doc string) string {
	return strings.Replace(doc, "ingressClassName: nginx", "ingressClassName: "+class, 1)
}

func classDoc(name, metadata, controller string) string {
	return fmt.Sprintf("{apiVersion: networking.k8s.io/v1, kind: IngressClass, metadata: {name: %s, %s}, spec: {controller: %s}}", name, metadata, controller)
}

func withMetadata(doc, fields string) string {
	return strings.Replace(doc, "metadata: {", "metadata: {"+fields+", ", 1)
}

// rules writes a rule for each "host/path". The host may be empty.
func rules(targets ...string) string {
	var list []string
	for _, target := range targets {
		host, path, _ := strings.Cut(target, "/")
		list = append(list, fmt.Sprintf("{host: %q, http: {paths: [{path: %q, pathType: ImplementationSpecific, backend: %s}]}}", host, "/"+path, webBackend))
	}
	return "rules: [" + strings.Join(list, ", ") + "]"
}

// secretDoc writes a Secret with a new key pair for the names, which is also its CA.
func secretDoc(namespace, name string, names ...string) string {
	cert, key := testenv.Certificate{Names: names}.Issue()
	return fmt.Sprintf("{apiVersion: v1, kind: Secret, metadata: {name: %s, namespace: %s}, stringData: {tls.crt: %q, tls.key: %q, ca.crt: %[3]q}}", name, namespace, cert, key)
}

// formatRoutes lists the routes as "host/path", with the status of those that do not forward.
func formatRoutes(f *ir.Fragments) string {
	var list []string
	for _, r := range f.Routes {
		text := r.Hosts.Value + r.Route.Match.Path
		if r.Route.Direct != nil {
			text += fmt.Sprint(" ", r.Route.Direct.Status)
		}
		if to := r.Route.Redirect; to != nil {
			text += fmt.Sprint(" ", to.Code, " ", to.Host)
		}
		list = append(list, text)
	}
	return strings.Join(list, ", ")
}

// formatHosts lists the hosts with their certificates.
func formatHosts(f *ir.Fragments) string {
	var list []string
	for _, h := range f.Hosts {
		text := h.Domain
		if h.TLS != nil {
			text += " " + strings.Join(h.TLS.Certificates, " ")
		}
		list = append(list, "["+text+"]")
	}
	return strings.Join(list, " ")
}

// formatMessages joins the messages of the diagnostics. f may be nil.
func formatMessages(f *ir.Fragments) string {
	if f == nil {
		return ""
	}
	var list []string
	for _, d := range f.Diagnostics {
		list = append(list, d.Message)
	}
	return strings.Join(list, "; ")
}

func wantValue[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s\n got %v\nwant %v", what, got, want)
	}
}
