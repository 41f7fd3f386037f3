package serving

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/certnames"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate"
	"github.com/chancery-gateway/chancery/runtime/internal/settings"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
	"github.com/chancery-gateway/chancery/translators"
)

// site follows the losses across the edits of objects in the namespace app.
type site struct {
	t         *testing.T
	evaluator evaluate.Evaluator
	objects   *snapshot.Snapshot
	result    *translators.Result
	now       time.Time
	losses    []certnames.Loss
}

func newSite(t *testing.T, manifests ...string) *site {
	values, err := settings.FromValues(map[string]string{"namespace": "app"}, "test")
	if err != nil {
		t.Fatal(err)
	}
	config, fallback := evaluate.Config{Settings: values, Point: "compile", Shared: &evaluate.Shared{}}.Fork(nil)
	s := &site{t: t, objects: snapshot.Empty(), evaluator: evaluate.Evaluator{Compiler: config.NewCompiler(), Fallback: fallback}}
	s.apply(append(manifests, objecttest.Manifest("Service", "web", "ports: [{port: 80}]"),
		objecttest.Manifest("GatewayClass", "/c", "controllerName: chancery.dev/gateway-controller"),
		objecttest.Manifest("IngressClass", "/c", "controller: chancery.dev/ingress-controller"))...)
	return s
}

// apply deletes the manifests that start with "!". It returns "HOST SECRET ROUTES;" for each loss.
func (s *site) apply(manifests ...string) (text string) {
	var put []*snapshot.Object
	var remove []snapshot.Ref
	for _, manifest := range manifests {
		manifest, isDeleted := strings.CutPrefix(manifest, "!")
		if o := objecttest.Decode(s.t, manifest); isDeleted {
			remove = append(remove, o.Ref)
		} else {
			put = append(put, o)
		}
	}
	s.objects = s.objects.Derive(put, remove, nil)
	r, err := s.evaluator.Evaluate(s.t.Context(), s.objects)
	if err != nil {
		s.t.Fatal(err)
	}
	for _, d := range r.Diagnostics {
		if d.Severity == snapshot.Error {
			s.t.Fatalf("%s: %s", d.Object, d.Message)
		}
	}
	if s.result != nil {
		s.losses = certnames.Update(s.losses, s.result, r, s.now)
	}
	s.result = r
	for _, loss := range s.losses {
		text += loss.Host + " " + loss.Secret.Name + " "
		for _, route := range loss.Routes {
			text += route.Name
		}
		text += ";"
	}
	return text
}

func secret(name string, names ...string) string {
	return secretOf(name, testenv.Certificate{Names: names})
}

func secretOf(name string, c testenv.Certificate) string {
	cert, key := c.Issue()
	return fmt.Sprintf("{apiVersion: v1, kind: Secret, metadata: {name: %s, namespace: app}, stringData: {tls.crt: %q, tls.key: %q}}", name, cert, key)
}

// gateway takes listeners such as "8443 *.x.test one two": the port, the host name or "-", and the Secrets.
func gateway(listeners ...string) string {
	var list []string
	for i, listener := range listeners {
		words := strings.Fields(listener)
		hostname := strings.Replace(fmt.Sprintf("hostname: %q, ", words[1]), `hostname: "-", `, "", 1)
		list = append(list, fmt.Sprintf("{name: l%d, port: %s, protocol: HTTPS, %stls: {certificateRefs: [{name: %s}]}}",
			i, words[0], hostname, strings.Join(words[2:], "}, {name: ")))
	}
	return objecttest.Manifest("Gateway", "g", "gatewayClassName: c, listeners: ["+strings.Join(list, ", ")+"]")
}

func route(name, hosts string) string {
	return objecttest.Manifest("HTTPRoute", name, "parentRefs: [{name: g}], hostnames: ["+hosts+"], rules: [{backendRefs: [{name: web, port: 80}]}]")
}

func emissaryHost(name, hostname, secret string) string {
	return objecttest.Manifest("Host", name, fmt.Sprintf("hostname: %q, tlsSecret: {name: %s}, mappingSelector: {}", hostname, secret))
}

