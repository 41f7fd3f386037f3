package command

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/recent"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
)

const newestChange = "[aria-labelledby=changes] tbody tr:first-child"

// newestChangeInJSON returns the first of the recent changes that `chancery status` prints.
func (p demoPage) newestChangeInJSON() recent.Change {
	_, out, errs := call(p.t, "", "status", "--format", "json", "--health-port", fmt.Sprint(p.port))
	var status struct {
		Recent recent.List `json:"recent_changes"`
	}
	if err := json.Unmarshal([]byte(out), &status); err != nil || len(status.Recent.Changes) == 0 {
		p.t.Fatalf("%v\n%s%s", err, out, errs)
	}
	return status.Recent.Changes[0]
}

func TestPageNamesTheRoutesOfRecentChanges(t *testing.T) {
	p := openDemoPage(t)

	const routes = "HTTPRoute/books/store, HTTPRoute/default/account, HTTPRoute/default/shop, HTTPRoute/music/store"
	p.write("manifests/gateway-timeout.yaml", p.read(".try/gateway-timeout.yaml"))
	p.await("view=changes", newestChange, "+ RoutePolicy/chancery/defaults", "timeouts.idle: (unset) -> 30s", routes)
	p.expect(newestChange+" a", strings.Split(routes, ", ")...)
	testenv.Equal(t, "the routes in JSON", recent.Excerpt{First: p.newestChangeInJSON().Settings.First[0].Routes}.String(), routes)
	p.visit("view=changes&tenant=music")
	p.expect(newestChange, "timeouts.idle: (unset) -> 30s", "HTTPRoute/music/store", "!books", "!default/", "!4 routes")
	p.follow("HTTPRoute/music/store", "object=HTTPRoute%2Fmusic%2Fstore")
	p.expect("main", "Tenant music", "!Object not found")

	if err := os.Remove(filepath.Join(p.demo.tourDir, "manifests/local-only.yaml")); err != nil {
		t.Fatal(err)
	}
	p.await("view=changes", newestChange, "- RoutePolicy/default/local-only", "lost guard ipAllow, now public without an IP allowlist: HTTPRoute/default/account")
	p.expect(newestChange+" a", "HTTPRoute/default/account")

	p.write("manifests/music.yaml", strings.Replace(p.read("manifests/music.yaml"), "{request: 10s}", "{request: 5s}", 1))
	p.await("view=changes&tenant=music", newestChange, "~ HTTPRoute/music/store", "timeouts.request: 10s -> 5s")
	p.expect(newestChange+" a", "HTTPRoute/music/store")

	var many []string
	for i := range 120 {
		spec := fmt.Sprintf("hostname: shop.localhost, prefix: /m%03d/, service: shop, timeout_ms: 1000", i)
		many = append(many, objecttest.Manifest("Mapping", fmt.Sprintf("default/m%03d", i), spec))
	}
	p.write("manifests/many.yaml", strings.Join(many, ""))
	p.await("view=changes", newestChange, "starts Mapping/default/m000", "110 more", "!m119")
	p.Screenshot("changes")
	p.Eval(`document.querySelectorAll("` + newestChange + ` summary").forEach(more => more.click())`)
	p.expect(newestChange, "+ Mapping/default/m119")
	p.expect(newestChange+" a", "Mapping/default/m119")
	p.visit("view=")
	p.Screenshot("changes-overview")
	p.follow("117 more", "view=changes")

	p.resize(390)
	p.Screenshot("390-changes")
	p.expectValue(`document.documentElement.scrollWidth <= innerWidth`, "true")
}
