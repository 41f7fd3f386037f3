package page

import (
	"fmt"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/recent"
)

func TestChangeLinksAllItsRoutes(t *testing.T) {
	t.Parallel()
	routes := []recent.Item{{Text: "HTTPRoute/blog/web", Team: "blog"}}
	for i := range 120 {
		routes = append(routes, recent.Item{Text: fmt.Sprint("HTTPRoute/shop/r", i), Team: "shop"})
	}
	s := site(t)
	s.RecentChanges.Changes = []recent.Change{{Cause: recent.Platform,
		Objects: recent.Excerpt{First: []recent.Item{{Text: "- RoutePolicy/chancery/login"}}},
		Guards:  recent.Excerpt{First: []recent.Item{{Text: "lost guard jwt", Routes: routes}}}}}
	expectText(t, s, "?", "- RoutePolicy/chancery/login lost guard jwt: HTTPRoute/blog/web", "118 more", "!r119")
	expectText(t, s, "?view=changes", "HTTPRoute/blog/web", "111 more", "HTTPRoute/shop/r119")
	expectText(t, s, "?view=changes&tenant=shop", "lost guard jwt: HTTPRoute/shop/r0", "HTTPRoute/shop/r119", "!HTTPRoute/blog")
}

func TestChangeHasItsDate(t *testing.T) {
	t.Parallel()
	s := site(t)
	s.RecentChanges.Changes = []recent.Change{{Time: time.Date(2027, 1, 4, 14, 32, 15, 0, time.UTC)}}
	expectText(t, s, "?", "2027-01-04 14:32:15")
}
