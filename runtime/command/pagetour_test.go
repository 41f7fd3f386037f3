package command

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/inventory"
	"github.com/chancery-gateway/chancery/runtime/internal/dev/gatewaytest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/browser"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
)

// pageVisitor reads the diagnostics page in a browser.
type pageVisitor struct {
	*browser.Tab
	t            *testing.T
	port, visits int
}

func (p *pageVisitor) resize(width int) {
	p.Call("Emulation.setDeviceMetricsOverride", `{"width": %d, "height": 900, "deviceScaleFactor": 1, "mobile": false}`, width)
	testenv.Eventually(p.t, "the new width", func() bool { return p.Eval("innerWidth") == fmt.Sprint(width) })
}

func (p *pageVisitor) visit(query string) {
	p.visits++
	p.Open("http://127.0.0.1:%d/ambassador/v0/diag/?%s&visit=%d.", p.port, query, p.visits)
	p.WaitFor(fmt.Sprintf("visit=%d.", p.visits))
}

// follow selects the first link in the content that has a text, and waits for a URL with part.
func (p *pageVisitor) follow(text, part string) {
	p.Eval(fmt.Sprintf(`[...document.querySelectorAll("main a")].find(a => a.innerText == %q).click()`, text))
	p.WaitFor(part)
}

// text returns the visible text of the selected elements, with white space collapsed.
func (p *pageVisitor) text(selector string) string {
	all := p.Eval(fmt.Sprintf(`[...document.querySelectorAll(%q)].map(e => e.innerText).join(" ")`, selector))
	return strings.Join(strings.Fields(all), " ")
}

// hasParts reports whether a text has each part, and lacks those that start with "!".
func hasParts(text string, parts []string) bool {
	return !slices.ContainsFunc(parts, func(part string) bool {
		part, isAbsent := strings.CutPrefix(part, "!")
		return strings.Contains(text, part) == isAbsent
	})
}

func (p *pageVisitor) expect(selector string, parts ...string) {
	p.t.Helper()
	if got := p.text(selector); !hasParts(got, parts) {
		p.t.Errorf("%s at %s: got %q, want %q", selector, p.Eval("location.search"), got, parts)
	}
}

// await loads a page until it has the parts, because an edit takes effect later.
func (p *pageVisitor) await(query, selector string, parts ...string) {
	p.t.Helper()
	got, isFound := "", false
	defer func() {
		if !isFound {
			p.t.Logf("last text: %s", got)
		}
	}()
	testenv.Eventually(p.t, fmt.Sprintf("?%s has %q", query, parts), func() bool {
		p.visit(query)
		got = p.text(selector)
		isFound = hasParts(got, parts)
		return isFound
	})
}

func (p *pageVisitor) expectValue(script, want string) {
	p.t.Helper()
	if got := p.Eval(script); got != want {
		p.t.Errorf("%s at %s: got %s, want %s", script, p.Eval("location.search"), got, want)
	}
}

// demoPage is the page of a running demo.
type demoPage struct {
	*pageVisitor
	demo runningDemo
}

func openDemoPage(t *testing.T) demoPage {
	tab := browser.Start(t)
	d := startDemo(t, otherAPIs)
	p := demoPage{&pageVisitor{Tab: tab, t: t, port: d.health}, d}
	p.resize(1280)
	return p
}

func (p demoPage) read(name string) string {
	data, err := os.ReadFile(filepath.Join(p.demo.tourDir, name))
	if err != nil {
		p.t.Fatal(err)
	}
	return string(data)
}

func (p demoPage) write(name, content string) {
	gatewaytest.WriteManifest(p.t, filepath.Join(p.demo.tourDir, filepath.Dir(name)), filepath.Base(name), content)
}

const routeRows = ".host tbody tr"

