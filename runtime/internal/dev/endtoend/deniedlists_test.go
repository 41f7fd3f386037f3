package endtoend

import (
	"net"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/routetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

// Auth servers send a user's groups in one header, so a member of several groups must not escape a deny rule.
func TestDenyRuleMatchesEachItemOfAHeader(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("X-User", r.Header.Get("x-token"))
	}))
	defer server.Close()
	login := authServerAt(server.Listener.Addr().(*net.TCPAddr).Port)
	const conditions = "[{headers: [{name: x-user, values: [banned], suffixes: ['@spam.test']}]}]"
	s := guardedSite{t, porttest.Free(t, 2)}
	g := start(t, map[string]string{"all.yaml": join(s.listeners(), patientModule, service("web", newBackend(t, "web", nil)),
		routeOfEachKind("denying", "web"), policyOn("denying", "HTTPRoute/denying", login+"\n  authorization: {deny: "+conditions+"}"),
		routeOfEachKind("allowing", "web"), policyOn("allowing", "HTTPRoute/allowing", login+"\n  authorization: {allow: "+conditions+"}"))})
	s.await("/denying", 200, "x-token", "staff")

	var predictions []routetest.Test
	for _, c := range []struct {
		path, header string
		want         int
	}{
		{"/denying", "banned", 403},
		{"/denying", "banned,staff", 403},
		{"/denying", "staff,banned", 403},
		{"/denying", "staff, banned, admins", 403},
		{"/denying", "staff|banned|admins", 403},
		{"/denying", "all@spam.test,staff", 403},
		{"/denying", "staff,all@spam.test", 403},
		{"/denying", "staff,admins", 200},
		{"/denying", "unbanned,banned-once", 200},
		{"/denying", "not banned", 200},
		{"/denying", "all@spam.test.example,staff", 200},
		{"/allowing", "banned", 200},
		{"/allowing", "staff,banned", 403},
	} {
		a := s.get("HTTPRoute", c.path, "x-token", c.header)
		if a.status != c.want {
			t.Errorf("%s with %q: got %d, want %d", c.path, c.header, a.status, c.want)
		}
		url, host := s.address("HTTPRoute", c.path)
		identity := &routetest.Identity{Headers: map[string]string{"x-user": c.header}}
		request := routetest.Request{URL: url, Headers: map[string]string{"host": host}, As: identity}
		predictions = append(predictions, routetest.Test{Name: c.path + " " + c.header, Request: request, Expect: expectationOf(a)})
	}
	if code, out, errs := runCommand(t, "test", "--envoy", "none", g.dir, "--tests", writeTests(t, predictions)); code != 0 {
		t.Errorf("the prediction differs from Envoy: exit code %d\n%s\n%s", code, out, errs)
	}
}
