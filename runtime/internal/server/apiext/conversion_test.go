package apiext_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/server/apiext"
)

// reviewResponse is the response to a ConversionReview.
type reviewResponse struct {
	APIVersion string `json:"apiVersion"`
	Kind       string `json:"kind"`
	Response   struct {
		UID              string            `json:"uid"`
		ConvertedObjects []json.RawMessage `json:"convertedObjects"`
		Result           struct {
			Status  string `json:"status"`
			Message string `json:"message"`
		} `json:"result"`
	} `json:"response"`
}

func post(t *testing.T, c *apiext.Conversion, body io.Reader) reviewResponse {
	t.Helper()
	w := httptest.NewRecorder()
	c.ServeHTTP(w, httptest.NewRequest(http.MethodPost, apiext.Path, body))
	if w.Code != http.StatusOK || w.Header().Get("Content-Type") != "application/json" {
		t.Fatalf("status %d, %s", w.Code, w.Header().Get("Content-Type"))
	}
	var a reviewResponse
	if err := json.Unmarshal(w.Body.Bytes(), &a); err != nil {
		t.Fatalf("%v: %s", err, w.Body)
	}
	if a.APIVersion != "apiextensions.k8s.io/v1" || a.Kind != "ConversionReview" || a.Response.ConvertedObjects == nil {
		t.Fatalf("the response is %s", w.Body)
	}
	return a
}

func quiet() *slog.Logger { return slog.New(slog.DiscardHandler) }

func reviewRequest(version string, objects ...string) string {
	return fmt.Sprintf(`{"apiVersion":"apiextensions.k8s.io/v1","kind":"ConversionReview","request":{"uid":"u","desiredAPIVersion":%q,"objects":[%s]}}`,
		version, strings.Join(objects, ","))
}

func TestBatchResponseKeepsOrder(t *testing.T) {
	var objects []string
	for i := range 50 {
		version := []string{"v1", "v2", "v3alpha1"}[i%3]
		objects = append(objects, fmt.Sprintf(`{"apiVersion":"getambassador.io/%s","kind":"Mapping","metadata":{"name":"m%d","namespace":"n"},"spec":{"prefix":"/%d/","service":"s"}}`, version, i, i))
	}
	a := post(t, &apiext.Conversion{Log: quiet()}, strings.NewReader(reviewRequest("getambassador.io/v2", objects...)))
	if a.Response.Result.Status != "Success" || a.Response.UID != "u" || len(a.Response.ConvertedObjects) != len(objects) {
		t.Fatalf("%+v", a.Response.Result)
	}
	for i, text := range a.Response.ConvertedObjects {
		var o struct {
			APIVersion string `json:"apiVersion"`
			Metadata   struct{ Name string }
			Spec       struct{ Prefix string }
		}
		if err := json.Unmarshal(text, &o); err != nil {
			t.Fatal(err)
		}
		if o.APIVersion != "getambassador.io/v2" || o.Metadata.Name != fmt.Sprintf("m%d", i) || o.Spec.Prefix != fmt.Sprintf("/%d/", i) {
			t.Errorf("object %d is %s", i, text)
		}
	}
}

func TestEmptyBatch(t *testing.T) {
	if a := post(t, &apiext.Conversion{Log: quiet()}, strings.NewReader(reviewRequest("getambassador.io/v2"))); a.Response.Result.Status != "Success" {
		t.Errorf("%+v", a.Response)
	}
}

