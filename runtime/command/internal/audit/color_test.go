package audit

import (
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/report"
)

func TestTextHasColorsOnlyOnATerminal(t *testing.T) {
	t.Parallel()
	r := &Report{Total: totals{fail: 1}, Results: []result{{Result: fail, Policy: "p", Object: "HTTPRoute/shop/web"}}}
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
