package command

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv/browser"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

//test:race
func TestPageOpensWithRoutesByTenant(t *testing.T) {
	b := browser.Start(t)
	mapping := func(tenant, name, more string) string {
		return objecttest.Manifest("Mapping", tenant+"/"+name, fmt.Sprintf("hostname: %s.test, prefix: /%s/, service: other.test, host_redirect: true%s", tenant, name, more))
	}
	documents := []string{
		objecttest.Manifest("Listener", "default/l", "port: PORT_CLEAR, protocol: HTTP, securityModel: INSECURE, hostBinding: {namespace: {from: ALL}}"),
		objecttest.Manifest("Host", "default/h", "hostname: '*', requestPolicy: {insecure: {action: Route}}"),
		objecttest.Manifest("Policy", "default/owners", "library: ownership_labels, match: {namespaces: [news]}"),
		objecttest.Manifest("RoutePolicy", "pay/keys", "targetSelectors: [{kinds: [Mapping]}], apiKey: {secretRef: {name: absent}}"),
		mapping("books", "a", ""), mapping("books", "b", ""), mapping("books", "foreign", ", ambassador_id: [other]"),
		mapping("music", "a", ""), mapping("music", "unreadable", ", timeout_ms: soon"),
		mapping("news", "a", ""), mapping("pay", "a", ""), mapping("pay", "b", ""),
	}
	for _, name := range []string{"books", "music", "news", "pay"} {
		documents = append(documents, fmt.Sprintf("{apiVersion: chancery.dev/v1alpha1, kind: Tenant, metadata: {name: %s}, spec: {owner: o, namespaces: [%[1]s], hosts: [%[1]s.test]}}", name))
	}
	s := start(t, map[string]string{"all.yaml": strings.Join(documents, "\n---\n")})
	expect := func(selector, want string) {
		t.Helper()
		text := b.Eval(fmt.Sprintf("document.querySelector(%q).innerText", selector))
		if got := strings.Join(strings.Fields(text), " "); got != want {
			t.Errorf("%s: got %q, want %q", selector, got, want)
		}
	}
	b.Call("Emulation.setDeviceMetricsOverride", `{"width": 1280, "height": 900, "deviceScaleFactor": 1, "mobile": false}`)
	b.Open("http://127.0.0.1:%d/ambassador/v0/diag/", s.health)
	b.WaitFor("/diag/")
	b.Screenshot("summary")
	expect(".cards > .bad:first-child strong", "3 of 7 served")
	// The columns are served, degraded, denied, closed and inactive.
	expect(".counts tbody", "pay serves nothing 0 0 0 2 0 news serves nothing 0 0 1 0 0 music 1 0 0 0 1 books 2 0 0 0 0")
	if b.Eval(`document.querySelector("[aria-labelledby=errors]").getBoundingClientRect().bottom < 2 * innerHeight`) != "true" {
		t.Error("the errors are not on the first two screens")
	}
	b.Eval(`document.querySelector(".counts a").click()`)
	b.WaitFor("tenant=pay")
	expect(".counts tbody", "pay serves nothing 0 0 0 2 0")
	expect(".cards > :first-child strong", "0 of 2 served")
	expect("[aria-labelledby=errors] a", "RoutePolicy/pay/keys")
}

