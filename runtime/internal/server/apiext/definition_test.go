package apiext_test

import (
	"bytes"
	"context"
	"encoding/base64"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/rest"

	"github.com/chancery-gateway/chancery/runtime/command"
	"github.com/chancery-gateway/chancery/runtime/deploy"
	"github.com/chancery-gateway/chancery/runtime/internal/server/apiext"
	"github.com/chancery-gateway/chancery/runtime/internal/server/webhook"
	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

// gadgets is a CRD in Emissary's group that no other test uses.
const gadgets = `
{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: gadget%[1]ds.getambassador.io, labels: {of: the-test}}, spec: {
  group: getambassador.io, scope: Namespaced, names: {kind: Gadget%[1]d, listKind: Gadget%[1]dList, plural: gadget%[1]ds, singular: gadget%[1]d}, conversion: %[2]s,
  versions: [{name: v2, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}, {name: v3alpha1, served: true, storage: false, schema: {openAPIV3Schema: {type: object}}}]}}
`

func (b *fixture) gadgets(t *testing.T) *unstructured.Unstructured {
	t.Helper()
	o, err := b.client.Resource(schema.GroupVersionResource{Group: "apiextensions.k8s.io", Version: "v1", Resource: "customresourcedefinitions"}).Get(t.Context(), fmt.Sprintf("gadget%ds.getambassador.io", gadget.Load()), metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	return o
}

// crdManager returns a manager of only this test's CRDs, with full permissions.
func (b *fixture) crdManager(t *testing.T) *apiext.Definitions {
	t.Helper()
	s, err := apiext.New(b.Config(), "svc", "ns", slog.New(slog.NewTextHandler(t.Output(), nil)))
	if err != nil {
		t.Fatal(err)
	}
	s.Definitions.Selector = "of=the-test"
	return s.Definitions
}

// gadget numbers the CRDs, because a deleted CRD remains for a while.
var gadget atomic.Int64

func (b *fixture) define(t *testing.T, conversion string) {
	t.Helper()
	text := fmt.Sprintf(gadgets, gadget.Add(1), conversion)
	if _, err := b.client.TryApply(kubetest.Objects(t, []byte(text))[0]); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { b.client.Delete(text) })
	// The API server writes to its status for a while.
	kubetest.Eventually(t, waitTimeout, "the CRD is established", func(context.Context) bool {
		conditions, _, _ := unstructured.NestedSlice(b.gadgets(t).Object, "status", "conditions")
		return slices.ContainsFunc(conditions, func(c any) bool {
			m := c.(map[string]any)
			return m["type"] == "Established" && m["status"] == "True"
		})
	})
}

// bundleOf returns a bundle of certificates that no client trusts.
func bundleOf(t *testing.T, name string) []byte {
	t.Helper()
	cert, _ := testenv.Certificate{Names: []string{name}}.Issue()
	return cert
}

// emissaryCA has an RSA key, like the CA that Emissary creates.
var emissaryCA = testenv.Certificate{RSA: true}

func TestCRDsAreWrittenOnlyWhenTheyDiffer(t *testing.T) {
	b := sharedFixture(t)
	d := b.crdManager(t)
	b.define(t, `{strategy: Webhook, webhook: {conversionReviewVersions: [v1beta1, v1], clientConfig: {service: {name: other, namespace: other, port: 444}}}}`)
	bundle := bundleOf(t, "a")
	d.Bundle = func(context.Context) ([]byte, error) { return bundle, nil }
	// Of several concurrent replicas, only one writes.
	var all sync.WaitGroup
	before := b.gadgets(t).GetGeneration()
	for range 4 {
		other := b.crdManager(t)
		other.Bundle = d.Bundle
		all.Go(func() {
			if err := other.Publish(t.Context(), bundle); err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()
	o := b.gadgets(t)
	if now := o.GetGeneration(); now != before+1 {
		t.Errorf("%d writes of four replicas", now-before)
	}
	is, _, _ := unstructured.NestedMap(o.Object, "spec", "conversion")
	want := map[string]any{"strategy": "Webhook", "webhook": map[string]any{"conversionReviewVersions": []any{"v1"}, "clientConfig": map[string]any{
		"caBundle": base64.StdEncoding.EncodeToString(bundle),
		"service":  map[string]any{"name": "svc", "namespace": "ns", "path": "/webhooks/crd-convert", "port": int64(444)}}}}
	if fmt.Sprint(is) != fmt.Sprint(want) {
		t.Errorf("got  %v\nwant %v", is, want)
	}
	if err := d.Publish(t.Context(), bundle); err != nil || b.gadgets(t).GetGeneration() != before+1 {
		t.Errorf("an up-to-date CRD was written again (%v)", err)
	}
	bundle = bundleOf(t, "b")
	if err := d.Publish(t.Context(), bundle); err != nil || b.gadgets(t).GetGeneration() != before+2 {
		t.Errorf("a new CA has not been written (%v)", err)
	}
}

// A stale replica does not restore a CA that another replica has replaced.
func TestStaleReplicaWritesTheNewCA(t *testing.T) {
	b := sharedFixture(t)
	d := b.crdManager(t)
	b.define(t, `{strategy: Webhook, webhook: {conversionReviewVersions: [v1], clientConfig: {service: {name: svc, namespace: ns}}}}`)
	old, current := bundleOf(t, "old"), bundleOf(t, "new")
	d.Bundle = func(context.Context) ([]byte, error) { return current, nil }
	if err := d.Publish(t.Context(), old); err == nil || !strings.Contains(err.Error(), "another replica has just renewed") {
		t.Errorf("the response is %v", err)
	}
	text, _, _ := unstructured.NestedString(b.gadgets(t).Object, "spec", "conversion", "webhook", "clientConfig", "caBundle")
	if text != base64.StdEncoding.EncodeToString(current) {
		t.Error("the CRD carries the old CA")
	}
}

func TestUnmanagedCRDsAreUnchanged(t *testing.T) {
	b := sharedFixture(t)
	for _, x := range []struct{ name, conversion, selector string }{
		{"strategy None", `{strategy: None}`, "of=the-test"},
		{"another label", `{strategy: Webhook, webhook: {conversionReviewVersions: [v1], clientConfig: {service: {name: svc, namespace: ns}}}}`, "of=somebody-else"},
	} {
		t.Run(x.name, func(t *testing.T) {
			b.define(t, x.conversion)
			d := b.crdManager(t)
			d.Selector = x.selector
			bundle := bundleOf(t, "a")
			d.Bundle = func(context.Context) ([]byte, error) { return bundle, nil }
			before := b.gadgets(t).GetGeneration()
			if err := d.Publish(t.Context(), bundle); err != nil || b.gadgets(t).GetGeneration() != before {
				t.Errorf("it was written (%v)", err)
			}
		})
	}
	t.Run("a URL", func(t *testing.T) {
		b.define(t, `{strategy: Webhook, webhook: {conversionReviewVersions: [v1], clientConfig: {url: "https://127.0.0.1:1/x"}}}`)
		d := b.crdManager(t)
		bundle := bundleOf(t, "a")
		d.Bundle = func(context.Context) ([]byte, error) { return bundle, nil }
		if err := d.Publish(t.Context(), bundle); err != nil {
			t.Fatal(err)
		}
		client, _, _ := unstructured.NestedMap(b.gadgets(t).Object, "spec", "conversion", "webhook", "clientConfig")
		if client["url"] != "https://127.0.0.1:1/x" || client["service"] != nil || client["caBundle"] == nil {
			t.Errorf("%v", client)
		}
	})
	ours := bundleOf(t, "ours")
	for _, x := range []struct {
		name, want string
		carried    []byte
	}{
		{"somebody else has written another authority", ".getambassador.io: its conversion webhook lacks the CA certificate", bundleOf(t, "theirs")},
		{"somebody else has written ours", "", append(bundleOf(t, "theirs"), ours...)},
	} {
		t.Run(x.name, func(t *testing.T) {
			d := b.crdManager(t)
			d.ReadOnly = true
			d.Bundle = func(context.Context) ([]byte, error) { return ours, nil }
			b.define(t, fmt.Sprintf(`{strategy: Webhook, webhook: {conversionReviewVersions: [v1], clientConfig: {caBundle: %s, url: "https://127.0.0.1:1/x"}}}`, base64.StdEncoding.EncodeToString(x.carried)))
			if err := d.Publish(t.Context(), ours); x.want == "" && err != nil || x.want != "" && (err == nil || !strings.Contains(err.Error(), x.want)) {
				t.Errorf("the response is %v", err)
			}
		})
	}
}

// The Secret of Emissary's apiext is kept, so that replicas of both programs are trusted during a migration.
func TestEmissaryCAIsAdopted(t *testing.T) {
	b := sharedFixture(t)
	b.deleteSecretIfPresent(t)
	cert, key := emissaryCA.Issue()
	b.client.Apply(fmt.Sprintf(`{apiVersion: v1, kind: Secret, type: kubernetes.io/tls, metadata: {name: %s, namespace: %s}, data: {tls.crt: %s, tls.key: %s}}`,
		apiext.Secret, apiext.Namespace, base64.StdEncoding.EncodeToString(cert), base64.StdEncoding.EncodeToString(key)))
	t.Cleanup(func() { b.deleteSecretIfPresent(t) })
	s := b.inProcess(t, time.Now)
	b.serveIn(t, s)
	if text, err := base64.StdEncoding.DecodeString(b.bundle(t)); err != nil || !bytes.Equal(text, cert) {
		t.Errorf("the CRDs carry\n%s\nnot\n%s", text, cert)
	}
	l := b.load(t, "emissarys")
	l.more(t, 10)
	l.finish(t)
}

// With DISABLE_CA_MANAGEMENT and DISABLE_CRD_MANAGEMENT, a replica is not ready and reports what it is waiting for.
func TestWaitsForExternalCAAndCRDs(t *testing.T) {
	b := sharedFixture(t)
	b.deleteSecretIfPresent(t)
	s := b.inProcess(t, time.Now)
	s.Authority.ReadOnly = true
	if err := s.Authority.Refresh(t.Context()); err == nil || !strings.Contains(err.Error(), "emissary-system/emissary-ingress-webhook-ca does not exist and CA management is disabled") {
		t.Errorf("the response is %v", err)
	}
	if s.Ready() == nil {
		t.Error("it is ready")
	}
	_, key := emissaryCA.Issue()
	b.client.Apply(fmt.Sprintf(`{apiVersion: v1, kind: Secret, metadata: {name: %s, namespace: %s}, data: {tls.crt: "", tls.key: %s}}`, apiext.Secret, apiext.Namespace, base64.StdEncoding.EncodeToString(key)))
	t.Cleanup(func() { b.deleteSecretIfPresent(t) })
	if err := s.Authority.Refresh(t.Context()); err == nil || !strings.Contains(err.Error(), "must hold a CA in tls.crt and tls.key") {
		t.Errorf("the response is %v", err)
	}
}

// A replica without permission for the CRDs is not ready, and its probe reports the reason.
func TestAReplicaWithoutPermissionIsNotReady(t *testing.T) {
	b := sharedFixture(t)
	config := b.Config()
	config.Impersonate = rest.ImpersonationConfig{UserName: "system:serviceaccount:emissary-system:somebody"}
	b.client.Apply(`
{apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, metadata: {name: somebody, namespace: emissary-system}, roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: emissary-apiext}, subjects: [{kind: ServiceAccount, name: somebody, namespace: emissary-system}]}
`)
	probes := freePort(t)
	b.startAs(t, config, nil, "apiext", "emissary-apiext", "--address", freePort(t), "--probe-address", probes)
	kubetest.Eventually(t, waitTimeout, "the probe reports the reason", func(context.Context) bool {
		err := probe(probes)
		return err != nil && strings.Contains(err.Error(), "500") && strings.Contains(err.Error(), "customresourcedefinitions")
	})
}

// gatewayAccount gives the gateway's ServiceAccount the roles of the install manifest and of beside.yaml, in apiext's namespace.
// It returns the account's client configuration.
func gatewayAccount(t *testing.T, b *fixture) *rest.Config {
	t.Helper()
	install, err := deploy.Install(command.Version)
	if err != nil {
		t.Fatal(err)
	}
	beside, err := deploy.Beside()
	if err != nil {
		t.Fatal(err)
	}
	for _, o := range append(kubetest.Objects(t, install), kubetest.Objects(t, beside)...) {
		if !strings.Contains(o.GetAPIVersion(), "rbac.authorization.k8s.io") {
			continue
		}
		text, err := o.MarshalJSON()
		if err != nil {
			t.Fatal(err)
		}
		b.client.Apply(strings.ReplaceAll(string(text), `"namespace":"chancery"`, `"namespace":"emissary-system"`))
	}
	config := b.Config()
	config.Impersonate = rest.ImpersonationConfig{UserName: "system:serviceaccount:emissary-system:chancery"}
	return config
}

// The gateway can serve the conversion webhook itself, with the roles of its manifests.
func TestConversionInGatewayProcess(t *testing.T) {
	b := sharedFixture(t)
	reviews := freePort(t)
	health := freePort(t)
	_, port, _ := strings.Cut(health, ":")
	r := b.startAs(t, gatewayAccount(t, b), []string{"AMBASSADOR_NAMESPACE=emissary-system"}, "entrypoint", "--envoy", "none", "--apiext-address", reviews, "--apiext-service", "emissary-apiext",
		"--health-address", "127.0.0.1", "--health-port", port, "--ads-address", freePort(t), "--state-dir", t.TempDir(), "--namespace", "emissary-system", "--update-status=false")
	b.add(backend{reviews: reviews})
	b.client.Apply("{apiVersion: v1, kind: Namespace, metadata: {name: beside}}")
	kubetest.Eventually(t, waitTimeout, "a Mapping of v2 is accepted", func(context.Context) bool {
		select {
		case <-r.done:
			t.Fatalf("the gateway ended:\n%s", r.log)
		default:
		}
		return b.apply(t.Context(), "v2", "beside", "m", 1) == nil
	})
	l := b.load(t, "beside")
	l.more(t, 10)
	l.finish(t)
	secret, err := b.client.Resource(schema.GroupVersionResource{Version: "v1", Resource: "secrets"}).Namespace("emissary-system").Get(t.Context(), webhook.Secret, metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if text, _, _ := unstructured.NestedString(secret.Object, "data", "tls.crt"); text != b.bundle(t) {
		t.Error("the CRDs carry another CA than that of the gateway's webhooks")
	}
}
