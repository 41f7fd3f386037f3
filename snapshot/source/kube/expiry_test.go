package kube_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"path"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"k8s.io/client-go/rest"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/snapshot/source/kube"
)

// meteredTransport counts the traffic between a source and the API server by resource, and can be disconnected.
type meteredTransport struct {
	http.RoundTripper
	// patient removes the timeout from watch requests, so that the API server's own limit applies.
	patient bool

	mu     sync.Mutex
	is     map[string]traffic // by resource
	cut    bool
	bodies map[*body]bool
}

// traffic has the counts of one resource.
type traffic struct {
	lists     int // lists, and watches that begin with all objects
	resumed   int // watches from a version on
	ended     int // watches that the API server ended without an error
	gone      int // 410 responses, as a status or in a watch
	bookmarks int
	last      int // the greatest version that a watch resumed from
}

func through(config *rest.Config) *meteredTransport {
	w := &meteredTransport{is: map[string]traffic{}, bodies: map[*body]bool{}}
	config.WrapTransport = func(r http.RoundTripper) http.RoundTripper {
		w.RoundTripper = r
		return w
	}
	return w
}

// note updates the counts of a resource.
func (w *meteredTransport) note(resource string, change func(*traffic)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	t := w.is[resource]
	change(&t)
	w.is[resource] = t
}

func (w *meteredTransport) of(resource string) traffic {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.is[resource]
}

// set disconnects or reconnects the transport.
func (w *meteredTransport) set(cut bool) {
	w.mu.Lock()
	w.cut = cut
	bodies := w.bodies
	if cut {
		w.bodies = map[*body]bool{}
	}
	w.mu.Unlock()
	if cut {
		for b := range bodies {
			b.broken.Store(true)
			b.Close()
		}
	}
}

// RoundTrip implements http.RoundTripper.
func (w *meteredTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	w.mu.Lock()
	cut := w.cut
	w.mu.Unlock()
	if cut {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: syscall.ECONNREFUSED} // upon anything else client-go lists again
	}
	resource, q := path.Base(r.URL.Path), r.URL.Query()
	watch := q.Get("watch") == "true"
	if watch && w.patient {
		q.Del("timeoutSeconds")
		r = r.Clone(r.Context())
		r.URL.RawQuery = q.Encode()
	}
	from, _ := strconv.Atoi(q.Get("resourceVersion")) // none for a list
	w.note(resource, func(t *traffic) {
		if watch && q.Get("sendInitialEvents") != "true" {
			t.resumed, t.last = t.resumed+1, max(t.last, from)
		} else {
			t.lists++
		}
	})
	answer, err := w.RoundTripper.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	if answer.StatusCode == http.StatusGone {
		w.note(resource, func(t *traffic) { t.gone++ })
	}
	if watch {
		b := &body{ReadCloser: answer.Body, meteredTransport: w, resource: resource}
		answer.Body = b
		w.mu.Lock()
		w.bodies[b] = true
		w.mu.Unlock()
	}
	return answer, nil
}

// body is the response to a watch, with one event per line.
type body struct {
	io.ReadCloser
	meteredTransport *meteredTransport
	resource         string
	rest             []byte
	broken           atomic.Bool
}

// Read implements io.Reader.
func (b *body) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	b.rest = append(b.rest, p[:n]...)
	for {
		line, rest, whole := bytes.Cut(b.rest, []byte("\n"))
		if !whole {
			break
		}
		b.rest = rest
		var event struct {
			Type   string
			Object struct{ Code int }
		}
		if json.Unmarshal(line, &event) != nil {
			continue // not in JSON: kinds of which only the names are read
		}
		b.meteredTransport.note(b.resource, func(t *traffic) {
			switch {
			case event.Type == "BOOKMARK":
				t.bookmarks++
			case event.Type == "ERROR" && event.Object.Code == http.StatusGone:
				t.gone++
			}
		})
	}
	if err != nil && b.broken.Load() {
		return n, io.ErrUnexpectedEOF
	}
	if errors.Is(err, io.EOF) {
		b.meteredTransport.note(b.resource, func(t *traffic) { t.ended++ })
	}
	return n, err
}

