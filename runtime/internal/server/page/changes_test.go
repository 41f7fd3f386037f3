package page

import (
	"fmt"
	"slices"
	"strings"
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

func TestOverviewKeepsAndMarksALostGuard(t *testing.T) {
	t.Parallel()
	change := func(verb, guard string, widens bool) []recent.Change {
		routes := []recent.Item{{Text: "HTTPRoute/shop/web", Team: "shop"}}
		return []recent.Change{{Cause: recent.Team, Teams: []string{"shop"}, Objects: recent.Excerpt{First: routes},
			Guards: recent.Excerpt{First: []recent.Item{{Text: verb + " guard " + guard, Guard: guard, Routes: routes, Widens: widens}}}}}
	}
	s := site(t)
	s.RecentChanges.Changes = slices.Concat(slices.Repeat(change("new", "oidc", false), 40), change("new", "jwt", false), change("lost", "jwt", true))
	for _, query := range []string{"?", "?tenant=shop"} {
		_, body := load(t, s, query)
		_, row, _ := strings.Cut(body, `<tr class="widens">`)
		row, _, _ = strings.Cut(row, "</tr>")
		if !strings.Contains(row, `<strong class="tag error">lost guard jwt:</strong>`) || strings.Contains(row, "clamp") {
			t.Errorf("%s: want a marked line that is never clamped in %q", query, row)
		}
		_, row, _ = strings.Cut(body, `<tr class="restores">`)
		if row, _, _ = strings.Cut(row, "</tr>"); !strings.Contains(row, "new guard jwt") {
			t.Errorf("%s: want the change that restores the guard in %q", query, row)
		}
		if got := strings.Count(body, "new guard oidc"); got != 3 {
			t.Errorf("%s: got %d other changes, want 3", query, got)
		}
	}
}
