package control

import (
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/server/gateway"
	"github.com/chancery-gateway/chancery/runtime/internal/server/page"
)

func TestStatusStartsWithABoundedListOfIncidents(t *testing.T) {
	t.Parallel()
	var v gateway.Overview
	for range 500 {
		routes := strings.Fields(strings.Repeat("HTTPRoute/shop/web ", 100))
		v.Incidents = append(v.Incidents, page.Incident{Kind: "closed", Message: strings.Repeat("a line\n", 1000), Routes: routes})
	}
	var out strings.Builder
	if err := writeStatus(&out, &v); err != nil {
		t.Fatal(err)
	}
	section, _, _ := strings.Cut(out.String(), "\n\n")
	if !strings.HasPrefix(section, "requests that fail or are at risk\n  closed: a line") || !strings.HasSuffix(section, "and 490 more; --format json lists all") {
		t.Errorf("the status starts with\n%s", section)
	}
	if strings.Count(section, "\n") != 21 || strings.Count(section, " and 97 more") != 10 || len(section) > 5000 {
		t.Errorf("the list is not bounded:\n%s", section)
	}
}
