package command

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/plan"
)

func TestExplainObjectListsSettingsWithTheirSources(t *testing.T) {
	const rule = "{matches: [{headers: [{name: x-key, value: t0ken}]}], timeouts: {request: 120s}, backendRefs: [{name: web, port: 80}]}"
	enterRepository(t, "in.yaml", openGateway+shopService("web")+shopRoute("web", "public", "hostnames: [shop.test], rules: ["+rule+"]")+
		shopPolicy("web", "ipAllow: [192.0.2.0/24], requestHeaders: {set: {x-token: t0ken}}"))
	const command = "explain in.yaml --object HTTPRoute/shop/web"
	text := expectCommand(t, "", command, exitOK)
	for _, row := range []string{
		`timeouts.request +2m +spec.rules\[0\].timeouts.request \(in.yaml:\d+\)`,
		`ipAllow +192.0.2.0/24 +RoutePolicy/shop/web spec.ipAllow \(in.yaml:\d+\)`,
		`requestHeaders.set.x-token +\(hidden\) +RoutePolicy/shop/web `,
		`retry.attempts +2 +default`,
	} {
		if !regexp.MustCompile(`\n    ` + row).MatchString(text) {
			t.Errorf("no line %s in:\n%s", row, text)
		}
	}

	encoded := expectCommand(t, "", command+" --format json", exitOK)
	var document struct{ Settings []plan.Section }
	if err := json.NewDecoder(strings.NewReader(encoded)).Decode(&document); err != nil {
		t.Fatal(err)
	}
	isAllowList := func(l plan.Line) bool { return l.Field == "ipAllow" && l.Source.Object.Kind == "RoutePolicy" }
	if len(document.Settings) != 2 || !slices.ContainsFunc(document.Settings[0].Settings, isAllowList) {
		t.Errorf("want the route with its allow list, and its listener:\n%s", encoded)
	}

	if strings.Contains(text+encoded, "t0ken") {
		t.Errorf("a header's value is shown:\n%s%s", text, encoded)
	}
	if shown := expectCommand(t, "", command+" --show-values", exitOK); strings.Count(shown, "t0ken") != 2 {
		t.Errorf("--show-values must print the condition and the header:\n%s", shown)
	}
}
