package page

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/runtime/internal/proxy/responses"
)

// withCounters gives the state a reading of Envoy's statistics.
func withCounters(t *testing.T, s State, statistics string) State {
	envoy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, statistics) }))
	defer envoy.Close()
	s.Hostname = "pod-1"
	s.Responses = new(responses.Reader).Read(t.Context(), envoy.Listener.Addr().String(), time.Unix(0, 0), time.Unix(60, 0))
	return s
}

// expectText checks that the page has each text, and lacks those that start with "!".
func expectText(t *testing.T, s State, query string, want ...string) {
	t.Helper()
	page, _ := load(t, s, query)
	for _, part := range want {
		part, isAbsent := strings.CutPrefix(part, "!")
		if strings.Contains(text(page), part) == isAbsent {
			t.Errorf("%s: the presence of %q is not %t in %s", query, part, !isAbsent, text(page))
		}
	}
}
