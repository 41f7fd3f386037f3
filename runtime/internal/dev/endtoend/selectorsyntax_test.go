package endtoend

import (
	"fmt"
	"strings"
	"testing"
)

func TestSelectorSyntaxErrorWithoutPreviousVersion(t *testing.T) {
	t.Parallel()
	const (
		header   = "apiVersion: chancery.dev/v1alpha1\nkind: RoutePolicy\nmetadata: {name: p, namespace: app}\nspec:\n"
		guard    = "  ipAllow:\n  - 192.0.2.0/24\n"
		list     = "  - matchLabels:\n      tier: admin\n"
		found    = "match its readable selectors"
		notFound = "no target was found"
	)
	base := threeAPIs(t).with("admin", adminMapping("app/admin", adminLabel, "a.test"))
	for name, c := range map[string]struct{ spec, admin, message string }{
		"tab, guard last":  {"\ttargetSelectors:\n" + list + guard, "503", found},
		"tab, guard first": {guard + "\ttargetSelectors:\n" + list, "503", found},
		"tab and spaces":   {"\t  targetSelectors: # staff\n\n    - kinds: [Mapping]\n      matchLabels: {tier: admin}\n" + guard, "503", found},
		"second entry":     {"\ttargetSelectors:\n  - matchLabels: {tier: other}\n" + list + guard, "503", found},
		"flow style":       {"\ttargetSelectors: [{kinds: [Mapping], matchLabels: {tier: admin}}]\n" + guard, "503", found},
		"no colon":         {"  targetSelectors\n" + list + guard, "503", found},
		"no labels":        {"\ttargetSelectors:\n  - matchLabels:\n" + guard, "", notFound},
	} {
		t.Run(name, func(t *testing.T) {
			plane := newControlPlane(t, "", nil)
			plane.expectTreatment(plane.serve(base.with("p", header+c.spec).load(t)), "a.test:8080/admin", c.admin, otherURLs, "")
			plane.expectDiagnostic("CH-ATTACH-005")
			if got := fmt.Sprint(plane.result.Diagnostics); !strings.Contains(got, c.message) {
				t.Errorf("got %s, want %q in it", got, c.message)
			}
		})
	}
}