func TestPageListsThePublicRoutesOfTheCommand(t *testing.T) {
	p := openDemoPage(t)
	issuer := httptest.NewServer(http.NotFoundHandler())
	defer issuer.Close()
	jwt := "providers: [{issuer: a, audiences: [a], remoteJwks: {url: '" + issuer.URL + "'}, requiredClaims: [{name: c, values: [s3cret]}]}]"
	p.await("view=routes", "[aria-labelledby=routes]", "Public routes: 8 of 10", "redirect", "!check_ready")
	p.Screenshot("routes")
	p.write("manifests/logins.yaml", strings.Join([]string{
		objecttest.Manifest("RoutePolicy", "books/login", "targetSelectors: [{kinds: [HTTPRoute]}], jwt: {"+jwt+"}"),
		objecttest.Manifest("RoutePolicy", "music/login", "targetSelectors: [{kinds: [HTTPRoute]}], jwt: {optional: true, "+jwt+"}"),
	}, "\n---\n"))
	p.await("view=routes", routeRows, "authenticated jwt store.books:80 books books@example.com HTTPRoute/books/store",
		"public jwt (optional) store.music:80 music music@example.com HTTPRoute/music/store", "public ipAllow allow 127.0.0.0/8")
	p.expectValue(`document.documentElement.outerHTML.includes("s3cret")`, "false")
	p.Eval(`document.forms[0].access.click(); document.forms[0].querySelector("button").click()`)
	p.WaitFor("access=public")

	t.Chdir(p.demo.tourDir)
	_, out, errs := call(t, "", "routes", "--public", "--format", "json", "manifests", p.demo.dir)
	var report inventory.Report
	if err := json.Unmarshal([]byte(out), &report); err != nil {
		t.Fatalf("%v\n%s%s", err, out, errs)
	}
	var want []string
	for _, r := range report.Routes {
		if !strings.HasPrefix(r.Path, "/ambassador/") {
			want = append(want, strings.Join([]string{r.Host, r.Path, r.Access, r.Tenant, r.Owner, r.Object}, "|"))
		}
	}
	got := strings.Split(p.Eval(`[...document.querySelectorAll("`+routeRows+`")].map(row => [
		row.closest(".host").querySelector("strong"), row.querySelector("code"), row.querySelector(".tag"),
		row.cells[3].querySelector("a"), row.cells[3].querySelector("div"), row.cells[4],
	].map(e => e?.innerText.trim()).join("|")).join("\n")`), "\n")
	slices.Sort(want)
	slices.Sort(got)
	if len(got) != 6 || !slices.Equal(got, want) {
		t.Errorf("the page has\n%s\nand the command\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}

	for _, host := range []string{"music.localhost", "Music.localhost:8080"} {
		p.visit("view=routes&host=" + host)
		p.expect(routeRows, "HTTPRoute/music/store", "Ingress/music/albums", "Mapping/music/radio")
		p.expectValue(`document.querySelectorAll("`+routeRows+`").length`, "3")
	}
	p.visit("tenant=musik")
	p.expect("main", `There is no tenant "musik"; did you mean "music"?`, "!Only tenant")
	p.visit(fmt.Sprintf("url=shop.localhost:%d/", p.demo.clear))
	p.expect(".answer", "reaches shop-canary.default:80 (20%) or shop.default:80 (80%)")
	p.Eval(`document.querySelector("a.skip").click()`)
	p.WaitFor("#main")
	for _, event := range []string{"keyDown", "keyUp"} {
		p.Call("Input.dispatchKeyEvent", `{"type": %q, "key": "Tab", "windowsVirtualKeyCode": 9}`, event)
	}
	p.expectValue(`document.activeElement.matches("main a") && !document.activeElement.closest("nav")`, "true")
}

func TestPageShowsRejectedEdits(t *testing.T) {
	p := openDemoPage(t)

	music := p.read("manifests/music.yaml")
	p.write("manifests/music.yaml", strings.Replace(music, "{request: 10s}", "{request: 10s", 1))
	p.await("tenant=music", "[aria-labelledby=errors]", "HTTPRoute/music/store")
	p.expect("[aria-labelledby=tenants]", "1 error")
	p.await("", ".cards", "7 of 8 served")
	p.expect("#failing", "With a problem: HTTPRoute/music/store")
	p.follow("HTTPRoute/music/store", "object=")
	p.expect("main", "degraded", "previous version", "CH-FILE")
	p.write("manifests/music.yaml", music)

	p.write("manifests/header.yaml", yamlObject(gatewayV1, "HTTPRoute", "name: header, namespace: books",
		`spec: {parentRefs: [{name: public, namespace: chancery}], hostnames: [books.localhost], rules: [{matches: [{path: {value: /h}}], `+
			`filters: [{type: RequestHeaderModifier, requestHeaderModifier: {set: [{name: x-key, value: "s3cret\n"}]}}]}]}`))
	p.await("", "[aria-labelledby=errors]", "HTTPRoute/books/header")
	p.follow("HTTPRoute/books/header", "object=")
	p.expect("main", "Tenant books · owner books@example.com", "requestHeaderModifier.set[0].value", "!Object not found", "!s3cret")
	p.Screenshot("unreadable")

	const translator, row = "manifests/request-id.yaml", "[aria-labelledby=modules] tbody tr:has(a)"
	rules := p.read(".try/request-id.yaml")
	failing := strings.Replace(rules, `sprintf("/filterChains`, `sprintf("/filterChain`, 1)
	p.write(translator, failing)
	p.await("view=modules", row, "failing", "!changes nothing")
	p.write(translator, strings.Replace(failing, "mutate contains", "mutate contains contains", 1))
	p.await("view=modules", row, "edit rejected", "The live version stays active", "!CH-")
	p.Screenshot("translators")
	p.await("view=findings", "main", "is rejected")
	p.visit("view=modules")
	p.follow("Its diagnostics", "view=findings")
	p.expect("[aria-labelledby=findings]", "is rejected", "failed on")
	p.write(translator, rules)
	p.await("view=modules", row, "chancery/request-id", "live The configuration that it changes")
	p.follow("The configuration that it changes", "object=Translator%2Fchancery%2Frequest-id")
	p.await("object=Translator/chancery/request-id", "main", "alwaysSetRequestIdInResponse")
	p.write(translator, strings.Replace(rules, "object.filterChains", "object.filterChain", 1))
	p.await("view=modules", row, "changes nothing")

	policy := countedPolicy("chancery/slow", "enforcement: warn", "route.slow"+denySlowRoutes)
	p.write("manifests/policy.yaml", policy)
	p.await("view=policies", "tbody", "slow", "!edit rejected")
	p.write("manifests/policy.yaml", strings.Replace(policy, "deny contains", "deny contains contains", 1))
	p.await("view=policies", "tbody tr:first-child", "slow", "edit rejected The previous revision is enforced.", "!accepted")
	p.follow("edit rejected", "view=findings")
	p.expect("[aria-labelledby=findings]", "Policy/chancery/slow", "error")
	p.write("manifests/policy.yaml", policy)
	p.write("policies/timeouts.rego", strings.Replace(p.read("policies/timeouts.rego"), "ms <= 30000", "ms <= <= 30000", 1))
	p.await("view=policies", "tbody tr:has(a.tag)", "timeouts", "edit rejected", "!slow")
	p.Screenshot("policies")
	p.follow("edit rejected", "view=findings")
	p.expect("[aria-labelledby=findings]", "timeouts.rego", "error")
}

func TestPageGivesAReasonForEachFailingObject(t *testing.T) {
	p := openDemoPage(t)
	p.write("manifests/rules.yaml", objecttest.Manifest("Policy", "chancery/auth", "library: require_auth, enforcement: audit")+"\n---\n"+
		countedPolicy("chancery/slow", "onDeny: remove, match: {namespaces: [music]}", "route.slow"+denySlowRoutes)+
		yamlObject("chancery.dev/v1alpha1", "PolicyException", "namespace: chancery, name: albums",
			`spec: {policy: slow, target: {kind: Ingress, namespace: music, name: albums}, owner: a, reason: b, expires: "2099-01-01T00:00:00Z"}`))
	p.await("policy=slow&result=failing", "tbody", "HTTPRoute/music/store slow", "Mapping/music/radio slow")
	p.await("policy=auth&result=failing", "tbody", "HTTPRoute/music/store", "Mapping/music/radio")
	p.expectValue(`[...document.querySelectorAll("tbody tr")].filter(row => !row.cells[1].innerText.trim()).length`, "0")
	p.Screenshot("reasons")
	p.visit("view=policies")
	if got := p.text("tbody"); strings.Count(got, "Ingress/music/albums slow") != 1 || !strings.Contains(got, "waived Ingress/music/albums slow") {
		t.Errorf("want the waived route once, with a mark: %s", got)
	}
}

func TestPageKeepsEarlier5xxResponses(t *testing.T) {
	tab := browser.Start(t)
	backend := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusInternalServerError) }))
	defer backend.Close()
	s := start(t, map[string]string{"all.yaml": strings.Join([]string{
		objecttest.Manifest("Listener", "default/l", "port: PORT_CLEAR, protocol: HTTP, securityModel: INSECURE, hostBinding: {namespace: {from: ALL}}"),
		objecttest.Manifest("Host", "default/h", "hostname: '*', requestPolicy: {insecure: {action: Route}}"),
		objecttest.Manifest("Mapping", "default/web", "hostname: '*', prefix: /, service: '"+backend.Listener.Addr().String()+"'"),
	}, "\n---\n")})
	testenv.Eventually(t, "the backend's error", func() bool {
		status, _ := s.get("a.test", "/")
		return status == http.StatusInternalServerError
	})
	p := &pageVisitor{Tab: tab, t: t, port: s.health}
	p.await("", ".cards", "1 backend with 5xx since Envoy's start")
	p.expect("[aria-labelledby=backends]", "0 of 0", "Mapping/default/web")
	p.expectValue(`document.querySelector(".cards > li").className == "good"`, "false")
}