func TestPageWith300RoutesStaysShort(t *testing.T) {
	b := browser.Start(t)
	const listener = "port: %v, protocol: HTTP, securityModel: %s, hostBinding: {namespace: {from: ALL}}"
	documents := []string{
		objecttest.Manifest("Listener", "default/a", fmt.Sprintf(listener, "PORT_CLEAR", "XFP")),
		objecttest.Manifest("Listener", "default/b", fmt.Sprintf(listener, porttest.Free(t, 1)[0], "SECURE")),
	}
	for i := range 300 {
		name, host := fmt.Sprint("shop/route-", i), fmt.Sprintf("hostname: team-%d.test", i/5)
		// The unknown field gives every route the same warning.
		spec := fmt.Sprintf("%s, prefix: /r%d/, service: other.test, host_redirect: true, colour: red", host, i)
		if i%5 == 0 {
			documents = append(documents, objecttest.Manifest("Host", name, host))
		}
		switch i % 60 {
		case 29:
			spec += ", timeout_ms: soon"
		case 59:
			const policy = "targetRefs: [{group: getambassador.io, kind: Mapping, name: route-%d}], apiKey: {secretRef: {name: absent-%[1]d}}"
			documents = append(documents, objecttest.Manifest("RoutePolicy", name, fmt.Sprintf(policy, i)))
		}
		documents = append(documents, objecttest.Manifest("Mapping", name, spec))
	}
	s := start(t, map[string]string{"all.yaml": strings.Join(documents, "\n---\n")})
	for _, width := range []int{1280, 500} {
		b.Call("Emulation.setDeviceMetricsOverride", `{"width": %d, "height": 900, "deviceScaleFactor": 1, "mobile": false}`, width)
		b.Open("http://127.0.0.1:%d/?width=%d", s.health, width)
		b.WaitFor(fmt.Sprint("/diag/?width=", width))
		b.Screenshot(fmt.Sprint("300-routes-", width))
		for _, c := range []struct{ selector, condition, want string }{
			{"#failing a", "e.checkVisibility() && e.getBoundingClientRect().bottom < 3 * innerHeight", "10"},
			{".host", "e.innerText.includes('problem')", "6"}, // The unreadable routes share an unknown host.
			{".host > summary", "e.innerText.startsWith('team-59.test')", "1"},
			{".host > table td", "e.textContent.includes('/r298/')", "1"},
			{".host td", "e.checkVisibility() && e.innerText.includes('check_ready')", "0"},
			{"html, .scroll", "e.scrollWidth > e.clientWidth", "0"},
			{"html", "e.scrollHeight < 6 * innerHeight", "1"},
		} {
			if got := b.Eval(fmt.Sprintf("[...document.querySelectorAll(%q)].filter(e => %s).length", c.selector, c.condition)); got != c.want {
				t.Errorf("at %d pixels, %s of %q have %s, want %s", width, got, c.selector, c.condition, c.want)
			}
		}
	}
	for view, script := range map[string]string{
		"routes":   `document.querySelectorAll(".host[open] tbody tr").length == 100`,
		"findings": `[...document.querySelectorAll(".stack tr")].filter(e => e.innerText.includes("colour")).length == 1`,
	} {
		b.Open("http://127.0.0.1:%d/?view=%s", s.health, view)
		b.WaitFor("/diag/?view=" + view)
		if b.Eval(script) != "true" {
			t.Errorf("%s is false in the view %s", script, view)
		}
	}
}

func TestPageOnAPhoneShowsAllRoutesOfAHostAndCountsMatches(t *testing.T) {
	b := browser.Start(t)
	documents := []string{
		objecttest.Manifest("Listener", "default/l", "port: PORT_CLEAR, protocol: HTTP, securityModel: INSECURE, hostBinding: {namespace: {from: ALL}}"),
		objecttest.Manifest("Host", "default/h", "hostname: '*', requestPolicy: {insecure: {action: Route}}"),
	}
	// The first host has three routes. With more hosts than the overview has, the section gets a link to its view.
	for i := range 12 {
		spec := fmt.Sprintf("hostname: team-%d.test, prefix: /r%d/, service: other.test, host_redirect: true", max(0, i-2), i)
		documents = append(documents, objecttest.Manifest("Mapping", fmt.Sprint("shop/route-", i), spec))
	}
	s := start(t, map[string]string{"all.yaml": strings.Join(documents, "\n---\n")})
	b.Call("Emulation.setDeviceMetricsOverride", `{"width": 390, "height": 800, "deviceScaleFactor": 1, "mobile": false}`)
	b.Open("http://127.0.0.1:%d/ambassador/v0/diag/", s.health)
	b.WaitFor("/diag/")
	b.Screenshot("phone")
	if got := b.Eval(`[...document.querySelector(".host tbody").rows].filter(e => e.checkVisibility()).length`); got != "3" {
		t.Errorf("%s of the host's 3 routes are visible", got)
	}
	// A link to a search opens the top of the page, and the form opens its own section.
	for _, query := range []string{"q=team-0.test/r1/", "q=http://team-0.test/r1/#search"} {
		b.Open("http://127.0.0.1:%d/ambassador/v0/diag/?%s", s.health, query)
		b.WaitFor(query)
		const onScreen = `[...document.querySelectorAll(".scope")].filter(e => e.getBoundingClientRect().top >= 0 &&
			e.getBoundingClientRect().bottom < innerHeight).map(e => e.innerText).join()`
		if got := b.Eval(onScreen); got != "The filter matches 3 routes and 0 diagnostics." {
			t.Errorf("%s: the screen has %q", query, got)
		}
	}
	b.Screenshot("phone-search")
}
