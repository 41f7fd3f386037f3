package endtoend

import (
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

// eventSource sends events until Envoy ends the stream, and counts its streams.
type eventSource struct{ started, ended atomic.Int64 }

func (e *eventSource) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path != "/events/stream" {
		return
	}
	e.started.Add(1)
	defer e.ended.Add(1)
	for {
		fmt.Fprintln(w, "event")
		w.(http.Flusher).Flush()
		select {
		case <-r.Context().Done():
			return
		case <-time.After(20 * time.Millisecond):
		}
	}
}

func TestMirroredStreamEndsWhileItsOriginalContinues(t *testing.T) {
	t.Parallel()
	const mirrored = "parentRefs: [{name: edge}], rules: [{" + toWeb +
		", filters: [{type: RequestMirror, requestMirror: {backendRef: {name: next, port: 80}}}]}]"
	const mapping = `hostname: mapping.test, prefix: /events, rewrite: "", resolver: endpoint, `
	onBothEnvoys(t, func(t *testing.T, args ...string) {
		s := guardedSite{t, porttest.Free(t, 2)}
		var original, mirror eventSource
		start(t, map[string]string{"all.yaml": join(s.listeners(),
			service("web", backendOf(t, original.ServeHTTP)), service("next", backendOf(t, mirror.ServeHTTP)),
			v1Object("HTTPRoute", "events", mirrored), policyOn("events", "HTTPRoute/events", "timeouts: {idle: 10s}"),
			object("Mapping", "events", mapping+"service: web, timeout_ms: 0, idle_timeout_ms: 10000"),
			object("Mapping", "copy", mapping+"service: next, shadow: true"))}, args...)
		for _, kind := range []string{"HTTPRoute", "Mapping"} {
			testenv.Eventually(t, "the "+kind+" is served", func() bool { return s.get(kind, "/events").status == 200 })
			url, host := s.address(kind, "/events/stream")
			r, err := http.NewRequestWithContext(t.Context(), "GET", url, nil)
			if err != nil {
				t.Fatal(err)
			}
			r.Host = host
			response, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(r)
			if err != nil {
				t.Fatal(err)
			}
			defer response.Body.Close()
			testenv.Equal(t, "status", response.StatusCode, 200)
		}
		testenv.Eventually(t, "both copies end", func() bool { return mirror.ended.Load() == 2 })
		testenv.Equal(t, "original streams", original.started.Load(), 2)
		testenv.Equal(t, "original streams that have ended", original.ended.Load(), 0)
	})
}
