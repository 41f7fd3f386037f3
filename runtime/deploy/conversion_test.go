package deploy_test

import (
	"context"
	"encoding/json/jsontext"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/chancery-gateway/chancery/runtime/deploy"
	"github.com/chancery-gateway/chancery/runtime/internal/server/apiext"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
)

// Every object that Emissary's CRDs accept is read back unchanged in its own version, and equals the result of conversion in the
// other versions. The API server prunes nothing.
func TestValidEmissaryObjectsConvertLosslessly(t *testing.T) {
	t.Parallel()
	c := kubetest.Dedicated(t)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s, err := apiext.New(c.Config(), "apiext", "default", slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	s.Drain = time.Millisecond
	ctx, end := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- s.Serve(ctx, l, nil) }()
	defer func() {
		end()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	}()
	client := kubetest.NewClient(t, c.Config())
	client.Apply(byURL(t, fmt.Sprintf("https://%s%s", l.Addr(), apiext.Path)))
	// Conversion needs an object, so the first object shows whether the CRDs have been updated.
	kubetest.Eventually(t, waitTimeout, "the CRDs route to the webhook", func(context.Context) bool { return s.Ready() == nil })
	served := map[string]bool{}
	made := 0
	for kind, byVersion := range emissarySchemas(t) {
		for version, spec := range byVersion {
			for turn := range 10 {
				m := &valueGenerator{random: rand.New(rand.NewPCG(5, uint64(turn))), turn: turn, share: []int{0, 100, 50, 30}[turn%4]}
				o := &unstructured.Unstructured{Object: map[string]any{"apiVersion": "getambassador.io/" + version, "kind": kind,
					"metadata": map[string]any{"name": fmt.Sprintf("x-%s-%d", version, turn), "namespace": "default"}, "spec": m.value(spec)}}
				if version == "v2" && turn > 1 {
					loosen(t, o, turn)
					if _, has, _ := unstructured.NestedFieldNoCopy(o.Object, "spec", "tls"); has && kind != "Host" && turn == 5 {
						o.Object["spec"].(map[string]any)["tls"] = nil
					}
				}
				original, err := o.MarshalJSON()
				if err != nil {
					t.Fatal(err)
				}
				_, err = client.Of(o).Create(t.Context(), o.DeepCopy(), metav1.CreateOptions{})
				if !served[kind] { // the API server may not have noticed yet that a kind is converted
					kubetest.Eventually(t, waitTimeout, kind+" is converted", func(context.Context) bool {
						if err != nil {
							_, err = client.Of(o).Create(t.Context(), o.DeepCopy(), metav1.CreateOptions{})
						}
						return (err == nil || !strings.Contains(err.Error(), "conversion webhook")) && converted(t, client, o, byVersion)
					})
				}
				if err != nil {
					t.Errorf("%s %s: %v\n%s", version, kind, err, specText(t, o))
					continue
				}
				served[kind] = true
				made++
				for _, other := range []string{"v1", "v2", "v3alpha1"} {
					text, err := api.Convert(jsontext.Value(original), "getambassador.io/"+other)
					if err != nil {
						continue // the kind has no such version
					}
					want := &unstructured.Unstructured{}
					if err := want.UnmarshalJSON(text); err != nil {
						t.Fatal(err)
					}
					got, err := client.Of(want).Get(t.Context(), want.GetName(), metav1.GetOptions{})
					if err != nil {
						t.Errorf("%s %s in %s: %v", version, kind, other, err)
						continue
					}
					if diff := cmp.Diff(want.Object["spec"], got.Object["spec"]); diff != "" {
						t.Errorf("%s %s in %s differs from the expected object:\n%s", version, kind, other, diff)
					}
				}
			}
		}
	}
	t.Logf("%d objects", made)
}

// converted reports whether the API server shows an object in each version.
func converted(t *testing.T, client *kubetest.Client, o *unstructured.Unstructured, versions map[string]*field) bool {
	t.Helper()
	for version := range versions {
		other := o.DeepCopy()
		other.SetAPIVersion("getambassador.io/" + version)
		if _, err := client.Of(other).Get(t.Context(), o.GetName(), metav1.GetOptions{}); err != nil && strings.Contains(err.Error(), "conversion webhook") {
			return false
		}
	}
	return true
}

// byURL returns the CRDs with a URL as their conversion webhook.
func byURL(t *testing.T, url string) string {
	t.Helper()
	stream, _, err := deploy.ConvertedCRDs("apiext", "default")
	if err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	for _, o := range kubetest.Objects(t, stream) {
		if _, converted, _ := unstructured.NestedMap(o.Object, "spec", "conversion"); converted {
			if err := unstructured.SetNestedMap(o.Object, map[string]any{"url": url}, "spec", "conversion", "webhook", "clientConfig"); err != nil {
				t.Fatal(err)
			}
		}
		text, err := o.MarshalJSON()
		if err != nil {
			t.Fatal(err)
		}
		fmt.Fprintf(&out, "---\n%s\n", text)
	}
	return out.String()
}
