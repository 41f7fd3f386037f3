package kube_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/snapshot/source/kube"
)

// Mentioned returns the Secrets that only the given object mentions, without adding them to snapshots.
func TestSecretsThatAReviewMentions(t *testing.T) {
	c, client, ns := newFixture(t)
	host := `{"apiVersion": "getambassador.io/v3alpha1", "kind": "Host", "metadata": {"name": %q, "namespace": %q}, "spec": {"hostname": "a.example.com", "tlsSecret": {"name": %q}}}`
	client.Apply(fmt.Sprintf(oneSecret, "used", ns, "kubernetes.io/tls", "one") + fmt.Sprintf(oneSecret, "idle", ns, "kubernetes.io/tls", "two") + "---\n" + fmt.Sprintf(host, "h", ns, "used"))
	w := start(t, kube.Options{Config: c.Config(), Namespace: ns})
	w.until("the Host and its Secret", func(s *snapshot.Snapshot) bool {
		return s.Get(v3alpha1.KindHost, ns, "h") != nil && crt(s, ns, "used") == "one"
	})
	mentionedSecrets := func(ctx context.Context, secret string) string {
		o, found := api.Decode(fmt.Appendf(nil, host, "new", ns, secret), snapshot.Source{}, nil)
		if o == nil {
			t.Fatal(found)
		}
		text := ""
		for _, s := range w.Mentioned(ctx, o) {
			text += s.Name + " " + string(s.Spec.(*snapshot.Secret).Data["tls.crt"])
		}
		return text
	}
	for secret, want := range map[string]string{"idle": "idle two", "used": "", "none": ""} {
		if got := mentionedSecrets(t.Context(), secret); got != want {
			t.Errorf("a Host that mentions %s is given %q, not %q", secret, got, want)
		}
	}
	late, cancel := context.WithCancel(t.Context())
	cancel()
	if got := mentionedSecrets(late, "idle"); got != "" {
		t.Errorf("a canceled call returns %q", got)
	}
	if crt(w.now(), ns, "idle") != "" {
		t.Error("Mentioned added a Secret to the snapshot")
	}
}

func TestCAOfClientSettingsIsReadWhileTheyAreUsed(t *testing.T) {
	c, client, ns := newFixture(t)
	host := fmt.Sprintf(`{"apiVersion": "getambassador.io/v3alpha1", "kind": "Host", "metadata": {"name": "clients", "namespace": %q}, "spec": {}}`, ns)
	client.Apply(fmt.Sprintf(oneSecret, "partners", ns, "kubernetes.io/tls", "one") +
		"---\n{apiVersion: v1, kind: ConfigMap, metadata: {name: clients, namespace: " + ns + "}, data: {client.yaml: 'name: partners'}}")
	options := kube.Options{Config: c.Config(), Namespace: ns}
	w := start(t, options)
	w.until("the first snapshot", func(*snapshot.Snapshot) bool { return true })
	o, _ := api.Decode([]byte(host), snapshot.Source{}, nil)
	if got := w.Mentioned(t.Context(), o); len(got) != 2 {
		t.Errorf("a review gets %d objects, want the settings and their CA", len(got))
	}
	client.Apply(host)
	w.until("the CA is read", func(s *snapshot.Snapshot) bool { return crt(s, ns, "partners") == "one" })
	if s, err := kube.List(t.Context(), options, nil, nil); err != nil || crt(s, ns, "partners") != "one" {
		t.Errorf("List lacks the CA (error: %v)", err)
	}
	client.Delete(host)
	w.until("the CA is evicted", func(s *snapshot.Snapshot) bool { return crt(s, ns, "partners") == "" })
}