// A watch that resumes from a compacted resourceVersion gets 410 Gone. A list delivers the missed changes, and no snapshot lacks
// an object in between.
func TestCompactedVersionsKeepObjects(t *testing.T) {
	for name, flags := range map[string][]string{"watch cache": nil, "straight from etcd": {"--watch-cache=false"}} {
		t.Run(name, func(t *testing.T) {
			c, client := dedicatedCluster(t, flags...)
			client.Apply(definitions(t))
			for i := range 20 {
				client.Apply(fmt.Sprintf(oneMapping, fmt.Sprintf("m%d", i), "default", fmt.Sprintf("/%d/", i)))
			}
			config := c.Config()
			meteredTransport := through(config)
			w := start(t, kube.Options{Config: config})
			w.until("all", func(s *snapshot.Snapshot) bool { return s.Len(v3alpha1.KindMapping) == 20 })
			client.Apply(fmt.Sprintf(oneMapping, "m0", "default", "/watched/")) // client-go takes a watch that ends without any event for broken
			w.until("an event", func(s *snapshot.Snapshot) bool { return mapping(s, "default", "m0").Prefix == "/watched/" })
			n := w.delivered()
			before := meteredTransport.of("mappings")
			if before.gone != 0 || before.lists == 0 {
				t.Fatalf("before anything happened: %+v", before)
			}

			meteredTransport.set(true)
			client.Apply(fmt.Sprintf(oneMapping, "m1", "default", "/changed/"))
			client.Apply(fmt.Sprintf(oneMapping, "made", "default", "/made/"))
			client.Delete(fmt.Sprintf(oneMapping, "m2", "default", "/2/"))
			if err := c.Compact(); err != nil {
				t.Fatal(err)
			}
			c.KillAPIServer() // drops its watch cache
			if err := c.StartAPIServer(); err != nil {
				t.Fatal(err)
			}
			if s := w.now(); s.Len(v3alpha1.KindMapping) != 20 {
				t.Errorf("%d Mappings while the API server cannot be reached", s.Len(v3alpha1.KindMapping))
			}
			meteredTransport.set(false)
			w.until("the missed changes", func(s *snapshot.Snapshot) bool {
				m := mapping(s, "default", "m1")
				return m != nil && m.Prefix == "/changed/" && mapping(s, "default", "made") != nil && mapping(s, "default", "m2") == nil
			})
			client.Apply(fmt.Sprintf(oneMapping, "late", "default", "/late/"))
			w.until("a Mapping made afterwards", func(s *snapshot.Snapshot) bool { return mapping(s, "default", "late") != nil })

			after := meteredTransport.of("mappings")
			t.Logf("before %+v, after %+v", before, after)
			if after.resumed == 0 || after.gone == 0 {
				t.Error("no request got 410 Gone, so the test is inconclusive")
			}
			if after.lists == before.lists {
				t.Error("there was no list after 410 Gone")
			}
			for _, s := range w.since(n) {
				for i := range 20 {
					if i != 2 && mapping(s, "default", fmt.Sprintf("m%d", i)) == nil {
						t.Errorf("a snapshot lacks m%d", i)
					}
				}
				if s.Len(snapshot.KindNamespace) == 0 || codes(s) != "" {
					t.Errorf("a snapshot with %d Namespaces and %q", s.Len(snapshot.KindNamespace), codes(s))
				}
			}
		})
	}
}

// A watch that times out resumes without a new list. An idle kind resumes from a bookmark, so its resourceVersion does not expire.
func TestExpiredWatchesResume(t *testing.T) {
	c, client := dedicatedCluster(t, "--min-request-timeout=4") // 4 to 8 s
	client.Apply(definitions(t))
	config := c.Config()
	meteredTransport := through(config)
	meteredTransport.patient = true
	client.Apply("{apiVersion: getambassador.io/v3alpha1, kind: Host, metadata: {name: quiet, namespace: default}, spec: {hostname: quiet.example.com}}")
	client.Apply(fmt.Sprintf(oneMapping, "m", "default", "/m/"))
	w := start(t, kube.Options{Config: config})
	w.until("all", func(s *snapshot.Snapshot) bool {
		return mapping(s, "default", "m") != nil && s.Len(v3alpha1.KindHost) == 1
	})
	kinds := []string{"mappings", "hosts", "services", "endpointslices"}
	lists := map[string]int{}
	for _, k := range kinds {
		lists[k] = meteredTransport.of(k).lists
	}
	first := 0
	quiet := func() bool { // every watch has resumed twice, and the idle one from a later version
		for _, k := range kinds {
			if is := meteredTransport.of(k); is.ended < 2 || is.resumed < is.ended {
				return false
			}
		}
		return meteredTransport.of("hosts").last > first
	}
	for begun, i := time.Now(), 0; time.Since(begun) < waitTimeout; i++ {
		name := fmt.Sprintf("m%d", i)
		client.Apply(fmt.Sprintf(oneMapping, name, "default", "/x/"))
		w.until(name, func(s *snapshot.Snapshot) bool { return mapping(s, "default", name) != nil })
		if first == 0 {
			first = meteredTransport.of("hosts").last
		}
		if first > 0 && quiet() {
			break
		}
		time.Sleep(500 * time.Millisecond)
	}
	for _, k := range kinds {
		is := meteredTransport.of(k)
		t.Logf("%s: %+v", k, is)
		if is.ended < 2 || is.resumed < is.ended-1 {
			t.Errorf("%s: %d watches ended by the API server, %d resumed", k, is.ended, is.resumed)
		}
		if is.lists != lists[k] || is.gone != 0 {
			t.Errorf("%s: %d lists, %d before any watch ended; %d answers 410 Gone", k, is.lists, lists[k], is.gone)
		}
	}
	if hosts := meteredTransport.of("hosts"); hosts.bookmarks == 0 || hosts.last <= first {
		t.Errorf("the idle kind resumed from version %d after %d bookmarks, from %d at first", hosts.last, hosts.bookmarks, first)
	}
	most := 0
	for _, s := range w.since(0) {
		n := s.Len(v3alpha1.KindMapping)
		if n < most || s.Len(v3alpha1.KindHost) != 1 || codes(s) != "" {
			t.Errorf("a snapshot with %d Mappings after one with %d, %d Hosts and %q", n, most, s.Len(v3alpha1.KindHost), codes(s))
		}
		most = max(most, n)
	}
}
