package kube_test

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/source/kube"
)

// outside returns a snapshot of one document, which may be unreadable.
func outside(t *testing.T, document string) *snapshot.Snapshot {
	t.Helper()
	text, err := yaml.YAMLToJSON([]byte(document))
	if err != nil {
		t.Fatal(err)
	}
	objects, found := api.DecodeAll(text, snapshot.Source{}, nil)
	return snapshot.Empty().Derive(objects, nil, found)
}

func secretNames(objects ...*snapshot.Object) string {
	var names []string
	for _, o := range objects {
		names = append(names, o.Name)
	}
	return strings.Join(slices.Sorted(slices.Values(names)), " ")
}

func secretsOf(s *snapshot.Snapshot) string {
	return secretNames(slices.Collect(s.List(snapshot.KindSecret))...)
}

// secrets returns the number of requests for each Secret.
func (r *requests) secrets() map[string]int {
	r.mu.Lock()
	defer r.mu.Unlock()
	counts := map[string]int{}
	for path, n := range r.paths {
		if _, name, found := strings.Cut(path, "/secrets/"); found {
			counts[name] = n
		}
	}
	return counts
}

func isComputing(o *snapshot.Object) bool { return o.Kind == "Computing" }

func TestObjectsOutsideTheClusterNameSecrets(t *testing.T) {
	t.Setenv("SECRET_STAGE", "test")
	c, client, ns := newFixture(t)
	for _, name := range []string{"early", "file", "settings", "generated", "ca", "unreadable", "tls-test", "ambassador-certs", "idle"} {
		client.Apply(fmt.Sprintf(oneSecret, name, ns, "Opaque", "content"))
	}
	counted, config := &requests{paths: map[string]int{}}, c.Config()
	config.Wrap(func(next http.RoundTripper) http.RoundTripper {
		counted.RoundTripper = next
		return counted
	})
	host := func(spec string) string {
		return "{apiVersion: getambassador.io/v3alpha1, kind: Host, metadata: {name: h}, spec: {" + spec + "}}"
	}
	var report func(...*snapshot.Snapshot)
	early := outside(t, host("tlsSecret: {name: early}"))
	w := start(t, kube.Options{Config: config, Namespace: ns, Patience: waitTimeout}, func(s *kube.Source) {
		report = s.Mentions()
		s.ReadAllSecretsWhile(isComputing)
		s.BeforeFirstSnapshot(func(context.Context) { report(early) })
	})
	if got := secretsOf(w.first()); got != "ambassador-certs early" {
		t.Errorf("the first snapshot has the Secrets %q", got)
	}

	want := map[string]int{"ambassador-certs": 1, "early": 1}
	for secret, document := range map[string]string{
		"file":       host("tlsSecret: {name: file}"),
		"tls-test":   host(`tlsSecret: {name: "tls-${SECRET_STAGE}"}`),
		"unreadable": host("tlsSecret: {name: unreadable}, hostname: 7"),
		"settings":   "{apiVersion: chancery.dev/v1alpha1, kind: Translator, metadata: {name: t, namespace: a}, spec: {settings: {users: a/settings}}}",
		"generated":  "{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: p}, spec: {basicAuth: {secretRef: {name: generated}}}}",
		"ca":         "{apiVersion: v1, kind: ConfigMap, metadata: {name: c}, data: {client.yaml: 'name: ca'}}",
	} {
		t.Run(secret, func(t *testing.T) {
			report(outside(t, document))
			w.AwaitSecrets(t.Context())
			want[secret] = 1
			// The Secrets of earlier reports stay, because one of their objects may become a previous version.
			if got := secretsOf(w.now()); got != strings.Join(slices.Sorted(maps.Keys(want)), " ") {
				t.Errorf("the delivered snapshot has the Secrets %q", got)
			}
		})
	}
	client.Apply(fmt.Sprintf(oneSecret, "early", ns, "Opaque", "renewed"))
	w.until("a change evicts a Secret that is no longer named", func(s *snapshot.Snapshot) bool { return crt(s, ns, "early") == "" })
	if got := counted.secrets(); !maps.Equal(got, want) {
		t.Errorf("requests for Secrets: got %v, want %v", got, want)
	}

	report(outside(t, "{apiVersion: example.com/v1, kind: Computing, metadata: {name: x}}"))
	if w.AwaitSecrets(t.Context()); w.now().Len(snapshot.KindSecret) != 9 {
		t.Errorf("while names can be computed, the snapshot has only %q", secretsOf(w.now()))
	}
	report(snapshot.Empty())
	w.until("the Secrets are evicted", func(s *snapshot.Snapshot) bool { return secretsOf(s) == "ambassador-certs" })
}

func TestReviewGetsEverySecretThatItsObjectCanName(t *testing.T) {
	c, client, ns := newFixture(t)
	var many []string
	for i := range 20 {
		many = append(many, fmt.Sprint("cert-", 10+i))
		client.Apply(fmt.Sprintf(oneSecret, many[i], ns, "Opaque", "content"))
	}
	client.Apply("{apiVersion: getambassador.io/v3alpha1, kind: Host, metadata: {name: h, namespace: " + ns + "}, spec: {tlsSecret: {name: cert-10}}}")
	w := start(t, kube.Options{Config: c.Config(), Namespace: ns, Patience: waitTimeout}, func(s *kube.Source) { s.ReadAllSecretsWhile(isComputing) })
	w.first()
	all := strings.Join(many, " ")
	for name, c := range map[string]struct{ document, want string }{
		"read, but not compiled yet": {"{apiVersion: getambassador.io/v3alpha1, kind: Host, metadata: {name: x, namespace: NS}, spec: {tlsSecret: {name: cert-10}}}", "cert-10"},
		"an annotation's object": {`{apiVersion: v1, kind: Service, metadata: {name: cert-12, namespace: NS, annotations: {getambassador.io/config:
  "{apiVersion: getambassador.io/v3alpha1, kind: Host, name: e, tlsSecret: {name: cert-11}}"}}}`, "cert-11"},
		"client settings": {"{apiVersion: v1, kind: ConfigMap, metadata: {name: x, namespace: NS}, data: {client.yaml: 'name: cert-13'}}", "cert-13"},
		"many names":      {"{apiVersion: example.com/v1, kind: Thing, metadata: {name: x, namespace: NS}, spec: {names: " + all + "}}", all},
		"other namespace": {"{apiVersion: example.com/v1, kind: Thing, metadata: {name: x, namespace: a}, spec: {names: " + all + "}}", strings.Join(many[:16], " ")},
		"computed names":  {"{apiVersion: example.com/v1, kind: Computing, metadata: {name: x}}", all},
	} {
		t.Run(name, func(t *testing.T) {
			reviewed := outside(t, strings.ReplaceAll(c.document, "NS", ns)).Changes(snapshot.Empty())[0].New
			if got := secretNames(w.MissingFrom(t.Context(), snapshot.Empty(), reviewed)...); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}
