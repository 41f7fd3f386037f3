package command

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/command/internal/audit"
	"github.com/chancery-gateway/chancery/runtime/report"
)

func TestAuditTextHasColorsOnlyOnATerminal(t *testing.T) {
	t.Parallel()
	const oneFailure = `{"total": {"fail": 1}, "results": [{"result": "fail", "policy": "p", "object": "HTTPRoute/shop/web"}]}`
	var r audit.Report
	if err := json.Unmarshal([]byte(oneFailure), &r); err != nil {
		t.Fatal(err)
	}
	var colored, plain strings.Builder
	if err := r.Write(&colored, "text", report.Options{Colour: true}); err != nil {
		t.Fatal(err)
	}
	if err := r.Write(&plain, "text", report.Options{}); err != nil {
		t.Fatal(err)
	}
	const red, reset = "\x1b[1;31m", "\x1b[0m"
	if !strings.Contains(colored.String(), red+"1 fail, ") || !strings.Contains(colored.String(), "\n"+red+"fail"+reset+" ") {
		t.Errorf("the total and the row should be red: %q", colored.String())
	}
	if got := strings.NewReplacer(red, "", reset, "").Replace(colored.String()); got != plain.String() {
		t.Errorf("the colors change the layout of\n%sto\n%s", plain.String(), got)
	}
}
