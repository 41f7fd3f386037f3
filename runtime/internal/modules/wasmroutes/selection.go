package wasmroutes

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/frontend/gatewayapi"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/wasm"
)

// selection is the part of a route object that one module claims.
type selection struct {
	wasm.Handle
	bindings []binding
}

// binding attaches an object to routes. For annotations and defaults, the object is the route object itself.
type binding struct {
	object snapshot.Ref
	// rule is an ir.Route.Rule, or 0 for all routes.
	rule int
	// extensionRef is the field of an ExtensionRef filter, or "".
	extensionRef string
}

func (b binding) covers(r *ir.Route) bool { return b.rule == 0 || b.rule == int(r.Rule) }

// selectRoutes returns nil if the module claims nothing of the object.
func (s *Stage) selectRoutes(m wasm.Handle, o *snapshot.Object) *selection {
	if !m.Granted(o.Namespace) {
		return nil
	}
	var bindings []binding
	claims, kind := m.Manifest.Attach, o.GroupKind().String()
	if slices.Contains(claims.Always, kind) || slices.Contains(m.Manifest.Reads, kind) && hasAnnotation(o, claims.Annotations) {
		bindings = append(bindings, binding{object: o.Ref})
	}
	for i, rule := range gatewayapi.Rules(o) {
		for j, ref := range rule.ExtensionRefs {
			if slices.Contains(claims.ExtensionRefs, ref.GroupKind().String()) {
				bindings = append(bindings, binding{ref, i + 1, fmt.Sprintf("spec.rules[%d].filters[%d].extensionRef", i, j)})
			}
		}
	}
	for _, b := range s.targets.bindings[o.Ref] {
		if slices.Contains(claims.TargetRefs, b.object.GroupKind().String()) {
			bindings = append(bindings, b)
		}
	}
	if len(bindings) == 0 {
		return nil
	}
	return &selection{m, bindings}
}

func hasPrefix(key string, prefixes []string) bool {
	return slices.ContainsFunc(prefixes, func(p string) bool { return strings.HasPrefix(key, p) })
}

func hasAnnotation(o *snapshot.Object, prefixes []string) bool {
	for key := range o.Annotations {
		if hasPrefix(key, prefixes) {
			return true
		}
	}
	return false
}

// targetIndex finds objects by their targetRefs. A snapshot.Index cannot, because the kinds depend on the live modules.
type targetIndex struct {
	parsed      map[*snapshot.Object][]targetRef
	bindings    map[snapshot.Ref][]binding
	diagnostics []snapshot.Diagnostic
}

type targetRef struct{ Group, Kind, Namespace, Name, SectionName string }

// update returns the route objects whose bindings changed. An object that was not admitted keeps its bindings, and so closes
// its targets.
func (x *targetIndex) update(given, s *snapshot.Snapshot, modules []wasm.Handle) (changed []snapshot.Ref) {
	var objects []*snapshot.Object
	for _, m := range modules {
		for _, kind := range m.Manifest.Attach.TargetRefs {
			for o := range given.List(Kind(kind)) {
				admitted := s.Get(o.GroupKind(), o.Namespace, o.Name)
				if admitted != nil || o.Root().Namespace == o.Namespace {
					objects = append(objects, cmp.Or(admitted, o))
				}
			}
		}
	}
	slices.SortFunc(objects, snapshot.OldestFirst)
	before := *x
	*x = targetIndex{parsed: map[*snapshot.Object][]targetRef{}, bindings: map[snapshot.Ref][]binding{}}
	for _, o := range slices.Compact(objects) {
		refs, cached := before.parsed[o]
		if !cached {
			refs = parseTargetRefs(o)
		}
		x.parsed[o] = refs
		if len(refs) > 0 && !slices.ContainsFunc(modules, func(m wasm.Handle) bool {
			return m.Granted(o.Namespace) && slices.Contains(m.Manifest.Attach.TargetRefs, o.GroupKind().String())
		}) {
			x.diagnostics = append(x.diagnostics, o.About(snapshot.Warning, codeTarget, "spec.targetRefs",
				"this object has no effect, because its Wasm module is not granted namespace "+o.Namespace, "add the namespace to grant.namespaces of the Translator"))
			continue
		}
		for i, ref := range refs {
			if severity, problem := x.bind(s, o, ref); problem != "" {
				x.diagnostics = append(x.diagnostics, o.About(severity, codeTarget, fmt.Sprintf("spec.targetRefs[%d]", i), problem, ""))
			}
		}
	}
	for _, bindings := range []map[snapshot.Ref][]binding{before.bindings, x.bindings} {
		for ref := range bindings {
			if !slices.Equal(before.bindings[ref], x.bindings[ref]) {
				changed = append(changed, ref)
			}
		}
	}
	return changed
}

// parseTargetRefs returns the readable part of spec.targetRefs. It accepts a single reference in place of the list, so that this
// mistake does not remove a guard.
func parseTargetRefs(o *snapshot.Object) (refs []targetRef) {
	var doc struct {
		Spec struct{ TargetRefs json.RawMessage }
	}
	if json.Unmarshal(o.Raw, &doc) != nil || doc.Spec.TargetRefs == nil {
		return nil
	}
	if json.Unmarshal(doc.Spec.TargetRefs, &refs) != nil && len(refs) == 0 {
		refs = make([]targetRef, 1)
		_ = json.Unmarshal(doc.Spec.TargetRefs, &refs[0]) // bind reports an incomplete reference
	}
	return refs
}

func (x *targetIndex) bind(s *snapshot.Snapshot, o *snapshot.Object, ref targetRef) (snapshot.Severity, string) {
	i := slices.IndexFunc(routeKinds, func(k snapshot.GroupKind) bool { return k.Kind == ref.Kind && cmp.Or(ref.Group, k.Group) == k.Group })
	if i < 0 || ref.Name == "" || cmp.Or(ref.Namespace, o.Namespace) != o.Namespace {
		return snapshot.Error, "the target must be an HTTP or gRPC route, such as an HTTPRoute or Ingress, in the same namespace, given by group, kind and name"
	}
	target := s.Get(routeKinds[i], o.Namespace, ref.Name)
	if target == nil {
		return snapshot.Warning, fmt.Sprintf("%s %s/%s was not found", ref.Kind, o.Namespace, ref.Name)
	}
	if ingress.IsCanary(target) {
		return snapshot.Warning, fmt.Sprintf("%s is a canary and has no routes; target its main Ingress", target.Ref)
	}
	b := binding{object: o.Ref}
	if ref.SectionName != "" {
		if b.rule = 1 + slices.IndexFunc(gatewayapi.Rules(target), func(r gatewayapi.Rule) bool { return r.Name == ref.SectionName }); b.rule == 0 {
			return snapshot.Warning, fmt.Sprintf("%s has no rule named %q", target.Ref, ref.SectionName)
		}
	}
	x.bindings[target.Ref] = append(x.bindings[target.Ref], b)
	return 0, ""
}
