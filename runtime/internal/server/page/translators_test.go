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

func TestNewTranslatorWithInvalidYAMLIsListedOnce(t *testing.T) {
	t.Parallel()
	s := site(t, "apiVersion: chancery.dev/v1alpha1\nkind: Translator\nmetadata: {name: via, namespace: app}\nspec:\n  failurePolicy: skip\n  phases: [x")
	expectText(t, s, "?view=modules", "Diagnostics Translators Routes", "app/via", "invalid did not find expected")
	expectText(t, s, "?view=findings&q=Translator/app/via", "did not find expected")
	for _, name := range []string{"app/via", modules.PlaceholderName(s.Findings[0].Position)} {
		s.Modules = []modules.Report{{Name: name, Error: "cannot be read"}}
		expectText(t, s, "?view=modules", "cannot be read", "!invalid")
	}
}
