package endtoend

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/routetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

// Each step also compares the prediction of a route test with Envoy's response.
func TestHeldRequestsSurviveEditsOfNormalization(t *testing.T) {
	onBothEnvoys(t, func(t *testing.T, args ...string) {
		s := guardedSite{t, porttest.Free(t, 2)}
		var arrived atomic.Int32
		var held sync.WaitGroup
		release := make(chan struct{})
		slow := backendOf(t, func(http.ResponseWriter, *http.Request) {
			arrived.Add(1)
			<-release
		})
		settings := func(text string) string {
			return "{apiVersion: v1, kind: ConfigMap, metadata: {name: edge, namespace: app}, data: {client.yaml: '{" + text + "}'}}\n"
		}
		listeners := strings.Replace(s.listeners(), "gatewayClassName:", "infrastructure: {parametersRef: {group: '', kind: ConfigMap, name: edge}}, gatewayClassName:", 1)
		site := join(listeners, patientModule, service("a", newBackend(t, "a", nil)), service("slow", slow), routeOfEachKind("a", "a"), routeOfEachKind("slow", "slow"))
		g := start(t, map[string]string{"site.yaml": site, "settings.yaml": settings("")}, args...)
		s.await("/a", 200)
		defer held.Wait()
		defer close(release)
		for i, step := range []struct {
			settings, path, header string
			status                 int
		}{
			{"mergeSlashes: true", "//a//b", "x", 200},
			{"escapedSlashes: UnescapeAndRedirect, mergeSlashes: true", "/a/%2fb%5Cc?q=%2F", "x", 307},
			{"escapedSlashes: Reject", "/a/b%2Fc", "x", 400},
			{"headersWithUnderscores: Reject", "/a", "x_user", 400},
			{"headersWithUnderscores: Drop", "/a", "x_user", 200},
		} {
			held.Go(func() {
				if a := s.get("HTTPRoute", "/slow"); a.status != 200 {
					t.Errorf("the request from before %q got %d", step.settings, a.status)
				}
			})
			testenv.Eventually(t, "the request is held", func() bool { return int(arrived.Load()) > i })
			g.write("settings.yaml", settings(step.settings))
			var a answer
			testenv.Eventually(t, fmt.Sprint(step), func() bool {
				a = s.get("HTTPRoute", step.path, step.header, "1")
				return a.status == step.status
			})
			url, host := s.address("HTTPRoute", step.path)
			request := routetest.Request{URL: url, Headers: map[string]string{"host": host, step.header: "1"}}
			tests := writeTests(t, []routetest.Test{{Name: step.settings, Request: request, Expect: expectationOf(a)}})
			if code, out, errs := runCommand(t, "test", "--envoy", "none", g.dir, "--tests", tests); code != 0 {
				t.Errorf("exit code %d\n%s\n%s", code, out, errs)
			}
		}
	})
}
