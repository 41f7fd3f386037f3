package command

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/server/gateway"
	"github.com/chancery-gateway/chancery/runtime/internal/server/page"
)

// statusOf returns the output of `chancery status` for a server with that overview.
func statusOf(t *testing.T, overview *gateway.Overview) string {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if err := json.NewEncoder(w).Encode(overview); err != nil {
			t.Error(err)
		}
	}))
	defer server.Close()
	_, port, _ := strings.Cut(server.Listener.Addr().String(), ":")
	code, out, errs := call(t, "", "status", "--health-port", port)
	if code != exitOK {
		t.Fatalf("exit code %d: %s", code, errs)
	}
	return out
}

func TestStatusPrintsSuggestions(t *testing.T) {
	t.Parallel()
	out := statusOf(t, &gateway.Overview{Suggestions: []string{"set --incremental-listeners"}})
	if !strings.Contains(out, "\nsuggestion: set --incremental-listeners\n") {
		t.Errorf("the status is %q", out)
	}
}

func TestStatusStartsWithABoundedListOfIncidents(t *testing.T) {
	t.Parallel()
	var v gateway.Overview
	for range 500 {
		routes := strings.Fields(strings.Repeat("HTTPRoute/shop/web ", 100))
		v.Incidents = append(v.Incidents, page.Incident{Kind: "closed", Message: strings.Repeat("a line\n", 1000), Routes: routes})
	}
	section, _, _ := strings.Cut(statusOf(t, &v), "\n\n")
	if !strings.HasPrefix(section, "requests that fail or are at risk\n  closed: a line") || !strings.HasSuffix(section, "and 490 more; --format json lists all") {
		t.Errorf("the status starts with\n%s", section)
	}
	if strings.Count(section, "\n") != 21 || strings.Count(section, " and 97 more") != 10 || len(section) > 5000 {
		t.Errorf("the list is not bounded:\n%s", section)
	}
}
