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
		name := string(value(t.Name, "")) // "" allows all objects of the kind
		return string(t.Group) == to.Group && string(t.Kind) == to.Kind && (name == "" || name == to.Name)
	}
	for o := range v.Lookup(grantsByNamespaces, to.Namespace+"/"+from.Namespace) {
		spec, ok := o.Spec.(*gw.ReferenceGrantSpec)
		if ok && slices.ContainsFunc(spec.From, isSource) && slices.ContainsFunc(spec.To, isTarget) {
			return true
		}
	}
	return false
}

// notGranted returns the message for a reference to a target in another namespace that no ReferenceGrant allows.
func notGranted(from *snapshot.Object, namespace, target string) string {
	return fmt.Sprintf("no ReferenceGrant in namespace %s allows %ss in namespace %s to refer to %s", namespace, from.Kind, from.Namespace, target)
}

// kindHelp returns the help for a reference to an unsupported kind: the usual one, unless the group explains the error.
func kindHelp(group, usual string) string {
	if group == "core" || group == "v1" {
		return `write group: "", which is the name of the core API group`
	}
	return usual
}

// referenceGrantHelp returns help text with the ReferenceGrant that would allow the reference.
func referenceGrantHelp(from *snapshot.Object, to snapshot.Ref) string {
	return fmt.Sprintf("create a ReferenceGrant in namespace %s with from: [{group: %s, kind: %s, namespace: %s}] and to: [{group: %q, kind: %s, name: %s}]",
		to.Namespace, from.Group, from.Kind, from.Namespace, to.Group, to.Kind, to.Name)
}