func TestUpdateReportsOnlyServedHostsThatWereNamed(t *testing.T) {
	t.Parallel()
	wildcard := []string{gateway("8443 *.x.test one"), secret("one", "*.x.test"), route("a", "a.x.test"), route("b", "b.x.test")}
	with := func(more ...string) []string { return append(more, wildcard[2:]...) }
	listener := objecttest.Manifest("Listener", "tls", "port: 8443, protocol: HTTPS, securityModel: XFP, hostBinding: {namespace: {from: ALL}}")
	hosts := []string{listener, emissaryHost("a", "a.x.test", "one"), emissaryHost("all", "*", "two"), secret("one", "a.x.test"), secret("two", "other.test"),
		objecttest.Manifest("Mapping", "m", "hostname: '*', prefix: /, service: web")}
	ingress := objecttest.Manifest("Ingress", "i", "ingressClassName: c, tls: [{hosts: [a.x.test], secretName: one}], "+
		"rules: [{host: a.x.test, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]")
	tcp := objecttest.Manifest("TCPMapping", "t", "port: 9443, host: a.x.test, service: 'web:80'")
	const both = "a.x.test one a;b.x.test one b;"
	for name, c := range map[string]struct {
		before, edit []string
		want         string
	}{
		"other names":         {wildcard, []string{secret("one", "*.y.test")}, both},
		"one name stays":      {wildcard, []string{secret("one", "A.x.test")}, "b.x.test one b;"},
		"a wider wildcard":    {wildcard, []string{secret("one", "*.test")}, both},
		"another Secret":      {wildcard, []string{gateway("8443 *.x.test two"), secret("two", "y.test")}, "a.x.test two a;b.x.test two b;"},
		"a narrower listener": {wildcard, []string{gateway("8443 *.x.test one", "8443 a.x.test two"), secret("two", "y.test")}, "a.x.test two a;"},
		"a fall to the default": {with(gateway("8443 - two", "8443 a.x.test one"), secret("one", "a.x.test"), secret("two", "y.test")),
			[]string{gateway("8443 - two")}, "a.x.test one a;"},
		"a route for all hosts": {[]string{gateway("8443 - one"), secret("one", "a.x.test"), route("r", "")}, []string{secret("one", "y.test")}, "a.x.test one r;"},
		"a Host":                {hosts, []string{secret("one", "y.test")}, "a.x.test one m;"},
		"an Ingress":            {[]string{listener, ingress, secret("one", "a.x.test")}, []string{secret("one", "y.test")}, "a.x.test one i;"},
		"a TCPMapping": {[]string{emissaryHost("a", "a.x.test", "one"), tcp, secret("one", "a.x.test")},
			[]string{secret("one", "y.test")}, "a.x.test one t;"},

		"a renewal":                   {wildcard, []string{secret("one", "*.x.test")}, ""},
		"exact names for a wildcard":  {wildcard, []string{secret("one", "a.x.test", "b.x.test")}, ""},
		"a move to another listener":  {wildcard, []string{gateway("8443 *.x.test one", "8443 b.x.test two"), secret("one", "a.x.test"), secret("two", "b.x.test")}, ""},
		"a move to a second key type": {wildcard, []string{gateway("8443 *.x.test one two"), secret("one", "a.x.test"), secretOf("two", testenv.Certificate{Names: []string{"b.x.test"}, RSA: true})}, ""},
		"a deleted route":             {wildcard, []string{"!" + route("b", ""), secret("one", "a.x.test")}, ""},
		"a deleted Host":              {hosts, []string{"!" + hosts[1]}, ""},
		"a deleted port":              {with(gateway("8443 - one", "9443 - one"), secret("one", "*.x.test")), []string{gateway("8443 - one")}, ""},
		"a deleted unused listener": {with(gateway("8443 - one", "8443 c.y.test two"), secret("one", "*.x.test"), secret("two", "c.y.test")),
			[]string{gateway("8443 - one")}, ""},
		"a host that was never named": {with(gateway("8443 - one"), secret("one", "origin.test")), []string{secret("one", "y.test")}, ""},
		"a new host behind a CDN": {wildcard,
			[]string{gateway("8443 *.x.test one", "8443 c.x.test two"), secret("two", "origin.test"), route("c", "c.x.test")}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if got := newSite(t, append([]string{}, c.before...)...).apply(c.edit...); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func TestLossLastsUntilTheNameIsBackForAtMostAnHour(t *testing.T) {
	t.Parallel()
	s := newSite(t, gateway("8443 - one"), secret("one", "*.x.test"), route("a", "a.x.test"), route("b", "b.x.test"), route("c", "c.x.test"))
	for _, step := range []struct {
		name       string
		minutes    time.Duration
		edit, want string
	}{
		{"the loss", 0, secret("one", "y.test"), "a.x.test one a;b.x.test one b;c.x.test one c;"},
		{"a route is deleted", 10, "!" + route("c", ""), "a.x.test one a;b.x.test one b;"},
		{"a name is back", 20, secret("one", "a.x.test"), "b.x.test one b;"},
		{"it is lost again", 59, secret("one", "y.test"), "a.x.test one a;b.x.test one b;"},
		{"the first loss is an hour old", 60, secret("one", "z.test"), "a.x.test one a;"},
	} {
		s.now = time.Time{}.Add(step.minutes * time.Minute)
		if got := s.apply(step.edit); got != step.want {
			t.Errorf("%s: got %q, want %q", step.name, got, step.want)
		}
	}
	if got := certnames.Current(s.losses, s.now.Add(time.Hour)); len(got) != 0 {
		t.Errorf("an hour later, without an edit, the losses are %v", got)
	}
}
