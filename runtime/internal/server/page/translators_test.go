package page

import (
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/modules"
	"github.com/chancery-gateway/chancery/snapshot"
)

var testRetained = snapshot.Retained.Code("CH-PAGETEST-002", "A source keeps the previous version", "A test.", "None.")

func TestTranslatorWithBrokenYAMLShowsARejectedEdit(t *testing.T) {
	t.Parallel()
	s := site(t)
	s.Modules = []modules.Report{{Name: "app/via", Live: &modules.Version{}}, {Name: "app/other", Live: &modules.Version{}}}
	expectText(t, s, "?view=modules", "!edit rejected")
	via, _ := s.Modules[0].Translator()
	s.Findings = []snapshot.Diagnostic{{Severity: snapshot.Info, Code: testRetained, Object: via}}
	expectText(t, s, "?view=modules", "app/via none edit rejected", "Its diagnostics", "app/other none live")
}
