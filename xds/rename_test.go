package xds

import (
	"fmt"
	"io"
	"net/http"
	"testing"
	"time"

	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"

	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestUpgradeLeavesDrainingConnectionsTheirRoutes(t *testing.T) {
	bothProtocols(t, func(t *testing.T, delta bool) {
		b := newEnvoyFixture(t, delta)
		set := setOf(b.cluster("hello", 20*time.Second), b.endpoints("hello", b.hello), b.listener("web", b.port, ""), b.route("hello", "old"))
		waitAcknowledged(t, b.server, b.server.Publish(set))
		serves := func(want string) {
			t.Helper()
			b.eventually("the routes "+want, func() bool { _, _, edition := b.get("/"); return edition == want })
		}
		serves("old")
		// Any response can close a draining connection, so this one is used only once after the upgrade.
		open := &http.Client{Transport: &http.Transport{}}
		defer open.CloseIdleConnections()
		edition := func() string {
			r, err := open.Get(fmt.Sprintf("http://127.0.0.1:%d/", b.port))
			if err != nil {
				t.Fatal(err)
			}
			defer r.Body.Close()
			io.Copy(io.Discard, r.Body)
			return r.Header.Get("x-edition")
		}
		edition()

		restart := func(routes string) {
			t.Helper()
			b.stop()
			s := b.newServer()
			s.currentFeature = "current"
			set = with(set, b.route("hello", routes))
			s.Publish(set)
			b.serve(s)
			serves(routes)
		}
		set = with(set, b.listener("web", b.port, "", func(l *listenerv3.Listener) { l.FilterChains[0].Name = "upgraded" }))
		restart("new")
		waitAcknowledged(t, b.server, b.server.Publish(with(set, b.route("hello", "edited"))))
		serves("edited")
		restart("restarted")
		if got := edition(); got != "old" {
			t.Errorf("a connection from before the upgrade has the routes %q", got)
		}
		if got := b.stat("listener_manager.listener_modified"); got != "1" {
			t.Errorf("the listener was modified %s times, want once", got)
		}
	})
}

func TestRestoreRenamesTheRoutesOfAnEarlierRelease(t *testing.T) {
	for filter, want := range map[string]string{"current": "r1", "earlier": "r1" + restoredSuffix} {
		s := newServer(Options{CurrentFilter: "current"})
		s.Restore(setOf(res(ir.TypeListener, "l", "1", filter), res(ir.TypeRouteConfig, "r1", "1")))
		if got := s.Served()[ir.TypeRouteConfig][0].Name; got != want {
			t.Errorf("with the %s filter, the routes are named %q, want %q", filter, got, want)
		}
	}
}
