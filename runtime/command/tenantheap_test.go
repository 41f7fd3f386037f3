package command

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

func TestTenantsRaisesTheHeapLimitWhereItIsNeeded(t *testing.T) {
	testenv.Integration(t)
	t.Parallel()
	input := allHosts + yamlObject(emissaryV3, "Mapping", "name: m, namespace: blog", "spec: {hostname: blog.test, prefix: /, service: web}")
	var headers []string
	for i := range 60 {
		headers = append(headers, fmt.Sprintf("x-%d: %s", i, strings.Repeat("a", 4000)))
	}
	input += yamlObject("chancery.dev/v1alpha1", "RoutePolicy", "name: p, namespace: shop",
		"spec: {targetSelectors: [{kinds: [Mapping]}], responseHeaders: {set: {"+strings.Join(headers, ", ")+"}}}")
	for i := range 220 {
		input += yamlObject(emissaryV3, "Mapping", fmt.Sprintf("name: m%d, namespace: shop", i),
			fmt.Sprintf("spec: {hostname: shop.test, prefix: /%d/, service: web}", i))
	}
	code, printed, errs := call(t, input, "--envoy", "none", "tenants", "-")
	_, ofShop, _ := strings.Cut(printed, "name: shop")
	if code != 0 || strings.Count(printed, "maxRouteHeapMiB") != 1 || !strings.Contains(ofShop, "maxRouteHeapMiB: 12") {
		t.Errorf("got the exit code %d, and\n%s%s", code, printed, errs)
	}
}
