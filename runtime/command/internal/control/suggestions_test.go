package control

import (
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/server/gateway"
)

func TestStatusPrintsSuggestions(t *testing.T) {
	var out strings.Builder
	err := writeStatus(&out, &gateway.Overview{Suggestions: []string{"set --incremental-listeners"}})
	if err != nil || !strings.Contains(out.String(), "\nsuggestion: set --incremental-listeners\n") {
		t.Errorf("the status is %q: %v", out.String(), err)
	}
}
