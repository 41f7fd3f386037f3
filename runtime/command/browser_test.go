package command

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/browser"
)

//test:race
func TestDiagnosticsPageInBrowser(t *testing.T) {
	b := browser.Start(t)
	s := startEditedDemo(t)
	section := func(name string) string {
		b.Eval(`document.querySelectorAll(".host").forEach(e => e.open = true)`)
		return strings.Join(strings.Fields(b.Eval(`document.querySelector("[aria-labelledby=`+name+`]").innerText`)), " ")
	}
	expect := func(name string, present bool, texts ...string) {
		t.Helper()
		for _, text := range texts {
			if got := section(name); strings.Contains(got, text) != present {
				t.Errorf("section %s contains %q: want %v\n%s", name, text, present, got)
			}
		}
	}
	const viewport = `{"width": %d, "height": 900, "deviceScaleFactor": 1, "mobile": false}`
	b.Call("Emulation.setDeviceMetricsOverride", viewport, 1280)
	b.Open("http://127.0.0.1:%d/ambassador/v0/diag/", s.health)
	b.WaitFor("/diag/")
	expect("tenants", true, "books books books.localhost 2 1 error", "music music music.localhost 3 1 error")
	expect("policies", true, "timeouts", "error HTTPRoute/books/export the timeout must be")
	expect("modules", true, "greeter", "2.0.0", "1.0.0")
	expect("routes", true, "public store.books:80 books", "account.default:80")
	b.Screenshot("all")

	b.Eval(`document.querySelector("select").value = "music"; document.forms[1].querySelector("button").click()`)
	b.WaitFor("tenant=music")
	b.Eval(fmt.Sprintf(`document.forms[0].url.value = "music.localhost:%d/store/7"; document.forms[0].querySelector("button").click()`, s.clear))
	b.WaitFor("url=music")
	expect("findings", true, "HTTPRoute/music/checkout")
	expect("routes", true, "store.music:80")
	for _, name := range []string{"findings", "routes", "policies"} {
		expect(name, false, "HTTPRoute/books/", "HTTPRoute/default/")
	}
	expect("ask", true, "Listener port", "Host music.localhost", "Guards none Route path segments", "Backends store.music:80 /7")

	// The boxes are laid out only if the Content-Security-Policy admits the style sheet.
	const layout = `{
		const boxes = [...document.querySelectorAll(".path > li")].map(e => e.getBoundingClientRect()), page = document.documentElement;
		new Set(boxes.map(b => b.x)).size + "x" + new Set(boxes.map(b => b.y)).size + " overflow " + (page.scrollWidth - page.clientWidth)
	}`
	for width, want := range map[int]string{1280: "5x1 overflow 0", 420: "1x5 overflow 0"} {
		b.Call("Emulation.setDeviceMetricsOverride", viewport, width)
		testenv.Eventually(t, "the new width", func() bool { return b.Eval("innerWidth") == fmt.Sprint(width) })
		if got := b.Eval(layout); got != want {
			t.Errorf("layout at %d pixels: got %s, want %s", width, got, want)
		}
		b.Screenshot(fmt.Sprint("tenant-", width))
	}
}

// startEditedDemo gives each tenant of the demo a rejected route, and the Wasm module a second version.
func startEditedDemo(t *testing.T) *served {
	d := startDemo(t, otherAPIs)
	add := func(from, to string) {
		data, err := os.ReadFile(filepath.Join("../internal/server/demo", from))
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(d.tourDir, to), data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	add("testdata/slow-route.yaml", "manifests/slow-route.yaml")
	add("tour/.try/other-host.yaml", "manifests/other-host.yaml")
	testenv.Eventually(t, "both routes are rejected", func() bool {
		log := d.errs.String()
		return strings.Contains(log, "[CH-POLICY-040]") && strings.Contains(log, "[CH-TENANT-001]")
	})
	add("testdata/greeter-v2.wasm", "modules/greeter.wasm")
	testenv.Eventually(t, "the second version", func() bool {
		status, body := d.get("books.localhost", "/greeting")
		if status != http.StatusOK {
			t.Fatalf("a request failed during the swap: %d %s", status, body)
		}
		return strings.Contains(body, "Welcome from greeter v2")
	})
	// Envoy now serves a configuration that was compiled after both rejected objects were added.
	if status, _ := d.get("books.localhost", "/export/"); status != http.StatusNotFound {
		t.Errorf("the denied route returns %d", status)
	}
	if _, body := d.get("books.localhost", "/store/checkout"); !strings.HasPrefix(body, "books ") {
		t.Errorf("the claimed path returns %q", body)
	}
	return d.served
}
