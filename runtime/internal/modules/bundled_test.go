package modules

import (
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/settings"
	"github.com/chancery-gateway/chancery/snapshot/source/files"
)

func TestBundledModuleReplacesOnlySourcesInTheImage(t *testing.T) {
	for name, c := range map[string]struct {
		namespace, source string
		want              bool
	}{
		"bundled file":       {"edge", "file: /usr/share/chancery/modules/m.wasm", false},
		"other file":         {"edge", "file: /usr/share/chancery/modules/../m.wasm", true},
		"registry":           {"edge", "image: registry.example.com/m", true},
		"ignored Translator": {"shop", "image: registry.example.com/m", false},
	} {
		t.Run(name, func(t *testing.T) {
			text := "apiVersion: chancery.dev/v1alpha1\nkind: Translator\nmetadata: {name: m, namespace: " + c.namespace + "}\nspec: {source: {" + c.source + "}}"
			s, err := files.Load([]string{"-"}, strings.NewReader(text))
			if err != nil {
				t.Fatal(err)
			}
			if got := HasOwnSource("m", &settings.Settings{Namespace: "edge"}, s); got != c.want {
				t.Errorf("got %t, want %t", got, c.want)
			}
		})
	}
}
