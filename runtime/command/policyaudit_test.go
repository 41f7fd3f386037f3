package command

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/snapshot/testenv/browser"
)

// enterAuditRepository has every outcome, every state of an exception, and messages that are markup and a formula.
func enterAuditRepository(t *testing.T) {
	const own = "chancery.dev/v1alpha1"
	exception := func(kind, name string, days int) string {
		return yamlObject(own, "PolicyException", "namespace: default, name: "+name, fmt.Sprintf(
			"spec: {policy: slow, target: {kind: %s, namespace: default, name: %s}, owner: ben, reason: Exports take long., expires: %q}",
			kind, name, time.Now().AddDate(0, 0, days).Format(time.RFC3339)))
	}
	enterRepository(t, "rules/slow.rego", slowRule, "rules/names.rego", `# METADATA
# custom: {severity: high, points: [webhook], match: {kinds: [Mapping]}}
package chancery.admission.names
deny contains "=1+1 <img src=x>" if input.object.metadata.name == "cart"
`, "in/routes.yaml", working+slowMapping("default", "export")+slowMapping("default", "report")+slowMapping("default", "late")+
		strings.Replace(slowMapping("books", "cart"), "shop.example.com", "books.test", 1)+
		strings.Replace(slowMapping("default", "typo"), "60000", "soon", 1)+redirectRoute("orphan", "name: elsewhere"),
		"in/platform.yaml", yamlObject(own, "Tenant", "name: books", "spec: {owner: anna@example.com, namespaces: [books], hosts: [books.test]}")+
			exception("Mapping", "export", 99)+exception("Mapping", "report", 20)+exception("Mapping", "late", -1)+
			exception("Mapping", "shop", 99)+exception("Mapping", "gone", 99)+exception("HTTPRoute", "orphan", 99))
}

//test:race
func TestAuditReportsEachPolicyAndObject(t *testing.T) {
	enterAuditRepository(t)
	const line = "policy audit rules --from in --format "
	text := strings.Join(strings.Fields(expectCommand(t, "", line+"text", 1)), " ")
	for _, want := range []string{
		"2 policies: 3 fail, 4 skipped, 2 waived, 5 pass", "names 1 1 0 4 slow 2 2 2 1", "books 2 1 0 0", "skipped - Mapping/books/cart",
		"fail slow Mapping/books/cart books anna@example.com medium books.test /cart/ in/routes.yaml - too slow", "skipped slow HTTPRoute/default/orphan", "skipped names, slow Mapping/default/typo",
		"export active", "report expiring", "late expired", "orphan not checked",
		"shop unused slow Mapping/default/shop ben", "gone unused slow Mapping/default/gone (does not exist)",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("%q is missing from %s", want, text)
		}
	}
	var document struct{ Results []map[string]string }
	if err := json.Unmarshal([]byte(expectCommand(t, "", line+"json", 1)), &document); err != nil || len(document.Results) != 14 {
		t.Errorf("got %d results, want 14: %v", len(document.Results), err)
	}
	expectCommand(t, "", line+"csv", 1, "\nnames,Mapping/books/cart,fail,books,anna@example.com,high,deny,'=1+1 ", "\nslow,Mapping/default/shop,pass,")
	expectCommand(t, "", line+"sarif", 1, `"ruleId": "slow"`, `"id": "names"`)
	expectCommand(t, "", "policy check rules --from in --format sarif", 1, `"ruleId": "CH-POLICY-040"`)
}

func TestAuditPassesNothingWithBrokenPolicy(t *testing.T) {
	enterRepository(t, "rules/slow.rego", slowRule+"deny contains", "a.yaml", working)
	expectCommand(t, "", "policy audit rules --from a.yaml", 3, "0 waived, 0 pass", "CH-POLICY-020")
	expectCommand(t, "", "policy audit --from a.yaml", 0, "0 policies")
	expectCommand(t, "", "policy audit rules --discover=false", 2, "at least one PATH")
}

func TestAuditReportInBrowser(t *testing.T) {
	b := browser.Start(t)
	enterAuditRepository(t)
	file := writeFile(t, "audit.html", expectCommand(t, "", "policy audit rules --from in --format html", 1))
	for _, width := range []int{1280, 420} {
		b.Call("Emulation.setDeviceMetricsOverride", `{"width": %d, "height": 900, "deviceScaleFactor": 1, "mobile": false}`, width)
		b.Open("file://%s?width=%d", file, width)
		b.WaitFor(fmt.Sprint("width=", width))
		for script, want := range map[string]string{
			`total.innerText.replace(/\s+/g, " ")`:                                                                                              "3 fail 4 skipped 2 waived 5 pass",
			`results.innerText.includes("<img src=x>")`:                                                                                         "true",
			`document.querySelectorAll("[src], [href]:not([href^='#']), script").length`:                                                        "0",
			`grid.querySelector("tbody tr").innerText.replace(/\s+/g, " ").trim()`:                                                              "books 1 failing 1 failing",
			`[...grid.querySelectorAll("a")].every(a => document.querySelector(a.hash).rows.length == parseInt(a.innerText))`:                   "true",
			`{ const a = grid.querySelector("a"); a.click(); document.querySelector(a.hash).checkVisibility() }`:                                "true",
			`document.documentElement.scrollWidth > innerWidth`:                                                                                 "false",
			`Math.round(policies.querySelector("tr:last-child .pass").offsetWidth / policies.querySelector("tr:last-child .fail").offsetWidth)`: "4",
		} {
			if got := b.Eval(script); got != want {
				t.Errorf("at %d pixels, %s is %s, want %s", width, script, got, want)
			}
		}
		b.Screenshot(fmt.Sprint("audit-", width))
	}
}

func TestAuditShowsScopesAndEachGapOnce(t *testing.T) {
	const own = "chancery.dev/v1alpha1"
	input := twoPortGateway + listedRoute("a", "matches: [{path: {value: /hook}}]") + redirectRoute("orphan", "name: elsewhere") +
		listedRoute("b", "matches: [{path: {value: /hook}}, {path: {value: /more}}]") +
		yamlObject(own, "Policy", "name: auth, namespace: default", "spec: {library: require_auth}")
	for _, name := range []string{"a", "b"} {
		input += yamlObject(own, "PolicyException", "namespace: default, creationTimestamp: '2026-01-01T00:00:00Z', name: "+name,
			"spec: {policy: auth, target: {kind: HTTPRoute, namespace: default, name: "+name+", paths: [/hook]}, owner: o, reason: r, expires: '2099-01-01T00:00:00Z'}")
	}
	enterRepository(t, "in.yaml", input)
	expectCommand(t, "", "policy audit --from in.yaml --format csv", 1, ",position,host,path,file,", ",b.test,/more,in.yaml,,,,\n",
		",a.test,/hook,in.yaml,PolicyException/default/a,paths /hook,'2026-01-01T00:00:00Z,'2099-01-01T00:00:00Z\n")
	text, _, _ := strings.Cut(expectCommand(t, "", "policy audit --from in.yaml", 1), "objects read")
	if strings.Contains(text, "TENANT") || strings.Contains(text, "warning:") || !strings.Contains(text, "not checked: ") {
		t.Errorf("want no empty column, and the gap only in its row:\n%s", text)
	}
}
