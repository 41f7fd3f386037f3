package modules

import (
	"os"
	"testing"

	"github.com/chancery-gateway/chancery/wasm"
)

func TestNullInModuleDocumentGetsAWarning(t *testing.T) {
	dir := t.TempDir()
	must(t, os.WriteFile(dir+"/m.json", []byte(`{"grant": null, "settings": {"a": null}}`), 0o600))
	if got := emptySettings(dir, []wasm.Spec{{Name: "m"}, {Name: "without"}}); len(got) != 1 || got[0].Path != "grant" {
		t.Errorf("got %v, want one warning about grant", got)
	}
}
