package gatewayapi

import (
	"fmt"
	"strings"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Extensions has a key for each object that a route's ExtensionRefs name and a Wasm module applies. The value is the reason why
// the object is unusable, or "".
type Extensions map[snapshot.Ref]string

// Lower turns one object into fragments. It returns nil for an object of another controller.
func (f *FrontEnd) Lower(o *snapshot.Object, v *snapshot.View) *ir.Fragments {
	return f.LowerWith(o, v, nil)
}

// Rule is the part of an HTTPRoute or GRPCRoute rule that other objects attach to.
type Rule struct {
	Name string
	// ExtensionRefs has an element for each filter, which is zero for other types.
	ExtensionRefs []snapshot.Ref
}

// Rules returns the rules of an HTTPRoute or GRPCRoute, or nil for another kind.
func Rules(o *snapshot.Object) (rules []Rule) {
	add := func(name *gw.SectionName, filters []gw.HTTPRouteFilter) {
		r := Rule{string(value(name, "")), make([]snapshot.Ref, len(filters))}
		for i, f := range filters {
			if f.Type == gw.HTTPRouteFilterExtensionRef && f.ExtensionRef != nil {
				r.ExtensionRefs[i] = extensionObject(o, f.ExtensionRef)
			}
		}
		rules = append(rules, r)
	}
	switch spec := o.Spec.(type) {
	case *gw.HTTPRouteSpec:
		for _, r := range spec.Rules {
			add(r.Name, r.Filters)
		}
	case *gw.GRPCRouteSpec:
		for _, r := range spec.Rules {
			add(r.Name, httpFilters(r.Filters))
		}
	}
	return rules
}

func extensionObject(route *snapshot.Object, ref *gw.LocalObjectReference) snapshot.Ref {
	return snapshot.Ref{Group: string(ref.Group), Kind: string(ref.Kind), Namespace: route.Namespace, Name: string(ref.Name)}
}

// extensionRef returns the reason why the filter at the path is not supported, or "" if a Wasm module handles it.
func (t *translation) extensionRef(path string, ref *gw.LocalObjectReference, e *filterEffect) (unsupported string) {
	object := extensionObject(t.object, ref)
	switch problem, claimed := t.extensions[object]; {
	case isBackendFilter(path):
		unsupported = "ExtensionRef is supported only in the filters of a rule"
	case !claimed:
		unsupported = fmt.Sprintf("filters of kind %s are not supported by any live Wasm module", object.GroupKind())
	case problem != "":
		e.rejected = true
		t.resolved.fail("InvalidExtensionRef", problem)
	}
	if unsupported != "" {
		t.resolved.fail(string(gw.RouteReasonInvalidKind), unsupported)
	}
	return unsupported
}

// isBackendFilter reports whether the path of a filter is below a backendRef, and not directly in a rule.
func isBackendFilter(path string) bool { return strings.Contains(path, ".backendRefs[") }

// awaitModule marks the error about an ExtensionRef to a custom kind, which a Wasm module can still claim.
func (t *translation) awaitModule(path string, ref *gw.LocalObjectReference) {
	if ref.Group == "" || isBackendFilter(path) {
		return
	}
	for i := range t.out.Diagnostics {
		if d := &t.out.Diagnostics[i]; d.Path == path+".extensionRef" {
			d.Missing = snapshot.MissingModule
		}
	}
}

// MayRefer reports whether the objects share a namespace, or a ReferenceGrant allows the reference.
func MayRefer(v *snapshot.View, from *snapshot.Object, to snapshot.Ref) bool {
	return granted(v, from, to)
}
