package modules

import (
	"cmp"
	"encoding/json"
	"reflect"
	"slices"

	"github.com/chancery-gateway/chancery/runtime/internal/evaluate/lastgood"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate/object"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate/salvage"
	"github.com/chancery-gateway/chancery/runtime/internal/modules/wasmroutes"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/wasm/abi"
)

// While a custom object cannot be translated, its claim returns 503: the routes and guard targets of its failed output and of its
// last good output, and its target fields. The routes are compiled, and a withheld RoutePolicy closes them. Precedence, allowedRoutes,
// Tenants and guardrails therefore treat them like hand-written routes with a rejected policy.

// closeClaim adds the claim of a failed object to the result.
func (l *lowering) closeClaim(s *sourceObject) {
	items := s.claimedItems()
	guards := s.claimedGuards(items)
	s.state = lastgood.Discarded
	if s.mayGuard || len(guards) > 0 {
		s.state = lastgood.Closed
		guards = l.addTargetFields(s, guards)
	} else if s.failure == unresolved {
		s.state = lastgood.Closed
	}
	l.out.Objects = append(l.out.Objects, guards...)
	l.out.Untranslated[s.Ref] = true
	uncompiled := l.closeRoutes(s, items)

	hasClaim := len(items)+len(guards) > 0
	if hasClaim && !slices.ContainsFunc(s.diagnostics, isError) && s.failure == unitFailed {
		message := "a Wasm module failed before it translated the current version of this object and its inputs"
		s.diagnostics = append(s.diagnostics, s.About(snapshot.Error, codeFailed, "", message, codeFailed.Cure))
	}
	// The evaluator compares these documents with the served configuration. It closes the requests that a missing AuthService
	// would guard, or that an unreadable route would take.
	switch i := slices.IndexFunc(s.diagnostics, isError); {
	case i < 0:
	case s.state == lastgood.Closed:
		s.diagnostics[i].Document = documents(uncompiled)
	case s.failure == invalid && s.diagnostics[i].Code == codeFailed:
		s.diagnostics[i].Document = documents(s.items)
	}
}

// claimedItems returns the failed output, and then the items of the last good output that differ from it.
func (s *sourceObject) claimedItems() []abi.Item {
	items := slices.Clone(s.failedItems())
	for _, good := range s.last.Good {
		if !hasEquivalent(items, good) {
			items = append(items, good)
		}
	}
	return items
}

// hasEquivalent reports whether the items have one that differs from the wanted one only in the policies that it names.
func hasEquivalent(items []abi.Item, wanted abi.Item) bool {
	content := func(i abi.Item) (fields map[string]any) {
		_ = json.Unmarshal(i.Value, &fields) // Any other value has no fields.
		metadata, _ := fields["metadata"].(map[string]any)
		annotations, _ := metadata["annotations"].(map[string]any)
		delete(annotations, v1alpha1.AnnotationRoutePolicies)
		if len(annotations) == 0 {
			delete(metadata, "annotations")
		}
		return fields
	}
	return slices.ContainsFunc(items, func(i abi.Item) bool {
		return keyOf(i) == keyOf(wanted) && reflect.DeepEqual(content(i), content(wanted))
	})
}

// claimedGuards returns a withheld policy for the targets of each guard among the items.
func (s *sourceObject) claimedGuards(items []abi.Item) (closing []*snapshot.Object) {
	for _, i := range items {
		if s.neverGuards || wasmroutes.Kind(i.Kind) != v1alpha1.KindRoutePolicy {
			continue
		}
		if o := salvage.ClosingPolicy(s.Object, i.Value); o != nil {
			closing = append(closing, o)
		}
	}
	return closing
}

// addTargetFields returns the withheld policies for the object's guards and for its own target fields.
func (l *lowering) addTargetFields(s *sourceObject, guards []*snapshot.Object) []*snapshot.Object {
	if api.IsForeignPolicy(s.GroupKind()) {
		return salvage.ForeignStandIns(s.Object, guards)
	}
	if o := salvage.ApparentGuard(s.Object, l.snapshot); o != nil {
		return append(guards, o)
	}
	return guards
}

// closeRoutes adds the routes among the items, and a withheld policy that closes them. It returns the items that it cannot compile.
func (l *lowering) closeRoutes(s *sourceObject, items []abi.Item) (uncompiled []abi.Item) {
	var targets []v1alpha1.TargetRef
	for _, i := range items {
		ref := refOf(keyOf(i))
		isDiscardedMapping := s.state == lastgood.Discarded && ref.GroupKind() == v3alpha1.KindMapping
		switch {
		case object.IsRoutePolicy(ref):
			continue
		case i.Kind == kindFragment, isDiscardedMapping:
			l.addPlaceholder(i, s)
			continue
		case !ref.IsRoute() && !s.keepsParent(i):
			uncompiled = append(uncompiled, i)
			continue
		}
		i = l.withFreeName(i, s)
		targets = append(targets, v1alpha1.TargetRef{Group: ref.Group, Kind: ref.Kind, Name: i.Name})
		o, _ := decodeObject(i, s.Object)
		if o == nil {
			uncompiled = append(uncompiled, i)
			continue
		}
		l.out.Objects = append(l.out.Objects, o)
		if s.state == lastgood.Discarded {
			l.discarded[o.Ref] = true
		}
	}
	if o := salvage.GuardFor(s.Object, targets, nil); o != nil {
		l.out.Objects = append(l.out.Objects, o)
	}
	return uncompiled
}

// keepsParent reports whether an item is a Host, Gateway or ListenerSet of the last good output. Its routes need it to return 503,
// and removing a Gateway would also delete its load balancer.
func (s *sourceObject) keepsParent(i abi.Item) bool {
	kind := wasmroutes.Kind(i.Kind)
	isParent := kind == v3alpha1.KindHost || api.HasListeners(kind)
	return isParent && s.state == lastgood.Closed && hasEquivalent(s.last.Good, i)
}

// withFreeName renames a claimed item if its name is in use, as it is if both outputs have a version of one route.
func (l *lowering) withFreeName(i abi.Item, s *sourceObject) abi.Item {
	ref := refOf(keyOf(i))
	ref.Namespace = cmp.Or(ref.Namespace, "default")
	for l.isTaken(ref, s) {
		ref.Name += ".closed"
	}
	l.generated[ref] = true
	var fields map[string]any
	_ = json.Unmarshal(i.Value, &fields) // Any other value is not compiled.
	if metadata, ok := fields["metadata"].(map[string]any); ok {
		metadata["name"] = ref.Name
		i.Value = encode(fields)
	}
	i.Name = ref.Name
	return i
}

func documents(items []abi.Item) (text string) {
	for _, item := range items {
		text += string(item.Value) + "\n---\n"
	}
	return text
}
