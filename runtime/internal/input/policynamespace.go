package input

import (
	"slices"

	"github.com/chancery-gateway/chancery/runtime/internal/input/document"
	"github.com/chancery-gateway/chancery/runtime/internal/input/find"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
)

// placeOwnKind gives the namespace to a Policy, PolicyException or Translator that has none. The reader leaves these kinds alone,
// because in the platform's files a Policy or PolicyException without a namespace has the platform's authority.
func (r *Revision) placeOwnKind(d *manifest.Document, namespace string) {
	if namespace == "" || r.options.readsWith {
		return
	}
	h := document.HeaderOf(*d)
	isOwnKind := h.GroupKind().Group == "chancery.dev" && slices.Contains([]string{"Policy", "PolicyException", "Translator"}, h.Kind)
	if isOwnKind && h.Metadata.Namespace == "" && !r.isPlatformFile(d.Position.File) {
		d.JSON = document.WithMetadata(d.JSON, map[string]any{"namespace": namespace})
	}
}

// isPlatformFile reports whether a file of the revision's paths is also a policy source or in --with, as in "check . --with platform".
// In "check app --with .", the files of app are still the checked input.
func (r *Revision) isPlatformFile(file string) bool {
	for _, with := range r.options.With {
		if isBelowAny(r.Paths, with) && isBelowAny([]string{with}, file) {
			return true
		}
	}
	return isBelowAny(r.options.PolicySources, file)
}

func isBelowAny(roots []string, path string) bool {
	return slices.ContainsFunc(roots, func(root string) bool {
		_, isBelow := find.Below(root, path)
		return isBelow
	})
}
