package engine

import (
	"fmt"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
)

// duplicateID returns the error for a policy whose ID another policy in all has too. Its help depends on the origin of the ID.
func duplicateID(p *Policy, all []*Policy) snapshot.Diagnostic {
	other := all[slices.IndexFunc(all, func(o *Policy) bool { return o != p && o.ID == p.ID })]
	holder := "package " + other.Package
	if other.Object != nil {
		holder = other.Object.Ref.String()
	}
	help := "set another custom.id in the METADATA of package " + p.Package
	switch {
	case p.Object != nil && other.Object != nil && p.Object.Ref == other.Object.Ref:
		help = "the Policy is defined twice; keep it either in --policies or with the other objects"
	case p.Object != nil:
		help = "change metadata.name, or remove one of the two policies"
	}
	return p.About(codeDuplicateID, "metadata.name", fmt.Sprintf("another policy already has the id %q: %s", p.ID, holder), help)
}