func TestPageFitsAPhone(t *testing.T) {
	p := openDemoPage(t)
	long := strings.Repeat("verylongname", 5)
	p.write("manifests/long.yaml", objecttest.Manifest("Mapping", "default/"+long, "hostname: "+long+".test, prefix: /"+long+", service: shop, timeout_ms: soon")+
		"\n---\n"+objecttest.Manifest("Mapping", "default/a"+long, "hostname: "+long+".test, prefix: /a"+long+", service: shop")+"\n---\n"+
		countedPolicy("chancery/"+long, "enforcement: warn", "route.slow"+denySlowRoutes)+
		yamlObject("chancery.dev/v1alpha1", "Tenant", "name: "+long, "spec: {owner: "+long+", namespaces: ["+long+"], hosts: ["+long+".example]}"))
	p.await("", "main", "Mapping/default/"+long, "Tenants")
	p.Screenshot("overview-1280")
	p.resize(390)
	// brokenWords lists the short words that are on two lines. A line may end after "-" or "/".
	const brokenWords = `{
		const broken = [], texts = document.createTreeWalker(document.querySelector("main"), NodeFilter.SHOW_TEXT), range = new Range();
		while (texts.nextNode()) for (const word of texts.currentNode.data.matchAll(/[\w.:@]+/g)) {
			range.setStart(texts.currentNode, word.index);
			range.setEnd(texts.currentNode, word.index + word[0].length);
			const lines = new Set([...range.getClientRects()].map(box => box.y));
			if (lines.size > 1 && word[0].length < 25 && !/verylong|\/tmp|Test/.test(texts.currentNode.data)) broken.push(word[0]);
		}
		broken.join(" ")
	}`
	for _, view := range []string{"", "routes", "policies", "modules", "tenants", "findings", "envoys", "grid", "summary",
		"&object=Mapping/default/" + long, "&object=HTTPRoute/music/store", "&tenant=" + long, "&policy=" + long} {
		p.visit("view=" + view)
		p.Screenshot("390-" + strings.ReplaceAll(view, "/", "-"))
		p.expectValue(`document.documentElement.scrollWidth <= innerWidth`, "true")
		p.expectValue(`[...document.querySelectorAll("nav a")].every(a => a.getBoundingClientRect().right <= innerWidth)`, "true")
		p.expectValue(brokenWords, "")
	}
	p.visit("view=policies")
	p.expectValue(`[...document.querySelector("tbody tr").cells].slice(1, 5).map(td => getComputedStyle(td, "::before").content).join(" ")`,
		`"Owner: " "Enforcement: " "onDeny: " "Status: "`)
}