// Every invalid request gets a failed review with an error message.
func TestHostileReviews(t *testing.T) {
	good := `{"apiVersion":"getambassador.io/v2","kind":"Mapping","metadata":{"name":"m","namespace":"n"}}`
	for _, x := range []struct{ name, body, uid, want string }{
		{"nothing", ``, "", "the ConversionReview cannot be read: "},
		{"no JSON", `{"request":`, "", "the ConversionReview cannot be read: "},
		{"a list", `[]`, "", "the ConversionReview cannot be read: "},
		{"null", `null`, "", "the ConversionReview has no request"},
		{"deep", strings.Repeat("[", 100000), "", "the ConversionReview cannot be read: "},
		{"deep objects", reviewRequest("getambassador.io/v2", strings.Repeat(`{"a":`, 20000)+"1"+strings.Repeat("}", 20000)), "u", "exceeded max depth"},
		{"no request", `{"apiVersion":"apiextensions.k8s.io/v1","kind":"ConversionReview"}`, "", "the ConversionReview has no request"},
		{"objects of another shape", `{"apiVersion":"apiextensions.k8s.io/v1","kind":"ConversionReview","request":{"uid":"u","objects":{"a":1}}}`, "u", "the ConversionReview cannot be read: "},
		{"a name twice", `{"apiVersion":"apiextensions.k8s.io/v1","kind":"ConversionReview","request":{"uid":"u","objects":[{"a":1,"a":2}]}}`, "u", `duplicate object member name "a"`},
		{"no UTF-8", reviewRequest("getambassador.io/v2", "{\"a\":\"\xff\"}"), "u", "invalid UTF-8"},
		{"an older review", strings.ReplaceAll(reviewRequest("getambassador.io/v2", good), "apiextensions.k8s.io/v1", "apiextensions.k8s.io/v1beta1"), "u", `expected a ConversionReview of apiextensions.k8s.io/v1, found a "ConversionReview" of "apiextensions.k8s.io/v1beta1"`},
		{"another review", strings.ReplaceAll(reviewRequest("getambassador.io/v2", good), "ConversionReview", "AdmissionReview"), "u", `found a "AdmissionReview"`},
		{"an unknown version", reviewRequest("getambassador.io/v9", good), "u", `object 1 of 1, Mapping n/m: Mapping has no version "v9", only v3alpha1, v2, v1`},
		{"an object of an unknown version", reviewRequest("getambassador.io/v2", strings.ReplaceAll(good, "/v2", "/v9")), "u", `Mapping has no version "v9"`},
		{"another group", reviewRequest("getambassador.io/v2", good, `{"apiVersion":"apps/v1","kind":"Deployment","metadata":{"name":"d"}}`), "u", `object 2 of 2, Deployment /d: "apps/v1" is not a valid version of the group getambassador.io`},
		{"to another group", reviewRequest("apps/v1", good), "u", `"apps/v1" is not a valid version of the group getambassador.io`},
		{"an unknown kind", reviewRequest("getambassador.io/v2", strings.ReplaceAll(good, "Mapping", "Gadget")), "u", `the group getambassador.io has no kind "Gadget"`},
		{"no object", reviewRequest("getambassador.io/v2", "null"), "u", "object 1 of 1: the object is null, not a JSON object"},
		{"a number", reviewRequest("getambassador.io/v2", "7"), "u", "the object is a number, not a JSON object"},
	} {
		t.Run(x.name, func(t *testing.T) {
			a := post(t, &apiext.Conversion{Log: quiet()}, strings.NewReader(x.body))
			if r := a.Response; r.Result.Status != "Failure" || !strings.Contains(r.Result.Message, x.want) || r.UID != x.uid || len(r.ConvertedObjects) > 0 {
				t.Errorf("the response is %+v, not %q for %q", r, x.want, x.uid)
			}
		})
	}
}

func TestOversizedReview(t *testing.T) {
	a := post(t, &apiext.Conversion{Log: quiet(), Largest: 1000}, io.LimitReader(spaces{}, 1<<20))
	if want := "the limit is 1000 bytes"; a.Response.Result.Status != "Failure" || !strings.Contains(a.Response.Result.Message, want) {
		t.Errorf("%+v", a.Response.Result)
	}
}

// spaces is an endless reader of spaces.
type spaces struct{}

func (spaces) Read(p []byte) (int, error) { return copy(p, bytes.Repeat([]byte(" "), len(p))), nil }

func TestReviewsRequirePOST(t *testing.T) {
	w := httptest.NewRecorder()
	(&apiext.Conversion{Log: quiet()}).ServeHTTP(w, httptest.NewRequest(http.MethodGet, apiext.Path, nil))
	if w.Code != http.StatusMethodNotAllowed {
		t.Errorf("status %d", w.Code)
	}
}

// FuzzReview checks that no request body crashes the server, and that every response is a ConversionReview.
func FuzzReview(f *testing.F) {
	f.Add([]byte(reviewRequest("getambassador.io/v2", `{"apiVersion":"getambassador.io/v3alpha1","kind":"Mapping","metadata":{"annotations":{"chancery.dev/kept-v2":"{}"}},"spec":{"labels":{"a":[{"b":[1]}]}}}`)))
	f.Add([]byte(`{`))
	f.Fuzz(func(t *testing.T, body []byte) {
		a := post(t, &apiext.Conversion{Log: slog.New(slog.NewTextHandler(t.Output(), nil))}, bytes.NewReader(body))
		switch a.Response.Result.Status {
		case "Success":
		case "Failure":
			if a.Response.Result.Message == "" || strings.Contains(a.Response.Result.Message, "internal error") {
				t.Errorf("%s: %+v", body, a.Response)
			}
		default:
			t.Errorf("%s: %+v", body, a.Response)
		}
	})
}

// BenchmarkReview measures the time per object in a large review, including the JSON of the review itself.
func BenchmarkReview(b *testing.B) {
	const n = 500
	objects := make([]string, n)
	for i := range objects {
		objects[i] = fmt.Sprintf(`{"apiVersion":"getambassador.io/v2","kind":"Mapping","metadata":{"name":"m%d","namespace":"n","uid":"u"},"spec":{"ambassador_id":"edge","prefix":"/%d/","service":"shop:8080","host":"shop.example.com","tls":true,"timeout_ms":3000,"headers":{"x-a":true},"cors":{"origins":"a,b"},"add_request_headers":{"x-b":"c"}}}`, i, i)
	}
	c, body := &apiext.Conversion{Log: quiet()}, []byte(reviewRequest("getambassador.io/v3alpha1", objects...))
	b.ReportAllocs()
	for b.Loop() {
		r := httptest.NewRequest(http.MethodPost, apiext.Path, bytes.NewReader(body))
		w := httptest.NewRecorder()
		if c.ServeHTTP(w, r); w.Code != http.StatusOK {
			b.Fatal(w.Code)
		}
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/n, "ns/object")
}
