package translators_test

import (
	"fmt"
	"strings"
	"testing"
)

func TestAllowListsWithoutACommonAddressGetAWarning(t *testing.T) {
	t.Parallel()
	for lists, want := range map[string]bool{
		"192.0.2.0/24 | 203.0.113.0/24":                                true,
		"0.0.0.0/0 | '::/0'":                                           true,
		"10.0.0.1, 10.0.0.2 | 10.0.0.2, 10.0.0.3 | 10.0.0.3, 10.0.0.1": true,
		"10.0.0.0/24, 10.0.0.0/8 | 192.0.2.1, 10.9.0.0/16":             false,
		"10.0.0.1, 10.0.0.2 | 10.0.0.0/8 | 10.0.0.2":                   false,
	} {
		var policies []string
		for i, list := range strings.Split(lists, "|") {
			policies = append(policies, policyWith(fmt.Sprint("p", i), "Mapping", "ipAllow", "["+list+"]"))
		}
		diagnostics := fmt.Sprint(routeAPIs[0].compile(t, "", policies...).Diagnostics)
		if strings.Contains(diagnostics, "CH-ATTACH-070") != want {
			t.Errorf("%s: got %s", lists, diagnostics)
		}
	}
}

func TestNamedListsOnARouteGetAWarning(t *testing.T) {
	t.Parallel()
	r := compileRoutes(t, routeOf("HTTPRoute", "r", "rules: [{backendRefs: [{name: web, port: 80}]}]")+
		"---\n{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, spec: {parentRefs: [{name: public}]}, "+
		"metadata: {name: office, namespace: app, annotations: {chancery.dev/allow-lists: office}}}\n")
	if strings.Count(fmt.Sprint(r.Diagnostics), "works only on a RoutePolicy") != 1 {
		t.Errorf("got %v", r.Diagnostics)
	}
}
