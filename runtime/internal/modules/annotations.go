package modules

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/xdswrites"
	"github.com/chancery-gateway/chancery/snapshot"
)

// annotationWarnings reports the misspelled forms of the annotation for tests. It requires Modules.mu.
func (m *Modules) annotationWarnings() (found []snapshot.Diagnostic) {
	const help = `write ` + xdswrites.IgnoreAnnotation + `: "true", or remove the annotation`
	for _, name := range slices.Sorted(maps.Keys(m.specs.byName)) {
		o := m.specs.byName[name]
		for _, key := range slices.Sorted(maps.Keys(o.Annotations)) {
			value := o.Annotations[key]
			isValid := key == xdswrites.IgnoreAnnotation && (value == "true" || value == "false")
			if strings.HasPrefix(key, "chancery.dev/ignore") && !isValid {
				found = append(found, o.About(snapshot.Warning, CodeSpec, "metadata.annotations", fmt.Sprintf("%s: %q has no effect", key, value), help))
			}
		}
	}
	return found
}
