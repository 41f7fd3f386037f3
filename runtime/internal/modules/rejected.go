package modules

import (
	"fmt"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
)

var _ translators.GuardingExtension = (*run)(nil)

func writesTo(x *ir.Resource) func(translators.Written) bool {
	kind := resourceKind(x.Type)
	return func(w translators.Written) bool { return w.Kind == kind && w.Name == x.Name }
}

// writers returns the names of the modules that changed a resource.
func (r *run) writers(x *ir.Resource) (names []string) {
	matches := writesTo(x)
	for _, list := range r.writes {
		for _, w := range list {
			if matches(w) && !slices.Contains(names, w.Module) {
				names = append(names, w.Module)
			}
		}
	}
	return names
}

// Optional implements translators.GuardingExtension.
func (r *run) Optional(x *ir.Resource) bool {
	writers := r.writers(x)
	isX := func(m *ir.Resource) bool { return m.Type == x.Type && m.Name == x.Name }
	failed := slices.ContainsFunc(r.emitted, func(u cachedUnit[*ir.Resource]) bool {
		return u.cache.failedClosed && slices.ContainsFunc(u.cache.members, isX)
	})
	return !failed && len(writers) > 0 && !slices.ContainsFunc(writers, func(name string) bool { return slices.Contains(r.required, name) })
}

// Refused implements translators.Extension.
func (r *run) Refused(x *ir.Resource, text string) []snapshot.Diagnostic {
	found := r.rejection(x, x.Origins, text, "the resource is served without the change")
	for i, list := range r.writes {
		if slices.ContainsFunc(list, writesTo(x)) { // the unit's cache shares the list
			r.writes[i] = slices.DeleteFunc(slices.Clone(list), writesTo(x))
		}
	}
	r.writes = slices.DeleteFunc(r.writes, func(list []translators.Written) bool { return len(list) == 0 })
	return found
}

// Closed implements translators.GuardingExtension.
func (r *run) Closed(x *ir.Resource, parts map[string]string, text string) (found []snapshot.Diagnostic) {
	if len(parts) > 0 {
		sources := partSources(r.inputs.program, x)
		for name, reason := range parts {
			found = append(found, r.rejection(x, []snapshot.Ref{sources[name]}, reason, fmt.Sprintf("%q fails closed", name))...)
		}
		return found
	}
	found = r.rejection(x, x.Origins, text, "the resource fails closed")
	// A tenant's listener must not keep a new process unready.
	serving := r.modules.baseline.Load() != nil
	for _, l := range r.inputs.program.Listeners {
		if x.Type == ir.TypeListener && l.Name == x.Name && (serving || r.isPlatformListener(l)) {
			for _, module := range r.writers(x) {
				r.recordOutage(module, fmt.Sprintf("listener %s is invalid: %s", x.Name, text))
			}
		}
	}
	return found
}

// rejection reports a rejected resource on each of the objects.
func (r *run) rejection(x *ir.Resource, objects []snapshot.Ref, reason, effect string) (found []snapshot.Diagnostic) {
	message := fmt.Sprintf("the change that a translator (%s) makes to %s %s is rejected, so %s: %s",
		strings.Join(r.writers(x), ", "), resourceKind(x.Type), x.Name, effect, reason)
	if len(objects) == 0 {
		objects = []snapshot.Ref{{}}
	}
	for _, ref := range objects {
		found = append(found, snapshot.Diagnostic{Severity: snapshot.Error, Code: codeRejected, Object: ref, Message: message})
	}
	return found
}
