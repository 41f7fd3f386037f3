package report

import (
	"strconv"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
)

func TestTextGroupsRepeats(t *testing.T) {
	for _, c := range []struct {
		severity                      snapshot.Severity
		variants, messages, locations int
		contains                      string
	}{
		{snapshot.Info, 1, 1, 3, "and 857 more (860 in total)"},
		{snapshot.Warning, 860, 20, 20, "and 840 more with code X"},
		{snapshot.Error, 1, 1, 10, "also a.yaml:10\n    and 850 more (860 in total)"},
		{snapshot.Error, 860, 860, 860, "message 859"},
	} {
		var ds []snapshot.Diagnostic
		for i := range 860 {
			ds = append(ds, snapshot.Diagnostic{Severity: c.severity, Code: &snapshot.Code{ID: "X"},
				Position: snapshot.Position{File: "a.yaml", Line: i + 1}, Message: "message " + strconv.Itoa(i%c.variants)})
		}
		var b strings.Builder
		err := Write(&b, "text", ds, Options{})
		if out := b.String(); err != nil || strings.Count(out, "message") != c.messages || strings.Count(out, "a.yaml") != c.locations || !strings.Contains(out, c.contains) {
			t.Errorf("%+v: error %v, output\n%.1000s", c, err, out)
		}
	}
}
