package deploy_test

import (
	"strings"
	"testing"
)

func TestChartBindsTheFamiliesOfItsService(t *testing.T) {
	t.Parallel()
	for values, want := range map[string]bool{
		"{}": false,
		"{service: {ipFamilyPolicy: PreferDualStack}}":                                                 true,
		"{service: {ipFamilies: [IPv6]}}":                                                              true,
		"{service: {ipFamilyPolicy: RequireDualStack}, env: {AMBASSADOR_ENVOY_BIND_ADDRESS: 0.0.0.0}}": false,
	} {
		pod := asJSON(t, container(t, rendered(t, "chancery", "edge", values)))
		if got := strings.Contains(pod, `"CHANCERY_BIND_ADDRESS","value":"::"`); got != want {
			t.Errorf("%s: got %s", values, pod)
		}
	}
}
