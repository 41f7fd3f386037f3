package emissary

import (
	"cmp"

	"github.com/chancery-gateway/chancery/snapshot"
	api "github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
)

// namedModule returns the active Module resource of that name, or nil. Platform namespaces take precedence, then the first
// namespace in alphabetical order. If that resource sets only diagnostics, as the chart's default does, an older Module resource
// takes precedence. Installing Chancery thus keeps the settings that are in use.
func (f *FrontEnd) namedModule(v *snapshot.View, name string) *snapshot.Object {
	first := f.firstModule(v, func(o *snapshot.Object) bool { return o.Name == name })
	if first == nil || !setsOnlyDiagnostics(first) {
		return first
	}
	return cmp.Or(f.firstModule(v, func(o *snapshot.Object) bool {
		// An annotation does not count, because it can be added to an old object at any time.
		return o.Name == name && o.Parent == nil && !o.Created.IsZero() && o.Created.Before(first.Created)
	}), first)
}

func (f *FrontEnd) firstModule(v *snapshot.View, eligible func(*snapshot.Object) bool) *snapshot.Object {
	var first *snapshot.Object
	for o := range v.List(api.KindModule) {
		if !eligible(o) || !f.Owns(o) {
			continue
		}
		if f.platform(author(o)) {
			return o
		}
		first = cmp.Or(first, o)
	}
	return first
}

func setsOnlyDiagnostics(o *snapshot.Object) bool {
	spec, ok := o.Spec.(*api.ModuleSpec)
	return ok && len(spec.Config) == 1 && spec.Config["diagnostics"] != nil
}
