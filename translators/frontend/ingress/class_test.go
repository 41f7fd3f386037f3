package ingress_test

import (
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
)

const defaultClass = "annotations: {ingressclass.kubernetes.io/is-default-class: 'true'}"

func TestIngressWithoutAClass(t *testing.T) {
	t.Parallel()
	foreign := classDoc("a", defaultClass, "example.com/other")
	for _, c := range []struct {
		name     string
		classes  []string
		served   bool
		messages string
	}{
		{"no default class", nil, false, "the Ingress has no class and there is no default IngressClass, so the Ingress is not served"},
		{"default class of another controller", []string{foreign}, false, ""},
		{"two default classes", []string{foreign, classDoc("b", defaultClass, "chancery.dev/ingress-controller")}, true, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			w := newFixture(t, emissary.Options{}, append(c.classes, objecttest.Manifest("Ingress", "shop", rules("a.test/")))...)
			wantValue(t, "served", w.Serves(w.shop(), w.view()), c.served)
			wantValue(t, "messages", formatMessages(w.Lower(w.shop(), w.view())), c.messages)
		})
	}
}

func TestStoredIngressWithoutAClassGetsAWarningUnlessAClassIsTheDefault(t *testing.T) {
	t.Parallel()
	own := classDoc("chancery", "annotations: {chancery.dev/adopt-classless: 'false'}", "chancery.dev/ingress-controller")
	const warning = "the Ingress has no class, so Chancery does not serve it"
	for _, c := range []struct{ name, metadata, otherClass, want string }{
		{"no default", "uid: u", "labels: {}", warning},
		{"another controller's default", "uid: u", defaultClass, ""},
		{"class in the annotation", "uid: u, annotations: {kubernetes.io/ingress.class: gce}", "labels: {}", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			doc := withMetadata(objecttest.Manifest("Ingress", "shop", rules("a.test/")), c.metadata)
			w := newFixture(t, emissary.Options{}, own, classDoc("other", c.otherClass, "example.com/other"), doc)
			wantValue(t, "served", w.Serves(w.shop(), w.view()), false)
			wantValue(t, "messages", formatMessages(w.Lower(w.shop(), w.view())), c.want)
		})
	}
}

func TestAdoptedIngressOfAnotherInstallationIsNotServed(t *testing.T) {
	t.Parallel()
	w := newFixture(t, emissary.Options{}, ingressDoc("shop", "getambassador.io/ambassador-id: other", rules("a.test/")))
	wantValue(t, "served", w.Serves(w.shop(), w.view()), false)
}

func TestNameOfAHandedOverClassIdentifiesItsOldController(t *testing.T) {
	t.Parallel()
	for annotation, want := range map[string]string{
		"traefik.ingress.kubernetes.io/router.middlewares": "a.test/ 503",
		"konghq.com/plugins": "a.test/",
	} {
		t.Run(annotation, func(t *testing.T) {
			t.Parallel()
			w := newFixture(t, emissary.Options{AdoptIngressClasses: []string{"traefik"}}, classDoc("traefik", "", "chancery.dev/ingress-controller"),
				inClass("traefik", ingressDoc("shop", annotation+": auth", rules("a.test/"))))
			wantValue(t, "routes", formatRoutes(w.Lower(w.shop(), w.view())), want)
		})
	}
}

func TestBackendPortOfAnExternalName(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, controller, targetPort string
		emissary                     bool
		want                         int32
	}{
		{"ingress-nginx", "k8s.io/ingress-nginx", "8080", false, 8080},
		{"class that was handed over", "chancery.dev/ingress-controller", "8080", false, 8080},
		{"another controller", "example.com/other", "8080", false, 80},
		{"Emissary's behavior", "k8s.io/ingress-nginx", "8080", true, 80},
		{"named target port", "k8s.io/ingress-nginx", "http", false, 80},
		{"target port 0", "k8s.io/ingress-nginx", "'0'", false, 80},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			w := newFixture(t, emissary.Options{EmissaryIngress: c.emissary}, classDoc("nginx", "", c.controller), ingressDoc("shop", "", ""))
			service := objecttest.Decode(t, objecttest.Manifest("Service", "external", "type: ExternalName, externalName: a.test, ports: [{port: 80, targetPort: "+c.targetPort+"}]"))
			wantValue(t, "port", w.BackendPort(w.shop(), service, 80, w.view()), c.want)
		})
	}
}

func TestClasslessIngressIsAdoptedOnlyByAnOlderSoleClass(t *testing.T) {
	t.Parallel()
	own := func(day int) string {
		return classDoc("chancery", createdOn(day)+", annotations: {chancery.dev/adopt-classless: 'true'}", "chancery.dev/ingress-controller")
	}
	foreign := func(day int) string { return classDoc("other", createdOn(day), "example.com/other") }
	for _, c := range []struct {
		name, metadata string
		classes        []string
		want           bool
	}{
		{"older class", createdOn(5), []string{own(1)}, true},
		{"newer class", createdOn(5), []string{own(6)}, false},
		{"Ingress from a file", "labels: {}", []string{own(6)}, true},
		{"older class of another controller", createdOn(5), []string{own(1), foreign(2)}, false},
		{"newer class of another controller", createdOn(5), []string{own(1), foreign(6)}, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			w := newFixture(t, emissary.Options{}, append(c.classes, withMetadata(objecttest.Manifest("Ingress", "shop", ""), c.metadata))...)
			wantValue(t, "served", w.Serves(w.shop(), w.view()), c.want)
		})
	}
}

func TestAnnotationSelectsTheClassWithoutIngressClassName(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, annotation, spec string
		want                   bool
	}{
		{"Chancery's class", "chancery", "", true},
		{"ingressClassName takes precedence", "chancery", "ingressClassName: other", false},
		{"another class", "gce", "", false},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			doc := withMetadata(objecttest.Manifest("Ingress", "shop", c.spec), "annotations: {kubernetes.io/ingress.class: "+c.annotation+"}")
			w := newFixture(t, emissary.Options{}, doc)
			wantValue(t, "served", w.Serves(w.shop(), w.view()), c.want)
		})
	}
}
