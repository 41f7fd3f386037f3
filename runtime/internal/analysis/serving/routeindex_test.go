package serving

import (
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

func TestRouteIndexFindsObjectsByHostAndPath(t *testing.T) {
	t.Parallel()
	index := NewRouteIndex(routeObjects(load(t, mapping("shop/cart", "a.test", "/Cart/", "")+
		mapping("shop/regex", "a.test", "'/v[0-9]/items'", "prefix_regex: true")+
		mapping("shop/broken", "b.test", "'/('", "prefix_regex: true")+
		mapping("shop/wildcard", "*.test", "/i", "")+
		httpRoute("shop/hostless", "", "/any")+
		ingressFor("shop/two-hosts", "web", "c.test", "d.test"))))
	for request, want := range map[string]string{
		"a.test /cart":       "cart",
		"a.test /CART/7":     "cart",
		"a.test /V2/items/7": "regex",
		"a.test /vx/items":   "",
		"b.test /cart":       "broken",
		"d.test /i/a":        "two-hosts wildcard",
		"other.org /i":       "",
		"other.org /any":     "hostless",
	} {
		host, path, _ := strings.Cut(request, " ")
		var names []string
		for _, o := range index.Find(host, path) {
			names = append(names, o.Name)
		}
		slices.Sort(names)
		testenv.Equal(t, request, strings.Join(names, " "), want)
	}
}
