package kube_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/snapshot/kube"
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
