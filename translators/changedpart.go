package translators

import (
	"slices"

	"github.com/chancery-gateway/chancery/translators/envoy"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// patchedConfig caches the result of changedPart for a route configuration.
type patchedConfig struct{ written, original, changed *ir.Resource }

// changedPart returns the part of an extension's resource that needs validation. It leaves out the virtual hosts of a route
// configuration if they are those of the back end, which has them validated itself. An equal part keeps its pointer, so that an edit
// of a route does not repeat the validation. original is nil for an added resource.
func (e *extensionState) changedPart(written, original *ir.Resource) *ir.Resource {
	if written.Type != ir.TypeRouteConfig || original == nil {
		return written
	}
	last := e.configs[written.Name]
	if last.written == written && last.original == original {
		return last.changed
	}
	changed := envoy.PatchedHead(written, original)
	if changed == nil {
		return written
	}
	if last.changed != nil && last.changed.Version == changed.Version && slices.Equal(last.changed.Origins, changed.Origins) {
		changed = last.changed
	}
	if e.configs == nil {
		e.configs = map[string]patchedConfig{}
	}
	e.configs[written.Name] = patchedConfig{written, original, changed}
	return changed
}

// readsVirtualHosts reports whether the extension reads the virtual hosts of route configurations. It can rule that out with a
// method UsesOnlyHeads.
func (x *compilation) readsVirtualHosts() bool {
	if e, ok := x.extension.(interface{ UsesOnlyHeads() bool }); ok && e.UsesOnlyHeads() {
		return false
	}
	return x.reads(ir.TypeRouteConfig)
}
