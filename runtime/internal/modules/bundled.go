package modules

import (
	"cmp"
	"path/filepath"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/cluster/podinput"
	"github.com/chancery-gateway/chancery/runtime/internal/input/references"
	"github.com/chancery-gateway/chancery/runtime/internal/settings"
	"github.com/chancery-gateway/chancery/snapshot"
)

// HasOwnSource reports whether a Translator loads another build of a bundled Wasm module, such as a fork in a registry.
func HasOwnSource(name string, s *settings.Settings, objects *snapshot.Snapshot) bool {
	for _, namespace := range s.PlatformNamespaces() {
		o := objects.Get(KindTranslator, namespace, name)
		if o == nil {
			continue
		}
		file := filepath.Clean(cmp.Or(references.Names(o, "source.file")...))
		if !strings.HasPrefix(file, podinput.ImageModules+"/") {
			return true
		}
	}
	return false
}
