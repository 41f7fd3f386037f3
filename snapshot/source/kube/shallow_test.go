package kube

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"
)

// responding returns a source whose API server responds to every list and watch with the given bodies.
func responding(t *testing.T, list, events string) *Source {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		if r.URL.Query().Has("watch") {
			fmt.Fprintln(w, events)
		} else {
			fmt.Fprintln(w, list)
		}
	}))
	t.Cleanup(server.Close)
	s, err := New(Options{Config: &rest.Config{Host: server.URL}})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

var anyResource = schema.GroupVersionResource{Version: "v1", Resource: "things"}

func firstEvent(t *testing.T, client dynamic.Interface) watch.Event {
	t.Helper()
	w, err := client.Resource(anyResource).Watch(t.Context(), metav1.ListOptions{})
	if err != nil {
		t.Fatal(err)
	}
	defer w.Stop()
	return <-w.ResultChan()
}

func TestShallowDecodingGivesEqualObjects(t *testing.T) {
	t.Parallel()
	const (
		writtenAsV2 = `,"managedFields":[{"manager":"m","operation":"Update","apiVersion":"getambassador.io/v2","time":"2026-01-01T00:00:00Z","fieldsV1":{"f:spec":{".":{}}}}]`
		appliedAsV2 = `,"annotations":{"kubectl.kubernetes.io/last-applied-configuration":"{\"apiVersion\":\"getambassador.io/v2\"}"}`
		mapping     = `"spec":{"prefix":"/","service":"s","host":"a.example.com"}`
	)
	for name, c := range map[string]struct {
		apiVersion, kind, metadata, body string
		unconverted                      bool
		// want is a part of the decoded object or of its diagnostics.
		want string
	}{
		"escapes and a status": {"gateway.networking.k8s.io/v1", "HTTPRoute", `,"labels":{"a":"b"},"annotations":{"note":"\u003cé\u2028\n"}` + writtenAsV2,
			`"spec":{"rules":[{"matches":[{"path":{"value":"/a\u0026b"}}]}]},"status":{"parents":[]}`, false, `"/a&b"`},
		"an annotation's objects": {"v1", "Service", `,"annotations":{"getambassador.io/config":"{apiVersion: getambassador.io/v2, kind: Mapping, name: e, prefix: /e/, service: s}"}`,
			`"spec":{"ports":[{"port":80}]}`, false, `"/e/"`},
		"endpoints": {"discovery.k8s.io/v1", "EndpointSlice", "",
			`"addressType":"IPv4","ports":[{"port":80}],"endpoints":[{"addresses":["10.0.0.1"],"targetRef":{"name":"p"}}]`, false, `{"addresses":["10.0.0.1"]}`},
		"no endpoints":            {"discovery.k8s.io/v1", "EndpointSlice", "", `"addressType":"IPv4","ports":null,"endpoints":null`, false, `"IPv4"`},
		"a deleted namespace":     {"v1", "Namespace", `,"deletionTimestamp":"2026-01-02T00:00:00Z"`, `"spec":{"finalizers":["kubernetes"]}`, false, `"Namespace"`},
		"numbers of custom kinds": {"example.com/v1", "Thing", "", `"big":9007199254740993,"spec":{"share":0.5,"none":null}`, false, "9007199254740993"},
		"written as v2":           {"getambassador.io/v3alpha1", "Mapping", writtenAsV2, mapping, true, `"hostname":"a.example.com"`},
		"applied as v2":           {"getambassador.io/v3alpha1", "Mapping", appliedAsV2, mapping, true, `"hostname":"a.example.com"`},
		"served as v2":            {"getambassador.io/v2", "Mapping", writtenAsV2, mapping, false, `"hostname":"a.example.com"`},
		"unreadable":              {"getambassador.io/v3alpha1", "Mapping", writtenAsV2, `"spec":{"prefix":7}`, true, "managedFields"},
		"invalid UTF-8":           {"example.com/v1", "Thing", "", "\"spec\":{\"text\":\"a\xffb\"}", false, "a\ufffdb"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			members := `"metadata":{"name":"x","namespace":"n","uid":"u","generation":3,"resourceVersion":"7"` + c.metadata + "}," + c.body
			whole := fmt.Sprintf(`{"apiVersion":%q,"kind":%q,%s}`, c.apiVersion, c.kind, members)
			list := fmt.Sprintf(`{"apiVersion":%q,"kind":"%sList","metadata":{"resourceVersion":"8","continue":"more"},"items":[%s,{%s}]}`, c.apiVersion, c.kind, whole, members)
			s := responding(t, list, `{"type":"ADDED","object":`+whole+"}")
			want := decode(firstEvent(t, s.client).Object.(*unstructured.Unstructured), c.unconverted)
			var text strings.Builder
			for _, o := range want.objects {
				text.Write(o.Raw)
			}
			for _, d := range want.diagnostics {
				text.WriteString(d.Document)
			}
			if !strings.Contains(text.String(), c.want) {
				t.Fatalf("%s lacks %s", &text, c.want)
			}

			listed, err := s.shallow.Resource(anyResource).List(t.Context(), metav1.ListOptions{})
			if err != nil || listed.GetResourceVersion() != "8" || listed.GetContinue() != "more" {
				t.Fatalf("list %v, error %v", listed, err)
			}
			streamed := firstEvent(t, s.shallow).Object.(*unstructured.Unstructured)
			for way, u := range map[string]*unstructured.Unstructured{"streamed": streamed, "listed": &listed.Items[0], "listed without a type": &listed.Items[1]} {
				if got := decode(u, c.unconverted); !reflect.DeepEqual(got, want) || u.GetGeneration() != 3 {
					t.Errorf("%s: got %+v, want %+v", way, got, want)
				}
			}
		})
	}
}

func TestShallowDecodingKeepsBookmarksAndErrors(t *testing.T) {
	t.Parallel()
	const (
		bookmark = `{"apiVersion":"v1","kind":"Pod","metadata":{"resourceVersion":"9","annotations":{"k8s.io/initial-events-end":"true"}},"spec":{}}`
		expired  = `{"apiVersion":"v1","kind":"Status","status":"Failure","reason":"Expired","code":410}`
	)
	end := firstEvent(t, responding(t, "", `{"type":"BOOKMARK","object":`+bookmark+"}").shallow).Object.(*unstructured.Unstructured)
	if end.GetResourceVersion() != "9" || end.GetAnnotations()[metav1.InitialEventsAnnotationKey] != "true" {
		t.Errorf("the bookmark is %v", end)
	}
	if _, isMap := end.Object["spec"].(map[string]any); isMap {
		t.Error("the spec was decoded")
	}
	if e := firstEvent(t, responding(t, "", `{"type":"ERROR","object":`+expired+"}").shallow); !isExpiry(apierrors.FromObject(e.Object)) {
		t.Errorf("the error is %v", e)
	}
}
