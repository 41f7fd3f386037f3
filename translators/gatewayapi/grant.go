package gatewayapi

import (
	"fmt"
	"slices"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
)

// granted reports whether one object may refer to another. They must share a namespace, or a ReferenceGrant in the
// target's namespace must list the exact group, kind and namespace of the referrer. Every ReferenceGrant check uses this
// function.
func granted(v *snapshot.View, from *snapshot.Object, to snapshot.Ref) bool {
	if from.Namespace == to.Namespace {
		return true
	}
	isSource := func(f gw.ReferenceGrantFrom) bool {
		return string(f.Group) == from.Group && string(f.Kind) == from.Kind && string(f.Namespace) == from.Namespace
	}
	isTarget := func(t gw.ReferenceGrantTo) bool {
		return string(t.Group) == to.Group && string(t.Kind) == to.Kind && (value(t.Name, "") == "" || string(*t.Name) == to.Name)
	}
	for o := range v.Lookup(grantsByNamespaces, to.Namespace+"/"+from.Namespace) {
		if spec, ok := o.Spec.(*gw.ReferenceGrantSpec); ok && slices.ContainsFunc(spec.From, isSource) && slices.ContainsFunc(spec.To, isTarget) {
			return true
		}
	}
	return false
}

// referenceGrantHelp returns help text with the ReferenceGrant that would allow the reference.
func referenceGrantHelp(from *snapshot.Object, to snapshot.Ref) string {
	return fmt.Sprintf("create a ReferenceGrant in namespace %s with from: [{group: %s, kind: %s, namespace: %s}] and to: [{group: %q, kind: %s, name: %s}]",
		to.Namespace, from.Group, from.Kind, from.Namespace, to.Group, to.Kind, to.Name)
}
